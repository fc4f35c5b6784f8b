import { describe, expect, test } from 'vitest';
import * as naming from '../../../lib/naming/index.ts';
import { formOf } from '../../../lib/naming/names.ts';
import { guarantee } from '../../mutation/control.ts';
import type { Process } from '../../support/stage/simulated-process.ts';
import { Stage } from '../../support/stage/stage.ts';

type Naming = Pick<typeof naming, 'names'>;

function namesOf(process: Process, library: Naming = naming) {
  return library.names(process.holdfast, 'users');
}

const TAKEN = { code: 'name-taken' };

guarantee(
  'names: if two claim a name at the same moment, one gets it',
  { without: 'names-written-unseen' },
  async (library) => {
    const stage = new Stage(library);
    const processes = await stage.processes('a', 'b');
    const claims = processes.map((process) =>
      namesOf(process, library).claim('Ada', { owner: process.label }),
    );
    const results = await stage.run(Promise.allSettled(claims));
    return results.filter(({ status }) => status === 'fulfilled').length === 1;
  },
);

guarantee(
  'names: a release that arrives twice does not free the name of the next owner',
  { without: 'names-written-unseen' },
  async (library) => {
    const stage = new Stage(library);
    const [a, b] = await stage.processes('a', 'b');
    await stage.run(namesOf(a, library).claim('Ada', { owner: 'a' }));
    a.network.onNextWrite({ kind: 'duplicate', afterMs: 500 });
    await stage.run(namesOf(a, library).release('Ada', { owner: 'a' }));
    await stage.run(namesOf(b, library).claim('Ada', { owner: 'b' }));
    await stage.advance(1_000);
    return (await stage.run(namesOf(b, library).resolve('Ada')))?.owner === 'b';
  },
);

guarantee(
  'names: a claim that arrives twice does not take a released name again',
  { without: 'names-written-unseen' },
  async (library) => {
    const stage = new Stage(library);
    const [a] = await stage.processes('a');
    a.network.onNextWrite({ kind: 'duplicate', afterMs: 500 });
    await stage.run(namesOf(a, library).claim('Ada', { owner: 'a' }));
    await stage.run(namesOf(a, library).release('Ada', { owner: 'a' }));
    await stage.advance(1_000);
    return (await stage.run(namesOf(a, library).resolve('Ada'))) === undefined;
  },
);

guarantee(
  'names: a release with a lost response has an unknown outcome if the name has a new owner',
  { without: 'names-overtaken-is-refused' },
  async (library) => {
    const stage = new Stage(library);
    const [a, b] = await stage.processes('a', 'b');
    await stage.run(namesOf(a, library).claim('Ada', { owner: 'a' }));
    const lost = a.network.onNextWrite({ kind: 'lose-answer' });
    const release = namesOf(a, library)
      .release('Ada', { owner: 'a' })
      .then(
        () => 'told',
        (error: { readonly code: string }) => error.code,
      );
    await stage.until(() => lost.hit);
    await stage.advance(100);
    await stage.run(namesOf(b, library).claim('Ada', { owner: 'b' }));
    return (await stage.run(release)) === 'outcome-unknown';
  },
);

describe('names', () => {
  test('are the same in every spelling, and shown as they were claimed', async () => {
    const stage = new Stage();
    const [a, b] = await stage.processes('a', 'b');
    await stage.run(namesOf(a).claim(' Straße  1', { owner: 'a', meta: { role: 'x' } }));
    const found = await stage.run(namesOf(b).resolve('STRASSE 1'));
    expect(found).toMatchObject({ name: 'Straße  1', form: 'strasse 1', owner: 'a' });
    expect(found?.meta).toEqual({ role: 'x' });
    const claim = namesOf(b).claim('ＳＴＲＡＳＳＥ 1', { owner: 'b' });
    await expect(stage.run(claim)).rejects.toMatchObject(TAKEN);
    expect(await stage.run(namesOf(b).resolve('Strasse 2'))).toBeUndefined();
  });

  test.each(['lose-answer', 'drop', 'error-after'] as const)(
    'are claimed once and released once after: %s',
    async (kind) => {
      const stage = new Stage();
      const [a] = await stage.processes('a');
      a.network.onNextWrite({ kind });
      const entry = await stage.run(namesOf(a).claim('Ada', { owner: 'a' }), 20_000);
      expect(entry).toMatchObject({ name: 'Ada', owner: 'a' });
      a.network.onNextWrite({ kind });
      expect(await stage.run(namesOf(a).release('ADA', { owner: 'a' }), 20_000)).toBe(true);
      expect(await stage.run(namesOf(a).release('ada', { owner: 'a' }))).toBe(false);
    },
  );

  test('are reserved for their owner for a time after a release', async () => {
    const stage = new Stage();
    const [a, b] = await stage.processes('a', 'b');
    await stage.run(namesOf(a).claim('Ada', { owner: 'a' }));
    await stage.run(namesOf(a).release('Ada', { owner: 'a', holdMs: 60_000 }));
    expect(await stage.run(namesOf(b).resolve('Ada'))).toBeUndefined();
    const early = namesOf(b).claim('Ada', { owner: 'b' });
    await expect(stage.run(early)).rejects.toMatchObject(TAKEN);
    await stage.run(namesOf(a).claim('Ada', { owner: 'a' }));
    await stage.run(namesOf(a).release('Ada', { owner: 'a', holdMs: 60_000 }));
    await stage.advance(65_000);
    expect(await stage.run(namesOf(b).claim('Ada', { owner: 'b' }))).toMatchObject({ owner: 'b' });
  });

  test('with a lease are free after it, unless they are claimed again', async () => {
    const stage = new Stage();
    const [a, b] = await stage.processes('a', 'b');
    const terms = { owner: 'a', leaseMs: 10_000 };
    await stage.run(namesOf(a).claim('host', terms));
    await stage.advance(8_000);
    await stage.run(namesOf(a).claim('host', terms));
    await stage.advance(8_000);
    const early = namesOf(b).claim('host', { owner: 'b' });
    await expect(stage.run(early)).rejects.toMatchObject(TAKEN);
    await stage.advance(6_000);
    expect(await stage.run(namesOf(b).claim('host', { owner: 'b' }))).toMatchObject({ owner: 'b' });
  });

  test('are listed in order', async () => {
    const stage = new Stage();
    const [a] = await stage.processes('a');
    const names = namesOf(a);
    for (const name of ['bob', 'Ann', 'al']) await stage.run(names.claim(name, { owner: 'x' }));
    const list = async (prefix?: string) =>
      (await stage.run(names.list({ prefix }))).map(({ name }) => name);
    expect(await list()).toEqual(['al', 'Ann', 'bob']);
    expect(await list('A')).toEqual(['al', 'Ann']);
    await stage.run(names.release('al', { owner: 'x', holdMs: 60_000 }));
    expect(await list()).toEqual(['Ann', 'bob']);
  });

  test('never collide with other rows, whatever characters they contain', async () => {
    const stage = new Stage();
    const [a] = await stage.processes('a');
    const odd = ['#', 'lock#x', '=', '__proto__', 'constructor', 'a#b', '../x'];
    for (const name of odd) await stage.run(namesOf(a).claim(name, { owner: 'a' }));
    const rows = stage.table.snapshot();
    expect(new Set(rows.map(({ pk }) => pk))).toEqual(new Set(['default#names#users']));
    expect(rows.map(({ sk }) => sk)).toEqual(odd.map((name) => `=${name}`).toSorted());
  });

  test('are refused before any request if they are invalid', async () => {
    const stage = new Stage();
    const [a] = await stage.processes('a');
    const names = namesOf(a);
    const unseen = ['a\u0000b', 'a\u202eb', '\u200b', '\u3164', '\u2800', '\ufe0f', '\ud800'];
    const wrong = ['', '  ', 'x'.repeat(513), ...unseen];
    for (const name of wrong) {
      await expect(names.claim(name, { owner: 'a' })).rejects.toThrow(/name: expected/);
    }
    await expect(names.claim('x', { owner: '' })).rejects.toThrow(/owner: expected/);
    await expect(names.claim('x', { owner: 'a', leaseMs: 1 })).rejects.toThrow(/leaseMs/);
    const meta = 'x'.repeat(600);
    await expect(names.claim('x', { owner: 'a', meta })).rejects.toThrow(/512 bytes/);
    await expect(names.release('x', { owner: 'a', holdMs: -1 })).rejects.toThrow(/holdMs/);
    expect(() => naming.names(a.holdfast, '')).toThrow(/non-empty/);
    expect(stage.ledger.arrivals).toEqual([]);
  });
});

test('the normal form of a name is stable, and the same for spellings that look alike', () => {
  for (const name of ['Straße', 'ΣΊΣΥΦΟΣ', 'ﬁne', 'İstanbul', 'A\u00a0B', 'e\u0301', 'ǅ']) {
    expect(formOf(formOf(name))).toBe(formOf(name));
  }
  expect(formOf('ΣΊΣΥΦΟΣ')).toBe(formOf('Σίσυφος'));
  expect(formOf('e\u0301')).toBe(formOf('É'));
  expect(formOf('\u2764\ufe0f')).toBe(formOf('\u2764'));
  expect(formOf('раypal')).not.toBe(formOf('paypal'));
});
