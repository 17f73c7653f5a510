import { expect, it } from 'vitest';
import * as ownBuild from '../../../lab/index.ts';
import { mutatedBuild } from './mutated-build.ts';

// `npm run campaign sql` finds these mutants with generated scenarios.
async function run(settings: string, mutant?: string) {
  const { parseScenario, runScenario } = mutant === undefined ? ownBuild : await mutatedBuild(mutant);
  const scenario = parseScenario(`
cluster: {segment: 16KiB, snapshots: {entries: 40, keep-entries: 0}}
workload: {clients: 1, operations-per-second: 2, service: {alone: true, jobs: false, ${settings}}}
duration: 4s
timeline: [{at: 3s, for: 100ms, crash: {on: all, power: true}}]
expect: {recovery-within: 30s}`);
  // Most seeds find both mutants. A run depends on the SQLite driver, and this seed was checked with `node:sqlite`.
  return runScenario(scenario, { seed: 1, tellsSteps: false });
}

const SMALL = 'disks: [3MiB, 3MiB, 3MiB], checkpoint: 64KiB';

it('a service on small disks survives a power cut, repeatably', async () => {
  const { violation, checkers, digest } = await run(SMALL);
  expect(violation).toBeNull();
  expect(checkers.map(({ name }) => name)).toContain('sql-fits-disks');
  expect((await run(SMALL)).digest).toBe(digest);
});

it.each([
  ['sql-accepted-write-fills-every-disk', 'sql-fits-disks', SMALL],
  ['sql-writer-skips-its-sync', 'sql-files-sound', 'checkpoint: 4MiB'],
])('%s violates %s', async (mutant, checker, settings) => {
  expect((await run(settings, mutant)).violation?.checker).toBe(checker);
});
