/** The parts of an ESTree node that are needed here. */
interface SyntaxNode {
  readonly type?: string;
  readonly start: number;
  readonly end: number;
  readonly body?: SyntaxNode;
  readonly block?: SyntaxNode;
}

type Insertion = readonly [offset: number, text: string];

/**
 * Rewrites JavaScript so that each function and each `try` block passes what it throws to the
 * function named `listener`. Otherwise a retry loop or a test's `catch` could turn a crash into a
 * wrong result. Adds no `await`, so the order of events stays the same.
 */
export async function reportThrows(code: string, listener: string): Promise<string> {
  // Loaded late, because most programs that import the loader plant no bug.
  const { parseAst } = await import('vitest/node');
  const handler = `} catch (thrown) { ${listener}(thrown); throw thrown; }`;
  const insertions: Insertion[] = [];
  visit(parseAst(code), ({ type, body, block, end }) => {
    const watched = type?.includes('Function') ? body : block;
    if (watched?.type === 'BlockStatement') {
      insertions.push([watched.start + 1, 'try {'], [watched.end - 1, handler]);
    } else if (watched !== undefined) {
      // The range of an arrow function's expression leaves out the parentheses around it.
      const start = code.lastIndexOf('=>', watched.start) + '=>'.length;
      insertions.push([start, '{ try { return ('], [end, `) ${handler} }`]);
    }
  });
  insertions.sort(([one], [other]) => one - other);
  const parts = insertions.map(([offset, text], index) => {
    return text + code.slice(offset, insertions[index + 1]?.[0]);
  });
  return code.slice(0, insertions[0]?.[0]) + parts.join('');
}

function visit(value: unknown, onNode: (node: SyntaxNode) => void): void {
  if (typeof value !== 'object' || value === null) return;
  onNode(value as SyntaxNode);
  for (const child of Object.values(value)) visit(child, onNode);
}
