import { expect, it } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

/** Wipes n1 before any other replica has its first entry. Returns a function that delivers a held message to n2. */
async function loseBootstrapNode(cluster: VirtualCluster): Promise<(kind: string) => void> {
  const held: Envelope[] = [];
  const old = cluster.network.transport('n1');
  const sendOld = old.send.bind(old);
  old.send = (envelope) => {
    if (['AppendEntries', 'Heartbeat'].includes(envelope.message.kind)) held.push(envelope);
    else sendOld(envelope);
  };
  await cluster.start('n1', { transport: old });
  const n2 = cluster.network.transport('n2');
  await cluster.start('n2', { transport: n2 });
  await cluster.start('n3');
  await cluster.until(() => held.some(({ message }) => message.kind === 'Heartbeat'));
  await cluster.stop('n1');
  cluster.storages.delete('n1');
  const transport = cluster.network.transport('n1');
  await cluster.start('n1', { transport });
  return (kind) =>
    transport.send(held.find(({ to, message }) => to.id === 'n2' && message.kind === kind) as Envelope);
}

it('a late heartbeat of a lost bootstrap node does not block a replica that has abandoned its cluster', () =>
  VirtualCluster.play(async (cluster) => {
    const deliver = await loseBootstrapNode(cluster);
    cluster.fate = ({ kind }) => (kind === 'BootstrapQuery' ? 0 : 1);
    await cluster.until(() => cluster.nodes.every((node) => node.status().clusterId === null));
    await cluster.sleep(50);
    deliver('Heartbeat');
    await cluster.sleep(50);
    cluster.fate = () => 1;
    await cluster.settle();
    expect(await cluster.leader.propose(1)).toBe(1);
    await cluster.close();
  }));
