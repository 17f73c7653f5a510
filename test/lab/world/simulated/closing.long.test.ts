import { expect, it } from 'vitest';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { CheckedCluster } from '../../../../lab/worlds/world/simulated/checked-cluster.ts';
import type { RaftNodeEvents } from '../../../../src/node/base/events.ts';

const scenario = parseScenario({
  text: `
name: closing
duration: 1m
cluster: {replicas: 3, snapshots: {entries: 30, keep-entries: 5}}
workload: {clients: 2, operations-per-second: 20}
`,
  file: 'closing.yaml',
});

it('a replica with a hung disk still closes, reports that it abandoned its storage, and lets its process exit', async () => {
  const checked = new CheckedCluster({ scenario, seed: 5 });
  const { cluster, clients } = checked;
  cluster.start();
  await checked.runUntil(5_000, () => cluster.leader() !== null);
  clients.start();
  const [follower = ''] = cluster.replicas.filter((id) => id !== cluster.leader());
  cluster.machine(follower).hangDisk();
  await checked.runUntil(checked.nowMs + 1_000, () => false);
  const stoppedEvents: unknown[] = [];
  cluster.machine(follower).node?.on('stopped', (event) => stoppedEvents.push(event));
  cluster.close(follower);
  await checked.runUntil(checked.nowMs + 11_000, () => !cluster.machine(follower).running);
  expect(checked.violation).toBeNull();
  expect(stoppedEvents).toEqual([{ error: null, leftBehind: ['storage'] }]);
  expect(cluster.machine(follower).running).toBe(false);
});

/**
 * Runs three replicas through faults that cause many kinds of event. The first non-leader to emit `event` is
 * closed from within the listener.
 */
async function closedBy(event: keyof RaftNodeEvents): Promise<CheckedCluster & { closed: string | null }> {
  const checked = Object.assign(new CheckedCluster({ scenario, seed: 5 }), { closed: null as string | null });
  const { cluster, clients } = checked;
  cluster.start();
  await checked.runUntil(5_000, () => cluster.leader() !== null);
  for (const id of cluster.machineIds) {
    cluster.machine(id).node?.on(event, () => {
      // Skip the leader: it transfers leadership first, so it would not close within the listener.
      if (checked.closed !== null || cluster.leader() === id) return;
      checked.closed = id;
      cluster.close(id);
    });
  }
  clients.start();
  const pass = (ms: number): Promise<void> => checked.runUntil(checked.nowMs + ms, () => false);
  await pass(2_000);
  const change = { add: [], addLearners: [], promote: [], demote: ['n2'], remove: [], replace: [] };
  cluster.changeMembership(change, () => {});
  await pass(1_000);
  cluster.machine(cluster.leader() ?? 'n1').node?.stepDown();
  await pass(2_000);
  const hung = cluster.replicas.filter((id) => id !== cluster.leader());
  const heals = hung.map((id) => cluster.machine(id).hangDisk());
  await pass(3_000);
  for (const heal of heals) heal();
  await pass(1_000);
  const freeDisk = cluster.machine('n2').fillDisk(1_000);
  await pass(2_000);
  freeDisk();
  for (const operation of ['write', 'read'] as const) cluster.machine('n3').failDisk(operation, 5);
  await pass(4_000);
  await checked.runUntil(
    checked.nowMs + 20_000,
    () => checked.closed === null || !cluster.machine(checked.closed).running,
  );
  return checked;
}

it.each<keyof RaftNodeEvents>([
  'role-changed',
  'leader-changed',
  'configuration-changed',
  'log-compacted',
  'snapshot-taken',
  'stalled',
  'stall-ended',
  'disk-nearly-full',
  'disk-has-space',
  'storage-failed',
  'storage-reopen-failed',
  'storage-reopened',
])(
  'a replica that is closed from inside a listener for its %s event lets its process exit',
  async (event) => {
    const { closed, cluster, violation } = await closedBy(event);
    expect(violation).toBeNull();
    expect(closed).not.toBeNull();
    expect(cluster.machine(closed ?? '').running).toBe(false);
  },
);
