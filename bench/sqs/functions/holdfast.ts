/** A consumer that runs `work` once for each parcel. */
import { Holdfast } from 'holdfast';
import { consumeOnce } from 'holdfast/sqs';

export function createHandler<Parcel extends { id: string }>(
  work: (parcel: Parcel) => Promise<void>,
) {
  const holdfast = new Holdfast();
  return holdfast.handler(consumeOnce(holdfast, 'ship', work, { id: (parcel) => parcel.id }));
}
