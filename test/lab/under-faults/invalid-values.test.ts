import * as fc from 'fast-check';
import { Level } from 'level';
import { expect, it } from 'vitest';
import { parseScenario, replicaDirectory, underFaults } from '../../../lab/index.ts';
import { withRelease } from '../../../lab/user-tests/search/replay-release.ts';
import { levelStateMachine } from '../../../src/level/index.ts';

it('a value that an adapter refuses is not reported as an error of apply', async () => {
  let refused = 0;
  const stateMachine = () =>
    levelStateMachine({
      database: new Level<string, string | null>(replicaDirectory()),
      apply(db, value: string | null) {
        if (value === null) refused += 1;
        db.put('key', value);
      },
      query: (db) => db.get('key'),
    });
  const scenario = parseScenario({ file: 'test', text: 'duration: 500ms\ncluster: {replicas: 1}' });
  await underFaults({
    stateMachine,
    commands: fc.constantFrom('a', null),
    scenario,
    replay: withRelease('cluster:1'),
    timeMs: 1,
  });
  expect(refused).toBeGreaterThan(0);
});
