export function respond(statusCode: number, body: unknown, headers = {}) {
  return { statusCode, headers, body: JSON.stringify(body) };
}
