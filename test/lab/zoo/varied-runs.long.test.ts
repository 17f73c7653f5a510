import { expect, it } from 'vitest';
import * as ownBuild from '../../../lab/index.ts';
import { firstViolation } from './first-violation.ts';
import { mutatedBuild } from './mutated-build.ts';

const FAST = 'election-timeout: 150ms..300ms, heartbeat: 30ms';
const LASTING = 'majority-serves-within: 6s';

it.each([
  {
    mutant: 'drained-socket-stays-idle',
    setting: 'sizes: small',
    message: /no large answer reached a client/,
    text: `
cluster: {${FAST}, sizes: small}
network: {tcp: {buffer: 2KiB}}
workload: {clients: 2, operations-per-second: 10, outside: all, bursts: {every: 500ms}, calls: {kinds: [large]}}
duration: 2s`,
  },
  {
    mutant: 'only-last-compression-awaited',
    setting: 'sizes: tiny',
    message: /before its entries are encoded/,
    text: `
cluster: {${FAST}, groups: 3, codec: gzip, sizes: tiny}
disk: {latency: 1ms..20ms}
workload: {clients: 2, operations-per-second: 20}
duration: 2s`,
  },
  {
    mutant: 'reopening-forgets-reads',
    setting: 'patient: {timeout: 35s}',
    message: /a read on n\d timed out .* had been healthy and up to date/,
    text: `
cluster: {${FAST}}
workload: {clients: 1, operations-per-second: 10, mix: {read: 2, write: 1}, patient: {timeout: 35s}}
duration: 3s
timeline: [{at: 100ms, disk: {on: all, fail: sync, times: 3}}]`,
  },
  {
    mutant: 'compaction-outruns-a-follower',
    setting: 'until: caught-up',
    message: /n3 did not catch up under load/,
    text: `
cluster: {${FAST}, snapshots: {entries: 5, keep-entries: 0, chunk: 256B, bytes-per-second: 1000}}
workload: {clients: 2, operations-per-second: 30, keys: 100, mix: {write: 1}, until: caught-up}
duration: 4s
timeline: [{at: 100ms, for: 3800ms, crash: n3}]
expect: {recovery-within: 8s}`,
  },
  {
    mutant: 'one-follower-keeps-a-leader',
    setting: LASTING,
    message: /the healthy majority n2, n3, n4 failed/,
    text: `
cluster: {${FAST}, replicas: 5}
workload: {clients: 1, operations-per-second: 5}
duration: 1s
timeline: [{at: 800ms, crash: n5}, {at: 900ms, partition: {on: n1, from: [n3, n4]}}]
expect: {${LASTING}}`,
  },
])(
  'the mutant $mutant is caught only with $setting, and the unchanged code is not',
  async ({ mutant, setting, message, text }) => {
    const mutated = await mutatedBuild(mutant);
    expect((await firstViolation(mutated, text, 1))?.violation?.message).toMatch(message);
    expect((await firstViolation(mutated, text.replace(setting, ''), 1))?.violation).toBeUndefined();
    expect((await firstViolation(ownBuild, text, 1))?.violation).toBeUndefined();
  },
);
