import { DynamoDBClient } from '@aws-sdk/client-dynamodb';
import { ClosedError, Holdfast, isHoldfastError } from 'holdfast';
import { startLocalTable } from 'holdfast/local';

// Every kind of project runs this, also through `require`.
async function main() {
  const clientConfig = JSON.parse(process.env.CLIENT_CONFIG);
  const client = new DynamoDBClient(clientConfig);
  for (const connection of [{ clientConfig }, { client }]) {
    const holdfast = new Holdfast({ table: process.env.TABLE, ...connection });
    await holdfast.createTable();
    await holdfast.lock('door').using(() => undefined);
    await holdfast.close();
    const error = await errorOf(holdfast.lock('door').tryAcquire());
    if (!(error instanceof ClosedError) || error.name !== 'ClosedError') throw error;
  }
  // A table that does start must stop, or the check would hang instead of failing.
  const missing = await errorOf(startLocalTable().then((table) => table.stop()));
  if (!isHoldfastError(missing, 'peer-missing')) throw missing;
}

function errorOf(promise) {
  return promise.then(
    () => new Error('it did not fail'),
    (error) => error,
  );
}

main();
