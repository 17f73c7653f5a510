import { type ApplyOutcome, refusalOf, resultOf } from '../../common/apply-outcome.ts';
import type { CommandCodec } from '../../common/codec/command-codec.ts';
import { messageOf, StateMachineFailed } from '../../common/errors.ts';
import type { SessionOutcome } from '../../common/sessions/session-outcome.ts';
import type { Clock } from '../../platform/clock.ts';
import { unlessAborted } from '../../platform/on-abort.ts';
import { isPromiseLike } from '../../platform/promise-like.ts';
import { type SliceClock, Slices } from '../../platform/slices.ts';
import type { Steps } from '../../platform/steps.ts';
import { isInstance } from '../../platform/thrown-value.ts';
import type { Entry, Index, Position } from '../../raft/log/entry.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import { CONTENT_TABLE, isLibraryRecord, VERSIONS_TABLE } from '../../storage/library-format.ts';
import { channels } from '../base/channels.ts';
import type { PendingRequests } from '../base/pending-requests.ts';
import { remedyOf } from '../base/remedy.ts';
import type { StateMachine } from '../base/state-machine.ts';
import type { PersistentState } from '../persistence/persistent-state.ts';
import type { AppliedSessions } from '../sessions/applied-sessions.ts';
import { EncodedResult } from '../sessions/encoded-result.ts';
import { LibraryState } from '../snapshots/library-state.ts';
import type { SnapshotContent } from '../snapshots/snapshot-content.ts';
import { TimedState } from '../time/timed-state.ts';
import { AppliedVersions } from '../versions/applied-versions.ts';
import { type RecordOutcome, recordHandlers, refuseUnknownRecord } from './record-handlers.ts';
import { restoreState } from './restore-state.ts';

/**
 * The outcome of applying an entry. Undefined for an entry that is neither a command nor a session record.
 */
type Outcome = ApplyOutcome | SessionOutcome | RecordOutcome | undefined;

/** The applier's place in a batch: the entry being applied, and its position in the batch. */
type ApplyCursor = { entries: readonly Entry[]; position: number; entry: Entry };

/** The entry of an accepted command, whose result stays encoded. */
export interface SplitEntry {
  /** `apply` takes this in the place of the decoded entry, and never refuses it. The value that `apply` returns is ignored. */
  readonly command: unknown;
  /** The part of the entry that is its result, as the default codec encodes it. The end is exclusive. */
  readonly resultFrom: number;
  readonly resultTo: number;
}

/** The entries of a batch from the position `from` on. */
export interface UpcomingEntries {
  readonly entries: readonly Entry[];
  readonly from: number;
}

/** The methods of a state machine that the applier calls. The query types are irrelevant here. */
export type ApplyingStateMachine<Command, Result> = Pick<
  StateMachine<Command, Result, unknown, unknown>,
  'apply' | 'restore'
>;

/**
 * Applies committed entries to the state machine, in order and once each, or restores its state from a
 * snapshot. Keeps the session table and the active versions in sync with the state machine. Like the running state machine, the
 * applier survives a reopening of the storage.
 */
export class Applier<Command, Result> {
  readonly library: LibraryState;
  /** Set before the first entry is applied, if the state machine keeps its state on disk. */
  persistent: PersistentState | null = null;
  /** See `NodePlugin.split`. */
  splitter: { split?(entry: Uint8Array): SplitEntry | null } | undefined;
  /** Counts the steps of long work that leaves `appliedIndex` unchanged, such as a restore. */
  steps = 0;
  readonly #stateMachine: ApplyingStateMachine<Command, Result>;
  readonly #codec: CommandCodec<Command>;
  readonly #pending: PendingRequests;
  readonly #sessions: AppliedSessions;
  readonly #versions: AppliedVersions;
  readonly #timed: TimedState;
  readonly #records: ReturnType<typeof recordHandlers>;
  readonly #clock: SliceClock;
  /** A slice lasts across asynchronous commands, because promises that resolve immediately do not yield. */
  readonly #slices: Slices;
  readonly #onApplied: (entry: Entry, result: unknown, isRefused: boolean) => void;
  /** The entries that are being applied. It is set only during a call of a persistent state machine. */
  #batch: readonly Entry[] | null = null;
  #appliedIndex: Index = 0;
  #replayIndex: Index = 0;
  /** The latest entry of a migration that the applier has reached. */
  #migrationIndex: Index = 0;
  #running: Promise<void> = Promise.resolve();
  /**
   * A promise that pauses the applier: no entry is applied until it resolves. It never rejects. Null while
   * applying is not paused.
   */
  #paused: Promise<void> | null = null;
  #midCommand = false;
  #isTorn = false;
  #stopped = false;
  readonly #stopping = new AbortController();

  constructor(
    stateMachine: ApplyingStateMachine<Command, Result>,
    codec: CommandCodec<Command>,
    pending: PendingRequests,
    sessions: AppliedSessions,
    clock: Clock,
    onApplied: (entry: Entry, result: unknown, isRefused: boolean) => void,
    versions: AppliedVersions = new AppliedVersions(),
    timed: TimedState = new TimedState({}, versions),
  ) {
    this.library = new LibraryState(sessions, versions, [timed.timers, timed.events, versions.stamps]);
    this.#timed = timed;
    this.#records = recordHandlers(versions, timed, () => this.pauseInEntry());
    this.#stateMachine = stateMachine;
    this.#codec = codec;
    this.#pending = pending;
    this.#sessions = sessions;
    this.#versions = versions;
    this.#clock = clock;
    this.#slices = new Slices(clock);
    this.#onApplied = onApplied;
  }

  /** The index of the last entry that the state machine finished applying. */
  get appliedIndex(): Index {
    return this.#appliedIndex;
  }

  /**
   * True while a call to the state machine's `apply` or `restore` is pending, and after one has failed. The
   * state machine may then be partly updated, so its state corresponds to no log index. Also true while a
   * persistent state machine has uncommitted changes.
   */
  get midCommand(): boolean {
    return this.#midCommand || this.#isTorn || this.persistent?.isUncommitted === true;
  }

  /**
   * The applied index, or null while the state cannot be read: a command or snapshot is partly applied, or
   * the state is behind one that this replica had before (see `replayTo`).
   */
  get readableIndex(): Index | null {
    return this.midCommand || this.#appliedIndex < this.#replayIndex ? null : this.#appliedIndex;
  }

  /** Describes the replay after a restart, for errors and the status. Null once it has finished. */
  get unfinishedReplay(): string | null {
    if (this.persistent?.isOrphaned === true)
      return "the replica's storage is empty, so its stored state is not used, and no cluster has sent it entries yet";
    if (this.#appliedIndex >= this.#replayIndex) return null;
    return `the replica is replaying its log, and has applied only ${this.#appliedIndex} of the ${this.#replayIndex} entries that it knew to be committed`;
  }

  /** Makes the state unreadable until `index` is applied, because an earlier run had got that far. */
  replayTo(index: Index): void {
    this.#replayIndex = index;
  }

  /**
   * True if a `restore` started and has not completed. The state must be restored again, regardless of
   * `appliedIndex`.
   */
  get isTorn(): boolean {
    return this.#isTorn;
  }

  /** Whether a migration is being applied, or waits for those of other groups. */
  get isMigrating(): boolean {
    return this.#migrationIndex > this.#appliedIndex;
  }

  get isStopped(): boolean {
    return this.#stopped;
  }

  /** Marks the state as one that must be restored from the latest snapshot when the storage is next opened. */
  discardState(): void {
    this.#isTorn = true;
  }

  /** Resolves once no call to the user's state machine is in progress, or once the applier is stopped. */
  async idle(): Promise<void> {
    await unlessAborted(this.#running, this.#stopping.signal);
    while (this.#paused !== null) await this.#paused;
  }

  /** Like `idle`, but waits for the entry that is being applied even if the applier was stopped. */
  settled(): Promise<void> {
    return this.#running;
  }

  /** Continues after `position`, which the state machine and the library state have reached by other means. */
  resumeAt({ index, term }: Position): void {
    this.#isTorn = false;
    this.#appliedIndex = index;
    // The first two entries of a log are its configuration and the first leader's no-op.
    if (index > 2) this.#versions.isNew = false;
    this.#pending.onRestored({ index, term });
  }

  /** Pauses applying until the given promise settles and any earlier pause ends, or until the node stops. */
  pauseUntil(promise: PromiseLike<unknown>): void {
    const release = (): void => {
      if (this.#paused === held) this.#paused = null;
    };
    const held = unlessAborted(Promise.allSettled([promise, this.#paused]), this.#stopping.signal).then(
      release,
    );
    this.#paused = held;
  }

  /** Whether no call to the state machine is pending, and applying is not paused. */
  get isIdle(): boolean {
    return this.#paused === null && !this.midCommand && !this.#stopped;
  }

  /** Runs `work`, which may change the state for a while. No entry is applied and nothing is read until it settles. */
  exclusively<T>(work: () => T | Promise<T>): Promise<T> {
    this.#midCommand = true;
    const outcome = (async () => work())().finally(() => {
      this.#midCommand = false;
    });
    this.#running = outcome.then(
      () => {},
      () => {},
    );
    this.pauseUntil(outcome);
    return outcome;
  }

  /** During a persistent state machine's `apply`, returns the committed entries that follow its command. */
  upcoming(): UpcomingEntries {
    const entries = this.#batch ?? [];
    return { entries, from: this.#appliedIndex + 2 - (entries[0]?.index ?? 0) };
  }

  /** Stops applying. The entry in progress, if any, is the last one applied. */
  stop(): void {
    this.#stopped = true;
    this.#stopping.abort();
  }

  /**
   * Applies consecutive entries, starting at `appliedIndex + 1`. Runs synchronously, and returns a promise
   * only if the state machine is asynchronous, applying is paused, or the entries take so long that the
   * applier yields to the event loop.
   *
   * @throws StateMachineFailed, synchronously or as a rejection. The failed entry does not count as applied.
   */
  apply(entries: readonly Entry[]): void | Promise<void> {
    this.#slices.begin();
    const outcome = this.#applyFrom(entries, 0);
    if (outcome !== undefined) {
      this.#running = outcome.catch(() => {});
    }
    return outcome;
  }

  /** Like `apply`, but starts at the end of the current event-loop turn, after the work already scheduled. */
  applySoon(entries: readonly Entry[]): Promise<void> {
    const outcome = this.#applyWhen(entries, 0, (resume) =>
      this.#clock.endOfTurn(() => {
        this.#slices.begin();
        resume();
      }),
    );
    this.#running = outcome.catch(() => {});
    return outcome;
  }

  /**
   * Replaces the state with the content of a snapshot. The snapshot must be ahead of the current state,
   * unless an earlier restore was left incomplete (`isTorn`). Must not be called while entries are being
   * applied.
   *
   * @throws StateMachineFailed if the state machine fails. Rethrows the storage's error if the snapshot
   *   cannot be read; the state must then be restored again.
   */
  restore(meta: SnapshotMeta, content: SnapshotContent): Promise<void> {
    const outcome = this.#restore(meta, content);
    this.#running = outcome.catch(() => {});
    return outcome;
  }

  async #restore(meta: SnapshotMeta, content: SnapshotContent): Promise<void> {
    const { index } = meta;
    if (this.#stateMachine.restore === undefined) {
      throw new StateMachineFailed(
        `the state machine has no restore(), but entries up to ${index} are available only in a snapshot. ` +
          'This replica has stopped; restart it with a state machine that implements restore().',
        { reason: 'no-restore-method' },
      );
    }
    // After a torn restore, the snapshot may be older than a state that reads have already seen.
    this.#replayIndex = Math.max(this.#replayIndex, this.#appliedIndex);
    this.#midCommand = true;
    this.#isTorn = true;
    content.onChunk = () => {
      this.steps += 1;
    };
    const slices = Slices.inBackground(this.#clock);
    const target = {
      stateMachine: this.#stateMachine,
      versions: this.#versions,
      persistent: this.persistent,
      slices,
    };
    let head: Awaited<ReturnType<typeof restoreState>> | undefined;
    try {
      // A `restore` that never settles must not prevent the node from closing.
      head = await unlessAborted(restoreState(target, meta, content), this.#stopping.signal);
    } finally {
      this.#midCommand = false;
    }
    if (this.#stopped || head === undefined) return;
    // The digest is verified first, so that a corrupt snapshot is not mistaken for one of another version.
    try {
      await content.finish(slices);
    } catch (error) {
      // A state machine that did not read `chunks` to their end has stored unverified data with a valid position.
      if (!(head instanceof StateMachineFailed)) await this.persistent?.discard();
      throw error;
    }
    if (head instanceof StateMachineFailed) throw head;
    await slices.complete(this.library.load(head));
    if (this.#stopped) return;
    if (this.persistent !== null) await this.persistent.afterRestore(index);
    this.resumeAt(meta);
  }

  /** Applies the entries from position `start` onwards. */
  #applyFrom(entries: readonly Entry[], start: number): void | Promise<void> {
    for (let position = start; position < entries.length; position += 1) {
      const entry = entries[position];
      if (entry === undefined || this.#stopped) break;
      const held = this.#pauseBefore(entry);
      if (held !== undefined) return this.#afterPause(held, entries, position);
      if (entry.index !== this.#appliedIndex + 1) {
        throw new Error(
          `entry ${entry.index} is out of order: the last applied entry is ${this.#appliedIndex}`,
        );
      }
      const isLast = position === entries.length - 1;
      const outcome =
        this.persistent === null
          ? this.#applyEntry(entry)
          : this.#applyAndCommit(this.persistent, entry, entries);
      if (isPromiseLike(outcome)) return this.#afterCommand(outcome, { entries, position, entry });
      this.#finishEntry(entry, outcome);
      if (!isLast && this.#mustYield()) return this.#applyInNextSlice(entries, position + 1);
    }
  }

  /** Returns a promise if the entry must wait, because applying is paused or other groups are migrating. */
  #pauseBefore(entry: Entry): Promise<void> | undefined {
    if (this.#paused !== null) return this.#paused;
    if (entry.kind !== 'session' || !isLibraryRecord(entry)) return undefined;
    const table = entry.payload[1];
    if (table !== CONTENT_TABLE && table !== VERSIONS_TABLE) return undefined;
    this.#migrationIndex = entry.index;
    return this.#versions.slot?.take();
  }

  /** The applier yields only after a commit, so that a persistent state can be read in the meantime. */
  #mustYield(): boolean {
    return this.persistent?.isUncommitted !== true && this.#slices.isOver();
  }

  /**
   * Yields in the middle of an entry if the slice is over. The entry then counts as an asynchronous one, so nothing
   * reads or copies the state meanwhile. A persistent state machine is exempt, because a synchronous one may rely on
   * its transaction ending within the turn. The promise never resolves once the applier is stopped.
   */
  pauseInEntry(): Promise<void> | undefined {
    this.steps += 1;
    if (this.persistent !== null || !this.#slices.isOver()) return undefined;
    return new Promise((resolve) => this.#slices.later(() => this.#stopped || resolve()));
  }

  /** Applies an entry to a persistent state machine, and commits if the batch or the slice is over. */
  #applyAndCommit(
    persistent: PersistentState,
    entry: Entry,
    batch: readonly Entry[],
  ): Outcome | Promise<Outcome> {
    const isLast = entry === batch.at(-1);
    const commit = (outcome: Outcome): Outcome | Promise<Outcome> => {
      const committing = persistent.afterEntry(entry, isLast || this.#slices.isOver());
      return committing === undefined ? outcome : committing.then(() => outcome);
    };
    persistent.beforeEntry();
    this.#batch = batch;
    const outcome = this.#applyEntry(entry);
    this.#batch = null;
    return isPromiseLike(outcome) ? outcome.then(commit) : commit(outcome);
  }

  /**
   * Resumes applying at `position` once the promise that paused it has resolved. This method and
   * `#applyInNextSlice` are kept outside the loop in `#applyFrom`, because a closure written inside the loop
   * would allocate memory on every iteration, even on those that never create the closure.
   */
  #afterPause(held: Promise<void>, entries: readonly Entry[], position: number): Promise<void> {
    return held.then(() => {
      this.#slices.begin();
      return this.#applyFrom(entries, position);
    });
  }

  #afterCommand(outcome: Promise<Outcome>, { entries, position, entry }: ApplyCursor): Promise<void> {
    this.#midCommand = true;
    return outcome.then(
      (settled) => {
        this.#midCommand = false;
        this.#finishEntry(entry, settled);
        const isLast = position === entries.length - 1;
        if (!isLast && this.#mustYield()) return this.#applyInNextSlice(entries, position + 1);
        return this.#applyFrom(entries, position + 1);
      },
      (error: unknown) => {
        const isCommitError = isInstance(error, StateMachineFailed) && error.reason === 'persistence-failed';
        throw isCommitError || isLibraryRecord(entry) ? error : applyFailed(entry, error);
      },
    );
  }

  #applyInNextSlice(entries: readonly Entry[], position: number): Promise<void> {
    return this.#applyWhen(entries, position, (resume) => this.#slices.later(resume));
  }

  #applyWhen(
    entries: readonly Entry[],
    position: number,
    schedule: (resume: () => void) => void,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      schedule(() => {
        try {
          resolve(this.#applyFrom(entries, position));
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  #applyEntry(entry: Entry): Outcome | Promise<Outcome> {
    if (entry.kind !== 'command' && entry.kind !== 'session') return undefined;
    const table = entry.kind === 'session' && isLibraryRecord(entry) ? (entry.payload[1] ?? -1) : null;
    // A state machine whose lowest version is not active yet can apply nothing but an activation.
    if (table !== VERSIONS_TABLE && !this.#versions.isSupported)
      throw this.#versions.refusalOf('entry', entry.index);
    if (entry.kind === 'session' && table !== null)
      return (this.#records[table] ?? refuseUnknownRecord)(entry);
    try {
      if (entry.kind === 'command') return this.#applyCommand(entry.payload, entry);
      return this.#sessions.apply(entry, this.#applyInSession, this.#sweep);
    } catch (error) {
      throw applyFailed(entry, error);
    }
  }

  readonly #sweep = (steps: Steps): Promise<void> | undefined => {
    while (steps.next().done !== true) {
      const pause = this.pauseInEntry();
      if (pause !== undefined) return pause.then(() => this.#sweep(steps));
    }
  };

  readonly #applyCommand = (command: Uint8Array, entry: Entry): ApplyOutcome | Promise<ApplyOutcome> => {
    try {
      const result = this.#timed.apply(this.#stateMachine, this.#codec.decode(command), entry);
      return isPromiseLike(result) ? Promise.resolve(result).then(resultOf, refusalOf) : resultOf(result);
    } catch (error) {
      return refusalOf(error);
    }
  };

  /** Leaves the result in a plugin's entry encoded, unless the subscriber of a tracing channel would get it. */
  readonly #applyInSession = (command: Uint8Array, entry: Entry): ApplyOutcome | Promise<ApplyOutcome> => {
    const isTraced = channels.apply.hasSubscribers || channels.propose.hasSubscribers;
    const split = isTraced ? null : this.splitter?.split?.(command);
    if (!split) return this.#applyCommand(command, entry);
    const result = new EncodedResult(command, split.resultFrom, split.resultTo);
    const applying = this.#timed.apply(this.#stateMachine, split.command as Command, entry);
    return isPromiseLike(applying) ? Promise.resolve(applying).then(() => result) : result;
  };

  #finishEntry(entry: Entry, outcome: Outcome): void {
    this.#appliedIndex = entry.index;
    const refusal = outcome?.kind === 'refusal' ? outcome.error : null;
    const result = outcome?.kind === 'result' ? outcome.value : (refusal ?? outcome);
    const isRefused =
      outcome?.kind === 'time-advanced'
        ? outcome.isRefused === true
        : (outcome?.kind === 'executed' ? outcome.answer : outcome)?.kind === 'refusal';
    this.#onApplied(entry, result, isRefused);
    this.#pending.onApplied(entry, result, refusal);
  }
}

function applyFailed(entry: Entry, cause: unknown): StateMachineFailed {
  const remedy =
    remedyOf(cause) ??
    'This replica has stopped, as will every replica that reaches this entry. Fix apply() or the codec and restart ' +
      'the replicas; the entry is then applied again. To refuse a command, throw a CommandRefused from apply().';
  return new StateMachineFailed(
    `the state machine failed on entry ${entry.index} (term ${entry.term}): ${messageOf(cause)}. ${remedy}`,
    { reason: 'apply-failed', cause },
  );
}
