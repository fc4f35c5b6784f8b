import { InvalidRequest } from '../table/invalid-request.ts';

const ARN = /^arn:aws[a-z-]*:dynamodb:[a-z0-9-]+:\d{12}:table\/([^/]+)$/;

/** A request may give a table's ARN in place of its name. */
export function resolveTableName(nameOrArn: string): string {
  return ARN.exec(nameOrArn)?.[1] ?? nameOrArn;
}

export function checkTableName(name: string): void {
  if (/^[\w.-]{3,255}$/.test(name)) return;
  throw new InvalidRequest(
    `1 validation error detected: Value '${name}' at 'tableName' failed to satisfy constraint: ` +
      'Member must have length between 3 and 255, and satisfy regular expression pattern: ' +
      '[a-zA-Z0-9_.-]+',
  );
}
