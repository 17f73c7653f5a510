import { expect, it } from 'vitest';
import { definitionMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/definitions.ts';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

const scenario = `
duration: 4s
cluster: {election-timeout: 150ms..300ms, heartbeat: 40ms, snapshots: {entries: 20, keep-entries: 0}}
workload: {clients: 1, keys: 1, operations-per-second: 5, timeout: 300ms, bursts: {every: 1s}, definition: {keys-last: 500ms}}
timeline: [{at: 1s, upgrade: {on: all, do: deploy, version: 2}}, {at: 2500ms, upgrade: {on: leader, do: activate, version: 2}}]`;

it.each(definitionMutants.map(({ name }) => name))('the mutant %s is caught', async (mutant) => {
  const run = await firstViolation(await mutatedBuild(mutant), scenario, 3);
  // The chained digest of the map also covers the idempotency records, which the model does not read.
  expect(run?.violation?.message).toMatch(
    mutant === 'snapshot-lacks-the-records' ? /digest/ : /but the model has/,
  );
});
