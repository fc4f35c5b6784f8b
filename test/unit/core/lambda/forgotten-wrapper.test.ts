import { expect, test } from 'vitest';
import { CALLS } from '../../../support/calls/sample-calls.ts';
import { Stage } from '../../../support/stage/stage.ts';

test.each(['using', 'tryAcquire', 'lead', 'locks', 'readWriteLock', 'slots', 'once'])(
  'without the wrapper, the error of %s names the wrapper, and no option',
  async (name) => {
    const stage = new Stage();
    const { holdfast } = stage.process('function', { mode: 'lambda' });
    const call = stage.run((async () => CALLS[name]?.(holdfast))());
    await expect(call).rejects.toMatchObject({ code: 'invalid-argument', argument: 'leaseMs' });
    await expect(call).rejects.toThrow('wrap the handler in holdfast.handler()');
    await expect(call).rejects.toMatchObject({ message: expect.not.stringContaining('leaseMs') });
  },
);
