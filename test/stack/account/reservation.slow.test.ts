import { expect, test } from 'vitest';
import { fitReservation, simulateRush } from '../../../tools/verify-aws/reservation.ts';

test.each([5, 12])('a rush reveals a reservation of %i ms', async (reservationMs) => {
  const measured = await simulateRush({ reservationMs, readMs: 5, seed: 7 });
  const ratio = Number(await fitReservation(measured)) / reservationMs;
  expect(Math.abs(ratio - 1)).toBeLessThan(0.2);
});

test('a rate that the model never has reveals no reservation', async () => {
  expect(await fitReservation({ perSecond: 1, readMs: 5 })).toBeUndefined();
});
