import { describe, expect, it } from 'vitest';
import type {
  Fault,
  MembershipWish,
  PartitionShape,
  Selector,
} from '../../../lab/model/scenario/scenario.ts';
import { parseSelector } from '../../../lab/model/scenario/values/selectors.ts';
import { injectFault, resolveTargets } from '../../../lab/worlds/faults/fault.ts';
import { describeChange, namedIn } from '../../../lab/worlds/faults/membership.ts';
import { resolveChange, resolveSelector } from '../../../lab/worlds/faults/selectors.ts';
import type { Link, World } from '../../../lab/worlds/faults/world.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';
import { emptySpec } from './empty-changes.ts';

const random = SimulatedRandom.fromSeed(1);

/** A fake world in which n1 has been removed, n2 leads n3 and n4, and n5 is a spare. */
function world(leader: string | null = 'n2'): World & { readonly links: Link[] } {
  const links: Link[] = [];
  const some: Partial<World> = {
    replicas: ['n2', 'n3', 'n4'],
    machineIds: ['n1', 'n2', 'n3', 'n4', 'n5'],
    leader: () => leader,
    cut: (cut) => {
      links.push(...cut);
      return () => {};
    },
  };
  return Object.assign(some as World, { links });
}

/** A fake world with five voters, led by n1. */
function five(): World & { readonly links: Link[] } {
  const cluster = world('n1');
  return Object.assign(cluster, { replicas: cluster.machineIds });
}

const select = (text: string): Selector => {
  const read = parseSelector(text);
  if (!read.ok) throw new Error(read.expected);
  return read.value;
};

describe('a selector for the targets of a fault', () => {
  it.each<[string, string[]]>([
    ['leader', ['n2']],
    ['all followers', ['n3', 'n4']],
    ['all', ['n2', 'n3', 'n4']],
    ['n5', ['n5']],
    ['n1', ['n1']],
  ])('%s matches the expected machines: current voters for a role, any machine for an id', (text, ids) => {
    expect(resolveSelector(select(text), world(), random)).toEqual(ids);
  });

  it('matches two of three voters if it is `majority`, and one if it is `minority`', () => {
    expect(resolveSelector(select('majority'), world(), random)).toHaveLength(2);
    expect(resolveSelector(select('minority'), world(), random)).toHaveLength(1);
  });

  it('resolves to null if it needs the leader and there is none', () => {
    expect(resolveSelector(select('leader'), world(null), random)).toBeNull();
    expect(resolveSelector(select('all'), world(null), random)).toHaveLength(3);
  });
});

describe('a membership change that names replicas by selectors such as `leader`', () => {
  const spec: MembershipWish = {
    ...emptySpec,
    add: ['n5'],
    remove: { kind: 'leader' },
    replace: [{ id: 'n3', by: 'n1' }],
  };

  it('resolves every selector to ids', () => {
    const change = resolveChange(spec, world(), random);
    expect(change).toEqual({ ...emptySpec, ...spec, demote: [], remove: ['n2'] });
    if (change === null) throw new Error('not resolved');
    expect(namedIn(change)).toEqual(['n5', 'n2', 'n3', 'n1']);
    expect(describeChange(change)).toBe('add n5; remove n2; replace n3 by n1');
  });

  it('can be resolved without a leader, unless it refers to the leader', () => {
    expect(resolveChange(spec, world(null), random)).toBeNull();
    expect(resolveChange({ ...emptySpec, add: ['n5'] }, world(null), random)).not.toBeNull();
  });
});

describe('a partition', () => {
  const cutOff = (shape: PartitionShape, cluster = world()): string => {
    const fault = { kind: 'partition', ...shape } satisfies Fault;
    const targets = resolveTargets(fault, cluster, random);
    if (targets === null) throw new Error('not resolved');
    return injectFault(fault, targets, cluster, random).what;
  };
  const pairs = (links: readonly Link[]): string[] => links.map(({ from, to }) => `${from}>${to}`).sort();
  const leader = { kind: 'leader' } as const;

  it('also cuts the links to machines that are not members', () => {
    const cluster = world();
    const what = cutOff({ shape: 'cut-off', on: leader, from: null, direction: 'outgoing' }, cluster);
    expect(what).toBe('partition: n2 cut off from n3, n4, outgoing only');
    expect(pairs(cluster.links)).toEqual(['n2>n1', 'n2>n3', 'n2>n4', 'n2>n5']);
  });

  it('can cut a single direction between two replicas, and nothing else', () => {
    const cluster = world();
    const what = cutOff({ shape: 'cut-off', on: leader, from: select('n4'), direction: 'outgoing' }, cluster);
    expect(what).toBe('partition: n2 cut off from n4, outgoing only');
    expect(pairs(cluster.links)).toEqual(['n2>n4']);
  });

  it('does not cut a replica off from itself', () => {
    const cluster = world();
    cutOff({ shape: 'cut-off', on: leader, from: select('all'), direction: 'both' }, cluster);
    expect(pairs(cluster.links)).toEqual(['n2>n3', 'n2>n4', 'n3>n2', 'n4>n2']);
  });

  it('cannot be injected until there is a leader if either side refers to the leader', () => {
    const fault = { kind: 'partition', shape: 'cut-off', direction: 'both' } as const;
    expect(resolveTargets({ ...fault, on: select('n2'), from: leader }, world(null), random)).toBeNull();
    expect(resolveTargets({ ...fault, on: leader, from: null }, world(null), random)).toBeNull();
    expect(resolveTargets({ ...fault, on: select('n2'), from: null }, world(null), random)).toEqual({
      on: ['n2'],
      from: null,
    });
  });

  it('can be a bridge: two halves that cannot reach each other, and one replica that reaches both', () => {
    const cluster = five();
    const what = cutOff({ shape: 'bridge', on: select('n3') }, cluster);
    expect(what).toMatch(/^partition: a bridge, n\d, n\d \| n3 \| n\d, n\d$/);
    expect(cluster.links).toHaveLength(8);
    const seen = cluster.replicas.map(
      (id) => `${id}:${cluster.links.filter(({ from }) => from === id).length}`,
    );
    expect(seen).toEqual(['n1:2', 'n2:2', 'n3:0', 'n4:2', 'n5:2']);
    expect(pairs(cluster.links.map(({ from, to }) => ({ from: to, to: from })))).toEqual(
      pairs(cluster.links),
    );
  });

  it('assigns replicas at random to the two halves when it has the bridge shape', () => {
    const all = Array.from({ length: 40 }, () => cutOff({ shape: 'bridge', on: select('n3') }, five()));
    expect(new Set(all.map((what) => what.split(' | ')[0])).size).toBeGreaterThan(3);
  });

  it('can be a ring, in which each replica reaches only its two neighbours', () => {
    const cluster = five();
    expect(cutOff({ shape: 'ring', on: select('all') }, cluster)).toBe(
      'partition: a ring, n1 - n2 - n3 - n4 - n5 -',
    );
    const apart = ['n1>n3', 'n1>n4', 'n2>n4', 'n2>n5', 'n3>n5'];
    const back = apart.map((pair) => pair.split('>').reverse().join('>'));
    expect(pairs(cluster.links)).toEqual([...apart, ...back].sort());
  });
});
