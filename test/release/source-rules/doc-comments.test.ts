import { describe, expect, it } from 'vitest';
import { checkDocComments } from './doc-comments.ts';
import { type Finding, sources } from './source.ts';

describe('doc comments', () => {
  function documenting(module: string, index = "export { a, type A } from './a.ts';"): Finding[] {
    return checkDocComments(sources({ 'lib/index.ts': index, 'lib/a.ts': module }), 'lib/index.ts');
  }

  it('must come directly before the symbol', () => {
    const module = '/** A. */\nexport interface A {}\n// Not one.\nexport const a = 1;';
    expect(documenting(module)).toEqual(['lib/a.ts:4 a is public and has no doc comment']);
    expect(
      documenting('/** Of the file. */\nlet b;\nexport function a() {}\nexport class A {}'),
    ).toEqual([
      'lib/a.ts:3 a is public and has no doc comment',
      'lib/a.ts:4 A is public and has no doc comment',
    ]);
  });

  it('are found for every kind of declaration', () => {
    expect(documenting('/** A. */\nexport type A = 1;\n/** a. */\nexport const a = 1;')).toEqual(
      [],
    );
    expect(documenting('/** A. */\nexport class A {}\n/** a. */\nexport function a() {}')).toEqual(
      [],
    );
    expect(documenting('', '/** a. */\nexport const a = 1;')).toEqual([]);
  });

  it('are expected at the declaration, not at a re-export', () => {
    const files = sources({
      'lib/index.ts': "export { a } from './a.ts';",
      'lib/a.ts': "export { a } from './b.ts';",
      'lib/b.ts': 'export const a = 1;',
    });
    expect(checkDocComments(files, 'lib/index.ts')).toEqual([
      'lib/b.ts:1 a is public and has no doc comment',
    ]);
  });

  it.each(['*', 'type *', '* as all'])('are expected behind `export %s`', (what) => {
    const module = '/** A. */\nexport type A = 1;\nexport type B = 1;';
    expect(documenting(module, `export ${what} from './a.ts';`)).toEqual([
      'lib/a.ts:3 B is public and has no doc comment',
    ]);
  });
});
