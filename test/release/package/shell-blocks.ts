/** Finds what a reader's shell would misread in the commands of a page. */
import { codeBlocks } from './markdown.ts';

const SHELLS = ['', 'sh', 'bash', 'zsh', 'fish', 'shell', 'console', 'powershell'];
/** Unlike those of `codeBlocks`, these can stand in a list or a quotation. */
const FENCED = /^[ >]*(```+|~~~+)(\w*)[^\n]*\n(.*?)^[ >]*\1/gms;
const INDENTED = /(?<=\n\n)((?: {4}|\t).*\n)+/g;
const QUOTED = /\\.|'[^'\n]*'|"(\\.|[^"\\\n])*"/g;
/** What PowerShell lacks or reads differently, outside quotes. */
const POSIX_ONLY = /^(export|unset|eval) |^\w+=|\\$|^\(|\*|<|\$[A-Z]/m;

/** Returns the lines with a comment, whose words an interactive zsh passes on as arguments. */
export function findComments(markdown: string): string[] {
  const fenced = Array.from(markdown.matchAll(FENCED))
    .filter(([, , language = '']) => SHELLS.includes(language))
    .map(([, , , code = '']) => code);
  const indented = markdown.replace(FENCED, '').match(INDENTED) ?? [];
  return [...fenced, ...indented]
    .flatMap((code) => code.split('\n'))
    .filter((line) => /(^|[\s;&|])#/.test(withoutQuotes(line)));
}

/** Returns the blocks that PowerShell can't run, unless their form for PowerShell follows. */
export function findPosixOnly(markdown: string): string[] {
  const blocks = codeBlocks(markdown);
  return blocks
    .filter(({ language, code }) => language === 'sh' && POSIX_ONLY.test(withoutQuotes(code)))
    .filter((block) => blocks[blocks.indexOf(block) + 1]?.language !== 'powershell')
    .map(({ code }) => code);
}

function withoutQuotes(code: string): string {
  return code.replace(QUOTED, 'quoted');
}
