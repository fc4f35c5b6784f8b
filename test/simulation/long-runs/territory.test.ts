import { readdirSync } from 'node:fs';
import { expect, test } from 'vitest';
import { TERRITORIES, territoryOf } from './territory.ts';

test('each territory of the search for planted bugs has a source file', () => {
  const files = ['lib', 'functions'].flatMap((folder) =>
    readdirSync(folder, { recursive: true }).map((path) => `${folder}/${path}`),
  );
  const used = new Set(files.map(territoryOf));

  expect(TERRITORIES.filter(([, territory]) => !used.has(territory))).toEqual([]);
});
