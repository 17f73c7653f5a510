import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { IdempotencyOptions } from 'kontiki';
import { type DefinitionSimulateOptions, fc, type SimulateReport, simulate, underFaults } from 'kontiki/lab';
import { clubWithFee } from './club.ts';

// The tests of the club, as a user of 0.8.0 writes them.

const DAY_MS = 86_400_000;
const club = clubWithFee(10);
const scripted: DefinitionSimulateOptions<typeof club, 'lost-answer'> = {
  stateMachine: club,
  seed: 1,
  runs: 1,
};
const ada = { name: 'Ada', email: 'ada@example.com' };

/** Retries a call whose answer was lost, after the member has left. Without an idempotency key, she joins again. */
export const retriesJoin = (options: IdempotencyOptions): Promise<SimulateReport> =>
  simulate(scripted, async (cluster) => {
    const client = cluster.client();
    const office = club.bind(client);
    client.loseAnswer();
    await assert.rejects(office.join(ada, options), { name: 'OutcomeUnknown' });
    await office.leaveOn({ name: 'Ada', date: new Date(0) });
    await sleep(2000);
    await office.join(ada, options);
    assert.deepEqual(await office.fees(), []);
    await client.close();
    await assert.rejects(office.fees(), { name: 'Closed' });
  });

export const leavesOnDate = (): Promise<SimulateReport> =>
  simulate(scripted, async (cluster) => {
    const office = club.bind(cluster.client());
    await office.join(ada);
    await office.leaveOn({ name: 'Ada', date: new Date(Date.now() + 30 * DAY_MS) });
    const isolation = (await cluster.leader()).cutOff();
    await cluster.skip(29 * DAY_MS);
    isolation.heal();
    assert.deepEqual(await office.fees(), [10]);
    await cluster.skip(2 * DAY_MS);
    assert.deepEqual(await office.fees(), []);
  });

const name = fc.constantFrom('Ada', 'Zoë', 'Kim');

export const keepsEmailsUnique = () =>
  underFaults<typeof club>({
    stateMachine: club,
    commands: {
      join: fc.record({ name, email: name.map((one) => `${one}@example.com`) }),
      leaveOn: fc.constant(
        (db) => db.members.list({ limit: 1 }).map(({ name }) => ({ name, date: new Date(0) }))[0],
      ),
    },
    invariant: (db) => new Set(db.members.list().map(({ email }) => email)).size === db.members.size,
    seed: 1,
    runs: 1,
    timeMs: 500,
  });
