import { expect, it } from 'vitest';
import { deploy, withCluster } from '../cluster.ts';
import { expectAgreement, shop } from './shop.ts';

const NOW = new Date(0);
const setting = (set, options = {}) =>
  shop({ ...options, versions: { 2: { migrate: (_db, { timers }) => set(timers) } } });
const bumping = setting((timers) => timers.set('bump', 'a', NOW));
const refusal = (text) => ({ reason: 'migration-failed', message: expect.stringContaining(text) });

/** Deploys a definition on a cluster that has run a command, and so has a state to migrate. */
function withDeployed(definition, script, previous = shop()) {
  return withCluster(previous, async (cluster) => {
    await previous.bind(cluster.leader).add(10);
    await deploy(cluster, definition);
    await script(cluster, definition.bind(cluster.leader));
  });
}

it.each(['writes', 'commands'])(
  'a timer fires once after an activation that follows %s, and not for a dry run',
  (replicate) =>
    withDeployed(
      bumping,
      async (cluster, api) => {
        await cluster.leader.activateVersion(2, { dryRun: true });
        await cluster.sleep(3000);
        expect([await api.total(), cluster.leader.status().timers.pending]).toEqual([10, 0]);
        await cluster.leader.activateVersion(2);
        await cluster.sleep(100);
        expect(await api.total()).toBe(11);
        await deploy(cluster, bumping);
        expect(await bumping.bind(cluster.leader).total()).toBe(11);
        await expectAgreement(cluster);
      },
      shop({ replicate }),
    ),
);

it('a timer waits for its date through restarts, and replaces a pending date', () => {
  let date: Date;
  const definition = setting((timers) => timers.set('bump', 'a', date));
  return withDeployed(definition, async (cluster, api) => {
    date = new Date(cluster.clock.wall() + 60_000);
    await api.later(['bump', 'a', new Date(cluster.clock.wall() + 1000)]);
    await cluster.leader.activateVersion(2);
    await deploy(cluster, definition);
    await cluster.sleep(date.getTime() - cluster.clock.wall() - 100);
    expect(await definition.bind(cluster.leader).total()).toBe(10);
    await cluster.sleep(200);
    expect(await definition.bind(cluster.leader).total()).toBe(11);
  });
});

it.each(['writes', 'commands'])(
  'the trial fails while the timer has a delay from %s, but not for another id',
  (replicate) =>
    withDeployed(
      bumping,
      async (cluster, api) => {
        await api.later(['bump', 'a', 1000]);
        await api.later(['bump', 'b', 60_000]);
        await expect(cluster.leader.activateVersion(2)).rejects.toMatchObject(
          refusal('the timer bump with the id "a" is pending with a delay'),
        );
        await cluster.sleep(2000);
        await cluster.leader.activateVersion(2);
        await cluster.sleep(100);
        expect(await api.total()).toBe(12);
        await expectAgreement(cluster);
      },
      shop({ replicate }),
    ),
);

it.each([
  ['a delay', (timers) => timers.set('bump', 'a', 0), 'only to a valid Date'],
  ['an invalid date', (timers) => timers.set('bump', 'a', new Date(Number.NaN)), 'only to a valid Date'],
  ['an undeclared timer', (timers) => timers.set('other', 'a', NOW), 'other is not declared'],
  ['an id that is no text', (timers) => timers.set('bump', 1, NOW), 'bump.id must be a string'],
])('the trial fails for %s, and leaves no earlier timer behind', (_, set, message) =>
  withDeployed(
    setting((timers) => [timers.set('bump', 'first', NOW), set(timers)]),
    async (cluster) => {
      await expect(cluster.leader.activateVersion(2)).rejects.toMatchObject(refusal(message));
      expect(cluster.leader.status().timers.pending).toBe(0);
    },
  ),
);

it('with replayed commands, the trial fails even if the migration catches the error', () => {
  const options = { replicate: 'commands' };
  const definition = setting((timers) => {
    try {
      timers.set('bump', 'a', NOW);
    } catch {}
  }, options);
  return withDeployed(
    definition,
    async (cluster, api) => {
      await expect(cluster.leader.activateVersion(2)).rejects.toMatchObject(
        refusal("can set the timer bump only with `replicate: 'writes'`"),
      );
      expect(await api.add(1)).toBe(11);
    },
    shop(options),
  );
});

it('no timer can be set after the migration has ended', () => {
  const kept = [];
  return withDeployed(
    setting((timers) => kept.push(timers)),
    async (cluster) => {
      await cluster.leader.activateVersion(2);
      expect(() => kept[0].set('bump', 'a', NOW)).toThrow('only while it runs');
      await expectAgreement(cluster);
    },
  );
});

it('a delay that is set just after an activation does not include the idle time before it', () =>
  withDeployed(
    setting(() => {}),
    async (cluster, api) => {
      await api.add(0);
      await cluster.sleep(60_000);
      await cluster.leader.activateVersion(2);
      await api.later(['bump', 'a', 1000]);
      await cluster.sleep(950);
      expect(await api.total()).toBe(10);
      await cluster.sleep(150);
      expect(await api.total()).toBe(11);
    },
  ));
