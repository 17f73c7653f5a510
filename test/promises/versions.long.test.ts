import { join } from 'node:path';
import type { RaftNode } from 'kontiki';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/world/processes/free-ports.ts';
import { eventually } from '../node/nodes.ts';
import { Counter, DOUBLE } from '../node/versions/counter.ts';
import { temporaryFolder } from './check-directories.ts';
import { current, type Library } from './libraries.ts';
import { builtRelease, noHistory } from './releases.ts';

// Declaring versions keeps a cluster compatible with both builds of 0.1.0 until a version is activated (docs/versions.md).

type Node = RaftNode<number, number, string, number>;

it.for(['0.1.0-1', '0.1.0-2'] as const)(
  'a replica of %s holds back an activation, and stops after one',
  async (name, context) => {
    const built = (await builtRelease(name)) ?? context.skip(noHistory);
    const paths = ['', 'storage/', 'transport/'].map((path) => `${built}/dist/src/${path}index.js`);
    const release: Library = Object.assign({}, ...(await Promise.all(paths.map((path) => import(path)))));
    const folder = await temporaryFolder();
    const members = (await freePorts(3)).map((port, at) => ({
      id: `n${at + 1}`,
      address: `127.0.0.1:${port}`,
    }));
    const nodes = new Map<string, Node>();
    const problems: string[] = [];
    onTestFinished(async () => void (await Promise.all([...nodes.values()].map((node) => node.close()))));

    const start = async (id: string, kontiki: Library): Promise<Node> => {
      await nodes.get(id)?.close();
      const listen = members.find((member) => member.id === id)?.address ?? '';
      const node: Node = await kontiki.RaftNode.open<number, number, string, number>({
        id,
        storage: kontiki.fileStorage({ directory: join(folder, id) }),
        transport: kontiki.tcpTransport({ listen, reconnect: { toMs: 100 } }),
        stateMachine: new Counter(kontiki === current ? { min: 1, max: 2 } : undefined),
        bootstrap: { members },
        raft: { electionTimeoutMinMs: 1_000, electionTimeoutMaxMs: 1_500, heartbeatIntervalMs: 50 },
      });
      node.on('transport', (event) => void (event.kind === 'bad-frame' && problems.push(event.reason)));
      node.on('stopped', ({ error }) => void (error && problems.push(error.message)));
      nodes.set(id, node);
      return node;
    };
    /** Returns the leader, after moving the leadership away from n3. */
    const lead = async (): Promise<Node> => {
      const leader = await eventually(() =>
        [...nodes.values()].find((node) => node.status().role === 'leader'),
      );
      await Promise.all([...nodes.values()].map((node) => node.read('')));
      return leader.id === 'n3' ? (nodes.get((await leader.transferLeadership('n1')).id) as Node) : leader;
    };

    await Promise.all(members.map(({ id }) => start(id, current)));
    await (await lead()).propose(1);
    await nodes.get('n3')?.read('');
    await nodes.get('n3')?.snapshot();

    expect(await (await start('n3', release)).read('')).toBe(1);
    const held = (await lead()).activateVersion(2, { timeoutMs: 1_000 });
    await expect(held).rejects.toMatchObject({
      reason: 'timed-out',
      members: expect.arrayContaining(['n3']),
    });
    expect(problems).toEqual([]);

    await start('n3', current);
    const leader = await lead();
    await leader.activateVersion(2);
    expect(await leader.propose(DOUBLE)).toBe(20);

    await start('n3', release);
    expect(await eventually(() => problems[0])).toMatch(/version 2/);
    const upgraded = await start('n3', current);
    expect(await upgraded.read('')).toBe(20);
    await upgraded.snapshot();
    await expect(start('n3', release)).rejects.toMatchObject({ reason: 'other-format' });
    expect(await (await start('n3', current)).read('')).toBe(20);
  },
);
