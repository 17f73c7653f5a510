import { describe, expect, it } from 'vitest';
import { clusterPerTest } from './cluster-per-test.ts';
import { eventually, KvCluster } from './kv-cluster.ts';
import { KvWriter } from './kv-writer.ts';

/**
 * How many times the leader is killed. `npm run campaign` has a longer test that kills random replicas 50
 * times.
 */
const KILLS = 3;

const startCluster = clusterPerTest();

describe.each(['files', 'level'] as const)('three real processes with the %s storage backend', (backend) => {
  it(`lose no acknowledged write when their leader is killed ${KILLS} times`, {
    timeout: 120_000,
  }, async () => {
    const running = await startCluster((directory) => KvCluster.start(directory, backend));
    await running.leader();
    const writer = new KvWriter(running);
    const writing = writer.run();

    for (let kill = 1; kill <= KILLS; kill += 1) {
      const before = writer.acknowledged.size;
      await eventually('writes are acknowledged', 20_000, async () =>
        writer.acknowledged.size > before + 50 ? true : null,
      );
      const victim = await running.leader();
      await running.kill(victim);
      const atKill = writer.acknowledged.size;
      await eventually('writes are acknowledged after the leader was killed', 20_000, async () =>
        writer.acknowledged.size > atKill + 20 ? true : null,
      );
      running.spawn(victim);
      await eventually(`${victim} has restarted`, 20_000, () => running.get(victim, '/status'));
    }
    writer.stop();
    await writing;

    for (const [id, values] of await running.agreedValues()) {
      const lost = [...writer.acknowledged].filter(([key, value]) => values[key] !== value);
      expect(lost, `acknowledged writes lost on ${id}`).toEqual([]);
    }
    expect(writer.acknowledged.size).toBeGreaterThan(KILLS * 70);
    console.log(
      `${backend}: ${writer.acknowledged.size} of ${writer.attempted} writes acknowledged through ${KILLS} kills, ` +
        `longest gap ${Math.round(writer.longestGapMs)} ms`,
    );
  });
});
