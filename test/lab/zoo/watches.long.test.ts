import { expect, it } from 'vitest';
import * as lab from '../../../lab/index.ts';
import { watchesMutants } from '../../../lab/zoo/mutants/services/watches.ts';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

/** Version 2 has the command that clears a table. The followers apply each entry a little after the leader. */
const scenarioOf = (replicate: string): string => `
duration: 4s
cluster: {election-timeout: 150ms..300ms, heartbeat: 40ms, hooks: {first-version: 2}}
workload: {clients: 1, keys: 1, operations-per-second: 5, timeout: 300ms, outside: all, definition: {replicate: ${replicate}, watches: true}}
timeline: [{at: 2s, for: 800ms, partition: one follower}]`;

it.each(['commands', 'writes'])('watches of replicated %s pass without a mutant', async (replicate) => {
  expect((await firstViolation(lab, scenarioOf(replicate), 1))?.violation).toBeUndefined();
});

it.each(watchesMutants.map(({ name }) => name))('the mutant %s is caught', async (mutant) => {
  const run = await firstViolation(await mutatedBuild(mutant), scenarioOf('commands'), 4);
  const message =
    mutant === 'watch-begins-without-a-read' ? /which no state from entry/ : /but that has become/;
  expect(run?.violation?.message).toMatch(message);
});
