import type { VersionRange } from '../../common/status/node-status.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import type { Stamp } from '../../storage/library-format.ts';
import type { Persistence, StatePosition } from './persistence.ts';
import type { TimeAndEvents, TimedHooks } from './timed-hooks.ts';

/** The log position of a command. It is identical on every replica, so `apply` may depend on it. */
export interface ApplyMeta extends Partial<TimeAndEvents> {
  readonly index: Index;
  readonly term: Term;
  /**
   * The version that was active at this entry. Present only if the state machine declares `versions` in its
   * hooks.
   */
  readonly version?: number;
  /** The leader's wall-clock time, and a random seed. Present once the cluster has activated the hook `stamps`. */
  readonly stamp?: Stamp;
}

/** The `meta` of a state machine that declares `timers`, `events` or `clusterChanged` in its hooks. */
export type TimedMeta = ApplyMeta & TimeAndEvents;

/** Describes the snapshot that `restore` receives. */
export interface RestoreMeta {
  /** The version that was active when the snapshot was taken. The state must stay in that version. */
  readonly version: number;
  /** The position of the snapshot. Present only for a persistent state machine, which must store it. */
  readonly position?: StatePosition;
  /** The records that replace all stored ones. Present only for a persistent state machine. */
  readonly records?: ReadonlyMap<string, Uint8Array>;
}

/** The second argument of `query`, if the state machine's hooks have `querySignal: true`. */
export interface QueryContext {
  /** Aborted when the caller aborts, times out or disconnects, or the node stops, before the query has answered. */
  readonly signal: AbortSignal;
}

/**
 * The key under which a state machine offers its optional hooks: `stateMachine[hooks] = { digest }`. It is a
 * symbol, so Kontiki never mistakes one of the state machine's own methods for a hook.
 */
export const hooks: unique symbol = Symbol.for('kontiki.hooks');

/** The optional hooks of a state machine. Kontiki calls each one between two commands, never during one. */
export interface StateMachineHooks extends TimedHooks<TimedMeta> {
  /**
   * Returns a digest of the logical state. Equal states must have equal digests on every replica, even if
   * their snapshots differ. Must not change the state.
   */
  digest?(): string | Uint8Array | Promise<string | Uint8Array>;
  /**
   * If true, commands are applied while the promise of `digest` is pending. The hook must then fix its view of the
   * state before it returns, for example in a read transaction.
   */
  readonly digestIsConcurrent?: boolean;
  /**
   * The versions of the state machine's behavior that this code implements, as an inclusive range of integers
   * from 1 to 65,535. A state machine that declares none has only version 1. A fresh instance must start with
   * the state of version `min`.
   */
  readonly versions?: VersionRange;
  /** If true, a new cluster starts at the highest version that all its members support, instead of the lowest. */
  readonly startsAtHighestVersion?: boolean;
  /**
   * Converts the state when the cluster activates a new version. It is called once per step, so `to` is
   * always `from + 1`. Like `apply`, it runs at the same log index on every replica and must be deterministic.
   * Any error stops the replica.
   */
  migrate?(migration: Migration): void | Promise<void>;
  /**
   * Runs all steps from `from` to `to` as `migrate` would, and leaves the state unchanged, whether they succeed or
   * not. The leader calls it before it proposes an activation, and proposes nothing if it throws.
   */
  tryMigrate?(migration: Migration): void | Promise<void>;
  /** Asks for `meta.stamp`. See docs/reference/state-machines.md#stamps. */
  readonly stamps?: StampHooks;
  /**
   * Describes what must be equal on all replicas, such as a database engine's version. `kontiki status` compares it. While it
   * differs, replicas with a `digest()` compare their states after writes.
   */
  environment?(): string;
  /** If true, `query` receives a `QueryContext` as its second argument. Default: false. */
  readonly querySignal?: boolean;
  /**
   * Declares that queries may run for long: all of them, or those for which the function returns true. A client does
   * not resend such a query while a replica may be running it, so that it cannot block a quorum. Default: false.
   */
  // biome-ignore lint/suspicious/noExplicitAny: the hooks do not know the type of the queries.
  readonly longQueries?: boolean | ((query: any) => boolean);
  /** Declares that the state machine keeps its state on disk, so that a restart does not rebuild it. */
  readonly persistence?: Persistence;
}

export interface StampHooks {
  /**
   * - `optional`: a new cluster activates stamps if all its members support them, and any other when its operator does.
   * - `required`: the leader activates them by itself, and commands wait for that.
   * - `off`: this replica does not support them.
   *
   * A persistent state machine may decide this while it opens.
   */
  readonly mode: 'optional' | 'required' | 'off';
  /**
   * Called at the activation of stamps and at every later activation, before `migrate`. Here `from` is the version
   * that was active, which may equal `to`, and both may be below `versions.min`. Any error stops the replica.
   */
  activated?(activation: Migration & { readonly stamp: Stamp }): void | Promise<void>;
}

/** A change of the state machine's active version, and the log position of the entry that makes it. */
export interface Migration {
  readonly from: number;
  readonly to: number;
  readonly index: Index;
  readonly term: Term;
  /** Present in a trial, whose changes are dropped. Its position is that of an entry that may never be appended. */
  readonly isTrial?: true;
  /** Present if stamps are active, or become so. All steps of an activation, and its trial, get the same one. */
  readonly stamp?: Stamp;
}

/**
 * The application state that Kontiki replicates. `apply` must be deterministic: the same commands in the same
 * order must produce the same state and results on every replica. After a restart, a fresh state machine is
 * restored from the latest snapshot and the later commands are applied again. Without a snapshot, the entire
 * log is replayed.
 *
 * `query` runs in the async context (AsyncLocalStorage) of the caller of `read`. The other methods run in the
 * context in which the node was opened.
 *
 * @typeParam Command - The argument of `propose` and `apply`.
 * @typeParam Result - The return value of `apply`, and so of `propose`.
 * @typeParam Query - The argument of `read` and `query`.
 * @typeParam Answer - The return value of `query`, and so of `read`.
 */
export interface StateMachine<Command, Result, Query, Answer> {
  /**
   * Applies one committed command. If it returns a promise, the next command waits until the promise settles.
   * The result is passed to the caller without copying, so do not return an object that later commands
   * modify.
   *
   * @throws CommandRefused to refuse the command; throw it before changing any state. Any other error is
   *   treated as a bug, and stops this replica and every other replica that reaches the same command.
   */
  apply(command: Command, meta: ApplyMeta): Result | Promise<Result>;
  /**
   * Answers a query from the current state. Must not change the state. A pending promise delays neither commands nor
   * other reads.
   *
   * @param context - A `QueryContext`, if the hooks have `querySignal: true`.
   */
  // biome-ignore lint/suspicious/noExplicitAny: a state machine may have an optional second parameter of its own.
  query(query: Query, context?: any): Answer | Promise<Answer>;
  /**
   * Serializes the current state as a sequence of chunks. It is called between two commands, but the chunks
   * are read while later commands are applied and must not reflect them: copy the state, or use an immutable
   * data structure. Equal states should produce equal bytes on every replica, so that an interrupted snapshot
   * transfer can resume from another leader.
   *
   * Without this method no snapshot is taken, and the log grows without bound.
   */
  snapshot?(): Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
  /**
   * Replaces the entire state with the content of a snapshot. Iterating `chunks` throws if the stored
   * snapshot is corrupt; let that error propagate.
   *
   * Without this method, a replica that has to restore a snapshot, its own or the leader's, stops with
   * `StateMachineFailed`.
   *
   * A persistent state machine replaces its data, position and records atomically, and only after `chunks` has
   * ended without an error.
   *
   * @param meta - Present only if the state machine declares `versions` or `persistence` in its hooks.
   */
  restore?(chunks: AsyncIterable<Uint8Array>, meta?: RestoreMeta): void | Promise<void>;
  /** The optional hooks. See `StateMachineHooks`. */
  readonly [hooks]?: StateMachineHooks;
}

export type { Stamp };
