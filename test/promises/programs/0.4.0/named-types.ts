import type * as kontiki from 'kontiki';
import type * as client from 'kontiki/client';
import type * as coordination from 'kontiki/coordination';
import type * as lab from 'kontiki/lab';
import type * as raft from 'kontiki/raft';
import type * as service from 'kontiki/service';
import type * as sqlite from 'kontiki/sqlite';

// The types that 0.4.0 added, as a user produces and reads them. This file is only compiled.

type Events = kontiki.RaftNodeEvents;

const member: raft.Member = { id: 'a', incarnation: 'a', address: 'a' };

export const inputs = [
  'short-of-memory' satisfies kontiki.ProposalDropped['reason'],
  { journal: true } satisfies kontiki.ActivationOptions satisfies client.AdminActivationOptions,
  { logger: console } satisfies coordination.CoordinatorOptions,
  ['failed', 'interrupted', 'succeeded', 'timed-out'] satisfies coordination.JobOutcome['result'][],
  { directory: 'a', memoryBytesMax: 1, writeTimeoutMs: 1 } satisfies sqlite.SqlDatabaseOptions,
  { role: 'client', onGroupFailure: 'stop', storage: { backend: 'level' } } satisfies service.ServiceOptions,
  { add: [member], remove: ['b'], replace: [{ id: 'a', by: member }] } satisfies raft.CoreMembershipChange,
  {
    app: 'a',
    previous: { app: 'b' },
    instances: 3,
    durationMs: 1,
    timeMs: 1,
    replay: '',
  } satisfies lab.ServiceUnderFaultsOptions<null>,
];

export const readers: ((value: never) => unknown)[] = [
  ([{ message }]: Events['migration-warning' | 'short-of-memory' | 'write-refused']): string => message,
  ([{ cause }]: Events['writer-restarted']): string => cause,
  ({ versions }: kontiki.NodeStatus): readonly string[] | undefined => versions.migrations?.warnings,
  ({ nextRun, last }: coordination.JobStatus): [Date | null, Date | undefined] => [nextRun, last?.endedAt],
  ({ faults, replay }: lab.ApplicationAtFault): (string | null)[] => [...faults, replay],
  ({ leader, configuration }: raft.CoreStatus): [string | null, raft.Configuration] => [
    leader,
    configuration,
  ],
  ({ code }: raft.CoreMisused): 'KONTIKI_CORE_MISUSED' => code,
];
