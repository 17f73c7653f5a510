/**
 * The Raft algorithm alone: inputs in, effects out, and no I/O. It imports nothing from Node.js, and runs in a
 * browser. See docs/guide/raft-core.md.
 *
 * @module kontiki/raft
 */

export { InvariantViolation } from '../raft/invariant-violation.ts';
export type { SnapshotMeta } from '../raft/log/snapshot.ts';
export type { Configuration, Member } from '../raft/membership/configuration.ts';
export type { Envelope } from '../raft/message.ts';
export type { CoreMembershipChange, RaftCoreOptions } from './arguments.ts';
export { CoreMisused } from './core-misused.ts';
export type { CoreEffect } from './effects.ts';
export { type CoreProgress, type CoreStatus, RaftCore } from './raft-core.ts';
export type { CoreEntry, CoreStoredState } from './stored-state.ts';
