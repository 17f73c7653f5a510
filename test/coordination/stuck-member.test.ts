import { expect, it } from 'vitest';
import { Coordinator, coordination } from '../../src/coordination/index.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { collect } from './cluster.ts';

it("on a member that its leader cannot hear, a key watch times out or waits, and a mirror's staleMs grows", () => {
  const cluster = new VirtualCluster(() => coordination().stateMachine);
  cluster.options = { raft: { inflightMessagesMax: 1 } };
  return cluster.play(async () => {
    const { leader, follower, clock } = await cluster.startAll();
    const [writer, reader] = [leader, follower].map((node) => new Coordinator(node, { platform: { clock } }));
    await writer.kv.put('key', 0);
    const mirror = await reader.kv.mirror('k');
    const [limited, patient] = [1000, undefined].map((timeoutMs) => collect(reader.kv.watch({ timeoutMs })));
    await cluster.sleep(1000);

    const link = { from: follower.id, to: leader.id };
    cluster.network.cut(link);
    for (const value of [1, 2, 3]) await writer.kv.put('key', value);
    await cluster.sleep(5000);
    expect(await Promise.race([limited.ended, 'open'])).toMatchObject({ reason: 'timed-out' });
    expect(mirror.staleMs).toBeGreaterThan(5000);

    cluster.network.heal(link);
    await cluster.until(() => mirror.staleMs < 1500);
    expect([mirror.get('key'), mirror.error, patient.items.length]).toEqual([3, null, 3]);
    await Promise.all([writer.close(), reader.close()]);
    await cluster.close();
  });
});
