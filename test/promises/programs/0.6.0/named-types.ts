import type * as kontiki from 'kontiki';
import type * as lab from 'kontiki/lab';
import type * as storage from 'kontiki/storage';
import type * as transport from 'kontiki/transport';

// The types that 0.6.0 added, as a user produces and reads them. This file is only compiled.

type Events = kontiki.RaftNodeEvents;

const hooks = {
  describe: (_name: string, body: () => void): void => body(),
  it: (_name: string, _body: () => Promise<void>, _timeoutMs?: number): void => {},
};

export const inputs = [
  {} satisfies kontiki.ItemOptions<string>,
  hooks satisfies storage.StorageConformanceHooks satisfies transport.ConformanceHooks,
  { term: 1, votedFor: null } satisfies storage.HardState,
  { index: 1, term: 1, kind: 'command', payload: new Uint8Array(1) } satisfies storage.Entry,
];

export const readers: ((value: never) => unknown)[] = [
  ([{ members, report }]: Events['majority-rolled-back']): string[] => [...members, report],
  ([{ forMs }]: Events['snapshot-blocked']): number => forMs,
  ({ failedSnapshots }: kontiki.NodeStatus): [number, string] | undefined =>
    failedSnapshots && [failedSnapshots.count, failedSnapshots.message],
  ({ rolledBack }: kontiki.NodeStatus): readonly string[] | undefined => rolledBack,
  (metrics: kontiki.Metrics): number[] => [metrics.raft_proposals_held, metrics.raft_snapshots_failing],
  (metrics: kontiki.Metrics): (number | null)[] => [
    metrics.raft_sql_database_bytes,
    metrics.raft_sql_used_bytes,
  ],
  ({ probes }: lab.RunResult): number | null | undefined =>
    probes?.outage && probes.outage.toMs - probes.outage.fromMs,
  ({ testOutput }: lab.RunResult): readonly string[] | undefined => testOutput,
  ({ cluster }: lab.Scenario): (number | undefined)[] | undefined =>
    cluster.members?.map(({ priority }) => priority),
  ({ workload, expect }: lab.Scenario): unknown[] => [
    workload.bursts?.everyMs,
    expect.majorityServesWithinMs,
    expect.refusalsHaveCauses,
  ],
];
