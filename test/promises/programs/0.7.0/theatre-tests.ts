import assert from 'node:assert/strict';
import type { IdempotencyOptions } from 'kontiki';
import {
  type DefinitionSimulateOptions,
  type DefinitionUnderFaultsOptions,
  type FaultStep,
  fc,
  type InjectedFault,
  type SimulateReport,
  simulate,
  underFaults,
} from 'kontiki/lab';
import { deployed, theatre } from './theatre.ts';

// The tests of the theatre, as a user of 0.7.0 writes them.

const scripted: DefinitionSimulateOptions<typeof theatre> = { stateMachine: theatre, seed: 1, runs: 1 };
const powerCut: FaultStep = { crash: { on: 'all', power: true }, for: '1s' };

/** Retries a sale whose answer was lost. Without an idempotency key, the retry finds the seat taken. */
export const retriesSale = (options: IdempotencyOptions): Promise<SimulateReport> =>
  simulate(scripted, async (cluster) => {
    const leader = await cluster.leader();
    const partition: InjectedFault = cluster.inject({ partition: { on: 'leader', direction: 'incoming' } });
    assert.deepEqual(partition.on, [leader.id]);
    await assert.rejects(theatre.bind(leader).sell({ seat: 1 }, options), { name: 'OutcomeUnknown' });
    partition.heal();
    cluster.inject(powerCut);
    assert.equal(await theatre.bind(cluster.client()).sell({ seat: 1 }, options), 1);
  });

export const releasesHold = (): Promise<SimulateReport> =>
  simulate(scripted, async (cluster) => {
    const office = theatre.bind(cluster.client());
    await office.hold({ seat: 2, guest: 'Ada' });
    for (const node of cluster.nodes) await node.snapshot();
    cluster.inject(powerCut);
    await cluster.sleep(3000);
    const released = office.released.subscribe({ after: 0 });
    assert.deepEqual((await released.next()).value?.event, { seat: 2, guest: 'Ada', state: 'held' });
    released.close();
    assert.deepEqual(await office.ticketsOf('Ada'), []);
  });

const guest = fc.constantFrom('Ada', 'Zoë');
const order = fc.record({ seat: fc.integer({ min: 0, max: 500 }), guest });
const generated: DefinitionUnderFaultsOptions<typeof theatre> = {
  stateMachine: theatre,
  commands: { sell: order, hold: order },
  queries: { ticketsOf: guest },
  runs: 1,
};

export const upgrades = () =>
  underFaults({
    ...generated,
    previous: deployed,
    invariant: (db) => db.tickets.size <= db.issued.get(),
    seed: 1,
    timeMs: 500,
  });

/** Replays a run, and rejects if `isAllowed` returns false for the seats that are taken. */
export const replays = (replay: string, isAllowed: (seats: number[]) => boolean) =>
  underFaults({
    ...generated,
    replay,
    invariant: (db) => isAllowed(db.tickets.list().map(({ seat }) => seat)),
  });
