import { deepStrictEqual, rejects } from 'node:assert/strict';
import { join } from 'node:path';
import { Child, freeAddresses, IDS, leaderOf } from './processes.ts';
import type { ReplicaCalls } from './replica.ts';

type Replica = Child<ReplicaCalls>;

/** Enough commands for two snapshots, after which a replica that missed them needs a snapshot too. */
const COMMANDS = 50;

/** Runs three replicas as processes, kills the leader, and then kills and restarts all of them. */
export async function checkCluster(folder: string): Promise<void> {
  const members = await freeAddresses();
  const started: Replica[] = [];
  const start = (id: string): Replica => {
    const replica = new Child<ReplicaCalls>('./replica.js', { id, directory: join(folder, id), members });
    started.push(replica);
    return replica;
  };
  const expectCount = async (replicas: readonly Replica[], count: number): Promise<void> => {
    for (const replica of replicas) deepStrictEqual(await replica.ask('read'), { count, isRestored: true });
  };
  try {
    const first = IDS.map(start);
    const leader = await leaderOf(first);
    await increment(leader, 0);
    await rejects(start(leader.id).ask('read'), /is in use by another process/);
    console.log(
      `  ${leader.id} committed ${COMMANDS} commands, and a second process on its directory was refused`,
    );

    await leader.kill();
    const successor = await leaderOf(first.filter((replica) => replica !== leader));
    await increment(successor, COMMANDS);
    console.log(`  ${leader.id} was killed, and ${successor.id} committed ${COMMANDS} more`);

    await expectCount([start(leader.id)], 2 * COMMANDS);
    console.log(`  ${leader.id} restarted and caught up`);

    await Promise.all(started.map((replica) => replica.kill()));
    const second = IDS.map(start);
    await increment(await leaderOf(second), 2 * COMMANDS);
    await expectCount(second, 3 * COMMANDS);
    for (const replica of second) await replica.ask('close');
    console.log('  all three were killed, restarted from their snapshots, and lost nothing');
  } finally {
    await Promise.all(started.map((replica) => replica.kill()));
  }
}

async function increment(leader: Replica, from: number): Promise<void> {
  for (let count = from + 1; count <= from + COMMANDS; count += 1) {
    deepStrictEqual(await leader.ask('increment'), count);
  }
}
