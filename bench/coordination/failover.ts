// Measures how long a lock stays with a holder that was killed. The kill follows a renewal at once, which is the
// worst case, because the whole time to live is then still ahead.
import type { ChildProcess } from 'node:child_process';
import { join } from 'node:path';
import { row } from '../support/table.ts';
import { ask, CoordinationProcesses } from './cluster.ts';

const TTL_MS = 3000;

/** Each case returns the holder, followed by any other process that is killed with it. */
const CASES: Record<string, (cluster: CoordinationProcesses) => Promise<[ChildProcess, ...ChildProcess[]]>> =
  {
    'the holder': async (cluster) => [await cluster.startUser()],
    'the holder and the leader': async (cluster) => [await cluster.startUser(), await cluster.leader()],
    'the leader, as the holder': async (cluster) => [await cluster.leader()],
  };

export async function benchFailover(directory: string, isShort: boolean): Promise<void> {
  const kills = isShort ? 1 : 2;
  console.log(`\nFrom SIGKILL until the next waiter has the lock, with a time to live of ${TTL_MS} ms`);
  row('killed', 'shortest', 'longest', 'beyond TTL');
  await CoordinationProcesses.run(join(directory, 'failover'), async (cluster) => {
    const waiter = await cluster.startUser();
    for (const [label, victimsOf] of Object.entries(CASES)) {
      const times: number[] = [];
      while (times.length < kills) {
        times.push(await measureKill(await victimsOf(cluster), waiter));
        await cluster.startMissingReplicas();
      }
      const longest = Math.max(...times);
      row(label, ...[Math.min(...times), longest, longest - TTL_MS].map((ms) => `${Math.round(ms)} ms`));
    }
  });
}

async function measureKill(
  victims: [ChildProcess, ...ChildProcess[]],
  waiter: ChildProcess,
): Promise<number> {
  const [holder] = victims;
  await ask(holder, { kind: 'hold', ttlMs: TTL_MS });
  const [grantedAt, killedAt] = await Promise.all([
    ask(waiter, { kind: 'acquire' }).then(() => performance.now()),
    ask(holder, { kind: 'renew' }).then(() => {
      for (const victim of victims) victim.kill('SIGKILL');
      return performance.now();
    }),
  ]);
  return grantedAt - killedAt;
}
