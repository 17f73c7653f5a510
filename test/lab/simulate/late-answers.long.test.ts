import { CommandRefused, cell, defineStateMachine } from 'kontiki';
import { fc, simulate, underFaults } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { counter } from './machines.ts';

const LEASE_MS = 1000;

const locks = defineStateMachine({
  replicate: 'writes',
  tables: { holder: cell(0), lastToken: cell(0), total: cell(0) },
  commands: {
    acquire(db, _input, { timers }) {
      if (db.holder.get() !== 0) throw new CommandRefused('taken');
      timers.set('expire', '', LEASE_MS);
      return db.holder.set(db.lastToken.set(db.lastToken.get() + 1));
    },
    writeAndRelease(db, { token, total, isFenced }) {
      if (db.holder.get() === token) db.holder.clear();
      else if (isFenced) throw new CommandRefused('expired');
      db.total.set(total);
    },
  },
  timers: { expire: (db) => db.holder.clear() },
  queries: { total: (db) => db.total.get() },
});

/** Two workers each add 1 twenty times, with a read and a write under the lock. */
function increments(isFenced: boolean, options: object) {
  return simulate({ stateMachine: locks, runs: 1, timeMs: 600_000, ...options }, async (cluster) => {
    const calls = locks.bind(cluster.client());
    const increment = async () => {
      const token = await calls.acquire();
      await calls.writeAndRelease({ token, total: (await calls.total()) + 1, isFenced });
    };
    const worker = async () => {
      for (let done = 0; done < 20; await cluster.sleep(50))
        done += await increment().then(
          () => 1,
          () => 0,
        );
    };
    await Promise.all([worker(), worker()]);
    expect(await calls.total(), 'a lost update').toBe(40);
  });
}

it.each([1, 2, 3])(
  'late answers find a lock holder without a fence, and pass one with it (seed %i)',
  async (seed) => {
    const options = { seed, faults: ['late-answer'], runs: 5 };
    await expect(increments(false, options)).rejects.toThrow('a lost update');
    expect((await increments(true, { ...options, runs: 1 })).warnings).toBeUndefined();
  },
);

it('no answer is late unless `faults` names it', async () => {
  await increments(false, { seed: 1 });
  await expect(underFaults({ ...counter, commands: fc.nat(), faults: ['late-answer'] })).rejects.toThrow(
    'faults',
  );
});

it('one result or refusal in five is 20 ms to 5 s late, which counts as a fault and not as an endless loop', async () => {
  const delays: Record<string, number[]> = { command: [], refusal: [], read: [] };
  const { faults } = await simulate(
    { ...counter, replicas: 1, faults: ['late-answer'], timeMs: 1 },
    async (cluster) => {
      const node = await cluster.leader();
      const calls = {
        command: () => node.propose(0),
        refusal: () => node.propose(-1),
        read: () => node.read(),
      };
      for (let round = 0; round < 300; round += 1)
        for (const [kind, call] of Object.entries(calls)) {
          const beganAt = Date.now();
          await call().catch(() => {});
          if (Date.now() - beganAt >= 20) delays[kind].push(Date.now() - beganAt);
        }
    },
  );
  const all = Object.values(delays).flat();
  for (const { length } of Object.values(delays)) expect(Math.abs(length - 60)).toBeLessThan(20);
  expect(faults).toBe(all.length);
  expect([Math.min(...all) < 40, Math.max(...all) > 4000, Math.max(...all) < 5020]).toEqual([
    true,
    true,
    true,
  ]);
});

it('a failure is shrunk to one late answer, which it shows however early that was, and its replay repeats it', async () => {
  const failureOf = (options: object) =>
    simulate({ ...counter, faults: ['late-answer'], ...options }, async (cluster) => {
      const client = cluster.client();
      const beganAt = Date.now();
      for (let call = 0; call < 15; call += 1) await client.propose(1);
      const tookMs = Date.now() - beganAt;
      for (let call = 0; call < 20; call += 1) await client.read();
      if (tookMs > 500) throw new Error('a slip');
    }).catch((error) => error);
  const { message, replay } = await failureOf({ runs: 5 });
  expect(message.match(/.* ms late/g)).toEqual([
    expect.stringMatching(/propose\(1\) -> \d+, which reached the script \d+ ms late/),
  ]);
  expect((await failureOf({ replay })).message).toBe(message);
});
