import { useMemo } from 'preact/hooks';
import { jsonLines } from '../../admin/format/text.ts';

/** Splits a line of JSON into indentation and key, scalar value, and brackets or comma. */
const LINE = /^(\s*(?:"(?:[^"\\]|\\.)*": )?)([^[\]{}]*?|".*")([[\]{}]*,?)$/;

export function Json({ value }: { readonly value: unknown }) {
  // A large document has thousands of lines, and each update of its rollout renders it again.
  const text = useMemo(() => jsonLines(value).map(colored), [value]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a keyboard must be able to scroll it.
    <pre class="json" tabIndex={0}>
      {text}
    </pre>
  );
}

function colored(line: string) {
  const [, before = '', scalar = '', after = ''] = LINE.exec(line) ?? [];
  return (
    <>
      {before}
      <span class={scalar.startsWith('"') ? 'string' : 'other'}>{scalar}</span>
      {`${after}\n`}
    </>
  );
}
