import { expect, it } from 'vitest';
import { clusterPerTest } from './cluster-per-test.ts';
import { eventually, KvCluster } from './kv-cluster.ts';
import { KvWriter } from './kv-writer.ts';

const SNAPSHOT_ENTRIES = 30;
const REPLACEMENTS = [
  { leaving: 'n1', joining: 'n4', seed: 'n2' },
  { leaving: 'n2', joining: 'n5', seed: 'n4' },
  { leaving: 'n3', joining: 'n6', seed: 'n4' },
];

const startCluster = clusterPerTest();

it('no acknowledged write is lost when all three members are replaced under load and one is then wiped', {
  timeout: 300_000,
}, async () => {
  const running = await startCluster((directory) =>
    KvCluster.start(directory, 'files', ['--snapshot-entries', `${SNAPSHOT_ENTRIES}`]),
  );
  await running.leader();
  const writer = new KvWriter(running);
  const writing = writer.run();
  const waitForWrites = async (count: number): Promise<void> => {
    const before = writer.acknowledged.size;
    await eventually('writes are acknowledged', 60_000, async () =>
      writer.acknowledged.size >= before + count ? true : null,
    );
  };

  // After two snapshots the first entries have been compacted away, so new members need a snapshot.
  await waitForWrites(3 * SNAPSHOT_ENTRIES);
  for (const { leaving, joining, seed } of REPLACEMENTS) {
    await running.join(joining, seed);
    const configuration = await running.changeMembers(seed, 'POST', '/members', {
      replace: [{ id: leaving, by: { id: joining } }],
    });
    expect(configuration.voters.map(({ id }) => id)).toContain(joining);
    expect(configuration.voters.map(({ id }) => id)).not.toContain(leaving);
    expect(configuration.voters).toHaveLength(3);
    expect(await running.waitForExit(leaving, 60_000), `exit code of ${leaving}`).toBe(0);
    expect(running.output.join('')).toContain(`kv replica ${leaving} was removed from its cluster`);
    await waitForWrites(20);
  }
  const gapOfReplacements = writer.longestGapMs;
  for (const { joining } of REPLACEMENTS) {
    const status = await eventually(`${joining} responds`, 60_000, () => running.status(joining));
    expect(status.metrics.raft_snapshots_installed_total, `${joining} started from a snapshot`).toBe(1);
    expect(status.snapshot?.index, `${joining} took its own snapshots`).toBeGreaterThan(0);
    expect(await running.leaderAccordingTo(joining), `the leader that ${joining} directs writes to`).toBe(
      await running.leader(),
    );
  }

  const wiped = 'n6';
  const before = await eventually(`${wiped} responds`, 60_000, () => running.status(wiped));
  await running.kill(wiped);
  await running.wipe(wiped);
  running.spawn(wiped);
  const after = await eventually(`${wiped} is a voter again`, 60_000, async () => {
    const status = await running.status(wiped);
    const votes = status?.configuration.voters.some(
      ({ id, incarnation }) => id === wiped && incarnation === status.incarnation,
    );
    return status !== null && votes === true && status.configuration.outgoing.length === 0 ? status : null;
  });
  expect(after.incarnation).not.toBe(before.incarnation);
  expect(after.clusterId).toBe(before.clusterId);
  expect(after.configuration.voters.map(({ id }) => id).sort()).toEqual(['n4', 'n5', 'n6']);
  expect(after.configuration.retired).toContainEqual({ id: wiped, incarnation: before.incarnation });
  await waitForWrites(20);
  // Start a process on the old disk. The cluster must never readmit that incarnation.
  expect(await running.startOnWipedDisk(wiped, 'n4', 60_000), 'exit code of the old n6').toBe(1);
  expect(running.output.join('')).toContain(
    `kv replica ${wiped} is permanently refused by the cluster and is exiting`,
  );
  writer.stop();
  await writing;

  const values = await running.agreedValues();
  expect([...values.keys()].sort()).toEqual(['n4', 'n5', 'n6']);
  for (const [id, held] of values) {
    const lost = [...writer.acknowledged].filter(([key, value]) => held[key] !== value);
    expect(lost, `acknowledged writes lost on ${id}`).toEqual([]);
    expect(held, `the state of ${id}`).toEqual(values.get('n4'));
  }
  console.log(
    `members: ${writer.acknowledged.size} of ${writer.attempted} writes acknowledged while all members were replaced ` +
      `(longest gap ${Math.round(gapOfReplacements)} ms) and one was wiped (longest gap overall ${Math.round(writer.longestGapMs)} ms)`,
  );
});
