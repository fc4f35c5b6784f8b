import { expect } from 'vitest';
import { guarantee } from '../../../mutation/control.ts';
import { captureWarnings } from '../../../support/stage/warnings.ts';

guarantee(
  'work that outlasts its invocation is advised a timeout only if the function has timed out',
  {
    without: {
      'timeout-advises-the-signal': 'advisesTimeout',
      'return-advises-a-timeout': 'advisesSignal',
    },
  },
  async (library) => {
    const warnings = captureWarnings();
    const table = new library.VirtualTable();
    for (const [name, returnsAfterMs] of [
      ['timed-out', 60_000],
      ['returned', 500],
    ] as const) {
      const fn = table.function(
        name,
        ({ holdfast, sleep }) =>
          holdfast.handler(async () => {
            holdfast
              .lock(name)
              .using(() => sleep(60_000))
              .catch(() => {});
            await sleep(returnsAfterMs);
          }),
        { timeoutMs: 20_000 },
      );
      await table.clock.run(fn.invoke({}).catch(() => {}));
    }
    expect(warnings).toHaveLength(2);
    const [timedOut = '', returned = ''] = warnings;
    return {
      advisesTimeout: /timeout below .*getRemainingTime/.test(timedOut),
      advisesSignal: /Pass hold\.signal/.test(returned),
    };
  },
);
