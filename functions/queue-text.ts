/** Converts a message to JSON. Escapes two characters that SQS refuses but names can contain. */
export function textForQueue(message: object): string {
  const text = JSON.stringify(message);
  return text.replace(/[\uFFFE\uFFFF]/g, (one) => `\\u${one.charCodeAt(0).toString(16)}`);
}
