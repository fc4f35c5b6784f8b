import { Readable, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import middy from '@middy/core';
import { executionModeStreamifyResponse } from '@middy/core/StreamifyResponse';
import { Holdfast } from 'holdfast';

declare const awslambda: { streamifyResponse<Handler>(handler: Handler): Handler };

const holdfast = new Holdfast({ table: 'coordination' });

/** Forgets its hold, so that only the wrapper can release it. */
async function respond({ name }: { name: string }): Promise<Readable> {
  await holdfast.lock(name).acquire();
  return Readable.from(['one ', 'two']);
}

async function stream(event: { name: string }, response: Writable): Promise<void> {
  await pipeline(await respond(event), response);
}

const SHAPES = {
  inside: () => awslambda.streamifyResponse(holdfast.handler(stream)),
  outside: () => holdfast.handler(awslambda.streamifyResponse(stream)),
  'outside Middy': () =>
    holdfast.handler(middy(respond, { executionMode: executionModeStreamifyResponse })),
};

export const handler: unknown = SHAPES[process.env.SHAPE as keyof typeof SHAPES]();
