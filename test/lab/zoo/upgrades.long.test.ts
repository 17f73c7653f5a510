import { expect, it } from 'vitest';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

const scenario = (steps: string, cluster = 'hooks: {digest: true}', calls = ''): string => `
duration: 2s
cluster: {election-timeout: 150ms..300ms, heartbeat: 40ms, ${cluster}}
workload: {clients: 1, keys: 1, operations-per-second: 5, timeout: 300ms${calls}}
timeline: [${steps}]
expect: {recovery-within: 3s}`;

const deploy = (on: string, at = '0ms'): string =>
  `{at: ${at}, upgrade: {on: ${on}, do: deploy, version: 2}}`;
const activate = '{at: 1s, upgrade: {on: leader, do: activate, version: 2}}';
const corrupt = (on: string): string => `{at: 100ms, consistency: {on: ${on}, do: corrupt}}`;
const check = '{at: 300ms, consistency: {on: leader, do: check}}';
const tried = (migration: string, more = ''): string => `hooks: {migration: {${migration}}${more}}`;
const timers = 'hooks: {refused-timers: 50%}';
const upgrade = `${deploy('all')}, ${activate}`;
/** The leader has unapplied entries and pending timers when it is asked to activate the version. */
const busyUpgrade = `${deploy('all')}, {at: 990ms, for: 100ms, burst: 20, disk: {on: all, latency: 15ms..25ms}}, ${activate}`;

it.each([
  ['migration-is-not-tried', /no trial in term/, scenario(upgrade, tried(''))],
  ['commands-pass-the-trial', /no trial in term/, scenario(upgrade, tried('takes: 500ms..550ms'))],
  [
    'timers-pass-the-trial',
    /no trial in term/,
    scenario(busyUpgrade, tried('takes: 300ms..400ms', ', refused-timers: 10%')),
  ],
  ['trial-before-the-log-is-applied', /no trial in term/, scenario(busyUpgrade, tried(''))],
  [
    'followers-ignore-the-trial',
    /without any fault/,
    scenario(upgrade, tried('takes: 700ms..800ms, blocks: true')),
  ],
  [
    'short-trial-deposes-its-leader',
    /without any fault/,
    scenario(upgrade, tried('takes: 190ms..200ms, blocks: true')),
  ],
  [
    'failed-trial-is-repeated',
    /tries a migration by itself/,
    scenario(deploy('all'), tried('fails: 100%', ', activation: automatic')),
  ],
  [
    'dry-run-activates',
    /every call for it was a dry run/,
    scenario(upgrade.replace('activate', 'dry-run'), tried('')),
  ],
  [
    'trial-keeps-its-writes',
    /has version 2|a key that a trial/,
    scenario(upgrade, `persistence: {}, ${tried('')}`),
  ],
  ['refused-timer-stops-the-replica', /timers.fire\(\) failed/, scenario('', timers)],
  [
    'refused-timer-keeps-its-effects',
    /a refused call had set|an event got the sequence/,
    scenario('', timers),
  ],
  [
    'commands-share-a-seed',
    /has the seed of entry/,
    scenario(
      '{at: 900ms, for: 100ms, burst: 20, disk: {on: all, latency: 15ms..25ms}}',
      'hooks: {stamps: true}',
    ),
  ],
  ['refused-timer-is-not-reported', /event names none/, scenario('', timers)],
  [
    'check-passes-without-answers',
    /has not applied it/,
    scenario(`{at: 100ms, for: 1s, crash: one follower}, ${check}`),
  ],
  ['leader-is-always-right', /whose state is intact/, scenario(`${corrupt('leader')}, ${check}`)],
  [
    'restored-replica-is-a-witness',
    /blamed n1, whose state is intact/,
    scenario(`${corrupt('n3')}, {at: 200ms, consistency: {on: n2, do: repair, from: n3}}`),
  ],
  ['isolated-replica-serves-reads', /although it is isolated/, scenario(`${corrupt('n3')}, ${check}`)],
  ['upgrade-with-a-quorum', /n3 has not run code/, scenario(`${deploy('[n1, n2]')}, ${activate}`)],
  [
    'silence-counts-as-support',
    /n3 has not run code/,
    scenario(`${deploy('[n1, n2]')}, {at: 0ms, for: 2s, crash: n3}, ${activate}`),
  ],
  [
    'old-replica-passes-the-activation',
    /its code ends at version 1/,
    scenario(`${deploy('all')}, ${activate}, {at: 1500ms, upgrade: {on: n1, do: deploy, version: 1}}`),
  ],
  [
    'removed-member-blocks-the-upgrade',
    /has only the members/,
    scenario(
      `${deploy('[n1, n2, n3]')}, ${activate}, {at: 1200ms, membership: {remove: n4}}`,
      'replicas: 4, hooks: {digest: true}',
    ),
  ],
  [
    'versions-restrict-elections',
    /n2 received a RequestVote from n1, but stayed/,
    scenario(
      `{at: 0ms, transfer-leadership: n1}, {at: 800ms, for: 1s, crash: n2}, ${deploy('n2', '1s')}`,
      'replicas: 2',
      ', calls: {per-second: 20, kinds: [pipeline]}',
    ),
  ],
  [
    'compaction-raises-an-alarm',
    /no divergence was planted/,
    scenario(
      '{at: 100ms, for: 1s, crash: one follower}',
      'snapshots: {entries: 10, keep-entries: 2}, hooks: {digest: true}',
      ', calls: {per-second: 5, kinds: [pipeline]}',
    ),
  ],
])('the mutant %s is caught', async (mutant, message, text) => {
  const run = await firstViolation(await mutatedBuild(mutant), text, 3);
  expect(run?.violation?.message).toMatch(message);
});
