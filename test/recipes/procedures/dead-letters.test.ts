import { onChanges } from '../../../functions/index.ts';
import { procedure } from './procedure.ts';

type Message = Record<string, unknown>;

procedure(
  "a replay of a subscriber's dead letters loses no event",
  {
    sections: ["docs/operating/monitoring.md#Replay a subscriber's events"],
    faults: {},
    slowMs: 10_000,
    controls: [
      {
        edits: [{ find: '.requestPayload // .', replace: '.' }],
        violation: 'an event is never handled',
      },
      { edits: [{ find: " // .'", replace: "'" }], violation: 'an event is never handled' },
      { variation: 'deletes without reading the logs', violation: 'an event is lost' },
    ],
  },
  async ({ world, text, person, traffic, varies }) => {
    const unreported = new Set<string>();
    let isFlaky = true;
    const handler = onChanges({
      'group.member-left': ({ member }) => {
        if (isFlaky && world.random.chance(0.2)) throw new Error('the pager is down');
        unreported.delete(member);
      },
    });
    const queue = new Map<string, Message>();
    const stop = traffic(2_000, (index) => {
      const member = `worker-${index}`;
      const detail = { v: 1, namespace: 'default', name: 'workers', member, cause: 'expired' };
      const event = { source: 'holdfast', 'detail-type': 'group.member-left', detail };
      unreported.add(member);
      // Lambda wraps an event on which the function has failed. EventBridge sends it as it is.
      const record = { requestContext: { condition: 'RetriesExhausted' }, requestPayload: event };
      queue.set(member, world.random.chance(0.5) ? record : event);
    });

    const [, filter = '.'] = /jq '(.*?)'/.exec(text.code('jq ')) ?? [];
    const unwrap = (message: Message) =>
      filter
        .split(' // ')
        .map((path) => (path === '.' ? message : message[path.slice(1)]))
        .find((value) => value !== undefined) ?? {};
    const replay = async () => {
      for (const [member, message] of [...queue]) {
        // The function's error doesn't fail `aws lambda invoke`.
        await handler(unwrap(message) as never).catch(() => {});
        if (!unreported.has(member) || varies('deletes without reading the logs'))
          queue.delete(member);
      }
    };
    await person.follow([replay, replay]);
    await stop();
    isFlaky = false;
    await replay();
    world.check(queue.size === 0, 'an event is never handled');
    world.check(unreported.size === queue.size, 'an event is lost');
  },
);
