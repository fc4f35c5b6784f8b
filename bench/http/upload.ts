import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { atMost, type Figure, type Section, timed } from '../common/report.ts';

const PROGRAM = ['bench/http/upload-process.ts'];

export const UPLOAD: Section = {
  name: 'upload',
  async run(scale) {
    const megabytes = scale === 'full' ? 100 : 30;
    const bytes = megabytes * 2 ** 20;
    const figures: Figure[] = [];
    for (const name of ['bytes', 'form']) {
      const { stdout } = await promisify(execFile)(process.execPath, [
        ...PROGRAM,
        name,
        `${bytes}`,
      ]);
      const value = Number(stdout) / bytes;
      figures.push({ name, value, unit: 'times the upload', target: timed(atMost(value, 2.1)) });
    }
    return {
      title: `Memory for an upload of ${megabytes} MB`,
      method:
        'growth of the peak resident memory of a new process, whose work reads a streamed Request',
      figures,
    };
  },
};
