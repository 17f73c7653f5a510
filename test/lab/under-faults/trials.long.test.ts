import * as fc from 'fast-check';
import { Level } from 'level';
import { expect, it } from 'vitest';
import { parseScenario, replicaDirectory, underFaults } from '../../../lab/index.ts';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import {
  hooks,
  type Migration,
  type Persistence,
  StateDamaged,
  type StateMachineHooks,
} from '../../../src/index.ts';
import { levelStateMachine } from '../../../src/level/index.ts';

type Step = (counter: Counter, migration: Migration) => void;

/** Its private step size shows only in the results of later commands. */
class Counter {
  total = 0;
  readonly [hooks]: StateMachineHooks;
  #step = 1;

  constructor(migrate: Step, tryMigrate: Step) {
    this[hooks] = {
      versions: { min: 1, max: 2 },
      migrate: (migration) => migrate(this, migration),
      tryMigrate: (migration) => tryMigrate(this, migration),
    };
  }

  apply(_command: string): number {
    this.total += this.#step;
    return this.total;
  }

  query(): number {
    return this.total;
  }

  doubleStep(): void {
    this.#step *= 2;
  }
}

const base = { commands: fc.constant('add'), seed: 1, runs: 0, timeMs: 3_600_000 };
const text = 'duration: 500ms\ncluster: {replicas: 1}\ntimeline: [{at: 300ms, for: 10ms, crash: n1}]';
const scenario = parseScenario({ file: 'test', text });
const nothing: Step = () => {};
const scale: Step = (counter) => {
  counter.total *= 100;
};
const double: Step = (counter) => counter.doubleStep();
const reject: Step = ({ total }) => {
  if (total > 1) throw new Error('too large');
};

it('the leaders of the clusters try the migration', async () => {
  let trials = 0;
  const count: Step = (_, { isTrial }) => {
    if (isTrial) trials += 1;
  };
  await underFaults({
    ...base,
    stateMachine: () => new Counter(scale, count),
    replay: withRelease('cluster:3:500'),
  });
  expect(trials).toBeGreaterThan(0);
});

it.each([
  ['changes the state', scale, scale, /tryMigrate\(\) changes `total`/],
  ['changes private state', double, double, /after tryMigrate\(\) on one, and migrate\(\) on both/],
  ['misses a failure', reject, nothing, /too large, at .*, although tryMigrate\(\) had succeeded/],
  ['fails needlessly', nothing, reject, /too large, although migrate\(\) succeeds/],
  ['fails as the migration does', reject, reject, /from version 1 to 2 threw Error: too large, at [^,]*\n/],
])('a trial that %s is reported', async (_, migrate, tryMigrate, message) => {
  await expect(
    underFaults({ ...base, stateMachine: () => new Counter(migrate, tryMigrate) }),
  ).rejects.toMatchObject({
    kind: 'migration',
    message: expect.stringMatching(message),
  });
});

it("an adapter's migration that fails its trial in a cluster is reported with its own error", async () => {
  const stateMachine = () =>
    levelStateMachine({
      database: new Level<string, string>(replicaDirectory()),
      versions: { min: 1, max: 2 },
      apply: (db, key: string) => db.put(key, ''),
      query: (db) => db.get('add'),
      migrate(_db, { isTrial, term }) {
        // Without a cluster, the term is 1.
        if (isTrial && term > 1) throw new Error('duplicate email');
      },
    });
  await expect(
    underFaults({ ...base, stateMachine, scenario, replay: withRelease('cluster:1'), timeMs: 1 }),
  ).rejects.toMatchObject({
    kind: 'migration',
    message: expect.stringContaining('from version 1 to 2 threw Error: duplicate email'),
  });
});

it('a replica quarantines a damaged state through the hook of the state machine', async () => {
  let quarantines = 0;
  const stateMachine = () => {
    const machine = levelStateMachine({
      database: new Level<string, string>(replicaDirectory()),
      apply: (db, key: string) => db.put(key, ''),
      query: (db) => db.get('add'),
    });
    const given = machine[hooks].persistence as Required<Persistence>;
    const [open, quarantine] = [given.open.bind(given), given.quarantine.bind(given)];
    given.open = async () => {
      const stored = await open();
      if (stored !== null && quarantines === 0) throw new StateDamaged('a page is torn');
      return stored;
    };
    given.quarantine = () => {
      quarantines += 1;
      return quarantine();
    };
    return machine;
  };
  await underFaults({ ...base, stateMachine, scenario, replay: withRelease('cluster:1'), timeMs: 1 });
  expect(quarantines).toBe(1);
});
