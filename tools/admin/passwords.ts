/** Keeps the password of a URL out of advice, errors and reports, which people pass on. */

/** Removes the user and the password. The AWS SDK ignores both, so the endpoint stays the same. */
export function withoutPassword(url: string): string {
  // In a malformed URL, a password may contain any character.
  const isValid = URL.canParse(url) && new URL(url).host !== '';
  return url.replace(isValid ? /^([^:]*:\/*)[^/?#]*@/ : /^(\w+:\/\/)?.*@/s, '$1');
}

/** Masks `user:password@` in a message that quotes what the user has typed. */
export function maskPasswords(message: string): string {
  return message.replaceAll(/[^\s'=/:]*:(?!\s|\/\/).*@/g, '***@');
}
