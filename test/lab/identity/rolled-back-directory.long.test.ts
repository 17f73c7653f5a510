import { expect, it } from 'vitest';
import { IdentityWorld, seeds } from './identity-world.ts';

it.each(seeds)(
  'a replica whose data directory was restored from an old copy stops, and after a restart rejoins as a new server with empty storage (seed %i)',
  async (seed) => {
    const world = await new IdentityWorld(seed).begin();
    const disk = world.cluster.machine('n2').copyDisk();
    const before = world.status('n2');
    for (let restarts = 0; restarts < 2; restarts += 1) {
      await world.for(1_000);
      world.cluster.crash('n2', { power: false });
      await world.for(500);
      world.cluster.restart('n2');
      await world.until('n2 is back', () => world.cluster.machine('n2').node !== null);
    }
    await world.for(2_000);
    expect(world.status('n2')).toMatchObject({ incarnation: before.incarnation, boot: before.boot + 2 });

    // The copy will open with a boot number that the cluster has already seen.
    world.cluster.rollBack('n2', disk);
    await world.for(500);
    world.cluster.restart('n2');
    await world.until(
      'n2 learns of the rollback and stops',
      () => world.cluster.machine('n2').node?.status().state === 'stopped',
    );
    expect(world.answersTo('n2')).toContain('boot-went-back');

    // Restart the replica, as a supervisor would. Its storage is now empty.
    world.cluster.crash('n2', { power: false });
    world.cluster.restart('n2');
    await world.until('n2 is back', () => world.cluster.machine('n2').node !== null);
    expect(world.status('n2')).toMatchObject({ clusterId: before.clusterId, lastIndex: 0 });
    expect(world.status('n2').incarnation).not.toBe(before.incarnation);
    await world.until(
      'n2 is a member again',
      () => world.listedIncarnation('n2') === world.status('n2').incarnation,
    );
    expect(world.status('n2').quarantined).toMatchObject([{ place: '/data/damaged-1' }]);
    expect(world.leaderStatus().configuration.retired).toContainEqual({
      id: 'n2',
      incarnation: before.incarnation,
    });
    await world.end();
  },
);

it('a rollback is detected although the copy opens with the boot number that the leader knows', async () => {
  const world = await new IdentityWorld(1).begin();
  const disk = world.cluster.machine('n2').copyDisk();
  world.cluster.restartIfAlive('n2');
  await world.for(1_000);

  world.cluster.rollBack('n2', disk);
  world.cluster.restart('n2');
  await world.until('n2 learns of the rollback', () => world.answersTo('n2').includes('boot-went-back'));
  await world.for(500);
  world.cluster.restartIfAlive('n2');
  await world.for(5_000);
  expect(world.listedIncarnation('n2')).toBe(world.status('n2').incarnation);
  await world.end();
});
