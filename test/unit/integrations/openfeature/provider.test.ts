import { FlagdCore } from '@openfeature/flagd-core';
import { type EventHandler, OpenFeature, ProviderEvents } from '@openfeature/server-sdk';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { type ConfigOptions, config } from '../../../../lib/config/index.ts';
import {
  type HoldfastFlags,
  HoldfastProvider,
  type HoldfastProviderOptions,
  toFlagdJson,
} from '../../../../lib/integrations/openfeature/index.ts';
import type { VirtualContext } from '../../../../lib/testing/index.ts';
import type { Process } from '../../../support/stage/simulated-process.ts';
import { Stage } from '../../../support/stage/stage.ts';
import { allowWarning, captureWarnings } from '../../../support/stage/warnings.ts';

afterEach(() => OpenFeature.clearProviders());

/** Flags in two processes: one reads them through OpenFeature, the other one changes them. */
class Flags {
  readonly stage = new Stage();
  readonly reader: Process;
  readonly writer = config<HoldfastFlags>(this.stage.process('writer').holdfast, 'flags');
  readonly events: unknown[] = [];
  readonly client = OpenFeature.getClient('flags');

  constructor(mode: 'service' | 'lambda' = 'service') {
    this.reader = this.stage.process('reader', { mode });
  }

  async serve(
    options: Omit<ConfigOptions<HoldfastFlags>, 'schema'> = {},
    rules?: HoldfastProviderOptions,
  ): Promise<void> {
    const all = { pollMs: 1_000, ...options };
    const flags = config<HoldfastFlags>(this.reader.holdfast, 'flags', all);
    const provider = new HoldfastProvider(flags, rules);
    await this.stage.run(OpenFeature.setProviderAndWait('flags', provider));
    for (const event of Object.values(ProviderEvents)) {
      const record: EventHandler = (details) => {
        this.events.push([event, ...(details?.flagsChanged ? [details.flagsChanged] : [])]);
      };
      this.client.addHandler(event, record);
      // Handlers outlive their provider, and Node warns about more than ten.
      onTestFinished(() => this.client.removeHandler(event, record));
    }
    await this.stage.advance(0);
    // A new listener gets a `ready` event at once if the provider is ready.
    this.events.length = 0;
  }

  async changesTo(flags: HoldfastFlags): Promise<void> {
    await this.stage.run(this.writer.publish(flags));
    await this.stage.advance(2_000);
  }
}

test('OpenFeature reads flags of every type, with their version', async () => {
  const flags = new Flags();
  await flags.changesTo({ on: true, name: 'x', limit: 5, shape: { a: { b: 1 } }, 'shape.c': 2 });
  await flags.serve();
  const { client } = flags;
  expect(await client.getBooleanDetails('on', false)).toMatchObject({
    value: true,
    variant: 'version 1',
    reason: 'STATIC',
    flagMetadata: { version: 1 },
  });
  expect(await client.getStringValue('name', '')).toBe('x');
  expect(await client.getNumberValue('limit', 0)).toBe(5);
  expect(await client.getObjectValue('shape', {})).toEqual({ a: { b: 1 } });
  expect(await client.getNumberValue('shape.a.b', 0)).toBe(1);
  expect(await client.getNumberValue('shape.c', 0)).toBe(2);
});

test('OpenFeature gets the default and a reason for a missing flag or a wrong type', async () => {
  const flags = new Flags();
  await flags.changesTo({ on: true });
  await flags.serve();
  expect(await flags.client.getBooleanDetails('off', true)).toMatchObject({
    value: true,
    reason: 'ERROR',
    errorCode: 'FLAG_NOT_FOUND',
  });
  expect(await flags.client.getStringDetails('on', 'no')).toMatchObject({
    value: 'no',
    errorCode: 'TYPE_MISMATCH',
    errorMessage: "flag 'on': expected a string, found a boolean",
  });
  expect(await flags.client.getBooleanDetails('toString', true)).toMatchObject({
    errorCode: 'FLAG_NOT_FOUND',
  });
});

test('OpenFeature is told which flags have changed, and of errors', async () => {
  allowWarning('HOLDFAST_KEEPS_FAILING');
  const flags = new Flags();
  await flags.changesTo({ one: 1, two: 2, gone: 3 });
  await flags.serve();
  await flags.changesTo({ one: 1, two: 22, come: 4 });
  expect(flags.events).toEqual([[ProviderEvents.ConfigurationChanged, ['two', 'gone', 'come']]]);
  flags.events.length = 0;
  flags.reader.failing = { reason: 'unavailable', retryable: true, message: 'away' };
  await flags.stage.advance(30_000);
  expect(flags.events).toEqual([[ProviderEvents.Stale]]);
  expect(flags.client.providerStatus).toBe('STALE');
  expect((await flags.client.getNumberDetails('two', 0)).reason).toBe('STALE');
  flags.reader.failing = { reason: 'access-denied', retryable: false, message: 'no' };
  await flags.stage.advance(150_000);
  expect(flags.events).toEqual([[ProviderEvents.Stale], [ProviderEvents.Error]]);
  expect(flags.client.providerStatus).toBe('ERROR');
  flags.reader.failing = undefined;
  await flags.stage.advance(80_000);
  expect(flags.events.at(-1)).toEqual([ProviderEvents.Ready]);
  expect(flags.client.providerStatus).toBe('READY');
});

test('OpenFeature fails to start without flags, and stops asking when it is closed', async () => {
  const flags = new Flags();
  await expect(flags.serve()).rejects.toThrow(/no document, and no fallback/);
  expect(flags.client.providerStatus).toBe('ERROR');
  await flags.changesTo({ on: true });
  await flags.serve();
  await OpenFeature.clearProviders();
  flags.stage.ledger.clear();
  await flags.stage.advance(60_000);
  expect(flags.stage.ledger.bill('reader').requests).toBe(0);
});

test('OpenFeature users stay on the same side of a rollout', async () => {
  const flags = new Flags();
  await flags.changesTo({ on: false });
  await flags.serve();
  const steps = [{ percent: 50, forMs: 600_000 }];
  await flags.stage.run(flags.writer.publish({ on: true }, { rollout: { steps } }));
  await flags.stage.advance(3_000);
  const ask = async (targetingKey: string) => {
    const asking = flags.client.getBooleanDetails('on', false, { targetingKey });
    return flags.stage.run(asking);
  };
  const first = [];
  for (let user = 0; user < 40; user += 1) first.push((await ask(`user-${user}`)).value);
  // Four standard deviations of a fair choice are 13.
  expect(Math.abs(first.filter((on) => on).length - 20)).toBeLessThan(13);
  await flags.stage.advance(60_000);
  const again = [];
  for (let user = 0; user < 40; user += 1) again.push((await ask(`user-${user}`)).value);
  expect(again).toEqual(first);
  expect((await ask('user-1')).reason).toBe('SPLIT');
});

test.each(['service', 'lambda'] as const)(
  'OpenFeature in a %s starts STALE in an outage, stays fast, and recovers',
  async (mode) => {
    captureWarnings();
    const flags = new Flags(mode);
    const { stage, client, reader } = flags;
    await flags.changesTo({ on: true });
    reader.network.isolate();
    await flags.serve({ fallback: { on: false } });
    expect(client.providerStatus).toBe('STALE');
    const ask = () => stage.run(client.getBooleanDetails('on', true, { targetingKey: 'user' }));
    await stage.advance(10_000);
    const startMs = reader.clock.monotonicMs();
    for (let count = 0; count < 20; count += 1)
      expect(await ask()).toMatchObject({ value: false, reason: 'STALE' });
    expect(reader.clock.monotonicMs() - startMs).toBeCloseTo(mode === 'lambda' ? 1_000 : 0);
    reader.network.heal();
    await stage.advance(80_000);
    expect(await ask()).toMatchObject({ value: true, reason: 'SPLIT' });
    expect(flags.events).toContainEqual([ProviderEvents.ConfigurationChanged, ['on']]);
    expect(client.providerStatus).toBe('READY');
  },
);

test('OpenFeature turns READY when the cause of a failed start is gone', async () => {
  const flags = new Flags();
  await expect(flags.serve()).rejects.toMatchObject({ code: 'config-missing' });
  await flags.stage.advance(3_000);
  expect(flags.client.providerStatus).toBe('ERROR');
  await flags.changesTo({ on: true });
  expect(flags.client.providerStatus).toBe('READY');
});

test('with flagd, one flag is switched off while another rolls out', async () => {
  const flags = new Flags();
  const base = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'off' };
  const at = (percent: number) => ({
    ...base,
    targeting: {
      fractional: [
        ['on', percent],
        ['off', 100 - percent],
      ],
    },
  });
  const usersWith = async (flag: string) => {
    const users: number[] = [];
    for (let user = 0; user < 100; user += 1) {
      if (await flags.client.getBooleanValue(flag, false, { targetingKey: `${user}` }))
        users.push(user);
    }
    return users;
  };
  await flags.changesTo({ checkout: at(20), search: { ...base, defaultVariant: 'on' } });
  await flags.serve({}, { evaluator });
  const first = await usersWith('checkout');
  expect(Math.abs(first.length - 20)).toBeLessThan(12);
  expect(await usersWith('search')).toHaveLength(100);
  await flags.changesTo({ checkout: at(20), search: base });
  expect(await usersWith('search')).toEqual([]);
  expect(await usersWith('checkout')).toEqual(first);
  await flags.changesTo({ checkout: at(50) });
  expect(await usersWith('checkout')).toEqual(expect.arrayContaining(first));
  expect((await flags.client.getBooleanDetails('search', false)).errorCode).toBe('FLAG_NOT_FOUND');
});

test('rules that flagd refuses are an ERROR, until they are corrected', async () => {
  const flags = new Flags();
  const search = { state: 'ENABLED', variants: { on: true }, defaultVariant: 'on' };
  await flags.changesTo({ search });
  await flags.serve({}, { evaluator });
  await flags.changesTo({ search: { ...search, defaultVariant: 'typo' } });
  expect(flags.client.providerStatus).toBe('ERROR');
  await flags.changesTo({ search });
  expect(flags.client.providerStatus).toBe('READY');
});

test('a whole flagd file is evaluated with its shared rules, and changes name its flags', async () => {
  const flags = new Flags();
  const plain = { state: 'ENABLED', variants: { on: true, off: false }, defaultVariant: 'off' };
  const search = { ...plain, targeting: { if: [{ $ref: 'staff' }, 'on', 'off'] } };
  const file = (field: string) => ({
    flags: { search, plain },
    $evaluators: { staff: { var: field } },
  });
  const searches = () =>
    Promise.all(
      ['isStaff', 'isAdmin'].map((key) =>
        flags.client.getBooleanValue('search', false, { [key]: true }),
      ),
    );
  await flags.changesTo(file('isStaff'));
  await flags.serve({}, { evaluator });
  expect(await searches()).toEqual([true, false]);
  const changed: unknown[] = [];
  flags.client.addHandler(ProviderEvents.ConfigurationChanged, (details) => {
    changed.push(details?.flagsChanged);
  });
  await flags.changesTo(file('isAdmin'));
  expect(await searches()).toEqual([false, true]);
  expect(changed).toEqual([['search']]);
  await flags.changesTo({ flags: { ...plain, defaultVariant: 'on' } });
  expect(await flags.client.getBooleanValue('flags', false)).toBe(true);
});

test('an evaluator that takes only flags evaluates a whole flagd file too', async () => {
  const flags = new Flags();
  const variants = { on: true, off: false };
  const targeting = { if: [{ $ref: 'staff' }, 'on', 'off'] };
  await flags.changesTo({
    flags: { search: { state: 'ENABLED', variants, defaultVariant: 'off', targeting } },
    $evaluators: { staff: { '==': [{ $ref: 'role' }, 'staff'] }, role: { var: 'role' } },
    metadata: { team: 'photos' },
  });
  const ofFlags = (all: HoldfastFlags) => {
    const core = new FlagdCore();
    core.setConfigurations(JSON.stringify({ flags: all }));
    return core;
  };
  await flags.serve({}, { evaluator: ofFlags });
  const search = (role: string) => flags.client.getBooleanDetails('search', false, { role });
  expect(await search('staff')).toMatchObject({ value: true, flagMetadata: { team: 'photos' } });
  expect(await search('guest')).toMatchObject({ value: false, variant: 'off' });
});

function evaluator(flags: HoldfastFlags): FlagdCore {
  const core = new FlagdCore();
  core.setConfigurations(toFlagdJson(flags));
  return core;
}

test.each([
  ['the wrapper', true, 1],
  ['beginInvocation', false, 2],
])(
  'with %s, a provider that nobody awaits serves later invocations',
  async (_, isWrapped, missed) => {
    const { stage, writer, client } = new Flags();
    await stage.run(writer.publish({ isOn: true }));
    const fn = stage.function('fn', ({ holdfast }) => {
      let provider: HoldfastProvider | undefined;
      const handler = (_: unknown, context: VirtualContext) => {
        holdfast.beginInvocation(context);
        provider ??= new HoldfastProvider(config<HoldfastFlags>(holdfast, 'flags'));
        OpenFeature.setProvider('flags', provider);
        return client.getBooleanValue('isOn', false);
      };
      return isWrapped ? holdfast.handler(handler) : handler;
    });
    const seen: boolean[] = [];
    while (seen.length < missed + 2) seen.push(await stage.run(fn.invoke({})));
    expect([...seen.slice(missed), client.providerStatus]).toEqual([true, true, 'READY']);
  },
);
