import { InvalidRequest } from './invalid-request.ts';
import { isReserved } from './reserved-words.ts';

/**
 * Parser for DynamoDB's expressions. Caches the trees, because the library's texts are constants.
 */

/** Path from an item to a part of it: names, `#placeholders` and list positions. */
export type Path = readonly [string, ...(string | number)[]];

export type Operand =
  | { readonly kind: 'path'; readonly path: Path }
  /** A `:placeholder`. */
  | { readonly kind: 'value'; readonly name: string }
  /** In conditions only. */
  | { readonly kind: 'size'; readonly of: Operand }
  /** This and the next one are for updates only. */
  | { readonly kind: 'if_not_exists'; readonly path: Path; readonly otherwise: Operand }
  | { readonly kind: 'list_append'; readonly first: Operand; readonly second: Operand };

export type Comparator = '=' | '<>' | '<' | '<=' | '>' | '>=';

export type Condition =
  | { readonly kind: 'and' | 'or'; readonly left: Condition; readonly right: Condition }
  | { readonly kind: 'not'; readonly condition: Condition }
  | {
      readonly kind: 'compare';
      readonly comparator: Comparator;
      readonly left: Operand;
      readonly right: Operand;
    }
  | {
      readonly kind: 'between';
      readonly operand: Operand;
      readonly low: Operand;
      readonly high: Operand;
    }
  | { readonly kind: 'in'; readonly operand: Operand; readonly among: readonly Operand[] }
  | { readonly kind: 'attribute_exists' | 'attribute_not_exists'; readonly path: Path }
  | {
      readonly kind: 'attribute_type' | 'begins_with' | 'contains';
      readonly operand: Operand;
      readonly argument: Operand;
    };

export interface Assignment {
  readonly path: Path;
  readonly value: Operand;
  /** Number to add to the value or subtract from it. */
  readonly change?: { readonly sign: '+' | '-'; readonly by: Operand } | undefined;
}

export interface Update {
  readonly set: readonly Assignment[];
  readonly remove: readonly Path[];
  /** Numbers to add, or set members, by their `:placeholder`. */
  readonly add: readonly { readonly path: Path; readonly value: string }[];
  readonly delete: readonly { readonly path: Path; readonly value: string }[];
}

/** A tree, and all placeholders in its text. */
export interface Parsed<Tree> {
  readonly tree: Tree;
  readonly names: ReadonlySet<string>;
  readonly values: ReadonlySet<string>;
}

export const parseCondition = remember('ConditionExpression', (parser) => parser.condition());
export const parseKeyCondition = remember('KeyConditionExpression', (parser) => parser.condition());
export const parseUpdate = remember('UpdateExpression', (parser) => parser.update());

const TEXT_BYTES_MAX = 4_096;

/** More than a program has. Expressions assembled at run time must not fill the memory. */
const TREES_MAX = 10_000;

function remember<Tree>(
  expression: string,
  read: (parser: Parser) => Tree,
): (text: string) => Parsed<Tree> {
  const trees = new Map<string, Parsed<Tree>>();
  return (text) => {
    const known = trees.get(text);
    if (known !== undefined) return known;
    if (trees.size === TREES_MAX) trees.clear();
    const parser = new Parser(expression, text);
    const tree = read(parser);
    parser.end();
    const parsed = { tree, names: parser.names, values: parser.values };
    trees.set(text, parsed);
    return parsed;
  };
}

const TOKEN = /\s*(<>|<=|>=|[()[\],.=<>+-]|[#:]?[A-Za-z0-9_]+|\S|$)/y;
const NAME = /^(#[A-Za-z0-9_]+|[A-Za-z][A-Za-z0-9_]*)$/;
const COMPARATORS: readonly string[] = ['=', '<>', '<', '<=', '>', '>='];
const CLAUSES = ['SET', 'REMOVE', 'ADD', 'DELETE'] as const;

class Parser {
  readonly names = new Set<string>();
  readonly values = new Set<string>();
  readonly #expression: string;
  readonly #tokens: readonly string[];
  #position = 0;

  constructor(expression: string, text: string) {
    this.#expression = expression;
    if (text.trim() === '') throw this.#invalid('The expression can not be empty;');
    const bytes = Buffer.byteLength(text);
    if (bytes > TEXT_BYTES_MAX) {
      throw this.#invalid(
        `Expression size has exceeded the maximum allowed size; expression size: ${bytes}`,
      );
    }
    this.#tokens = tokensOf(text);
  }

  end(): void {
    if (this.#next !== '') throw this.#unexpected();
  }

  /** `OR` has the lowest precedence, then `AND`, then `NOT`. */
  condition(): Condition {
    let left = this.#conjunction();
    while (this.#takes('OR')) left = { kind: 'or', left, right: this.#conjunction() };
    return left;
  }

  update(): Update {
    const update = {
      set: [] as Assignment[],
      remove: [] as Path[],
      add: [] as { path: Path; value: string }[],
      delete: [] as { path: Path; value: string }[],
    };
    const seen = new Set<string>();
    while (this.#next !== '') {
      const clause = CLAUSES.find((each) => this.#takes(each));
      if (clause === undefined) throw this.#unexpected();
      if (seen.has(clause)) {
        throw this.#invalid(
          `The "${clause}" section can only be used once in an update expression;`,
        );
      }
      seen.add(clause);
      do {
        const path = this.#path();
        if (clause === 'SET') update.set.push(this.#assignment(path));
        else if (clause === 'REMOVE') update.remove.push(path);
        else update[clause === 'ADD' ? 'add' : 'delete'].push({ path, value: this.#value() });
      } while (this.#takes(','));
    }
    return update;
  }

  #assignment(path: Path): Assignment {
    this.#expect('=');
    const value = this.#updateOperand();
    const sign = this.#takes('+') ? '+' : this.#takes('-') ? '-' : undefined;
    return sign === undefined
      ? { path, value }
      : { path, value, change: { sign, by: this.#updateOperand() } };
  }

  #conjunction(): Condition {
    let left = this.#negation();
    while (this.#takes('AND')) left = { kind: 'and', left, right: this.#negation() };
    return left;
  }

  #negation(): Condition {
    if (this.#takes('NOT')) return { kind: 'not', condition: this.#negation() };
    if (!this.#takes('(')) return this.#test();
    const condition = this.condition();
    this.#expect(')');
    return condition;
  }

  #test(): Condition {
    const kind = this.#next;
    if (this.#following === '(') {
      switch (kind) {
        case 'attribute_exists':
        case 'attribute_not_exists':
          return this.#call(() => ({ kind, path: this.#path() }));
        case 'attribute_type':
        case 'begins_with':
        case 'contains':
          return this.#call(() => {
            const operand = this.#operand();
            this.#expect(',');
            return { kind, operand, argument: this.#operand() };
          });
      }
    }
    const operand = this.#operand();
    if (this.#takes('BETWEEN')) {
      const low = this.#operand();
      this.#expect('AND');
      return { kind: 'between', operand, low, high: this.#operand() };
    }
    if (this.#takes('IN')) {
      this.#expect('(');
      const among = [this.#operand()];
      while (this.#takes(',')) among.push(this.#operand());
      this.#expect(')');
      return { kind: 'in', operand, among };
    }
    const comparator = this.#next;
    if (!COMPARATORS.includes(comparator)) throw this.#unexpected();
    this.#position += 1;
    return {
      kind: 'compare',
      comparator: comparator as Comparator,
      left: operand,
      right: this.#operand(),
    };
  }

  #operand(): Operand {
    if (this.#next === 'size' && this.#following === '(') {
      return this.#call(() => ({ kind: 'size', of: this.#operand() }));
    }
    return this.#plainOperand();
  }

  #updateOperand(): Operand {
    if (this.#following === '(') {
      switch (this.#next) {
        case 'if_not_exists':
          return this.#call(() => {
            const path = this.#path();
            this.#expect(',');
            return { kind: 'if_not_exists', path, otherwise: this.#updateOperand() };
          });
        case 'list_append':
          return this.#call(() => {
            const first = this.#updateOperand();
            this.#expect(',');
            return { kind: 'list_append', first, second: this.#updateOperand() };
          });
      }
    }
    return this.#plainOperand();
  }

  #plainOperand(): Operand {
    return this.#next.startsWith(':')
      ? { kind: 'value', name: this.#value() }
      : { kind: 'path', path: this.#path() };
  }

  /** Reads a function call. The next token is the name of the function. */
  #call<Result>(readArguments: () => Result): Result {
    this.#position += 1;
    this.#expect('(');
    const result = readArguments();
    this.#expect(')');
    return result;
  }

  #path(): Path {
    const path: [string, ...(string | number)[]] = [this.#name()];
    for (;;) {
      if (this.#takes('.')) {
        path.push(this.#name());
      } else if (this.#takes('[')) {
        if (!/^\d+$/.test(this.#next)) throw this.#unexpected();
        path.push(Number(this.#next));
        this.#position += 1;
        this.#expect(']');
      } else {
        return path;
      }
    }
  }

  #name(): string {
    const name = this.#next;
    if (!NAME.test(name) || this.#following === '(') throw this.#unexpected();
    this.#position += 1;
    if (name.startsWith('#')) this.names.add(name);
    else if (isReserved(name)) {
      throw this.#invalid(`Attribute name is a reserved keyword; reserved keyword: ${name}`);
    }
    return name;
  }

  #value(): string {
    const name = this.#next;
    if (!/^:\w/.test(name)) throw this.#unexpected();
    this.#position += 1;
    this.values.add(name);
    return name;
  }

  get #next(): string {
    return this.#tokens[this.#position] ?? '';
  }

  get #following(): string {
    return this.#tokens[this.#position + 1] ?? '';
  }

  /** Skips the next token if it is this word, ignoring case. Returns false otherwise. */
  #takes(word: string): boolean {
    const isNext = this.#next.toUpperCase() === word;
    if (isNext) this.#position += 1;
    return isNext;
  }

  #expect(word: string): void {
    if (!this.#takes(word)) throw this.#unexpected();
  }

  #unexpected(): InvalidRequest {
    const near = this.#tokens.slice(Math.max(0, this.#position - 1), this.#position + 2).join(' ');
    const token = this.#next === '' ? '<EOF>' : this.#next;
    return this.#invalid(`Syntax error; token: "${token}", near: "${near.trim()}"`);
  }

  #invalid(message: string): InvalidRequest {
    return new InvalidRequest(`Invalid ${this.#expression}: ${message}`);
  }
}

function tokensOf(text: string): readonly string[] {
  return Array.from(text.matchAll(new RegExp(TOKEN, 'gy')), ([, token = '']) => token);
}
