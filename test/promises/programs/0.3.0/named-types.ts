import type * as kontiki from 'kontiki';
import type * as client from 'kontiki/client';
import type * as coordination from 'kontiki/coordination';
import type { CoordinatorMetricsSource, MetricsOptions } from 'kontiki/prom-client';
import type * as service from 'kontiki/service';
import type * as sqlite from 'kontiki/sqlite';

// The types and error reasons that 0.3.0 added, as a user produces and reads them. This file is only compiled.

type Reasons<Failure extends { readonly reason: string }> = readonly Failure['reason'][];

export const reasons = [
  ['migration-failed', 'no-trial-hook'] satisfies Reasons<kontiki.ActivationRefused>,
  ['mixed-clusters', 'wrong-cluster'] satisfies Reasons<client.AdminRefused>,
  ['cluster-changed'] satisfies Reasons<coordination.LeaseLost>,
  ['abandoned', 'clock', 'failed', 'interrupted', 'missed'] satisfies Reasons<coordination.JobProblem>,
  ['overlapped', 'record-lost', 'refused', 'slow'] satisfies Reasons<coordination.JobProblem>,
  ['replica-stopped', 'worker-crashed', 'worker-unavailable'] satisfies Reasons<service.MemberFailed>,
];

export const inputs = [
  { dryRun: true, stamps: true, onTrial() {} } satisfies kontiki.ActivationOptions,
  { dryRun: true, stamps: true } satisfies client.AdminActivationOptions,
  { pin: { clusterId: null } satisfies client.ClusterPin } satisfies client.PinOptions,
  { shrink: true, concurrency: 2 } satisfies client.ReplicaCountOptions,
  { timeZone: 'Europe/Berlin', lateMaxMs: 1, overlap: 'skip' } satisfies coordination.JobOptions,
  { clusterId: null } satisfies coordination.OriginOptions,
  { timeoutMs: 1 } satisfies coordination.UpdateOptions,
  { backup: 'a', out: 'b' } satisfies sqlite.ExportOptions,
  { file: 'a', out: 'b', members: [], group: 'sql' } satisfies sqlite.ImportOptions,
  { directory: 'a', migrations: ['', (db) => db.exec('')] } satisfies sqlite.SqlDatabaseOptions,
  { busyTimeoutMs: 1, idleTimeoutMs: 1, consistency: 'local' } satisfies sqlite.SqlClientOptions,
  [1, 1n, '', null, true, new Date(), new Uint8Array()] satisfies sqlite.InValue[] satisfies sqlite.InArgs,
  ['bigint', 'number', 'string'] satisfies sqlite.IntMode[],
  ['read', 'write', 'deferred'] satisfies sqlite.TransactionMode[],
  {
    endpoints: ['n1=10.0.0.1:7001'],
    id: 'n1',
    certs: 'certs',
    listen: '0.0.0.0:7001',
    zone: 'a',
    insecure: false,
    sql: { migrations: new URL('drizzle', import.meta.url), client: { intMode: 'bigint' } },
    module: './member.js',
    node: { raft: { preVote: true } },
    thread: 'worker',
    resourceLimits: { maxOldGenerationSizeMb: 512 },
    logger: console,
    waitUntilReady: false,
    probeTimeoutMs: 1,
    handleSignals: true,
    signal: AbortSignal.abort(),
  } satisfies service.ServiceOptions,
];

export const readers: ((value: never) => unknown)[] = [
  ({ kind, groups, message }: client.PlacementNote): string[] => [kind, ...groups, message],
  ({ counts }: coordination.Job): coordination.JobCounts => counts,
  ({ runs, failures, skips }: coordination.JobCounts): number => runs + failures + skips,
  ({ owner = '', since = 0 }: coordination.LockOwner): [string, number] => [owner, since],
  (source: CoordinatorMetricsSource): coordination.CoordinatorMetrics => source.metrics(),
  ({ ok, status, reason }: service.Health): [boolean, number, string] => [ok, status, reason],
  ({ metrics, jobs }: service.Service): [MetricsOptions, coordination.Jobs] => [metrics, jobs],
  ([{ group, name }]: service.ServiceEvents['event']): [string | null, string] => [group, name],
  ([event]: kontiki.RaftNodeEvents['state-orphaned']): kontiki.StateOrphaned => event,
  ([event]: kontiki.RaftNodeEvents['timer-refused']): kontiki.TimerRefused => event,
  ([{ version, error }]: kontiki.RaftNodeEvents['activation-failed']): [number, Error] => [version, error],
  (row: sqlite.Row): (sqlite.Value | undefined)[] => [row[0], row.name],
  ({ name }: sqlite.SqlColumn): string => name,
  (
    database: sqlite.SqlDatabase,
  ): kontiki.StateMachine<sqlite.SqlCommand, unknown, sqlite.SqlQuery, unknown> => database,
  (node: kontiki.RaftNode<sqlite.SqlCommand, unknown, sqlite.SqlQuery, unknown>): sqlite.SqlCluster => node,
];
