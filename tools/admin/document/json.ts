import { printParseErrorCode, visit } from 'jsonc-parser';
import { type DocumentChecks, excerpt, type Position } from './checks.ts';

/** Parses JSON with comments and trailing commas. Returns `undefined` if there is no value. */
export function parseJson(text: string, checks: DocumentChecks): unknown {
  const root: unknown[] = [];
  const open: object[] = [];
  const add = (value: unknown, position: Position) => {
    checks.count(value, position);
    const parent = open.at(-1) ?? root;
    if (Array.isArray(parent)) parent.push(value);
    else checks.addMember(parent, `${position.path.at(-1)}`, value, position);
  };
  const begin = (container: object, position: Position) => {
    add(container, position);
    open.push(container);
  };
  visit(
    text,
    {
      onObjectBegin: (offset, _length, _line, _column, path) => begin({}, { offset, path: path() }),
      onArrayBegin: (offset, _length, _line, _column, path) => begin([], { offset, path: path() }),
      onObjectEnd: () => open.pop(),
      onArrayEnd: () => open.pop(),
      onLiteralValue(value: unknown, offset, length, _line, _column, path) {
        const position = { offset, path: path() };
        if (typeof value === 'number')
          checks.number(text.slice(offset, offset + length), value, position);
        add(value, position);
      },
      onError(code, offset, length) {
        const cause = printParseErrorCode(code)
          .replace(/\B[A-Z]/g, ' $&')
          .toLowerCase();
        const found = length === 0 ? 'the end' : excerpt(text.slice(offset, offset + length));
        const isYamlLike = root.length === 0 && /^(---|- |[\w."'/-]+:\s)/m.test(text.slice(offset));
        const hint = isYamlLike ? `. ${checks.advice.unexpectedYaml}` : '';
        throw checks.error({ offset, path: [] }, `not JSON: ${cause} at ${found}${hint}`);
      },
    },
    { allowTrailingComma: true, allowEmptyContent: true },
  );
  return root[0];
}
