import assert from 'node:assert/strict';
import { defineStateMachine, table } from 'kontiki';
import { type DefinitionSimulateOptions, fc, type SimulateReport, simulate, underFaults } from 'kontiki/lab';
import { bakery, deployed } from './bakery.ts';

// The tests of the bakery, as a user of 0.9.0 writes them.

const late: DefinitionSimulateOptions<typeof bakery, 'late-answer'> = {
  stateMachine: bakery,
  faults: ['late-answer'],
  seed: 1,
  runs: 1,
};

export const watchesThroughCrash = (): Promise<SimulateReport> =>
  simulate(late, async (cluster) => {
    const shop = bakery.bind(cluster.client());
    const watch = shop.ordersOf.watch('Ada');
    assert.deepEqual((await watch.next()).value, []);
    await cluster.leader();
    cluster.inject({ crash: 'leader', for: '1s' });
    for (let id = 0; id < 20; id += 1) await shop.order({ id, customer: 'Ada' });
    for await (const orders of watch) if (orders.length === 20) break;
  });

export const convertsEveryOrder = () =>
  underFaults({
    previous: deployed,
    stateMachine: bakery,
    commands: { order: fc.record({ id: fc.nat(5), customer: fc.constantFrom('Ada', 'Zoë') }) },
    invariant: (db) =>
      db.backfill.get() !== null || db.orders.list().every(({ state }) => state !== undefined),
    seed: 1,
    runs: 1,
    timeMs: 500,
  });

const queue = defineStateMachine({
  replicate: 'writes',
  tables: { tickets: table((ticket: { number: number }) => ticket.number) },
  commands: {
    draw(db, _input: undefined, { stamp }) {
      const number = Date.now();
      if (number - stamp.time > 1000) throw new Error('the ticket is postdated');
      db.tickets.put({ number });
    },
  },
  queries: {},
});

/** 0.9.0 printed this string. The failure needs its simulation, in which a handler's date never goes back. */
export const replaysPostdatedTicket = () =>
  underFaults({
    stateMachine: queue,
    commands: { draw: fc.constant(undefined) },
    faults: ['clock'],
    replay: 'cluster:1/c2:1:1',
  });
