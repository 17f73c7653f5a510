import { expect, it } from 'vitest';
import * as ownBuild from '../../../lab/index.ts';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

const surge = (slow: string) => `
cluster: {election-timeout: 150ms..300ms, heartbeat: 30ms, ${slow}}
workload:
  {clients: 1, operations-per-second: 3, keys: 100, timeout: 1s, mix: {write: 1}, overload: {at: 500ms, for: 2500ms, operations-per-second: 50}}
duration: 3s
expect: {majority-serves-within: 6s, recovery-within: 30s}`;

const service = (settings: string, timeline: string, expectations: string, workload = '') => `
cluster: {segment: 16KiB}
workload: {clients: 1, operations-per-second: 2, service: {alone: true, jobs: false, ${settings}}, ${workload}}
duration: 6s
timeline: [${timeline}]
expect: {recovery-within: 30s, ${expectations}}`;

const TIGHT = 'disks: [1MiB, 16MiB, 16MiB], checkpoint: 64KiB';
const CAUSES = 'refusals-have-causes: true';

it.each([
  [
    'slow-leader-appends-everything',
    /failed a write on a client/,
    surge('members: [{apply-latency: 150ms}]'),
  ],
  ['slow-leader-appends-everything', /failed a (write|read) on/, surge('apply-latency: 150ms')],
  [
    'leader-keeps-a-tight-disk',
    /failed a large insert on/,
    service(TIGHT, '', 'majority-serves-within: 10s'),
  ],
  [
    'leader-keeps-a-tight-disk',
    /without handing over/,
    service(TIGHT, '', `majority-serves-within: 40s, ${CAUSES}`),
  ],
  [
    'priority-zero-keeps-leading',
    /n1 still led with priority 0/,
    'cluster: {members: [{priority: 0}]}\nworkload: {clients: 1, operations-per-second: 2}\nduration: 1s',
  ],
  [
    'transaction-waits-half-its-time',
    /SQLITE_BUSY.*waited for only 1250 ms/,
    service('', '', CAUSES, 'bursts: {every: 1s}'),
  ],
  ['sql-budget-is-halved', /SQLITE_FULL.*although/, service('disks: [3MiB], checkpoint: 64KiB', '', CAUSES)],
  ['leader-is-unready-without-a-follower', /n1 is not ready/, service('', '{at: 0s, crash: n3}', CAUSES)],
])('the mutant %s is caught with %s, and the unchanged code is not', async (mutant, message, text) => {
  const run = await firstViolation(await mutatedBuild(mutant), text, 1);
  expect(run?.violation?.message).toMatch(message);
  expect((await firstViolation(ownBuild, text, 1))?.violation).toBeUndefined();
});
