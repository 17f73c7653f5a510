// The contract between a definition's tables and the components that run its handlers on a leader (plugin/leader).
// They pass encoded calls in, and append the encoded entries that come out.

import type { CommandRefused } from '../../../common/errors.ts';
import type { FailingTimers } from '../../../common/status/node-status.ts';
import type { SplitEntry } from '../../../node/apply/applier.ts';
import type { LoggedMigrations } from '../../../node/base/manifests.ts';
import type { OperatorCall } from '../../../node/base/operator.ts';
import type { Timers } from '../../../node/base/timed-hooks.ts';
import type { Fill, Shortage } from '../../../node/memory/memory-guard.ts';
import type { LeaderTimers } from '../../../node/time/timed-state.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { Stamp } from '../../../storage/library-format.ts';
import type { CallOutcome } from '../handlers/call-counts.ts';
import type { QueueChanges } from '../queues/task-changes.ts';

/** Present unless the code has `replicate: 'commands'`, even before the cluster has changed over to writes. */
export interface EvaluationHooks extends LoggedMigrations, LeaderTimers {
  /** This code stops at a state that replays the commands of this version, or of a later one. */
  readonly writesSince: number;
  /** The index of the activation that ended the other mode, or 0 if the log has had no such change. */
  changeoverIndex(): Index;
  readonly dates: PendingDates;
  draft(context: DraftContext): Draft;
  /** Whether a decoded entry of a session is the result of a decoded call. */
  isEntryOf(entry: unknown, call: unknown): boolean;
  /** Returns null if the entry must be decoded as a whole. */
  readonly split: (entry: Uint8Array) => SplitEntry | null;
  /** Whether the applied state's cursors are plain, and their encryption should not wait for a command. */
  areCursorsBehind(): boolean;
  /** @param bytesMax - Returns the memory that the writes of a trial may take. */
  limitMigrations(bytesMax: () => number): void;
  failingTimers(): FailingTimers | null;
  /** Answers an operator from the state as it is now. Each value is made in a short step, when it is read. */
  inspect(call: OperatorCall): Iterable<unknown>;
}

/** The leader's copy of the state. A call changes it, and returns the entry that makes the same change. */
export interface Draft {
  readonly dates: PendingDates;
  /** Makes the copy equal to the applied state, in constant time. */
  reset(): void;
  /** Names a timer that may fire at any time, while `hasParts` or `areCursorsBehind` holds for the copy. Any entry ends both. */
  cleanupTimer(): string | undefined;
  /** Decodes a member's next call and runs its schema, without changing the copy. Returns null if the call must first pass `prepare`. */
  open(member: string, call: Uint8Array, isInSession: boolean): OpenedCall | null;
  /** Whether `open` can return null. It becomes true when that first happens, at the latest. */
  readonly mayAwaitSchemas: boolean;
  /** Starts the asynchronous schemas of a member's next calls. Returns a promise, which never rejects, if the first must wait. */
  prepare(member: string, calls: readonly Uint8Array[]): Promise<unknown> | null;
  /** The entry cancels the timer, or sets it again. */
  fire(timer: string, index: Index): Evaluated;
  /** Makes an operator's correction, or imports a batch of rows. If that is impossible, the entry holds a refusal. */
  correct(call: OperatorCall, index: Index): Evaluated;
  /** Returns the `digest` that a replica has once it has applied the entries so far. */
  digest(): string;
}

/** Runs the handler of a call, as the entry with this index. */
export type OpenedCall = (index: Index) => Evaluated;

/** The timers that wait for the leader's wall clock. The state machine stores them, and `Draft.fire` runs them. */
export interface PendingDates {
  readonly size: number;
  readonly memoryBytes: number;
  /** Returns the earliest date in milliseconds since the Unix epoch, or infinity if there is none. */
  nextDateMs(): number;
  /** Returns the name of the timer with that date. */
  nextDatedTimer(): string | undefined;
}

export interface Evaluated {
  readonly entry: Uint8Array;
  /** The name of the command or timer. It is empty for a malformed call. */
  readonly handler: string;
  /** How a command has ended. */
  readonly outcome?: CallOutcome | undefined;
  readonly rowsRead: number;
  readonly rowsWritten: number;
  /** Present if the handler has failed. Its `cause` is what the handler threw. */
  readonly failure?: Error | undefined;
  /** Present if the command has failed because its caller's idempotency records exceed their share. */
  readonly overShare?: { readonly caller: string; readonly message: string } | undefined;
  /** Present if the handler has refused its timer. */
  readonly refusal?: CommandRefused | undefined;
  readonly queueChanges?: readonly QueueChanges[] | undefined;
  /** True if a write or its undo was interrupted. The entry is valid, but the draft must be reset before its next use. */
  readonly isTorn?: boolean | undefined;
}

/** The part of the leader's copy that belongs to the node, and the node's services for a handler. */
export interface DraftContext {
  readonly version: number;
  /** A draft without a node has none. */
  readonly clusterId?: string | null;
  readonly entryBytesMax: number;
  readonly timers: Timers & {
    readonly timeMs: number;
    /** Returns by how many bytes the timers' memory grows if this timer becomes pending, or stops being so. */
    growthOf(name: string, isPending: boolean): number;
  };
  /** The last sequence of each declared stream. */
  readonly sequences: Map<string, number>;
  newStamp(): Stamp;
  /** Returns 256 random bits as text, which no handler sees. Without this function, cursors keep their form. */
  readonly newSecret?: () => string;
  /** How much longer a timer that is set now must wait, because the log's time is behind. */
  lagMs(): number;
  /** Returns null unless a member is short of memory. */
  shortage(): Shortage | null;
  /** Without a result, no caller's idempotency records are limited. */
  readonly fill?: () => Fill | undefined;
}
