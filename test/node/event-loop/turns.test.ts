import { expect, it } from 'vitest';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import type { Node } from '../nodes.ts';

/** Counts the event-loop turns that a single-node cluster spends on `act`. */
async function turnsFor(act: (node: Node) => unknown): Promise<number> {
  const cluster = new VirtualCluster();
  let turns = 0;
  let spent = 0;
  await cluster.play(async () => {
    const observer = ({ kind }: { readonly kind: string }): void => {
      if (kind === 'step') turns += 1;
    };
    const { leader } = await cluster.bootstrap(['a'], { observer });
    const before = turns;
    await act(leader);
    let polls = 0;
    await cluster.until(() => polls++ > 0);
    spent = turns - before;
  });
  return spent;
}

it('calling status() does not schedule any work for a later event-loop turn', async () => {
  expect(await turnsFor((node) => node.status())).toBe(0);
});

it('a synchronously applied command takes one event-loop turn to write, and one to commit and apply', async () => {
  expect(await turnsFor((node) => node.propose(1))).toBe(2);
});
