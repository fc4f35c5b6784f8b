/** Keeps the password of a URL out of advice, errors and reports, which people pass on. */

/** Removes the user and the password. The AWS SDK ignores both, so the endpoint stays the same. */
export function withoutPassword(url: string): string {
  // In a malformed URL, a password may contain any character.
  const isValid = URL.canParse(url) && new URL(url).host !== '';
  return url.replace(isValid ? /^([^:]*:\/*)[^/?#]*@/ : /^(\w+:\/\/)?.*@/s, '$1');
}

/** Masks `user:password@` in a message that quotes what the user has typed. */
export function maskPasswords(message: string): string {
  // Search only up to a line's last `@`, and only from the start of a word. Otherwise the time is
  // quadratic.
  return message.replaceAll(/^.*@/gm, (head) =>
    head.replace(/(?<![^\s'=/:])[^\s'=/:]*:(?!\s|\/\/).*/, '***@'),
  );
}

/** A user's name can begin with a part that has spaces: `"Ada L"`, `$(id -un)`, `${{ actor }}`. */
const ENCLOSED = /\\?"[^"@:]*"|'[^'@:]*'|`[^`@:]*`|\$\([^)@:]*\)|\$?\{\{[^}@:]*\}\}/;
/** What shows a host instead of a user: an IPv6 address, a query, or the end of a string in JSON. */
const NO_USER = /\[[\da-fA-F]*:|\?\w+=|["'][\]}]*,/;
/** A user and a colon. In doubt, a character belongs to the user, like those of `name[bot]`. */
const USER = new RegExp(`(?:${ENCLOSED.source})?(?:(?!${NO_USER.source})[^\\s/:])*:`);
/** What follows the colon of a host: a number or a shell's variable, and then a path or an end. */
const PORT = /(?:\d+|\$\{?\w+\}?)(?:["']?\/|\?\w+=|["'][,;)\]}])|[\d$][^\s@/]*\s|\s/;
/** People forget to escape a password, so it may contain any character, even `@`. */
const PASSWORD = /[^@]*@(?:\S*@)?/;
/** A long user's name without a password is probably a token. */
const TOKEN = /["']?[\w.%~+=-]{20,}["']?@(?![^\s/]*@)/;
const CREDENTIALS = new RegExp(
  `(?<=://)(?:${USER.source}(?!${PORT.source})${PASSWORD.source}|${TOKEN.source})`,
  'g',
);

/** Masks `user:password@` only in URLs, in a command that must otherwise stay as it was typed. */
export function maskUrls(command: string): string {
  // After the last `@`, each URL would start a search to the end, in vain.
  const end = command.lastIndexOf('@') + 1;
  return command.slice(0, end).replaceAll(CREDENTIALS, '***@') + command.slice(end);
}
