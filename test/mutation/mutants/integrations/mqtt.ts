import type { Mutant } from '../../mutant.ts';

export const MQTT_MUTANTS = [
  {
    name: 'mqtt-drops-early-hints',
    realBug: 'a hint from before the connection is not sent, so watchers wait for a slow poll',
    file: 'lib/integrations/mqtt/mqtt-hints.ts',
    find: 'this.#outbox.send(client);',
    replace: '',
  },
  {
    name: 'mqtt-closes-before-its-hints',
    realBug: 'a script closes before the broker has its hint',
    file: 'lib/integrations/mqtt/mqtt-hints.ts',
    find: 'await this.#flush();',
    replace: '{}',
  },
  {
    name: 'mqtt-older-hint-wins',
    realBug: 'a late hint replaces a newer one, and watchers ignore it',
    file: 'lib/integrations/mqtt/outbox.ts',
    find: 'waiting.revision > hint.revision',
    replace: 'false',
  },
  {
    name: 'mqtt-keeps-every-hint',
    realBug: 'memory grows for as long as the broker is down',
    file: 'lib/integrations/mqtt/outbox.ts',
    find: 'this.#unsent.size <= TOPICS_MAX',
    replace: 'true',
  },
  {
    name: 'mqtt-repeats-refused-hint',
    realBug: 'a hint that the policy forbids ends every later connection',
    file: 'lib/integrations/mqtt/outbox.ts',
    find: 'this.#unsent.clear();',
    replace: '',
  },
] as const satisfies readonly Mutant[];
