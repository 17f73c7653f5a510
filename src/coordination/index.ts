/**
 * Locks, leader elections, leases and a watched key-value store, as one ready-made state machine.
 *
 * @module kontiki/coordination
 */

export type { Lease } from '../common/leases/held-lease.ts';
export { LeaseLost } from '../common/leases/lease-lost.ts';
export { type CoordinatorMetrics, coordinatorMetricCatalogue } from '../metrics/coordinator-metrics.ts';
export type { KeySelector, OriginOptions } from './arguments.ts';
export type { CoordinationCluster } from './connection.ts';
export { Coordinator, type CoordinatorOptions } from './coordinator.ts';
export type { Elections, Leader, Leadership } from './elections.ts';
export { type CoordinationRefusal, CoordinationRefused } from './errors.ts';
export type { JobHandler, JobRun } from './jobs/job-handler.ts';
export { JobProblem } from './jobs/job-problem.ts';
export type { JobCounts } from './jobs/job-runner.ts';
export type { JobOutcome, JobStatus } from './jobs/job-status.ts';
export type { Job, JobOptions, Jobs } from './jobs/jobs.ts';
export type {
  GetOptions,
  KeyValueStore,
  Page,
  PutOptions,
  RangeOptions,
  UpdateOptions,
  WriteOptions,
} from './key-value.ts';
export type { GrantOptions, Leases } from './leases.ts';
export type { HoldOptions, Lock } from './lock-runner.ts';
export type { LockOptions, LockOwner, LockQueue, Locks } from './locks.ts';
export {
  CoordinationMachine,
  type CoordinationOptions,
  coordination,
} from './machine/coordination-machine.ts';
export type {
  CoordinationCommand,
  CoordinationQuery,
  CoordinationSettings,
  CoordinationStatus,
} from './protocol.ts';
export type {
  Comparison,
  Fence,
  LeaseReference,
  Operation,
  OperationResult,
  Transaction,
  TransactionResult,
} from './transactions.ts';
export type { Entry, Listing } from './values.ts';
export type { WatchedRevision } from './watches/initial-listing.ts';
export type { Change } from './watches/key-events.ts';
export type { Mirror } from './watches/mirror.ts';
export type { Watch, WatchOptions } from './watches/watch.ts';
