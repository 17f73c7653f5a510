/**
 * The main entry point of Kontiki, a Raft library that runs a replicated state machine inside your process.
 *
 * @module kontiki
 */

export type { CommandCodec } from './common/codec/command-codec.ts';
export { msgpackCodec, untrustedMsgpackCodec } from './common/codec/command-codec.ts';
export {
  ActivationRefused,
  BackupFailed,
  Closed,
  CommandRefused,
  InvalidOptions,
  KontikiError,
  MembershipAborted,
  MembershipRefused,
  NotLeader,
  OutcomeUnknown,
  Overloaded,
  ProposalDropped,
  ReadFailed,
  Removed,
  RepairFailed,
  Retired,
  SessionExpired,
  SessionRefused,
  StateDamaged,
  StateMachineFailed,
  StepDownRefused,
  TooStale,
  TransferFailed,
  ValueRefused,
} from './common/errors.ts';
export type { ReadConsistency, ReadOptions } from './common/requests/read-options.ts';
export type { ProposeOptions, RequestOptions } from './common/requests/request.ts';
export type { SessionOutcome, SessionRefusal } from './common/sessions/session-outcome.ts';
export { Compacted, ForeignCursor } from './common/subscriptions/cursor-errors.ts';
export type {
  Cursor,
  Delivery,
  KeyRange,
  SubscribeOptions,
  Subscription,
} from './common/subscriptions/subscription.ts';
export type { GroupOptions, RaftHostOptions } from './host/host-options.ts';
export { type HostedNode, RaftHost, type RaftHostEvents } from './host/raft-host.ts';
export {
  type MetricDefinition,
  type MetricName,
  type MetricSample,
  type Metrics,
  metricCatalogue,
} from './metrics/catalogue.ts';
export type { HistogramValue } from './metrics/histogram.ts';
export type { AdminCallEvent, AdminCaller, AdminRefusedEvent } from './node/admin/admin-events.ts';
export type { ServeAdmin } from './node/admin/admin-option.ts';
export type { BootstrapWaiting, DifferingList } from './node/cluster/bootstrap-coordinator.ts';
export type { KnownBy } from './node/cluster/existing-cluster-detector.ts';
export type { Obstacle, ObstacleReason } from './node/cluster/peer-reports.ts';
export type { ConsistencyCheck } from './node/consistency/checks.ts';
export type { RepairStateOptions } from './node/consistency/state-repair.ts';
export type {
  ConsistencyStatus,
  ConsistencyVerdict,
  Divergence,
  StateRepaired,
} from './node/consistency/verdict.ts';
export type { Leadership, WhileLeaderOptions } from './node/leader-tasks.ts';
export type {
  ApplyMessage,
  EventMessage,
  NodeMessage,
  ProposeMessage,
  RangeMessage,
  ReadMessage,
  StorageWriteMessage,
} from './node/observing/channels.ts';
export type { LogRepaired, RaftNodeEvents } from './node/observing/events.ts';
export type { Observation, Observer } from './node/observing/observation.ts';
export type { QuorumStatus } from './node/observing/quorum-status.ts';
export type { NewcomerStatus, NodeStatus, PeerStatus } from './node/observing/status.ts';
export type { BootstrapMember, RaftNodeOptions } from './node/options.ts';
export type { Persistence, StateCommit, StatePosition, StoredState } from './node/persistence/persistence.ts';
export type { StateOrphaned, StateRebuilt } from './node/persistence/stored-state.ts';
export { RaftNode } from './node/raft-node.ts';
export type { MembershipOptions } from './node/requests/membership-requests.ts';
export type { RequestedChange, RequestedMember } from './node/requests/requested-change.ts';
export { ClientSession, type RetryOptions } from './node/sessions/client-session.ts';
export type { SessionOptions } from './node/sessions/node-sessions.ts';
export type { SessionSettings } from './node/sessions/session-limits.ts';
export type { SessionToken } from './node/sessions/session-token.ts';
export { type ScalingSnapshotPolicyOptions, scalingSnapshotPolicy } from './node/snapshots/scaling-policy.ts';
export {
  type SnapshotDue,
  type SnapshotPolicy,
  type SnapshotPolicyOptions,
  snapshotPolicy,
} from './node/snapshots/snapshot-policy.ts';
export {
  type ApplyMeta,
  hooks,
  type Migration,
  type QueryContext,
  type RestoreMeta,
  type StateMachine,
  type StateMachineHooks,
  type TimedMeta,
  type VersionRange,
} from './node/state-machine.ts';
export type { DamageStatus } from './node/storage/log-repair.ts';
export type { RepairFailure } from './node/storage/repairer.ts';
export type {
  EmitOptions,
  StreamOptions,
  TimeAndEvents,
  TimedHooks,
  Timer,
  Timers,
} from './node/time/timed-hooks.ts';
export type { TimerRefused, TimerStatus } from './node/time/timed-state.ts';
export type { ActivationOptions } from './node/versions/activation-request.ts';
export type { VersionStatus } from './node/versions/applied-versions.ts';
export type { MissingEntries } from './raft/effect.ts';
export type { MembershipProgress, Stalled } from './raft/event.ts';
export type { ClusterId, GroupId, Incarnation, NodeId } from './raft/identity.ts';
export type { SnapshotMeta } from './raft/log/snapshot.ts';
export type { Configuration, ConfigurationId, Member, Metadata } from './raft/membership/configuration.ts';
export type { MembershipRefusal } from './raft/membership/membership-change.ts';
export type { JoinOutcome } from './raft/message.ts';
export { defaultRaftOptions, type RaftOptions } from './raft/options.ts';
export { InvariantViolation } from './raft/raft.ts';
export { StorageFailed, StorageRefused } from './storage/errors.ts';
export type { ActiveVersions } from './storage/library-format.ts';
export { TransportFailed } from './transport/errors.ts';
