/**
 * Web servers that run in a Lambda function under the Lambda Web Adapter, and so have no handler.
 *
 * @module
 */

export { asInvocation, type RequestHeaders } from './invocation.ts';
export { webAdapter } from './middleware.ts';
