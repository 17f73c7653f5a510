import type { MissingEntries } from '../../raft/effect.ts';
import type { MembershipProgress, Role } from '../../raft/event.ts';
import type { ClusterId, Incarnation, NodeId, RequestId } from '../../raft/identity.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import type { Configuration, Metadata } from '../../raft/membership/configuration.ts';
import type { JoinOutcome, RepairRefusal } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { LogHole, StorageSpace } from '../../storage/contract.ts';
import type { ActiveVersions, Versions } from '../../storage/library-format.ts';
import type { QuarantinedCopy } from '../../storage/local-files.ts';
import type { CallerStatus, CertificateStatus } from '../../transport/contract.ts';
import type { LeaderAddress } from '../errors.ts';
import type { BootstrapWaiting } from './bootstrap.ts';
import type { ConsistencyStatus } from './consistency.ts';

/** A replica's view of its own state at one moment, as plain data. */
export interface NodeStatus {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly boot: number;
  /** The cluster's id, or null until this replica has bootstrapped or joined one. */
  readonly clusterId: ClusterId | null;
  /**
   * The replica's lifecycle state. `reopening` means that a write failed and the storage is being reopened.
   */
  readonly state: 'running' | 'reopening' | 'stopped';
  readonly role: Role;
  readonly term: Term;
  readonly leader: LeaderAddress | null;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
  readonly lastIndex: Index;
  /** The index up to which entries are on disk and survive a crash. */
  readonly durableIndex: Index;
  /**
   * The floor (compaction point). The log starts after this index, and a snapshot covers everything up to it.
   */
  readonly floorIndex: Index;
  /** The latest durable local snapshot, or null if there is none. `size` is in bytes. */
  readonly snapshot: { readonly index: Index; readonly term: Term; readonly size: number } | null;
  /** The number of client sessions that are open as of `appliedIndex`. */
  readonly sessions: number;
  /** The active and the supported versions, of the state machine and of Kontiki's replicated format. */
  readonly versions: VersionStatus;
  /** The result of the state machine's `environment` hook, if it has one. */
  readonly environment?: string;
  /** The log's time and the pending timers. Present only if the state machine has timers or events. */
  readonly timers?: TimerStatus;
  /** Present if the state machine comes from `defineStateMachine`. */
  readonly definition?: DefinitionStatus;
  /** Present while a definition or a store of keys is running. */
  readonly memory?: MemoryStatus;
  /** The limit on the weight of a command. Only a leader counts the other members' heaps. It is absent in a simulation without a limit. */
  readonly requestWeightMax?: number;
  readonly configuration: Configuration;
  /**
   * An upper bound, in milliseconds, on how stale this replica's state machine is: it reflects every command
   * that was acknowledged anywhere in the cluster at least that long ago. Null if no bound is known.
   */
  readonly stalenessMs: number | null;
  /** Whether a quorum of voters is in contact, and which voters are not. */
  readonly quorum: QuorumStatus;
  /** The membership change that this replica is carrying out as leader, or null if there is none. */
  readonly change: { readonly id: RequestId; readonly progress: MembershipProgress } | null;
  /** The non-members that recently asked this replica to admit them, oldest first. */
  readonly newcomers: readonly NewcomerStatus[];
  /** The replication progress of every other member. Empty unless this replica is the leader. */
  readonly peers: readonly PeerStatus[];
  /** Details of damage to the log. Null if no damage is known or the storage is not open. */
  readonly damage: DamageStatus | null;
  /** Whether all members are known to have the same state. See docs/reference/consistency.md. */
  readonly consistency: ConsistencyStatus;
  /**
   * The free disk space that the storage last reported, or null if unknown. The storage checks it when it
   * writes, so the figure was at most a second old at the last write.
   */
  readonly disk: StorageSpace | null;
  /**
   * The reason why this replica is not ready, or null if it is. Ready means a caught-up member, so that
   * another replica can safely be stopped (see `RaftNode.ready`).
   */
  readonly notReady: string | null;
  /**
   * The reasons why bootstrap is blocked. Present only while the replica is waiting to bootstrap a cluster.
   */
  readonly bootstrap?: BootstrapWaiting;
  /** Present once the storage's files were deleted. `state` then stays `reopening`, and a restart may lose the last copy. */
  readonly directoryLost?: true;
  /** Present if this replica's latest attempt to take a snapshot has failed. It has no effect on `notReady`. */
  readonly failedSnapshots?: FailedSnapshots;
  /** The members that this replica knows to be running from older copies of their storages. Absent if there are none. */
  readonly rolledBack?: readonly NodeId[];
  /** Present while the replica has an empty log in place of a lost or quarantined one, and waits for its former cluster. */
  readonly awaitsReadmission?: true;
  /** The archives that have followed this group within a week, and since this replica started. Absent if there are none. */
  readonly archives?: readonly ArchiveStatus[];
  /** The storages, logs and states that the replica keeps in quarantine. Absent if there are none. */
  readonly quarantined?: readonly QuarantinedCopy[];
  /** The `zone` of the replica's `RaftHost`. Absent if it has declared none. */
  readonly zone?: string;
  /** The TLS certificates that the transport uses for new connections. Empty with a secret, and absent without TLS. */
  readonly certificates?: readonly CertificateStatus[];
  /** Present while the member adopts TLS, and still accepts unencrypted connections. */
  readonly plain?: 'accepted' | 'dialled';
  /** The holders of credentials that are connected to this member, and those that it refuses. Absent without a secret. */
  readonly callers?: CallerStatus;
  /** Present if the transport listens on all interfaces, and advertises no other address. */
  readonly listensEverywhere?: true;
  /** The replica's `raft` options of these names. */
  readonly timing: { readonly heartbeatIntervalMs: number; readonly electionTimeoutMinMs: number };
}

export interface DefinitionStatus {
  /** The mode that is active at `appliedIndex`. */
  readonly replicate: 'writes' | 'commands';
  /** Present if this replica's code has `replicate: 'writes'`, and the next activation will change the mode. */
  readonly awaitsActivation?: true;
  /** The index of the activation that changed the mode. Absent if the cluster has never changed it. */
  readonly changeoverIndex?: Index;
  /** Whether a restart of this replica would run no old command. Handlers may change once that holds for every member. */
  readonly handlersMayChange: boolean;
  /** Where this replica's code and its state disagree, and what to do. */
  readonly warnings: readonly string[];
  /** Present while the handlers of some timers fail, and are retried. */
  readonly failingTimers?: FailingTimers;
  /** Present if this replica's code declares a queue. */
  readonly queues?: readonly QueueStatus[];
}

export interface QueueStatus {
  readonly name: string;
  /** The number of waiting tasks, including those that are not due yet. */
  readonly waiting: number;
  readonly running: number;
  readonly dead: number;
  /** How long the oldest due task has waited since it became due, by this replica's wall clock. It is 0 if only paused tasks are due, or none. */
  readonly oldestDueMs: number;
  /** The number of workers that have a lease. A member of 0.13.0 reports neither this nor the next two fields. */
  readonly workers?: number;
  /** The number of workers that have long been without a free place, if there are any. See docs/reference/queues.md. */
  readonly hungWorkers?: number;
  /** Present while a task is due that no worker can take, unless the only cause is that all workers are hung. */
  readonly lacksWorker?: true;
  /** Present while an operator has paused the whole queue. */
  readonly isPaused?: true;
  /** The number of groups that an operator has paused, if there are any. */
  readonly pausedGroups?: number;
  /** One of the dead tasks, with the message of its last error. */
  readonly deadExample?: { readonly id: string; readonly error: string };
}

/** See docs/reference/memory.md. */
export interface MemoryStatus {
  /** An estimate of the memory that the state takes. */
  readonly usedBytes: number;
  /** The size at which a shortage begins. Once the state is large, it is the capacity of the smallest member. */
  readonly capacityBytes: number;
  /** Present while the state has reached the capacity of `member`. The message says what to do. */
  readonly shortage?: { readonly member: NodeId; readonly message: string };
}

export interface FailingTimers {
  readonly count: number;
  /** One of the timers, as `handler:id`, with the number of its attempts and the message of its latest error. */
  readonly example: { readonly name: string; readonly attempts: number; readonly message: string };
}

export interface FailedSnapshots {
  /** The number of attempts that have failed in a row. */
  readonly count: number;
  /** The message of the latest error. */
  readonly message: string;
}

export interface PeerStatus {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly mode: RaftState['progress'][number]['mode'];
  readonly matchIndex: Index;
  /**
   * The milliseconds since the leader sent the latest heartbeat that this peer answered, or null if it has
   * answered none.
   */
  readonly contactMsAgo: number | null;
}

export interface NewcomerStatus {
  readonly id: NodeId;
  readonly incarnation: Incarnation;
  readonly address: string;
  readonly metadata: Metadata;
  /** The answer that this non-member received to its request to join the cluster. */
  readonly answer: JoinOutcome;
  readonly askedMsAgo: number;
}

/** Whether the cluster has a quorum, as seen from one replica. */
export interface QuorumStatus {
  /**
   * True if a quorum of voters has been in contact recently. A joint configuration needs a quorum of both
   * sets.
   */
  readonly reachable: boolean;
  /**
   * The voters without recent contact. `sinceMs` is the time in milliseconds since the last contact, or null
   * if there has been none.
   */
  readonly missing: readonly { readonly id: NodeId; readonly sinceMs: number | null }[];
}

/** The versions of a replica, as `status()` reports them. */
export interface VersionStatus {
  /** The versions in effect at `appliedIndex`. */
  readonly active: ActiveVersions;
  /** The versions that this replica's code supports. */
  readonly supported: Support;
  /** Present if a migration has failed its trial on this replica, until that version is active or the replica restarts. */
  readonly failedTrial?: { readonly version: number; readonly message: string };
  /** Present if the state machine is one of `kontiki/sqlite`. */
  readonly migrations?: MigrationStatus;
}

/** How one member's migrations compare with those that its database has had. Equal texts have equal hashes. */
interface MigrationStatus {
  /** Whether the cluster keeps a journal. It is `unsupported` with `sqliteStateMachine`. */
  readonly journal: 'active' | 'inactive' | 'unsupported';
  /** In the order in which they ran. A step is verified if the log had its text. */
  readonly applied: readonly { readonly name: string; readonly isVerified: boolean }[];
  readonly pending: readonly { readonly name: string; readonly hash: string }[];
  /** Why this member offers none of its pending steps, and how to go on. */
  readonly obstacle: string | null;
  readonly warnings: readonly string[];
}

/** The versions that one replica's code supports. */
export type Support = {
  readonly [Name in Exclude<keyof Versions, 'stamped' | 'commandFormat'>]: VersionRange;
} & {
  /** Present if the state machine supports stamps. */
  readonly stamps?: true;
};

/** An inclusive range of versions. */
export interface VersionRange {
  readonly min: number;
  readonly max: number;
}

/** The time and the timers of a replica at its applied index, as `status()` reports them. */
export interface TimerStatus {
  /** The log's time in milliseconds. It does not advance while there are no commands and no pending timers. */
  readonly time: number;
  readonly pending: number;
  /** The `dueAt` of the next timer with a delay, or null if none is pending. Timers with a date count only in `pending`. */
  readonly nextDueAt: number | null;
}

/** Describes what is missing from a replica's log and the progress of its repair. See docs/reference/damage.md. */
export interface DamageStatus {
  /**
   * A description of the damage to the log. Null if the damage was found before the storage was last opened,
   * so that its details are no longer known.
   */
  readonly report: string | null;
  /**
   * The missing ranges that peers have not supplied. Replication from a leader may since have overwritten
   * them.
   */
  readonly holes: readonly LogHole[];
  /**
   * The log position up to which this replica may have acknowledged entries, some of which it no longer has.
   */
  readonly missing: MissingEntries | null;
  /**
   * True while the missing entries are requested from peers. False if they are left to normal replication
   * from a leader.
   */
  readonly repairing: boolean;
  /** The number of entries that peers have supplied since the storage was opened. */
  readonly repairedEntries: number;
  /** For each peer, the reason why the last repair request to it returned no entries. */
  readonly failures: readonly { readonly peer: NodeId; readonly reason: RepairFailure }[];
}

/** The reason why a repair request to a peer returned no usable entries. */
export type RepairFailure = RepairRefusal | 'no-answer' | 'wrong-answer';

/** An archive that follows the log. See docs/reference/archive.md. */
export interface ArchiveStatus {
  /** The folder on the archive's own machine. */
  readonly folder: string;
  /** The time since the archive last had every committed entry. It is about a second while all is well. */
  readonly behindMs: number;
  /** The time since the archive last called a member. */
  readonly silentMs: number;
}
