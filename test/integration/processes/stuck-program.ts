import { Holdfast } from '../../../lib/index.ts';

/**
 * Fetches a URL under a lock, without a signal, and prints how the call has ended:
 * `<options of the instance> <url> <options of the call>`.
 */
const [instance = '', url = '', options = ''] = process.argv.slice(2);
const holdfast = new Holdfast({ ...JSON.parse(instance), mode: 'service' });
const end = await holdfast
  .lock('video/7')
  .using(async ({ token }) => {
    await fetch(`${url}?token=${token}`);
    return 'done';
  }, JSON.parse(options))
  .catch((error) => (error.isStuck ? 'stuck' : error.code));
console.log(end);
