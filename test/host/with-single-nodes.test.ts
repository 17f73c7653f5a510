import { join } from 'node:path';
import { RaftHost, RaftNode } from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork, tcpTransport } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { Total } from '../node/nodes.ts';
import { temporaryFolder } from '../support/folders.ts';
import { electedAmong } from '../support/replicas.ts';
import type { Node } from '../support/simulated-hosts.ts';
import { eventually, until } from '../support/waiting.ts';
import { OwnStorage } from './own-storage.ts';

const raft = { electionTimeoutMinMs: 300, electionTimeoutMaxMs: 600, heartbeatIntervalMs: 50 };
const reconnect = { toMs: 100 };

it('a multi-group host can open the data directory of a standalone node, and that node can open it again afterwards', async () => {
  const root = temporaryFolder();
  const members = (await freePorts(3)).map((port, at) => ({
    id: `n${at + 1}`,
    address: `127.0.0.1:${port}`,
  }));
  const optionsOf = (id: string) => ({
    id,
    storage: fileStorage({ directory: join(root, id) }),
    transport: tcpTransport({ listen: members.find((one) => one.id === id)?.address ?? '', reconnect }),
  });
  const group = () => ({ stateMachine: new Total(), bootstrap: { members }, raft });
  const openStandalone = (id: string): Promise<Node> => RaftNode.open({ ...optionsOf(id), ...group() });
  const leaderOf = (nodes: readonly Node[]): Promise<Node> => electedAmong(nodes);

  const standalone = await Promise.all(members.map(({ id }) => openStandalone(id)));
  expect(await (await leaderOf(standalone)).propose(1)).toBe(1);
  const { incarnation, clusterId } = standalone[0]?.status() ?? {};
  await standalone[0]?.close();

  const host = await RaftHost.open(optionsOf('n1'));
  const refused: unknown[] = [];
  host.on('transport', (event) => event.kind !== 'connected' && refused.push(event));
  const node: Node = await host.open('default', group());
  expect(node.status()).toMatchObject({ incarnation, clusterId, boot: 2 });
  // Another group on the same host does not affect the standalone nodes.
  const alone = { ...group(), bootstrap: { members: members.slice(0, 1) } };
  const other: Node = await host.open('other', alone);
  await other.waitForLeader();
  expect(await other.propose(5)).toBe(5);
  const others = standalone.slice(1);
  await eventually(() => (node.status().leader === null ? undefined : true));
  expect(await (await leaderOf([node, ...others])).propose(1)).toBe(2);
  expect(await node.read('total')).toBe(2);
  await (await leaderOf([node, ...others])).transferLeadership(node.id).catch(() => {});
  expect(await (await leaderOf([node, ...others])).propose(1)).toBe(3);
  expect(refused).toEqual([]);
  await host.close();

  const restarted = await openStandalone('n1');
  expect(await (await leaderOf([restarted, ...others])).propose(1)).toBe(4);
  expect(await restarted.read('total')).toBe(4);
  expect(restarted.status()).toMatchObject({ incarnation, boot: 3 });
  await Promise.all([restarted, ...others].map((one) => one.close()));
});

it('a multi-group host works with a custom storage that can reopen a log only by reopening the whole storage', async () => {
  const host = await RaftHost.open({
    id: 'n1',
    storage: new OwnStorage(),
    transport: memoryNetwork().transport('n1'),
  });
  const options = () => ({
    stateMachine: new Total(),
    bootstrap: { members: [{ id: 'n1', address: 'n1' }] },
    raft: { electionTimeoutMinMs: 50, electionTimeoutMaxMs: 100, heartbeatIntervalMs: 20 },
  });
  const [a, b]: Node[] = [await host.open('a', options()), await host.open('b', options())];
  for (const node of [a, b]) await node?.waitForLeader();
  await a?.propose(5);
  await b?.propose(7);
  await a?.close();
  const again: Node = await host.open('a', options());
  await again.waitForLeader();
  expect(await again.read('total')).toBe(5);
  // Reopening one group forced both groups onto a new storage instance.
  await until(() => b?.status().boot === 2 && b.status().role === 'leader');
  expect(await b?.propose(1)).toBe(8);
  await host.close();
});
