import { expect, it } from 'vitest';
import { linksBetween } from '../../support/cluster.ts';
import { IdentityWorld, seeds } from './identity-world.ts';

const linksOfFirst = linksBetween(['n1'], ['n2', 'n3']);

it.each(seeds)(
  'the member that bootstrapped the cluster, when wiped and partitioned, does not bootstrap a new one and reports the members it is waiting for (seed %i)',
  async (seed) => {
    const world = await new IdentityWorld(seed).begin();
    const before = world.status('n1');
    const heal = world.cluster.cut(linksOfFirst);
    world.cluster.wipe('n1');
    world.cluster.restart('n1');
    await world.until('the others have a leader', () => ['n2', 'n3'].includes(world.cluster.leader() ?? ''));
    await world.for(10_000);
    expect(world.status('n1')).toMatchObject({
      clusterId: null,
      lastIndex: 0,
      bootstrap: { unanswered: ['n2', 'n3'], notEmpty: [] },
    });

    heal();
    await world.until(
      'n1 is a member again',
      () => world.listedIncarnation('n1') === world.status('n1').incarnation,
    );
    expect(world.status('n1').incarnation).not.toBe(before.incarnation);
    expect(world.leaderStatus().configuration.retired).toContainEqual({
      id: 'n1',
      incarnation: before.incarnation,
    });
    await world.end();
  },
);

it.each(seeds)(
  'the member that bootstrapped the cluster, when wiped while the others are down, waits for them and then rejoins (seed %i)',
  async (seed) => {
    const world = await new IdentityWorld(seed).begin();
    world.cluster.wipe('n1');
    for (const id of ['n2', 'n3']) world.cluster.crash(id, { power: true });
    world.cluster.restart('n1');
    await world.for(5_000);
    expect(world.status('n1')).toMatchObject({ clusterId: null, bootstrap: { unanswered: ['n2', 'n3'] } });
    for (const id of ['n2', 'n3']) world.cluster.restart(id);
    await world.until('a leader', () => world.cluster.leader() !== null);
    await world.until(
      'n1 is a member again',
      () => world.listedIncarnation('n1') === world.status('n1').incarnation,
    );
    await world.end();
  },
);

it.each(seeds)(
  'after two of three members are wiped, no new cluster is bootstrapped and the third reports the missing quorum (seed %i)',
  async (seed) => {
    const world = await new IdentityWorld(seed).begin();
    for (const id of ['n1', 'n2']) world.cluster.wipe(id);
    for (const id of ['n1', 'n2']) world.cluster.restart(id);
    await world.for(15_000);
    expect(world.cluster.leader()).toBe(null);
    for (const id of ['n1', 'n2']) expect(world.status(id)).toMatchObject({ clusterId: null, lastIndex: 0 });
    const { quorum } = world.status('n3');
    expect(quorum.reachable).toBe(false);
    expect(quorum.missing.map(({ id }) => id).sort()).toEqual(['n1', 'n2']);
    expect(world.clusterIds.size).toBe(1);
  },
);
