import type * as kontiki from 'kontiki';
import type * as client from 'kontiki/client';
import type * as lab from 'kontiki/lab';
import type * as raft from 'kontiki/raft';
import type * as service from 'kontiki/service';
import type * as sqlite from 'kontiki/sqlite';
import type * as storage from 'kontiki/storage';

// The types that 0.5.0 added, as a user produces and reads them. This file is only compiled.

type Events = kontiki.RaftNodeEvents;

export const inputs = [
  { commandFormat: 3 } satisfies kontiki.ActivationOptions satisfies client.AdminActivationOptions,
  { sharedCommits: true } satisfies sqlite.SqlClientOptions,
  { directory: 'a', migrations: new URL('file:///a') } satisfies sqlite.SqlDatabaseOptions,
  { directory: 'a', migrations: 'a' } satisfies sqlite.SqlDatabaseOptions,
  { waitForDirectoryMs: 1 } satisfies service.ServiceOptions,
  { appliedIndex: 1 } satisfies raft.CoreStoredState,
  { id: 'a', forget: 'a', quarantineReason: 'a' } satisfies storage.StorageOpenRequest,
  { survivors: ['a'], quarantined: ['damaged-1'], members: [], out: 'b' } satisfies storage.RecoverOptions,
  {
    app: 'a',
    rounds: 1,
    faults: ['outage', 'slow-request', 'error-response'],
  } satisfies lab.ServiceUnderFaultsOptions<null>,
];

export const readers: ((value: never) => unknown)[] = [
  ([{ directory, report }]: Events['directory-lost']): string[] => [directory, report],
  ([{ message }]: Events['writer-paused']): string => message,
  ({ awaitsReadmission, directoryLost }: kontiki.NodeStatus): unknown => awaitsReadmission ?? directoryLost,
  ({ quarantined = [] }: kontiki.NodeStatus): [string, number][] =>
    quarantined.map(({ place, bytes }) => [place, bytes]),
  ({ id, isInContact, matchIndex, nextIndex }: raft.CoreProgress): [string, boolean, number] => [
    id,
    isInContact,
    nextIndex - matchIndex,
  ],
  ({ coverage }: lab.ServiceUnderFaultsReport): number | undefined => coverage,
  ({ notes }: lab.RunResult): readonly string[] | undefined => notes,
];
