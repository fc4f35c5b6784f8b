import { formatCommand } from '../format/shell-command.ts';

/** What an error tells the user to do about a file. That depends on what the file is for. */
export interface Advice {
  readonly empty: string;
  readonly tooLarge: string;
  /** The file is neither JSON nor YAML. */
  readonly otherFormat: string;
  /** The file was read as JSON, and looks like YAML. */
  readonly unexpectedYaml: string;
  readonly severalDocuments: string;
}

/** For a file that is published as a configuration. */
export const PUBLISHING_ADVICE: Advice = {
  // A getter, because the command's target isn't known when this module loads.
  get empty(): string {
    return `publish {} for an empty one, or remove it with \`${formatCommand('config delete')}\``;
  },
  tooLarge: 'store large values elsewhere, such as in S3, and publish their location',
  otherFormat: 'convert it to one of them, or put it in quotes to publish it as text',
  unexpectedYaml: 'YAML needs a file named *.yaml, or --format yaml',
  severalDocuments: 'publish each from its own file',
};
