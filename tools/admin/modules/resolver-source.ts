/** Prints what a specifier means in the working directory. */
const PROGRAM = `try { console.log(JSON.stringify({ url: import.meta.resolve(process.argv[1]) })) }
catch ({ code, message }) { console.log(JSON.stringify({ code, message })) }`;

/**
 * Code for a bundle, which stands in for the `import.meta.resolve` of each bundled file. A package
 * takes a process, because Node resolves only for the running module, and `require.resolve` finds
 * other files. That process may preload a module that prints lines of its own.
 */
export const RESOLVER_SOURCE = String.raw`
function __holdfastResolve(specifier, location) {
  if (/^\.{0,2}\//.test(specifier)) return new URL(specifier, location.url).href;
  const words = ['--input-type=module', '--eval', ${JSON.stringify(PROGRAM)}, '--', specifier];
  const options = { cwd: location.dirname, encoding: 'utf8' };
  const output = require('node:child_process').execFileSync(process.execPath, words, options);
  const { url, code, message } = JSON.parse(output.trim().split('\n').at(-1));
  if (url === undefined) throw Object.assign(new Error(message), { code });
  return url;
}`;
