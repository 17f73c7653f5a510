import { channel, tracingChannel } from 'node:diagnostics_channel';
import type { ReadConsistency } from '../../common/requests/read-options.ts';
import type { GroupId, NodeId } from '../../raft/identity.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import type { EventName, RaftNodeEvents } from './events.ts';

/** Identifies the node that published a message on a diagnostics channel. */
export interface NodeMessage {
  readonly id: NodeId;
  readonly group: GroupId;
}

/**
 * The message on the diagnostics channels `tracing:kontiki:propose:*`, which spans a `propose` call until its
 * outcome, and `kontiki:append`. All events of one proposal carry the same object.
 */
export interface ProposeMessage extends NodeMessage {
  readonly payloadBytes: number;
  /** The proposal's log position once this replica has appended it as leader, and null before that. */
  entry: { readonly index: Index; readonly term: Term } | null;
  /**
   * Set at `asyncEnd` if the proposal succeeded: the value that `apply` returned. For a proposal in a session
   * it is the session outcome, which has a `kind` and either the result as bytes or the reason for refusal.
   */
  result?: unknown;
  /** The reason why the proposal failed. Set for the tracing channel's `error` event. */
  error?: unknown;
}

/** The message on `tracing:kontiki:read:*`, which spans a `read` call until its outcome. */
export interface ReadMessage extends NodeMessage {
  readonly consistency: ReadConsistency;
  result?: unknown;
  error?: unknown;
}

/**
 * The message on `kontiki:persist` and `kontiki:commit`: the entries `from` to `to`, inclusive, became
 * durable or were committed. Entries that arrived in a snapshot are not reported.
 */
export interface RangeMessage extends NodeMessage {
  readonly from: Index;
  readonly to: Index;
  /** The term shared by all entries in the range. */
  readonly term: Term;
}

/** The message on `tracing:kontiki:apply:*`, which spans one call of the state machine's `apply`. */
export interface ApplyMessage extends NodeMessage {
  readonly index: Index;
  readonly term: Term;
  /**
   * A wrapper that a `start` subscriber may set, for example to run `apply` in an async context. It must
   * invoke `call` exactly once, synchronously, and return its result. A subscriber that finds a wrapper
   * already set must wrap that one.
   */
  around: ((call: () => unknown) => unknown) | null;
  result?: unknown;
  error?: unknown;
}

/**
 * The message on `tracing:kontiki:storage-write:*`, which spans a storage write from submission until it is
 * durable.
 */
export interface StorageWriteMessage extends NodeMessage {
  readonly entries: number;
  readonly bytes: number;
  error?: unknown;
}

/** The message on `kontiki:event`: a node event with the same payload that listeners receive. */
export type EventMessage = {
  [Name in EventName]: NodeMessage & {
    readonly name: Name;
    readonly event: RaftNodeEvents[Name][0];
  };
}[EventName];

/**
 * The `node:diagnostics_channel` channels on which a node publishes. No messages are created for a channel
 * without subscribers.
 */
export const channels = {
  propose: tracingChannel<ProposeMessage>('kontiki:propose'),
  read: tracingChannel<ReadMessage>('kontiki:read'),
  append: channel('kontiki:append'),
  persist: channel('kontiki:persist'),
  commit: channel('kontiki:commit'),
  apply: tracingChannel<ApplyMessage>('kontiki:apply'),
  storageWrite: tracingChannel<StorageWriteMessage>('kontiki:storage-write'),
  event: channel('kontiki:event'),
};
