import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { Report } from '../../../bench/common/run-benchmark.ts';
import { filesOf } from '../../../bench/peer-libraries/page.ts';

const report: Report = JSON.parse(readFileSync('bench/results/peers.json', 'utf8'));

test.each(filesOf(report))('%s shows the measured figures of the peers', (path, text) => {
  expect(readFileSync(path, 'utf8')).toBe(text);
});
