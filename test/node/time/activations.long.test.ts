import { cell, defineStateMachine } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { hooks } from '../../../src/index.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';

// All times in this file are simulated. A timer is normally late by 10 ms and one commit.
const LATE_MS_MAX = 30;
const TRIAL_MS = 3000;

type Kind = 'commands' | 'writes' | 'hand-written';

/** Runs a script on a cluster of version 1 that supports version 2. `set` resolves with the lateness of its timer. */
function withAlarms(kind: Kind, script): Promise<void> {
  const firings = new Map<string, (atMs: number) => void>();
  const fire = (name: string): void => firings.get(name)?.(cluster.clock.now());
  const trial = { ms: 0, fails: false };
  const tryMigrate = async (): Promise<void> => {
    await cluster.sleep(trial.ms);
    // The migration itself is instant.
    trial.ms = 0;
    if (trial.fails) throw new Error('not now');
  };
  const define = (versions) =>
    defineStateMachine({
      replicate: kind === 'writes' ? kind : 'commands',
      tables: { format: cell(1) },
      commands: { set: (_, [name, delayMs], { timers }) => void timers.set('ring', name, delayMs) },
      timers: { ring: (_, name) => fire(name) },
      queries: {},
      versions,
    });
  const migrate = async (db): Promise<void> => {
    await tryMigrate();
    db.format.set(2);
  };
  const create = (max: number) =>
    kind !== 'hand-written'
      ? define(max === 1 ? {} : { 2: { migrate } }).create()
      : {
          apply: ([name, delayMs], { timers }) => timers.set(name, delayMs),
          query: () => 0,
          [hooks]: {
            timers: { fire: ({ name }) => fire(name) },
            versions: { min: 1, max },
            migrate: () => {},
            tryMigrate,
          },
        };
  const cluster = new VirtualCluster(() => create(1));
  const set = async (name: string, delayMs: number): Promise<number> => {
    const fired = new Promise<number>((resolve) => firings.set(name, resolve));
    const dueAt = cluster.clock.now() + delayMs;
    const { leader } = cluster;
    await (kind === 'hand-written'
      ? leader.propose([name, delayMs])
      : define({}).bind(leader).set([name, delayMs]));
    return (await fired) - dueAt;
  };
  const activate = () => cluster.leader.activateVersion(2, { timeoutMs: 30_000 });
  return cluster.play(async () => {
    await cluster.startAll();
    await set('first', 1);
    await cluster.close();
    await cluster.startAll(() => ({ stateMachine: create(2) }));
    await script({ cluster, set, activate, trial });
    await cluster.close();
  });
}

async function expectOnTime(lateness: Promise<number>): Promise<void> {
  expect(await lateness).toBeGreaterThanOrEqual(0);
  expect(await lateness).toBeLessThanOrEqual(LATE_MS_MAX);
}

describe.each<Kind>(['commands', 'writes', 'hand-written'])('a delay of a %s state machine', (kind) => {
  it.each([
    ['an instant migration', 0],
    ['a long trial', TRIAL_MS],
  ])('ends on time after %s', (_, trialMs) =>
    withAlarms(kind, async ({ cluster, set, activate, trial }) => {
      const lateness = set('pending', 30_000);
      await cluster.sleep(11_000);
      trial.ms = trialMs;
      await activate();
      await expectOnTime(lateness);
    }),
  );

  it('ends on time after a trial that fails', () =>
    withAlarms(kind, async ({ cluster, set, activate, trial }) => {
      const lateness = set('pending', 30_000);
      await cluster.sleep(11_000);
      Object.assign(trial, { ms: TRIAL_MS, fails: true });
      await expect(activate()).rejects.toMatchObject({ reason: 'migration-failed' });
      await expectOnTime(lateness);
    }));

  it('ends on time if a follower takes over before the next time record', () =>
    withAlarms(kind, async ({ cluster, set, activate }) => {
      const lateness = set('pending', 30_000);
      await cluster.sleep(11_000);
      await activate();
      const { index } = cluster.leader.status().versions.active;
      await cluster.sleep(100);
      expect(cluster.leader.status().lastIndex).toBe(index);
      await cluster.leader.transferLeadership(cluster.follower.id);
      await expectOnTime(lateness);
    }));

  it('ends with the activation if it has run out during the trial', () =>
    withAlarms(kind, async ({ cluster, set, activate, trial }) => {
      const lateness = set('pending', 2000);
      await cluster.sleep(100);
      trial.ms = TRIAL_MS;
      await activate();
      // With replicated writes, the leader offers its time record again 50 ms after the activation.
      const afterTrialMs = (await lateness) - (100 + TRIAL_MS - 2000);
      expect(afterTrialMs).toBeGreaterThanOrEqual(0);
      expect(afterTrialMs).toBeLessThanOrEqual(LATE_MS_MAX + 50);
    }));

  it.each([
    ['beside a pending one', true],
    ['as the only one', false],
  ])('gains none of that time if it begins after the activation, %s', (_, hasOther) =>
    withAlarms(kind, async ({ cluster, set, activate, trial }) => {
      const other = set('other', hasOther ? 30_000 : 1);
      await cluster.sleep(11_000);
      trial.ms = TRIAL_MS;
      await activate();
      await Promise.all([set('later', 5000), other].map(expectOnTime));
    }),
  );
});
