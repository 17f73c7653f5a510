import { join } from 'node:path';
import type { RaftNode } from 'kontiki';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import { Total } from '../node/nodes.ts';
import { StateDisk, StoredTotal } from '../node/persistence/stored-total.ts';
import { temporaryFolder } from './check-directories.ts';
import { current, type Library, release0_1_0_2 } from './libraries.ts';

type Node = RaftNode<number, number, string, number>;

it('a persistent replica and one of 0.1.0-2 exchange snapshots and directories', async (context) => {
  const release = await release0_1_0_2(context);
  const folder = await temporaryFolder();
  const members = (await freePorts(3)).map((port, at) => ({
    id: `n${at + 1}`,
    address: `127.0.0.1:${port}`,
  }));
  const addressOf = (id: string): string => members.find((one) => one.id === id)?.address ?? '';
  const nodes = new Map<string, Node>();
  const disks = new Map(members.map(({ id }) => [id, new StateDisk()]));
  onTestFinished(async () => void (await Promise.all([...nodes.values()].map((node) => node.close()))));

  // n1 is the only voter, so the test does not depend on the timing of an election.
  const start = async (id: string, kontiki: Library): Promise<Node> => {
    await nodes.get(id)?.close();
    const seeds = members.slice(0, 1);
    const node = await kontiki.RaftNode.open<number, number, string, number>({
      id,
      storage: kontiki.fileStorage({ directory: join(folder, id) }),
      transport: kontiki.tcpTransport({ listen: addressOf(id), reconnect: { toMs: 100 } }),
      stateMachine: kontiki === current ? new StoredTotal(disks.get(id) as StateDisk) : new Total(),
      snapshots: kontiki.snapshotPolicy({ keepEntries: 0 }),
      requestTimeoutMs: 30_000,
      ...(id === 'n1' ? { bootstrap: { members: seeds } } : { join: { seeds } }),
    });
    nodes.set(id, node);
    if (id === 'n1') await node.ready();
    return node;
  };
  const addLearner = async (id: string, kontiki: Library): Promise<number> => {
    const leader = nodes.get('n1') as Node;
    await leader.snapshot();
    const learner = await start(id, kontiki);
    await leader.changeMembership({ add: [{ id, address: addressOf(id), role: 'learner' }] });
    return learner.read('');
  };

  const session = await (await start('n1', current)).session();
  const { token } = session;
  expect(await session.propose(5)).toBe(5);
  expect(await addLearner('n2', release)).toBe(5);

  expect(await (await start('n1', release)).propose(2)).toBe(7);
  expect(await addLearner('n3', current)).toBe(7);

  const again = await start('n1', current);
  expect(await (await again.session({ resume: token })).propose(5)).toBe(5);
  expect(await again.read('')).toBe(7);
});
