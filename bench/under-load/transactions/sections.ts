import type { Section } from '../../common/report.ts';
import { type Measured, type Scenario, sectionOf } from '../section.ts';
import {
  guard,
  numberedSeat,
  order,
  type Pattern,
  price,
  puts,
  seat,
  stock,
  total,
  transfer,
} from './patterns.ts';
import { type Rush, runRush } from './rush.ts';

/** 12 ms is our estimate. Nobody has measured it. */
const RESERVATIONS_MS = [12, 4];

type Row<Name> = readonly [ways: readonly Name[], rush: Rush, promises?: Measured];

const BOTH = ['transact', 'by hand'] as const;
const BUSY = { rate: 100, seconds: 4 };

/** The rates that the manual's plot offers to each way. */
export const CURVES = {
  transact: [20, 50, 100, 200],
  add: [20, 50, 100, 200],
  'by hand': [20, 50, 100, 200],
  'group commit in a service': [20, 50, 100, 200, 400, 800],
} as const;

const curves = sectionOf(
  'curves',
  'Served against offered sales of one stock, reserved for 12 ms',
  (Object.keys(CURVES) as (keyof typeof CURVES)[]).flatMap((way) =>
    CURVES[way].map((rate): Scenario => {
      const rush = {
        rate,
        seconds: Math.max(3, 300 / rate),
        services: way.endsWith('service') ? 1 : 0,
      };
      return {
        name: `curve, ${way}, ${rate}/s`,
        table: { reservationMs: 12 },
        run: (world) => runRush(world, stock, stock.ways[way], rush),
      };
    }),
  ),
);

export const TRANSACTION_SECTIONS: readonly Section[] = [
  curves,
  section('stock', 'Each sale lowers one stock', stock, [
    [[...BOTH, 'tx.add', 'checked add', 'shards'], BUSY],
    // Nine tenths of what the hand-written code serves.
    [['add'], BUSY, { served: 64 }],
    [['transact'], { rate: 10, seconds: 20, afterRate: 100, timeoutMs: 3_000 }, { errors: 0 }],
  ]),
  section('order', 'Each order lowers one stock, and takes a number without gaps', order, [
    [BOTH, { rate: 20, seconds: 20 }],
    [['transact'], { clients: 20, seconds: 10 }],
    [['transact'], { clients: 20, seconds: 20, kilobytes: 2 }],
    [BOTH, { rate: 20, burst: 100, seconds: 40 }, { backlog: 20, errors: 0 }],
    [['transact'], { burst: 550, seconds: 1 }, { errors: 0 }],
    [['transact'], { burst: 100, seconds: 1, timeoutMs: 6_000 }, { errors: 0 }],
    [BOTH, { burst: 300, seconds: 1 }, { commits: 20, errors: 0 }],
    [['transact'], { rate: 200, seconds: 3, services: 1 }],
    [['group commit'], { rate: 200, seconds: 4, services: 1 }, { p99: 200, errors: 0 }],
    [
      ['group commit'],
      { rate: 200, seconds: 4, services: 1, declined: 0.3 },
      { p99: 200, errors: 0 },
    ],
    [['group commit'], { rate: 200, seconds: 4, services: 2 }],
  ]),
  section('seat', 'Different seats, with ids that do not conflict', seat, [
    [BOTH, { burst: 1_000, seconds: 1 }, { longest: 2_000, errors: 0 }],
  ]),
  section('numbered-seat', 'Different seats, with numbers without gaps', numberedSeat, [
    [BOTH, { rate: 50, seconds: 5 }],
  ]),
  section('transfer', '200 payers, and one payee', transfer, [[BOTH, { rate: 50, seconds: 5 }]]),
  section('price', 'All read one item, and nobody writes it', price, [
    [[...BOTH, 'read outside'], BUSY],
  ]),
  section('guard', 'One service writes different items under one lock', guard, [
    [BOTH, { ...BUSY, services: 1 }],
  ]),
  section('stream', 'Each record of a stream raises one total', total, [
    [[...BOTH, 'group commit', 'batched by hand'], { ...BUSY, records: 10 }],
  ]),
  section('puts', '25 puts that share nothing', puts, [[BOTH, { rate: 100, seconds: 2 }]]),
  section('queue', "A queue's consumer lowers one stock for each record", stock, [
    [['transact', 'batched by hand'], { clients: 1, seconds: 4, records: 10 }],
    [['transact', 'batched by hand'], { clients: 1, seconds: 4, records: 100 }],
    [['group commit'], { clients: 1, seconds: 2, records: 10 }, { served: 230, price: 3.5 }],
    [['group commit'], { clients: 1, seconds: 2, records: 100 }, { served: 580, price: 3.5 }],
  ]),
];

function section<Name extends string>(
  name: string,
  title: string,
  pattern: Pattern<Name>,
  rows: readonly Row<NoInfer<Name>>[],
): Section {
  const scenarios = rows.flatMap(([ways, rush, promises]) =>
    RESERVATIONS_MS.flatMap((reservationMs) =>
      ways.map(
        (way): Scenario => ({
          name: `${name}, ${way}, ${describe(rush)}, ${reservationMs} ms`,
          table: { reservationMs },
          promises: way.endsWith('by hand') ? undefined : promises,
          run: (world) => runRush(world, pattern, pattern.ways[way], rush),
        }),
      ),
    ),
  );
  return sectionOf(name, `${title}. Items are reserved for 12 or 4 ms`, scenarios);
}

function describe(rush: Rush): string {
  const { rate, burst, clients, services, records, declined, kilobytes } = rush;
  const parts = [
    rate && `${rate}/s`,
    burst && `burst of ${burst}`,
    clients && `${clients} at a time`,
    services && (services === 1 ? 'one service' : `${services} services`),
    records && `${records} records`,
    declined && `${100 * declined}% throw`,
    kilobytes && `${kilobytes} KB`,
    rush.afterRate && `after ${rush.afterRate}/s`,
    rush.timeoutMs && `timeout of ${rush.timeoutMs / 1_000} s`,
  ];
  return parts.filter(Boolean).join(', ');
}
