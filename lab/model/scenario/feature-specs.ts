// The parsed settings of the features in lab/scenarios/features. They are part of the public type `Scenario`.

import type { DurationRange } from './values/duration-range.ts';

/** The kinds of call in `workload.calls`. See docs/internals/lab-features.md#calls. */
export const callKinds = [
  'pipeline',
  'session',
  'visit',
  'local-read',
  'wait',
  'snapshot',
  'backup',
  'step-down',
  'transfer',
  'abort-change',
  'update',
  'probe',
  'large',
  'misuse',
  'set-up',
] as const;

export type CallKind = (typeof callKinds)[number];

export interface CallsSpec {
  readonly perSecond: number;
  readonly kinds: readonly CallKind[];
  /** Whether the replicas serve the admin API, and an operator uses it. */
  readonly admin?: boolean | undefined;
}

/** The settings in which one member differs from the others. */
export interface MemberSpec {
  readonly applyLatency?: DurationRange | undefined;
  readonly priority?: number | undefined;
}

export interface BurstsSpec {
  /** The mean interval between the bursts of each workload. */
  readonly everyMs: number;
}

/** How the databases of persistent state machines behave. The chances are in thousandths. */
export interface PersistenceSpec {
  readonly syncLatency: DurationRange;
  readonly lostPerMille: number;
  readonly damagedPerMille: number;
  readonly survivesWipePerMille: number;
  /** The option `bytes` of `scalingSnapshotPolicy`, if that policy is used. */
  readonly snapshotIntervalBytes?: number | undefined;
}

/** The hooks of the first group's state machine, and the options that concern them. */
export interface HooksSpec {
  readonly firstVersion: number;
  readonly activation: 'explicit' | 'automatic';
  readonly digest: boolean;
  readonly isolate?: boolean | undefined;
  /** If set, the state machine has the hook `tryMigrate`. */
  readonly migration?: MigrationSpec | undefined;
  /** If set, the state machine has timers, and refuses this share of them. */
  readonly refusedTimersPerMille?: number | undefined;
  /** If true, the state machine has the hook `stamps`. */
  readonly stamps?: boolean | undefined;
}

/** The settings under `workload.definition`. */
export interface DefinitionSpec {
  readonly idempotencyMs: number;
  readonly treeEntriesMax?: number | undefined;
  readonly replicate?: 'commands' | 'writes' | 'changeover' | undefined;
  readonly watches?: boolean | undefined;
  readonly newClients?: boolean | undefined;
  readonly schemaMsMax?: number | undefined;
}

/** How a migration and its trial behave. */
export interface MigrationSpec {
  /** The share of states on which a step of the migration fails. */
  readonly failsPerMille: number;
  readonly takes: DurationRange;
  /** Whether the trial blocks the process while it takes its time. */
  readonly blocks: boolean;
}

/** A recovery drill: what an operator does with copied data directories or with a backup. */
export interface Drill {
  readonly action: 'verify' | 'recover' | 'restore' | 'empty';
  /** Null for the first group. */
  readonly group: string | null;
  readonly interrupted: boolean;
  /** The `whenClusterChanges` option of a client that outlives the old cluster, or null for no such client. */
  readonly client: 'fail' | 'follow' | null;
}

/** The action that a `group` fault takes on one of the groups of a host. */
export type GroupAction = 'close' | 'remove' | 'recreate' | 'fail-snapshots' | 'leave' | 'demote';

/** The settings under `workload.coordination`. See docs/internals/lab-features.md#coordination. */
export interface CoordinationSpec {
  /** The numbers of participants that run at a time, in external clients and inside members. */
  readonly clients: number;
  readonly members: number;
  readonly ttlMs: number;
  readonly driftPerMille: number;
  readonly historyRevisions: number;
  readonly watchersMax: number;
  readonly entryWorkMax?: number;
  readonly valueBytes: number;
  readonly bulkWriters: number;
  /** The share of answers that are lost or late. */
  readonly unreliablePerMille?: number;
  /** Present if the participants compare their calls with a model. */
  readonly model?: { readonly large: boolean };
  readonly jobs?: number;
}

/** The reports of lost peers that replicas get, and which replicas act on them. Shares are in thousandths. */
export interface FailoverSpec {
  readonly crashesReportedPerMille: number;
  readonly cutsReportedPerMille: number;
  readonly disabledPerMille: number;
  readonly withoutLeasesPerMille: number;
}

/** The settings of a simulated run that uses the production TCP transport. */
export interface TcpSpec {
  /** How many bytes can be sent on a connection before the receiving process must read some. */
  readonly bufferBytes: number;
  /** The probability, in thousandths, that a connection is reset when data arrives on it. */
  readonly resetsPerMille: number;
  readonly stalledClients: number;
  /** How long the lookup of a replica that is down takes. If absent, host names are not looked up. */
  readonly dnsTimeoutMs?: number;
  /** The idle time after which a firewall forgets a connection. If absent, there is no firewall. */
  readonly forgetsIdleMs?: number;
  /** The options of each replica's `tcpTransport`. */
  readonly transport: {
    readonly frameBytesMax: number;
    readonly queueBytesMax: number;
    readonly clientConnectionsMax: number;
    readonly handshakeTimeoutMs: number;
    readonly keepAliveMs: number;
    readonly reconnect: { readonly fromMs: number; readonly toMs: number };
  };
}

/** The settings under `workload.tenants`. See docs/internals/lab-features.md#tenants. */
export interface TenantsSpec {
  readonly groups: number;
  /** The heap of the last host, which is the smallest. */
  readonly heapBytes: number;
  readonly migrateAtMs: number;
}

/** The settings under `workload.queues`. See docs/internals/lab-features.md#queues-and-leases. */
export interface QueuesSpec {
  readonly workers: number;
  readonly commandBytes: number | undefined;
  readonly shortage: boolean;
  readonly deploys: boolean;
  readonly restore: boolean;
}

/** The settings under `workload.placement`. See docs/internals/lab-features.md#placement. */
export interface PlacementSpec {
  readonly zones?: number | undefined;
  readonly replicas?: number | undefined;
  readonly operators: number;
}

/** The settings under `workload.service`. See docs/internals/lab-features.md#services. */
export interface ServiceSpec {
  readonly load?: ServiceLoad | undefined;
  /** Whether the service runs in place of the key-value cluster. */
  readonly alone?: boolean | undefined;
  /** The machines of the client instances. */
  readonly clientsOn?: readonly string[] | undefined;
  readonly isolate?: boolean | undefined;
  /** Whether the service has a state machine of the user's. */
  readonly machine?: boolean | undefined;
  /** Whether that state machine is the ledger of `workload.definition`. */
  readonly definition?: boolean | undefined;
  /** The mode of that ledger, and whether the instances watch it. */
  readonly replicate?: 'commands' | 'writes' | undefined;
  readonly watches?: boolean | undefined;
  readonly probes?: boolean | undefined;
  /** The heap of the last initial member, in bytes. */
  readonly heap?: number | undefined;
  readonly sql: boolean;
  readonly jobs: boolean;
  /** The sizes of the members' disks, in bytes. Default: unlimited. */
  readonly disks?: readonly number[] | undefined;
  /** The size of each member's disk, in bytes, on which a table is rebuilt and written behind long readers. */
  readonly upkeep?: number | undefined;
  /** The size of SQLite's write-ahead log at which a checkpoint is due, in bytes. */
  readonly checkpoint?: number | undefined;
  /** The members with another version of SQLite. */
  readonly 'other-sqlite'?: readonly string[] | undefined;
  readonly 'shared-commits'?: boolean | undefined;
  /** The number of instances with the role `client`. Default: 0. */
  readonly clients?: number | undefined;
}

/** The code that a `deploy` step starts. */
export interface ServiceRelease {
  /** The numbers of its migration files, besides the initial one. */
  readonly migrations: readonly number[];
  readonly renamed: boolean;
  /** The mistake in a further file, which must never run. */
  readonly doubtful?:
    | 'undo'
    | 'copy'
    | 'space'
    | 'failing'
    | 'time-zone'
    | 'squash'
    | 'renumbered'
    | undefined;
}

/** SQL writes that arrive at a fixed rate. */
export interface ServiceLoad {
  readonly writesPerSecond: number;
  readonly costMs: number;
  readonly timeoutMs: number;
}

/** A fault of a user's program. The testing functions draw it, and a scenario file has no words for it. */
export interface ProgramFaultSpec {
  readonly how:
    | 'blocks'
    | 'holds-answers'
    | 'restarts'
    | 'deploys'
    | 'is-refused'
    | 'is-disturbed'
    | 'is-reset';
  /** The position among the calls of the run of the call that the fault hits. */
  readonly call?: number | undefined;
  readonly course?: RequestCourse;
}

/** The course of a request that a fault has disturbed. */
export interface RequestCourse {
  /** The extra time until the request takes effect, or null if it never does. */
  readonly arrivesAfterMs: number | null;
  /** The code of an error or the HTTP status that the caller gets in place of the answer. */
  readonly answer?: string | number;
  /** Whether the status and the headers arrive, and only the reading of the body fails. */
  readonly isInBody?: boolean;
  /** Whether the caller waits until it aborts the request. */
  readonly isNeverAnswered?: boolean;
  /** Whether the later requests to the same destination take up to `answerAfterMs` too, as long as the fault lasts. */
  readonly isLasting?: boolean;
  readonly answerAfterMs?: number;
}
