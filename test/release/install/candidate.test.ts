import { expect, test } from 'vitest';
import { TARBALL, withCandidate } from './candidate.ts';

test.each([TARBALL, 'holdfast', 'holdfast@next', "'holdfast@^1.0.0'"])(
  'a script that names %s installs the candidate, and keeps its other words',
  (printed) => {
    const script = (holdfast: string) => `
      npm install ${holdfast} @aws-sdk/client-dynamodb
      pnpm add holdfast-shop @other/holdfast \\
        ${holdfast}
      npx holdfast ls
      npm i --save-exact ${holdfast} && npx holdfast ls`;
    expect(withCandidate(script(printed))).toBe(script(TARBALL));
  },
);

test.each([
  'npm install dynalite',
  'yarn add holdfast',
  'npm install h@npm:holdfast',
  'npm install ./holdfast-0.1.0.tgz',
])('a script that would not install the candidate is refused: %s', (script) => {
  expect(() => withCandidate(script)).toThrow('install neither');
});
