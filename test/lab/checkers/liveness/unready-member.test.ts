import { parseScenario } from 'kontiki/lab';
import { expect, it } from 'vitest';
import { ServiceRefusals } from '../../../../lab/scenarios/features/service/parts/progress/refusals.ts';

const scenario = parseScenario('duration: 30s\nexpect: {refusals-have-causes: true}');
const ids = ['n1', 'n2', 'n3'];

/**
 * Three healthy members have elected n1 at the start, and one of them fails to write at the given times. Returns the
 * objections to a readiness probe of n2 that fails after 21 s.
 */
async function objectionsAfterFailedWrite({ on, tight, atMs = [20_000] }) {
  const objections: string[] = [];
  const voters = ids.map((id) => ({ id, incarnation: id }));
  const cluster = {
    nowMs: 0,
    configurations: [{ voters, outgoing: [], learners: [] }],
    leader: () => 'n1',
    isHealthy: () => true,
    areConnected: () => true,
    knowsAddressOf: () => true,
  };
  const view = { leaderships: [{ replica: 'n1', atMs: 0 }] };
  const report = (_checker, message) => objections.push(message);
  const run = { cluster, scenario, faultTimes: () => [], examined: new Set(), report };
  const disks = { sample: () => {}, hasRoom: (id) => id !== tight };
  const context = { run, spec: {}, groups: () => [view], viewOf: () => view };
  const refusals = new ServiceRefusals(context, disks, () => true);
  refusals.sample();
  for (const nowMs of atMs) {
    cluster.nowMs = nowMs;
    refusals.observe(on, 'default', { kind: 'write-failed', error: new Error('ENOSPC') });
  }
  cluster.nowMs = 21_000;

  const ended = new AbortController();
  const service = {
    id: 'n2',
    kv: { get() {}, put() {}, delete() {}, transaction() {} },
    readiness: async () => ({ ok: false, reason: 'no leader is known' }),
  };
  // The probes end in their first pause.
  const clock = { setTimer: () => queueMicrotask(() => ended.abort()), clearTimer: () => {} };
  await refusals.onReady({ service, threads: { host: {}, app: { clock } }, signal: ended.signal });
  return objections;
}

it('a member may be unready after the leader has failed to write to a disk without room', async () => {
  expect(await objectionsAfterFailedWrite({ on: 'n1', tight: 'n1' })).toEqual([]);
});

it.each([
  ['a leader whose disk has room', { on: 'n1', tight: null }],
  ['a follower without room', { on: 'n3', tight: 'n3' }],
  ['a leader ten seconds earlier', { on: 'n1', tight: 'n1', atMs: [11_000] }],
  ['a former leader', { on: 'n1', tight: 'n1', atMs: [11_000, 20_000] }],
])('the failed write of %s does not explain why another member is unready', async (_name, failure) => {
  expect(await objectionsAfterFailedWrite(failure)).toEqual([expect.stringContaining('n2 is not ready')]);
});
