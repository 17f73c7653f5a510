import { expect, it } from 'vitest';
import { Deployments, FIRST } from '../../migrations/deployments.ts';

const BUSY_TIMEOUT_MS = 5000;

/** Begins a transaction on a follower every `everyMs`, which holds the lock for the given time. */
async function offer(cluster: Deployments, holdsMs: number[], everyMs: number) {
  await cluster.deploy([FIRST]);
  const { clock } = cluster.thread;
  const db = cluster.client([...cluster.nodes.values()].find((node) => node !== cluster.leader));
  const run = async (holdMs: number, number: number) => {
    const calledAt = clock.now();
    const transaction = await db.transaction().catch(({ code }) => code);
    const waitedMs = clock.now() - calledAt;
    if (typeof transaction === 'string') return { outcome: transaction, waitedMs };
    await transaction.execute({ sql: 'INSERT INTO runs VALUES (?)', args: [number] });
    await cluster.sleep(holdMs);
    await transaction.commit();
    return { outcome: 'ok', waitedMs };
  };
  const calls = [];
  for (const [number, holdMs] of holdsMs.entries()) {
    calls.push(run(holdMs, number));
    await cluster.sleep(everyMs);
  }
  return Promise.all(calls);
}

it.each([
  { name: 'quick ones behind six slow ones', holdsMs: [...Array(6).fill(750), ...Array(36).fill(0)] },
  { name: 'slow ones whose queue grows to nearly the timeout', holdsMs: Array(23).fill(290) },
])('transactions that can all have the lock in time get it in order: $name', ({ holdsMs }) =>
  Deployments.play(async (cluster) => {
    const ends = await offer(cluster, holdsMs, 100);
    expect(Math.max(...ends.map(({ waitedMs }) => waitedMs))).toBeGreaterThan(0.75 * BUSY_TIMEOUT_MS);
    expect(await cluster.runs()).toEqual([...holdsMs.keys()]);
  }),
);

it('lasting overload keeps the rate of transactions, and fails the others at their timeout', () =>
  Deployments.play(async (cluster) => {
    const ends = await offer(cluster, Array(300).fill(90), 30);
    const failed = ends.filter(({ outcome }) => outcome !== 'ok');
    expect(new Set(failed.map(({ outcome }) => outcome))).toEqual(new Set(['SQLITE_BUSY']));
    for (const { waitedMs } of failed) expect(Math.abs(waitedMs - BUSY_TIMEOUT_MS)).toBeLessThan(50);
    // These calls arrive within 3 s, and the lock serves up to ten a second.
    expect(ends.slice(200).filter(({ outcome }) => outcome === 'ok').length).toBeGreaterThan(24);
    expect(await cluster.runs()).toHaveLength(ends.length - failed.length);
  }));
