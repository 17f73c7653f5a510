import { describe, expect, it } from 'vitest';
import { parseScenario } from '../../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../../lab/scenarios/runner/run-scenario.ts';

describe('the checks at the end of a run accept a healthy cluster', () => {
  it.each([
    [
      'whose sessions outlast recovery-within',
      'cluster: {sessions: {timeout: 2s}}, workload: {sessions: true}, expect: {recovery-within: 1500ms}',
    ],
    [
      'whose slow disks write snapshots for longer than recovery-within',
      'cluster: {snapshots: {entries: 5, keep-entries: 1}}, disk: {latency: 100ms..200ms}, expect: {recovery-within: 1s}',
    ],
    [
      'whose groups need ten long heartbeats to become quiescent',
      'cluster: {groups: 2, election-timeout: 5s..10s, heartbeat: 1s}',
    ],
    [
      'whose network loses the heartbeats of quiescent groups',
      'cluster: {groups: 6, replicas: 5}, network: {loss: 30%}, workload: {operations-per-second: 10}',
    ],
    [
      'whose calls go on for longer than recovery-within after the last fault',
      'workload: {operations-per-second: 10, calls: {kinds: [wait]}}, expect: {recovery-within: 2s}',
    ],
    [
      'whose last migration takes longer than recovery-within',
      `cluster: {spares: 1, persistence: {}, hooks: {activation: automatic, migration: {takes: 2500ms}}},
       network: {latency: 20ms..50ms}, workload: {operations-per-second: 10, calls: {kinds: [wait]}},
       timeline: [{at: 100ms, membership: {any: 1}}, {at: 2900ms, upgrade: {on: all, do: deploy, version: 2}}],
       expect: {recovery-within: 2s, membership-within: 20s}`,
    ],
    [
      'whose heartbeat interval is shorter than a leadership transfer',
      'cluster: {election-timeout: 50ms..100ms, heartbeat: 2ms}, workload: {calls: {kinds: [wait]}}, expect: {recovery-within: 300ms}',
      '500ms',
    ],
  ])('%s', async (_, settings, duration = '3s') => {
    const scenario = parseScenario({ text: `{duration: ${duration}, ${settings}}`, file: 'at-rest.yaml' });
    expect((await runScenario(scenario, { seed: 2 })).violation).toBeNull();
  });
});
