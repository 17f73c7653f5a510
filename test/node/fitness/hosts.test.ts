import { expect, it } from 'vitest';
import { leaderOf } from '../../support/replicas.ts';
import { SimulatedHosts } from '../../support/simulated-hosts.ts';
import { Total } from '../nodes.ts';

it.each([
  { priorities: [0, 50, 100], leader: 'n3' },
  { priorities: [50, 50, 50], leader: 'n1' },
])(
  'an idle group with the priorities $priorities is led by $leader, and quiesces',
  async ({ priorities, leader }) => {
    const world = new SimulatedHosts();
    const hosts = [await world.host('n1'), await world.host('n2'), await world.host('n3')];
    const members = hosts.map(({ id }) => ({ id, address: id }));
    const rests = new Map<string, boolean>();
    const opening = hosts.map((host, at) =>
      host.open('a', {
        stateMachine: new Total(),
        bootstrap: { members },
        raft: { electionPriority: priorities[at] },
        observer: (seen) => seen.kind === 'step' && rests.set(host.id, seen.state.rests),
      }),
    );
    const nodes = await world.settle(Promise.all(opening));
    await world.advance(10_000);
    expect(leaderOf(nodes).id).toBe(leader);
    expect([...rests.values()]).toEqual([true, true, true]);
  },
);
