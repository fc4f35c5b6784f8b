import { type Finding, finding, type SourceFile } from './source.ts';
import { isNode, type Node, nameOf, walk } from './walk.ts';

const FUNCTION = /^(ArrowFunctionExpression|FunctionExpression|FunctionDeclaration)$/;
const WRAPPER = /^(AwaitExpression|ParenthesizedExpression|TSAsExpression|ChainExpression)$/;
const ADVICE =
  'is a scenario that returns `a && b`: return named conditions (test/mutation/README.md)';

/**
 * Finds scenarios of `guarantee` that return `a && b`, also through a variable or a function of
 * their file. Their control would pass whichever part the planted bug breaks.
 */
export function checkScenarios(files: readonly SourceFile[]): Finding[] {
  return files
    .filter(({ imports }) => imports.some(({ names }) => names.includes('guarantee')))
    .flatMap((file) => {
      const { scenarios, declarations } = index(file.program);
      const conjunctions = new Set<Node>();
      const seen = new Set<Node>();
      const follow = (node: unknown): void => {
        if (!isNode(node) || seen.has(node)) return;
        seen.add(node);
        if (node.operator === '&&') conjunctions.add(node);
        else sourcesOf(node, declarations).forEach(follow);
      };
      scenarios.forEach(follow);
      return [...conjunctions].map(({ start }) => finding(file, start, ADVICE));
    });
}

interface Declaration {
  readonly name: string | undefined;
  readonly value: unknown;
  /** The block in which the name is visible. */
  readonly scope: Node;
}

function index(program: Node): { scenarios: unknown[]; declarations: Declaration[] } {
  const scenarios: unknown[] = [];
  const declarations: Declaration[] = [];
  walk(program, (node, { parent = program }) => {
    const scope = parent.type === 'ExportNamedDeclaration' ? program : parent;
    if (nameOf(node.callee) === 'guarantee') scenarios.push((node.arguments as Node[]).at(-1));
    else if (node.type === 'FunctionDeclaration') {
      declarations.push({ name: nameOf(node.id), value: node, scope });
    } else if (node.type === 'VariableDeclaration') {
      for (const { id, init } of node.declarations as Node[]) {
        declarations.push({ name: nameOf(id), value: init, scope });
      }
    }
    return 'into';
  });
  return { scenarios, declarations };
}

/** Returns the expressions that a node's value comes from. A function stands for its result. */
function sourcesOf(node: Node, declarations: readonly Declaration[]): unknown[] {
  if (FUNCTION.test(node.type)) return resultsOf(node.body as Node);
  if (WRAPPER.test(node.type)) return [node.argument ?? node.expression];
  if (node.type === 'ConditionalExpression') return [node.consequent, node.alternate];
  if (node.type === 'CallExpression') {
    // A call such as `stage.run(work)` or `work.then(judge)` passes on the value of its argument.
    const method = nameOf((node.callee as Node).property);
    const args = node.arguments as Node[];
    if (method !== undefined) return ['run', 'then'].includes(method) ? args : [];
    return [node.callee, ...args.filter(({ type }) => FUNCTION.test(type))];
  }
  if (node.type !== 'Identifier') return [];
  const innermost = declarations
    .filter(({ name, scope }) => name === node.name && contains(scope, node))
    .sort((one, other) => other.scope.start - one.scope.start);
  return [innermost[0]?.value];
}

function contains(outer: Node, inner: Node): boolean {
  return outer.start <= inner.start && inner.end <= outer.end;
}

function resultsOf(body: Node): unknown[] {
  if (body.type !== 'BlockStatement') return [body];
  const results: unknown[] = [];
  walk(body, (node) => {
    if (node.type === 'ReturnStatement') results.push(node.argument);
    return FUNCTION.test(node.type) ? 'past' : 'into';
  });
  return results;
}
