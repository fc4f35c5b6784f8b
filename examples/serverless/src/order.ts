import type { Transaction } from 'holdfast/transaction';
import { TableName } from './shop.ts';

export type Order = {
  number: number;
  customer: string;
  seats: number;
  state: 'reserved' | 'paying' | 'paid' | 'declined' | 'expired' | 'canceled';
  charge?: string;
};

export const keyOf = (number: number) => ({ id: `order/${number}` });
export const hasSeats = (state: Order['state']) => ['reserved', 'paying', 'paid'].includes(state);

/** Changes the state of an order that has its seats, and puts them on sale again if it loses them. */
export function move(tx: Transaction, order: Order, state: Order['state'], charge?: string): void {
  tx.update(TableName, keyOf(order.number), { set: { state, charge } });
  if (!hasSeats(state)) tx.update(TableName, { id: 'sales' }, { add: { sold: -order.seats } });
}
