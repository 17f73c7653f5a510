import type { NodeId } from '../../../src/raft/identity.ts';
import type { ArchiveSpec } from './archive-spec.ts';
import type {
  BurstsSpec,
  CallsSpec,
  CoordinationSpec,
  DefinitionSpec,
  Drill,
  FailoverSpec,
  GroupAction,
  HooksSpec,
  MemberSpec,
  PersistenceSpec,
  PlacementSpec,
  ProgramFaultSpec,
  QueuesSpec,
  ServiceRelease,
  ServiceSpec,
  TcpSpec,
  TenantsSpec,
} from './feature-specs.ts';
import type { DurationRange } from './values/duration-range.ts';

/** A validated scenario with its defaults filled in. Times are in milliseconds. */
export interface Scenario {
  readonly name: string;
  readonly description: string;
  /** The file that the scenario was read from. */
  readonly file: string;
  /** The settings that `--set` has overridden, by their paths. Each value is written as in that option. */
  readonly variant?: Readonly<Record<string, string>>;
  /** The measured values that the parser has rounded, such as `15.5ms to 16ms`. */
  readonly rounded?: readonly string[];
  readonly cluster: ClusterSpec;
  readonly network: NetworkSpec;
  readonly disk: DiskSpec;
  readonly workload: WorkloadSpec;
  /** How long the clients run, measured from the election of the first leader. */
  readonly durationMs: number;
  /** The faults to inject, sorted by `atMs`. */
  readonly timeline: readonly TimelineStep[];
  readonly expect: Expectations;
}

export interface ClusterSpec {
  /** The number of replicas that bootstrap the cluster. Their ids are n1, n2, ... */
  readonly replicas: number;
  /**
   * The number of extra machines, whose ids follow those of the replicas. Each starts when a timeline step
   * adds it to the cluster.
   */
  readonly spares: number;
  /** The number of Raft groups. Each machine runs one replica of each group. Default: 1. */
  readonly groups?: number;
  /** Whether the storage has the optional `deleteLog` method. Default: true. */
  readonly deletesLogs?: boolean;
  readonly backend: 'files' | 'level';
  readonly codec: 'none' | 'gzip' | 'zstd';
  readonly shards: number;
  /**
   * The size of a log segment file. Only entire segments are deleted, so a disk may keep this much compacted
   * data.
   */
  readonly segmentBytes: number;
  /** The interval between scrubs (background checks of the log for corruption). 0 disables them. */
  readonly scrubIntervalMs: number;
  /**
   * A replica stops accepting entries when its disk has less free space than this. 0 disables the reserve.
   */
  readonly reserveBytes: number;
  readonly electionTimeout: DurationRange;
  readonly heartbeatMs: number;
  /** The time that the state machine takes to apply each command. If undefined, applying takes no time. */
  readonly applyLatency?: DurationRange;
  /**
   * The bound on clock drift that the replicas are configured with, in thousandths. If null, lease reads are
   * not allowed.
   */
  readonly clockDriftPerMille: number | null;
  readonly snapshots: SnapshotSpec;
  readonly sessions: SessionSpec;
  readonly limits: LimitSpec;
  /** The settings in which n1, n2 and so on differ from the other members. */
  readonly members?: readonly MemberSpec[] | undefined;
  /** Default: every crash is reported, as between real processes. */
  readonly failover?: FailoverSpec | undefined;
  readonly slices?: { readonly steps: number } | undefined;
  /** The sizes of the library's internal batches and buffers. Default: `production`. */
  readonly sizes?: 'production' | 'small' | 'tiny' | undefined;
  readonly hooks?: HooksSpec | undefined;
  readonly persistence?: PersistenceSpec | undefined;
  /** Further limits and timeouts, by the API that takes them and their name in that API. */
  readonly options?:
    | { readonly [Api in OptionsApi]?: Readonly<Record<string, number | undefined>> | undefined }
    | undefined;
}

export type OptionsApi = 'node' | 'raft' | 'snapshots' | 'storage' | 'client' | 'reconnect';

/** A replica's limits on client sessions. */
export interface SessionSpec {
  readonly max: number;
  readonly timeoutMs: number;
  /** The maximum total size of the results cached for retries. */
  readonly resultBytesMax: number;
}

/** The limits on a replica's memory use. See docs/reference/bounds.md. */
export interface LimitSpec {
  readonly messageBytes: number;
  readonly windowMessages: number;
  readonly windowBytes: number;
  readonly uncommittedBytes: number;
  readonly diskBacklogBytes: number;
  readonly cacheBytes: number;
  readonly applyBytes: number;
  readonly pendingRequests: number;
  readonly requestWeight?: number;
}

export interface SnapshotSpec {
  /** A replica takes a snapshot whenever it applies an entry whose index is a multiple of this number. */
  readonly entries: number;
  /** The number of entries before a snapshot that stay in the log, for lagging followers. */
  readonly keepEntries: number;
  readonly chunkBytes: number;
  /** The rate limit on the snapshot data that a leader sends to all followers combined. 0 means no limit. */
  readonly bytesPerSecond: number;
}

export interface NetworkSpec {
  readonly latency: DurationRange;
  /**
   * The probability that a message is lost, and below it that a message is duplicated. Both are in
   * thousandths (0 to 1000), so that the simulation needs only integer arithmetic.
   */
  readonly lossPerMille: number;
  readonly duplicatePerMille: number;
  /** The bandwidth of each link. Null or undefined means no limit. */
  readonly bytesPerSecond?: number | null;
  /** The links that differ from the settings above. If items overlap, the later one wins. */
  readonly links?: readonly LinkSpec[] | undefined;
  /** The machines of each region. Links inside a region have the lowest `latency`, and the others a high one. */
  readonly regions?: readonly (readonly NodeId[])[];
  /** If set, the simulator runs the production TCP transport. */
  readonly tcp?: TcpSpec;
}

/** The baseline of the links between the machines in `on` and those in `from`. A null setting stays as it is. */
export interface LinkSpec {
  readonly on: readonly NodeId[];
  /** Null for all other machines. */
  readonly from: readonly NodeId[] | null;
  readonly direction?: 'outgoing' | 'incoming';
  readonly latency: DurationRange | null;
  readonly lossPerMille: number | null;
  readonly duplicatePerMille: number | null;
  readonly bytesPerSecond?: number | null;
}

export interface DiskSpec {
  /** The latency of each write and each sync. */
  readonly latency: DurationRange;
}

export interface WorkloadSpec {
  readonly kind: 'kv';
  readonly clients: number;
  /** The combined request rate of all clients. */
  readonly operationsPerSecond: number;
  readonly keys: number;
  /** The relative weights of reads, writes and compare-and-set operations. */
  readonly mix: { readonly read: number; readonly write: number; readonly cas: number };
  /** The consistency mode that clients request for reads. */
  readonly reads: 'linearizable' | 'lease';
  /**
   * The client timeout. After it, a write or compare-and-set counts as having an unknown outcome, and a read
   * as failed. With sessions, a write is retried instead.
   */
  readonly timeoutMs: number;
  /** The share of responses that are lost on the way to the client, in thousandths (0 to 1000). */
  readonly lostAnswersPerMille: number;
  /** Whether writes use sessions, and are retried until they get a response. */
  readonly sessions: boolean;
  readonly overload: OverloadSpec | null;
  /**
   * Which replica a client sends a read to.
   *
   * - `served` (the default): the replica that last served this client.
   * - `each`: each replica in turn.
   * - `all`: like `each`. In addition, whenever a write is acknowledged by a different replica than the
   *   previous write, its key is read from all other replicas at once, since one of them may still believe
   *   that it is the leader.
   */
  readonly readsAt?: 'served' | 'each' | 'all';
  /**
   * Which replica a client sends a write to: the one that last served it (`served`), or each in turn
   * (`each`). A follower forwards the command to the leader.
   */
  readonly writesAt?: 'served' | 'each';
  /**
   * Which clients run outside the cluster and connect through `kontiki/client`. `half` means every second
   * client, starting with the first. Default: `none`.
   */
  readonly outside?: 'none' | 'half' | 'all';
  /** Whether half of the reads of the `outside` clients have `local` consistency. Default: false. */
  readonly localReads?: boolean;
  /** The length of the text that each write carries beside its number. Default: none. */
  readonly valueBytes?: number;
  /** Which queries the state machine declares as possibly long: all, or every second one. Default: none. */
  readonly longQueries?: 'some' | 'all';
  /** The periods in which clients only read. Null or undefined means that there are none. */
  readonly quiet?: QuietSpec | null;
  /** The bursts of concurrent calls that each workload makes. Default: none. */
  readonly bursts?: BurstsSpec | undefined;
  /** The additional callers that outwait the faults. Default: none. */
  readonly patient?: { readonly timeoutMs: number } | undefined;
  /** Whether the clients stop once they are served again, or once every member has caught up too. Default: `served`. */
  readonly until?: 'served' | 'caught-up' | undefined;
  /** The additional calls that cover the rest of the public API. Default: none. */
  readonly calls?: CallsSpec | undefined;
  /** The participants that use `kontiki/coordination`. Default: none. */
  readonly coordination?: CoordinationSpec | undefined;
  /** The ledger from `defineStateMachine`. Default: none. */
  readonly definition?: DefinitionSpec | undefined;
  /** The operators who move groups between hosts. Default: none. */
  readonly placement?: PlacementSpec | undefined;
  readonly tenants?: TenantsSpec | undefined;
  /** The number of clients with a name and drawn grants. Default: none. */
  readonly callers?: number | undefined;
  readonly archive?: ArchiveSpec | undefined;
  readonly queues?: QueuesSpec | undefined;
  readonly service?: ServiceSpec | undefined;
}

/** Periods without writes. `atMs` is measured from the election of the first leader. */
export interface QuietSpec {
  readonly atMs: number;
  readonly forMs: number;
  /** The interval between the starts of consecutive periods, or null for a single period. */
  readonly everyMs: number | null;
}

/**
 * A period of extra client load. The extra operations arrive at a fixed rate, regardless of how many earlier
 * ones are still pending.
 */
export interface OverloadSpec {
  /** When the overload starts, measured from the election of the first leader. */
  readonly atMs: number;
  readonly forMs: number;
  /** The rate of extra operations, on top of those of the regular clients. */
  readonly operationsPerSecond: number;
}

export interface TimelineStep {
  /** When the fault starts, measured from the election of the first leader. */
  readonly atMs: number;
  /** How long the fault lasts. Null means until the end of the run, unless the fault ends by itself. */
  readonly forMs: number | null;
  /** The number of writes sent to the leader at once, just before the fault is injected. Default: 0. */
  readonly burst?: number;
  /**
   * If set, the fault is injected at the first such event on any replica from `atMs` on, instead of at
   * `atMs`.
   */
  readonly when?: TriggerName;
  readonly fault: Fault;
  /** The line of this step in the scenario file, starting at 1. */
  readonly line: number;
}

/** A timeline step at the moment its fault is injected, with the affected replicas. */
export interface FiredStep {
  readonly step: TimelineStep;
  readonly on: readonly NodeId[];
  readonly atMs: number;
}

/** A timeline step whose fault has begun, and may have ended. */
export interface BegunStep extends FiredStep {
  /** The links that a partition or a network fault affects, one for each direction. */
  readonly links: readonly { readonly from: NodeId; readonly to: NodeId }[];
  readonly healedAtMs: number | null;
}

/** The events on a replica that a timeline step can wait for, with `when`, before it injects its fault. */
export type TriggerName =
  | 'leader-elected'
  | 'election-begun'
  | 'configuration-changed'
  | 'log-truncated'
  | 'log-compacted'
  | 'snapshot-taken'
  | 'snapshot-received'
  | 'snapshot-restored'
  | 'storage-opened';

export const triggers = [
  'leader-elected',
  'election-begun',
  'configuration-changed',
  'log-truncated',
  'log-compacted',
  'snapshot-taken',
  'snapshot-received',
  'snapshot-restored',
  'storage-opened',
] as const satisfies readonly TriggerName[];

export type Fault =
  /** A network partition, in one of several shapes. */
  | ({
      readonly kind: 'partition';
      /**
       * If set, the links alternate between down and up for periods of this length. Otherwise they stay down
       * until the fault ends.
       */
      readonly flap?: DurationRange;
    } & PartitionShape)
  /** Degraded links to and from the selected replicas. */
  | {
      readonly kind: 'network';
      readonly on: Selector;
      /**
       * Limits the network fault to the links between the replicas in `on` and these replicas. Default: all
       * other replicas.
       */
      readonly from?: Selector;
      /** Limits the fault to the messages that the replicas in `on` send, or to those that they receive. Default: both. */
      readonly direction?: 'outgoing' | 'incoming';
      readonly latency: DurationRange | null;
      readonly lossPerMille: number | null;
      readonly duplicatePerMille: number | null;
      readonly bytesPerSecond?: number | null;
    }
  /** A fault of the selected replicas' disks. */
  | ({ readonly kind: 'disk'; readonly on: Selector } & DiskFaultSpec)
  /**
   * Shifts the wall clock and the monotonic clock by `offsetMs` until the fault ends, and runs them at a rate
   * of `ratePerMille`/1000.
   */
  | {
      readonly kind: 'clock';
      readonly on: Selector;
      readonly offsetMs: number;
      /** A further shift of the wall clock alone. */
      readonly dateMs?: number;
      readonly ratePerMille: number;
    }
  /**
   * Kills the process, and restarts it when the fault ends. With `power: true`, unsynced writes are lost too.
   */
  | {
      readonly kind: 'crash';
      readonly on: Selector;
      readonly power: boolean;
      /** Whether the replica restarts at a different address. */
      readonly moves?: boolean;
    }
  /** Closes the replica gracefully, as for an upgrade, and restarts it when the fault ends. */
  | { readonly kind: 'close'; readonly on: Selector }
  /** Pauses the process, as SIGSTOP does. */
  | { readonly kind: 'pause'; readonly on: Selector }
  /**
   * Suspends the machine: its monotonic clock stops, and its wall clock jumps forward when the fault ends.
   */
  | { readonly kind: 'suspend'; readonly on: Selector }
  /**
   * Kills the process and erases its disk. The replica restarts with its original options when the fault
   * ends.
   */
  | {
      readonly kind: 'wipe';
      readonly on: Selector;
      /**
       * Whether the wiped replica restarts with the `join` option, asking the current members to add it,
       * instead of with its original options.
       */
      readonly joins?: boolean;
    }
  /** Restarts the selected replicas with empty data directories. Their stored states stay. */
  | { readonly kind: 'unmount'; readonly on: Selector }
  /** A fault of the selected replicas' state machines. */
  | ({ readonly kind: 'state-machine'; readonly on: Selector } & StateMachineFaultSpec)
  /** A fault of one group's replicas on the selected hosts. */
  | { readonly kind: 'group'; readonly on: Selector; readonly group: string; readonly action: GroupAction }
  /** Takes data from the selected replicas, on which the offline tools run at the end. */
  | ({ readonly kind: 'drill'; readonly on: Selector } & Drill)
  /** Closes the selected instances of the service, and starts a release on them. */
  | { readonly kind: 'old-volume'; readonly on: Selector; readonly again: boolean }
  | ({ readonly kind: 'deploy'; readonly on: Selector; readonly losesDatabase: boolean } & ServiceRelease)
  /** Takes data from the service, from which it is restored at the end. */
  | {
      readonly kind: 'restore';
      readonly on: Selector;
      readonly source: 'backup' | 'survivor' | 'memory';
      readonly faults?: boolean | undefined;
    }
  /** Deletes the storage of a service's running member. */
  | { readonly kind: 'delete-directory'; readonly on: Selector }
  /** Stops child processes of a service's members. */
  | { readonly kind: 'hang'; readonly on: Selector; readonly process: 'writer' | 'queries' }
  /** Adds to the load of a service. */
  | { readonly kind: 'surge'; readonly on: Selector; readonly times: number; readonly endlessWrites: number }
  /** Kills the SQL writers of the selected instances, at once or at the time limit of their next trial. */
  | { readonly kind: 'writer'; readonly on: Selector; readonly action: 'kill' | 'fail-trial' }
  /** Restarts the selected replicas with other code, or asks them to activate a version. */
  | {
      readonly kind: 'upgrade';
      readonly on: Selector;
      readonly action: 'deploy' | 'activate' | 'dry-run';
      readonly version: number;
    }
  /** Makes the selected replicas diverge, run a consistency check, or repair their state from that of `from`. */
  | {
      readonly kind: 'consistency';
      readonly on: Selector;
      readonly action: 'corrupt' | 'misapply' | 'check' | 'repair';
      readonly from: Selector | null;
    }
  /** A fault of the user's program on the selected machines. */
  | ({ readonly kind: 'program'; readonly on: Selector } & ProgramFaultSpec)
  /** Asks the leader to transfer leadership to the selected replica. */
  | { readonly kind: 'hand-over'; readonly on: Selector }
  /** Requests a membership change. Changes run one at a time. */
  | ({ readonly kind: 'membership' } & MembershipWish);

/** The pattern of links that a partition cuts. `on` selects the replicas that the pattern is built around. */
export type PartitionShape =
  /** The selected replicas are cut off from `from` (from all others if null), in one or both directions. */
  | {
      readonly shape: 'cut-off';
      readonly on: Selector;
      readonly from: Selector | null;
      readonly direction: 'both' | 'outgoing' | 'incoming';
      /** Divides `on` into groups that are also cut off from each other. No replica is in two of them. */
      readonly groups?: readonly Selector[];
    }
  /**
   * The selected replica reaches all others, which are split into two halves that cannot reach each other.
   */
  | { readonly shape: 'bridge'; readonly on: Selector }
  /** Each replica reaches only its two neighbours in a ring. */
  | { readonly shape: 'ring'; readonly on: Selector };

export type StateMachineFaultSpec =
  /** A fault that makes the state machine hang: no command finishes applying until the fault ends. */
  | { readonly how: 'hangs' }
  /** Each command takes `latency` to apply. */
  | { readonly how: 'slows'; readonly latency: DurationRange }
  /**
   * The state machine throws on the next `times` commands, which terminates its process each time. The fault
   * then ends by itself.
   */
  | { readonly how: 'throws'; readonly times: number };

export type DiskFaultSpec =
  /** The next `times` disk operations of the kind `operation` fail. The fault then ends by itself. */
  | { readonly how: 'fails'; readonly operation: DiskOperation; readonly times: number }
  /** The disk has only `bytesLeft` of free space until the fault ends. */
  | { readonly how: 'fills'; readonly bytesLeft: number }
  /**
   * Permanently corrupts the stored files of the kind `what`, at `places` random positions, or entirely if
   * `places` is `all`.
   */
  | { readonly how: 'rots'; readonly what: RotTarget; readonly places: RotPlaces }
  /**
   * A fault that makes the disk hang: its operations are held until the fault ends, and then all complete.
   */
  | { readonly how: 'hangs' }
  /** Each disk operation takes `latency`. */
  | { readonly how: 'slows'; readonly latency: DurationRange };

export type DiskOperation = 'read' | 'write' | 'sync';

/**
 * The kind of stored file that a `rot` (data corruption) fault damages. `blocks` holds log entries,
 * `hard-state` the term and vote, `mark` the record of the highest acknowledged log block, and `floor` the
 * log's compaction point. `hard-state-copy` is the first of the two hard-state files, and `indexes` are the
 * files that list the blocks of each segment.
 */
export type RotTarget =
  'blocks' | 'hard-state' | 'hard-state-copy' | 'identity' | 'indexes' | 'mark' | 'floor' | 'snapshots';

/** The extent of a `rot` fault: a number of positions, every byte, or one file that is lost as a whole. */
export type RotPlaces = number | 'all' | 'missing-file' | 'unreadable-file';

/** A membership change requested by a scenario. All its parts are applied as one change. */
export interface MembershipWish {
  readonly add: readonly NodeId[];
  readonly addLearners: readonly NodeId[];
  readonly promote: readonly NodeId[];
  /**
   * The voters to demote to learners. A selector such as `2 followers` is resolved to replicas when the
   * membership change is requested.
   */
  readonly demote: Selector | null;
  readonly remove: Selector | null;
  readonly replace: readonly { readonly id: NodeId; readonly by: NodeId }[];
  /**
   * If set, the membership change consists of this many random operations (such as adding, removing or
   * demoting a member) instead of explicit ones. They are chosen from those valid when the change is
   * requested.
   */
  readonly any?: number;
  /** The members whose metadata is updated. */
  readonly update?: Selector;
}

/**
 * Selects the replicas that a fault is injected into. It is resolved against the current voters when the
 * fault starts.
 */
export type Selector =
  | { readonly kind: 'ids'; readonly ids: readonly NodeId[] }
  /** `group` names a group of the service. */
  | { readonly kind: 'leader'; readonly group?: string }
  /** `count` randomly chosen followers. */
  | { readonly kind: 'followers'; readonly count: number | 'all' }
  /** `count` random workers of a test, or the one with this `id`. */
  | { readonly kind: 'workers'; readonly count: number | 'all'; readonly id?: string }
  /** A random minority of the largest possible size, but at least one replica. */
  | { readonly kind: 'minority' }
  /** A random majority of the smallest possible size. */
  | { readonly kind: 'majority' }
  | { readonly kind: 'random'; readonly count: number }
  /** The replica on which the event that triggered the fault (the timeline step's `when`) occurred. */
  | { readonly kind: 'it' }
  /** The replicas of all `items`. A random choice is made among the replicas that no other item selects. */
  | { readonly kind: 'list'; readonly items: readonly Selector[] }
  | { readonly kind: 'all' };

/** The requirements that a run must meet in addition to safety. A null bound is not checked. */
export interface Expectations {
  /**
   * The maximum time from a fault that separates the leader from the majority until the majority has a leader
   * in a higher term.
   */
  readonly newLeaderWithinMs: number | null;
  /** The maximum time from cutting a leader off from the majority until it steps down. */
  readonly stepDownWithinMs: number | null;
  /**
   * The maximum time from the end of the last fault until a later operation is acknowledged and all replicas
   * agree.
   */
  readonly recoveryWithinMs: number;
  /** The maximum time for which clients may wait with no operation being acknowledged. */
  readonly unavailableAtMostMs: number | null;
  /**
   * The maximum time that the cluster may take, after each fault starts or ends, to have one leader that
   * serves clients. That replica must then remain leader until the next fault starts or ends.
   */
  readonly settlesWithinMs: number | null;
  /** Requires every replica affected by a disk fault to have reopened its storage. */
  readonly storageReopened: boolean;
  /** Requires every replica whose disk was filled to have stopped accepting entries, with no failed write. */
  readonly stepsAside: boolean;
  /**
   * Requires that damage was detected in at least one log, and that every damaged log is repaired by the end.
   */
  readonly damageRepaired: boolean;
  /**
   * Requires at least one stale lease read, to demonstrate the effect of clock drift beyond the declared
   * bound.
   */
  readonly staleRead: boolean;
  /** Requires that a leader resumed a snapshot transfer that another leader had started. */
  readonly snapshotResumed: boolean;
  /** Requires that no replica ever holds more in memory than its limits allow. */
  readonly memoryBounded: boolean;
  /** Requires that traces and log lines agree with what the replicas do. Default: false. */
  readonly telemetry?: boolean;
  /**
   * Requires that, during the period of extra client load, some of the extra operations are refused as
   * overloaded and some are acknowledged.
   */
  readonly overloadRefused: boolean;
  /** Whether a fixed rate of calls must be served again within two timeouts of the last fault. */
  readonly rateRecovers?: true;
  /**
   * If set, the faults without a duration stay after the others have ended. A healthy majority must then serve every
   * call, and keep its leader, after at most this long.
   */
  readonly majorityServesWithinMs?: number | undefined;
  /** Whether each refused call and each unready member needs a documented cause. */
  readonly refusalsHaveCauses?: true;
  /**
   * The maximum time from requesting a membership change until it completes. If null, a default bound
   * applies.
   */
  readonly membershipWithinMs: number | null;
  /**
   * The maximum number of entries in each replica's log, checked after every event that the replica handles.
   */
  readonly logAtMost: number | null;
  /** The number of simulator events after which the run fails as a livelock. Default: no limit. */
  readonly eventsAtMost?: number;
  /** The maximum number of bytes on each replica's disk. */
  readonly diskAtMostBytes: number | null;
}
