import { expect, it } from 'vitest';
import * as lab from '../../../lab/index.ts';
import { toYaml } from '../../../lab/kontiki-tests/fuzz/candidate.ts';
import { RunSchedule } from '../../../lab/kontiki-tests/fuzz/run-schedule.ts';
import { focusable } from '../../../lab/kontiki-tests/fuzz/situations.ts';
import { watchesMutants } from '../../../lab/kontiki-tests/zoo/mutants/services/watches.ts';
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

it.each([
  ['watch-misses-a-snapshot', 'watches', /still wait for its state/],
  ['stuck-replica-serves-watches', 'watches', /has been stuck/],
  ['removed-member-keeps-its-watches', 'service-writes', /has been removed/],
])('%s fails a generated scenario of %s, which passes without it', async (mutant, focus, message) => {
  const mutated = await mutatedBuild(mutant);
  const schedule = new RunSchedule(
    1,
    focusable.find(({ name }) => name === focus),
  );
  for (let run = 0; run < 60; run += 1) {
    const { document, seed } = schedule.next().candidate;
    // Service scenarios take long, and only those that change the members can remove one.
    if (focus === 'service-writes' && !document.timeline.some(({ fault }) => 'membership' in fault)) continue;
    const scenario = lab.parseScenario(toYaml(document));
    const options = { seed, tellsSteps: false, onMissedFault() {} };
    if (!message.test((await mutated.runScenario(scenario, options)).violation?.message ?? '')) continue;
    expect((await lab.runScenario(scenario, options)).violation).toBeNull();
    return;
  }
  expect.fail('no run detected the mutant');
});

it("the mutant client-ignores-a-stuck-replica is caught on a service's member", async () => {
  const scenario = `
duration: 16s
workload: {bursts: {every: 1s}, service: {alone: true, sql: false, jobs: false, definition: true, replicate: writes, watches: true}}
timeline: [{at: 3s, for: 12s, partition: {on: n2, direction: outgoing}}]`;
  const run = await firstViolation(await mutatedBuild('client-ignores-a-stuck-replica'), scenario, 8);
  expect(run?.violation?.message).toMatch(/has been stuck/);
  expect((await firstViolation(lab, scenario, run.seed))?.violation).toBeUndefined();
});
