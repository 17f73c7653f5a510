import { expect, it } from 'vitest';
import { SlowCluster } from '../fitness/slow-cluster.ts';

it.each([
  { which: 'of high priority', priority: 'high', bytes: 8, perTick: 1 },
  { which: 'that it admits a few at a time', priority: 'normal', bytes: 2000, perTick: 4 },
] as const)(
  'a leader keeps at most twice the size of the forwarded commands $which',
  ({ priority, bytes, perTick }) =>
    SlowCluster.play(async (cluster) => {
      const payloads: Uint8Array[] = [];
      await cluster.bootstrap(['n1', 'n2', 'n3'], (id) => ({
        codec: { encode: () => new Uint8Array(bytes), decode: () => 1 },
        raft: { electionPriority: id === 'n1' ? 100 : 0 },
        observer(observation) {
          if (id !== 'n1' || observation.kind !== 'write' || cluster.node(id)?.status().role !== 'leader')
            return;
          for (const entry of observation.write.entries)
            if (entry.kind === 'command') payloads.push(entry.payload);
        },
      }));
      cluster.applyMs.n1 = 20;
      for (let tick = 0; tick < 150; tick += 1) {
        for (let call = 0; call < perTick; call += 1)
          cluster
            .node('n2')
            .propose(1, { priority })
            .catch(() => {});
        await cluster.sleep(20);
      }
      const buffers = [...new Set(payloads.map(({ buffer }) => buffer))];
      expect(payloads.length).toBeGreaterThan(100);
      expect(buffers.reduce((sum, { byteLength }) => sum + byteLength, 0)).toBeLessThanOrEqual(
        2 * bytes * payloads.length,
      );
    }),
);
