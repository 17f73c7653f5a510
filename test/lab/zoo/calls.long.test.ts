import { expect, it } from 'vitest';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

const calling = (kinds: string, { steps = '', cluster = '', seconds = 2 } = {}): string => `
duration: ${seconds}s
cluster: {election-timeout: 150ms..300ms, heartbeat: 30ms, ${cluster}}
workload: {clients: 1, keys: 1, operations-per-second: 20, timeout: 300ms, calls: {per-second: 20, kinds: [${kinds}]}}
timeline: [${steps}]`;

const demoting = { steps: '{at: 1s, membership: {demote: one follower}}' };
const cutOff = { steps: '{at: 500ms, for: 1s, partition: one follower}' };

it.each([
  ['some-proposals-are-never-answered', 'applied-is-answered', /let it time out/, calling('wait')],
  ['completed-change-is-never-answered', 'membership', /without answering/, calling('wait', demoting)],
  ['abort-is-ignored', 'requests-end', /had to end within/, calling('pipeline', cutOff)],
  [
    'aborted-command-called-dropped',
    'acknowledged-writes',
    /reported as having no effect/,
    calling('pipeline'),
  ],
  [
    'heavy-command-is-refused-and-appended',
    'acknowledged-writes',
    /reported as having no effect/,
    calling('large', { cluster: 'limits: {request-weight: 12KiB}' }),
  ],
  ['follower-serves-no-reads', 'serves-own-callers', /no read/, calling('probe', { seconds: 5 })],
  ['follower-serves-no-reads', 'recovery-within', /no read of its own callers/, calling('wait')],
  ['staleness-is-not-bounded', 'outcome-is-true', /maxStalenessMs/, calling('local-read', cutOff)],
  [
    'query-during-a-command',
    'outcome-is-true',
    /never had/,
    calling('local-read', { cluster: 'apply-latency: 20ms' }),
  ],
  ['snapshot-call-returns-an-old-one', 'outcome-is-true', /^snapshot\(\)/, calling('snapshot')],
  ['backup-checksum-omits-head', 'outcome-is-true', /checksum/, calling('backup')],
  ['step-down-does-nothing', 'outcome-is-true', /from leader to leader/, calling('step-down')],
  ['update-clears-metadata', 'metadata-kept', /drops the metadata/, calling('update')],
  ['demotion-clears-metadata', 'metadata-kept', /drops the metadata/, calling('update', demoting)],
  [
    'abort-completes-the-change',
    'log-justified',
    /appended configuration .*, but had not committed/,
    calling('abort-change', demoting),
  ],
])('the mutant %s violates %s', async (mutant, checker, message, scenario) => {
  const run = await firstViolation(await mutatedBuild(mutant), scenario, 15, checker);
  expect(run?.violation?.message).toMatch(message);
  expect(run?.checkers).toContainEqual(expect.objectContaining({ name: checker, passed: false }));
});
