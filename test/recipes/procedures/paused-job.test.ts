import { procedure } from './procedure.ts';

const DUE_AT = Date.parse('2030-03-18T03:00:00Z');

procedure(
  'a paused job stays paused when it is renamed',
  {
    sections: ['docs/schedules.md#Rename a job'],
    faults: {},
    slowMs: 20_000,
    controls: [
      {
        edits: [{ find: 'Pause and resume both names.', replace: '' }],
        violation: 'the paused job runs',
      },
      {
        edits: [{ find: 'pause `sales-report` before the switch time', replace: '' }],
        violation: 'the paused job runs',
      },
    ],
  },
  async ({ world, text, person }) => {
    const { clock } = world.table;
    await world.sleep(DUE_AT - 120_000 - clock.wallMs());
    const deploy = async (switchAt: number) => {
      const { holdfast } = world.table.process('service');
      const send = async () => world.check(false, 'the paused job runs');
      await text.block('switchAt')({ holdfast, send, switchAt, process: { once: () => {} } });
      await world.sleep(1_000);
    };
    const pause = (name: string) => person.type(`holdfast schedule pause ${name}`);
    await deploy(DUE_AT - 10_000);
    await pause('report');
    const wasPausedBefore = world.random.chance(0.5);
    const step = wasPausedBefore ? 'pause `sales-report` before' : 'Pause and resume both names';
    await person.hesitate();
    await person.follow([() => text.says(step) && pause('sales-report')]);
    await world.sleep(DUE_AT + 60_000 - clock.wallMs());
  },
);
