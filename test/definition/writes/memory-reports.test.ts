import { expect, it } from 'vitest';
import { coordination } from '../../../src/coordination/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { withCluster } from '../cluster.ts';
import { shop } from './shop.ts';
import { nearlyFill, restartWithHeaps, text } from './small-heaps.ts';

const definition = shop({ commands: { echo: (_db, value) => value } });

it('the status and the metrics give the memory and the capacity of the smallest member', () =>
  withCluster(definition, async (cluster) => {
    await nearlyFill(cluster, definition);
    for (const node of cluster.nodes) {
      const { memory } = node.status();
      expect(memory).toEqual({
        usedBytes: expect.closeTo(6e6, -4),
        capacityBytes: Math.floor(6.4 * 2 ** 20),
      });
      expect(node.metrics()).toMatchObject({
        raft_memory_used_bytes: memory.usedBytes,
        raft_memory_capacity_bytes: memory.capacityBytes,
      });
    }
  }));

it('a small state reports its own capacity, without a message to any member', () =>
  withCluster(definition, async (cluster) => {
    await restartWithHeaps(cluster, definition);
    await cluster.sleep(1000);
    const { length } = cluster.sent;
    const capacities = cluster.nodes.map((node) => Math.round(node.status().memory.capacityBytes / 2 ** 20));
    expect([capacities, cluster.sent.length]).toEqual([[1590, 1590, 6], length]);
  }));

it('a simulation reports nothing from the real heap', () =>
  VirtualCluster.play(async (cluster) => {
    await cluster.bootstrap(['a', 'b'], () => coordination());
    expect(cluster.leader.status().memory).toBeUndefined();
    expect(cluster.leader.metrics().raft_memory_capacity_bytes).toBeNull();
    await cluster.close();
  }));

it('a shortage names the idempotency records if they take the most, and the option that shortens them', () =>
  withCluster(definition, async (cluster) => {
    await restartWithHeaps(cluster, definition);
    for (const node of cluster.nodes) node.on('short-of-memory', () => {});
    const api = definition.bind(cluster.leader);
    await api.put({ id: 1, text });
    for (const idempotencyKey of 'abcdef') await api.echo(text, { idempotencyKey });
    await cluster.sleep(1000);
    await expect(api.put({ id: 2 })).rejects.toThrow(
      /is its idempotency records, with about 6 MiB.*`idempotencyMs`/,
    );
  }));
