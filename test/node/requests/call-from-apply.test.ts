import { expect, it } from 'vitest';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { sleepOn } from '../../support/waiting.ts';
import type { Node } from '../nodes.ts';

const members = [{ id: 'n1', address: 'n1' }];

it.each<[string, (node: Node) => Promise<unknown>]>([
  ['a proposal', (node) => node.propose(2)],
  ['the opening of a session', (node) => node.session()],
])('the error that stops a replica names the cause if apply() awaits %s on its own node', (_, call) =>
  VirtualCluster.play(async (cluster) => {
    const stateMachine = { apply: () => call(node).then(() => 0), query: () => 0 };
    const node: Node = await cluster.open('n1', { bootstrap: { members }, stateMachine });
    const stopped = new Promise((resolve) => node.on('stopped', ({ error }) => resolve(error?.message)));
    await node.ready();
    node.propose(1).catch(() => {});
    expect(await stopped).toMatch(/still applying an earlier command.*awaits a call to its own node/);
  }),
);

it('a proposal that times out behind commands that do finish does not blame apply()', () =>
  VirtualCluster.play(async (cluster) => {
    const stateMachine = { apply: () => sleepOn(cluster.clock, 100).then(() => 0), query: () => 0 };
    const node = await cluster.open('n1', { bootstrap: { members }, stateMachine });
    await node.ready();
    const earlier = [1, 2, 3].map((command) => node.propose(command));
    await expect(node.propose(4, { timeoutMs: 250 })).rejects.toThrow(/within 250 ms$/);
    await Promise.all(earlier);
    await node.close();
  }));
