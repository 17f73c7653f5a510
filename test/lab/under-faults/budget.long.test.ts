import { CommandRefused, cell, defineStateMachine } from 'kontiki';
import { fc, serviceUnderFaults, simulate, underFaults } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';
import { ROUND } from '../service-under-faults/small-runs.ts';

/** The stall is longer than any default test took while time limited it. */
const STALL_MS = 4_500;

/** Returns a function that blocks the process at its nth call, as a starved machine does. */
function stallingAt(nth: number): () => void {
  let calls = 0;
  return () => {
    if (++calls === nth) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS);
  };
}

const stock = () =>
  defineStateMachine({
    tables: { count: cell(0) },
    commands: {
      change(db, amount: number) {
        if (db.count.get() + amount < 0) throw new CommandRefused('not enough in stock');
        db.count.set(db.count.get() + amount);
      },
    },
    queries: { count: (db) => db.count.get() },
  });
const commands = { change: fc.integer({ min: -3, max: 3 }) };

describe('a default test gives the same verdict and counts on an idle machine and on a starved one', () => {
  const searching = (limit: number) => (stall: () => void) =>
    underFaults({
      stateMachine: stock(),
      commands,
      invariant(db) {
        stall();
        return db.count.get() < limit;
      },
      seed: 1,
    });
  const scripted = (stall: () => void) => {
    const stateMachine = stock();
    return simulate({ stateMachine, seed: 1 }, async (cluster) => {
      stall();
      await stateMachine.bind(cluster.client()).change(1);
      for (let second = 0; second < 70; second += 1) await cluster.sleep(1000);
    });
  };
  const application = (stall: () => void) =>
    serviceUnderFaults({
      ...ROUND,
      rounds: undefined,
      faults: ['crash', 'pause'],
      world: stall,
      app: ({ kv }) => kv.put('key', 1),
    });

  it.each([
    ['underFaults that passes', searching(Infinity), { sequences: 200, clusters: 3 }],
    ['underFaults that fails', searching(20), expect.stringContaining('the invariant is broken')],
    ['simulate', scripted, { clusters: 10 }],
    ['serviceUnderFaults', application, { coverage: 1 }],
  ])('%s', async (_, test, expected) => {
    const outcomeOf = (stall: () => void) => test(stall).catch(({ message }) => message);
    const idle = await outcomeOf(() => {});
    expect({ idle }).toMatchObject({ idle: expected });
    expect(await outcomeOf(stallingAt(2))).toEqual(idle);
  });
});

describe('underFaults', () => {
  const options = { stateMachine: stock(), commands, replicas: 1, seed: 1 };

  it('obeys `runs` whatever the time, and adds sequences with each further cluster', async () => {
    expect(await underFaults({ ...options, runs: 4, timeMs: 1 })).toMatchObject({
      clusters: 4,
      sequences: 250,
    });
  });

  it('is undecided if `timeMs` ends it before its minimum', async () => {
    await expect(underFaults({ ...options, timeMs: 1 })).rejects.toMatchObject({
      code: 'KONTIKI_TEST_UNDECIDED',
      message: expect.stringContaining('50 sequences and one cluster'),
    });
  });

  it('searches for most of `timeMs`', async () => {
    const beganAt = performance.now();
    await underFaults({ ...options, timeMs: 10_000 });
    expect(performance.now() - beganAt).toBeGreaterThan(8_000);
  });
});
