// Counts the watches and leases that do not survive a series of leader changes on a busy store.
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { killChild } from '../support/ipc.ts';
import { row } from '../support/table.ts';
import { ask, CoordinationProcesses } from './cluster.ts';
import type { Losses } from './standing-load.ts';

export async function benchLeaderChanges(directory: string, isShort: boolean): Promise<void> {
  const changes = isShort ? 2 : 20;
  console.log(
    `\n${changes} leader changes, by transfer and by SIGKILL in turn, with 10,000 watchers and 64 writers`,
  );
  await CoordinationProcesses.run(join(directory, 'leader-changes'), async (cluster) => {
    const [reader, writer] = [await cluster.startUser(), await cluster.startUser()];
    await ask(reader, { kind: 'stand', watchers: 10_000, leases: 100, writers: 0 });
    await ask(writer, { kind: 'stand', watchers: 0, leases: 100, writers: 64 });
    for (let change = 0; change < changes; change += 1) {
      await sleep(1000);
      const leader = await cluster.leader();
      if (change % 2 === 0) await ask(leader, { kind: 'transfer' });
      else await killChild(leader);
      await cluster.startMissingReplicas();
    }
    const written = await ask<Losses>(writer, { kind: 'stop' });
    const read = await ask<Losses>(reader, { kind: 'stop' });
    row('writes', 'failed', 'watches failed', 'leases lost');
    const losses = [written.failedWrites, read.failedWatches, read.lostLeases + written.lostLeases];
    row(String(written.writes), ...losses.map(String));
  });
}
