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
export type {
  ApplyMessage,
  EventMessage,
  NodeMessage,
  ProposeMessage,
  RangeMessage,
  ReadMessage,
  StorageWriteMessage,
} from './node/base/channels.ts';
export type { LogRepaired, RaftNodeEvents } from './node/base/events.ts';
export type { Observation, Observer } from './node/base/observation.ts';
export type { Persistence, StateCommit, StatePosition, StoredState } from './node/base/persistence.ts';
export type { QuorumStatus } from './node/base/quorum-status.ts';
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
} from './node/base/state-machine.ts';
export type {
  EmitOptions,
  StreamOptions,
  TimeAndEvents,
  TimedHooks,
  Timer,
  Timers,
} from './node/base/timed-hooks.ts';
export type { BootstrapWaiting, DifferingList } from './node/cluster/bootstrap-coordinator.ts';
export type { KnownBy } from './node/cluster/existing-cluster-detector.ts';
export type { Obstacle, ObstacleReason } from './node/cluster/peer-reports.ts';
export type { BootstrapMember, RaftNodeOptions } from './node/options.ts';
export type { ConsistencyCheck } from './node/peers/consistency/checks.ts';
export type { RepairStateOptions } from './node/peers/consistency/state-repair.ts';
export type {
  ConsistencyStatus,
  ConsistencyVerdict,
  Divergence,
  StateRepaired,
} from './node/peers/consistency/verdict.ts';
export type { ActivationOptions } from './node/peers/versions/activation-request.ts';
export { RaftNode } from './node/raft-node.ts';
export type { MembershipOptions } from './node/requests/membership-requests.ts';
export type { RequestedChange, RequestedMember } from './node/requests/requested-change.ts';
export { ClientSession, type RetryOptions } from './node/requests/sessions/client-session.ts';
export type { SessionOptions } from './node/requests/sessions/node-sessions.ts';
export type { SessionToken } from './node/requests/sessions/session-token.ts';
export type { AdminCallEvent, AdminCaller, AdminRefusedEvent } from './node/serving/admin/admin-events.ts';
export type { ServeAdmin } from './node/serving/admin/admin-option.ts';
export type { Leadership, WhileLeaderOptions } from './node/serving/leader-tasks.ts';
export type { SessionSettings } from './node/sessions/session-limits.ts';
export type { VersionStatus } from './node/state/applied-versions.ts';
export type { StateOrphaned, StateRebuilt } from './node/state/persistence/stored-state.ts';
export {
  type ScalingSnapshotPolicyOptions,
  scalingSnapshotPolicy,
} from './node/state/snapshots/scaling-policy.ts';
export {
  type SnapshotDue,
  type SnapshotPolicy,
  type SnapshotPolicyOptions,
  snapshotPolicy,
} from './node/state/snapshots/snapshot-policy.ts';
export type { TimerRefused, TimerStatus } from './node/state/time/timed-state.ts';
export type { NewcomerStatus, NodeStatus, PeerStatus } from './node/status/status.ts';
export type { DamageStatus } from './node/storage/log-repair.ts';
export type { RepairFailure } from './node/storage/repairer.ts';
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
