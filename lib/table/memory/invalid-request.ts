/** DynamoDB would respond with a ValidationException. The engine returns it as a failure. */
export class InvalidRequest extends Error {}
