import { expect, it } from 'vitest';
import { parseScenario, runScenario, type Scenario } from '../../../lab/index.ts';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';
import { firstServiceViolation } from './service-search.ts';

// `npm run campaign sql` runs more scenarios, and all mutants.
it('generated service scenarios pass', async () => {
  expect(await firstServiceViolation(1, 3)).toBeNull();
});

it('generated service scenarios detect migration-is-known-by-position', async () => {
  const merges = ({ timeline }: Scenario): boolean =>
    timeline.some(
      ({ fault }) => fault.kind === 'deploy' && Number(fault.migrations[1]) < Number(fault.migrations[0]),
    );
  const violation = await firstServiceViolation(1, 60, 'migration-is-known-by-position', merges);
  expect(violation).toContain('migrations-once');
});

it.each([
  ['sql-write-ignores-the-lock', 'sql-serializable'],
  ['service-leaves-its-host-open', 'service-recovers'],
])('generated service scenarios detect %s', async (mutant, checker) => {
  expect(await firstServiceViolation(1, 30, mutant)).toContain(checker);
});

it('a member rejoins twice from the same old copy of its volume', async () => {
  const scenario = parseScenario(`
workload: {clients: 1, operations-per-second: 2, service: {sql: false}}
duration: 12s
timeline:
  - {at: 2s, for: 2s, old-volume: {on: n3}}
  - {at: 11s, for: 1ms, old-volume: {on: n3, again: true}}
expect: {recovery-within: 30s}`);
  const { violation, injections } = await runScenario(scenario, { seed: 1 });
  expect(violation).toBeNull();
  expect(injections).toHaveLength(2);
});

it('a service is restored from the backup of a client, and recovered from a survivor', async () => {
  const scenario = parseScenario(`
workload: {clients: 1, operations-per-second: 2, service: {sql: false, clients: 1}}
duration: 5s
timeline:
  - {at: 4s, restore: {on: n1}}
  - {at: 4s, restore: {on: n2, source: survivor}}
`);
  expect((await runScenario(scenario, { seed: 1 })).violation).toBeNull();
});

it.each([
  ['restore-waits-for-no-lease', 'backup', /^a restored service granted a lock \d+ ms before/],
  ['restore-sets-no-token-floor', 'backup', /^a restored service granted token/],
  ['restore-leaves-a-single-group-unchanged', 'survivor', /^as a single group, a new cluster granted/],
])('a restore drill detects %s', async (mutant, source, message) => {
  const text = `
workload: {clients: 1, operations-per-second: 2, service: {sql: false, jobs: false}}
duration: 5s
timeline: [{at: 4s, restore: {on: n1, source: ${source}}}]`;
  expect((await firstViolation(await mutatedBuild(mutant), text, 1))?.violation?.message).toMatch(message);
});

it('the instances are checked before the last deploy restarts them', async () => {
  const text = `
workload: {clients: 1, operations-per-second: 3, service: {alone: true, jobs: false}}
duration: 6s
timeline: [{at: 500ms, for: 4s, partition: one follower}]
expect: {recovery-within: 30s}`;
  const run = await firstViolation(await mutatedBuild('sql-client-stays-busy-after-a-timeout'), text, 2);
  expect(run?.violation?.message).toMatch(/did not serve a transaction on n\d before its last deploy/);
});
