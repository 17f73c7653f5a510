import type { Clock } from '../doors/clock.ts';
import { isPromiseLike } from '../doors/promise-like.ts';
import type { Entry, Index } from '../raft/log/entry.ts';
import type { SnapshotMeta } from '../raft/log/snapshot.ts';
import { StorageRefused } from '../storage/errors.ts';
import { type Answer, refusalOf, resultOf } from './answer.ts';
import { StateMachineFailed } from './errors.ts';
import type { PendingRequests } from './requests/pending-requests.ts';
import type { AppliedSessions } from './sessions/applied-sessions.ts';
import { ChunkReader } from './sessions/chunk-reader.ts';
import type { SessionOutcome } from './sessions/session-table.ts';
import type { SnapshotContent } from './snapshots/snapshot-content.ts';
import type { CommandCodec, StateMachine } from './state-machine.ts';

/** What became of an entry; undefined for one that is no command. */
type Outcome = Answer | SessionOutcome | undefined;

/** The part of a state machine that applies; what a query takes and returns does not matter here. */
type Applies<Command, Result> = Pick<StateMachine<Command, Result, unknown, unknown>, 'apply' | 'restore'>;

/**
 * Feeds committed entries to the state machine, one after another, each once, or replaces its state by a
 * snapshot's; and keeps the table of sessions in step with it. It outlives a reopened storage, as the running state machine does.
 */
export class Applier<Command, Result> {
  readonly #stateMachine: Applies<Command, Result>;
  readonly #codec: CommandCodec<Command>;
  readonly #pending: PendingRequests;
  readonly #sessions: AppliedSessions;
  readonly #clock: Pick<Clock, 'now' | 'endOfTurn'>;
  readonly #onApplied: (entry: Entry, result: unknown) => void;
  #appliedIndex: Index = 0;
  #running: Promise<void> = Promise.resolve();
  /** Nothing is applied before it settles, which it does well. */
  #held: Promise<void> | null = null;
  #midCommand = false;
  #isTorn = false;
  #stopped = false;
  #onStopped: () => void = () => {};
  readonly #whenStopped = new Promise<void>((resolve) => {
    this.#onStopped = resolve;
  });

  constructor(
    stateMachine: Applies<Command, Result>,
    codec: CommandCodec<Command>,
    pending: PendingRequests,
    sessions: AppliedSessions,
    clock: Pick<Clock, 'now' | 'endOfTurn'>,
    onApplied: (entry: Entry, result: unknown) => void,
  ) {
    this.#stateMachine = stateMachine;
    this.#codec = codec;
    this.#pending = pending;
    this.#sessions = sessions;
    this.#clock = clock;
    this.#onApplied = onApplied;
  }

  /** The last entry the state machine finished. */
  get appliedIndex(): Index {
    return this.#appliedIndex;
  }

  /** An `apply` or `restore` has not settled, or failed: the state is that of no entry. */
  get midCommand(): boolean {
    return this.#midCommand || this.#isTorn;
  }

  /** A `restore` came to no good end: whatever the applied index says, the state has to be restored again. */
  get isTorn(): boolean {
    return this.#isTorn;
  }

  /** Settles when no `apply` or `restore` of the user's is under way, or nobody cares any more. */
  async idle(): Promise<void> {
    await Promise.race([this.#running, this.#whenStopped]);
  }

  /** The state stays as it is until this settles, or the node stops. */
  holdUntil(looked: PromiseLike<unknown>): void {
    const release = (): void => {
      if (this.#held === held) this.#held = null;
    };
    const held = Promise.race([looked, this.#whenStopped]).then(release, release);
    this.#held = held;
  }

  /** Nothing more is applied after the entry under way. */
  stop(): void {
    this.#stopped = true;
    this.#onStopped();
  }

  /**
   * Applies consecutive entries, the first being `appliedIndex + 1`; synchronously as long as the state machine is, and
   * not slow. @throws StateMachineFailed, thrown or as a rejection; the failed entry is not applied.
   */
  apply(entries: readonly Entry[]): void | Promise<void> {
    const outcome = this.#applyFrom(entries, 0);
    if (outcome !== undefined) {
      this.#running = outcome.catch(() => {});
    }
    return outcome;
  }

  /** The same, after whatever else this turn has begun. */
  applySoon(entries: readonly Entry[]): Promise<void> {
    const outcome = this.#goOn(entries, 0);
    this.#running = outcome.catch(() => {});
    return outcome;
  }

  /**
   * Replaces the state by that of a snapshot, which is ahead of it unless it is torn; only while nothing is
   * being applied.
   *
   * @throws StateMachineFailed; or what the storage failed with, and then it is to be restored again.
   */
  restore(meta: SnapshotMeta, content: SnapshotContent): Promise<void> {
    const outcome = this.#restore(meta, content);
    this.#running = outcome.catch(() => {});
    return outcome;
  }

  async #restore(meta: SnapshotMeta, content: SnapshotContent): Promise<void> {
    const { index, term } = meta;
    if (this.#stateMachine.restore === undefined) {
      throw new StateMachineFailed(
        `the state machine has no restore(), and entries up to ${index} are in a snapshot only. ` +
          'This replica stops here; restart it with a state machine that can restore one.',
      );
    }
    this.#midCommand = true;
    this.#isTorn = true;
    let adoptSessions: (() => void) | undefined;
    try {
      // One that never settles must not keep the node from closing.
      const stopped = this.#whenStopped.then(() => undefined);
      adoptSessions = await Promise.race([this.#restoreFrom(content), stopped]);
    } catch (cause) {
      if (content.failure !== null) throw content.failure.error;
      if (cause instanceof StorageRefused) throw cause;
      const why = cause instanceof Error ? cause.message : String(cause);
      throw new StateMachineFailed(
        `the state machine failed to restore the snapshot of entry ${index} (term ${term}): ${why}. ` +
          'This replica stops here; restart it with a state machine that can restore this snapshot.',
        { cause },
      );
    } finally {
      this.#midCommand = false;
    }
    if (this.#stopped || adoptSessions === undefined) return;
    await content.finish();
    adoptSessions();
    this.#isTorn = false;
    this.#appliedIndex = index;
    this.#pending.onRestored({ index, term });
  }

  /** @returns what puts the restored table of sessions in force. */
  async #restoreFrom(content: SnapshotContent): Promise<() => void> {
    const reader = new ChunkReader(content.chunks());
    const adoptSessions = await this.#sessions.read(reader, content);
    await this.#stateMachine.restore?.(reader.rest());
    return adoptSessions;
  }

  /** @param beganAt - of this turn: promises that settle at once leave it to nobody else. */
  #applyFrom(entries: readonly Entry[], start: number, beganAt = this.#clock.now()): void | Promise<void> {
    for (let position = start; position < entries.length; position += 1) {
      const entry = entries[position];
      if (entry === undefined || this.#stopped) break;
      if (this.#held !== null) return this.#afterHold(this.#held, entries, position);
      if (entry.index !== this.#appliedIndex + 1) {
        throw new Error(`entry ${entry.index} was to be applied after entry ${this.#appliedIndex}`);
      }
      const outcome = this.#call(entry);
      if (isPromiseLike(outcome)) return this.#afterCommand(outcome, { entries, position, entry, beganAt });
      this.#finished(entry, outcome);
      const isLast = position === entries.length - 1;
      if (!isLast && this.#clock.now() - beganAt >= TURN_MS) return this.#goOn(entries, position + 1);
    }
  }

  /** Apart from the loop, as is the next: a function that is written within it costs each of its rounds memory, made or not. */
  #afterHold(held: Promise<void>, entries: readonly Entry[], position: number): Promise<void> {
    return held.then(() => this.#applyFrom(entries, position));
  }

  #afterCommand(
    outcome: Promise<Outcome>,
    {
      entries,
      position,
      entry,
      beganAt,
    }: { entries: readonly Entry[]; position: number; entry: Entry; beganAt: number },
  ): Promise<void> {
    this.#midCommand = true;
    return outcome.then(
      (settled) => {
        this.#midCommand = false;
        this.#finished(entry, settled);
        const isLast = position === entries.length - 1;
        if (!isLast && this.#clock.now() - beganAt >= TURN_MS) return this.#goOn(entries, position + 1);
        return this.#applyFrom(entries, position + 1, beganAt);
      },
      (error: unknown) => Promise.reject(applyFailed(entry, error)),
    );
  }

  /** After whatever waits for its turn: heartbeats do, and a leader that sends none is replaced. */
  #goOn(entries: readonly Entry[], position: number): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#clock.endOfTurn(() => {
        try {
          resolve(this.#applyFrom(entries, position));
        } catch (error) {
          reject(error);
        }
      });
    });
  }

  #call(entry: Entry): Outcome | Promise<Outcome> {
    try {
      if (entry.kind === 'command') return this.#answer(entry.payload, entry);
      if (entry.kind !== 'session') return undefined;
      return this.#sessions.apply(entry, this.#answer);
    } catch (error) {
      throw applyFailed(entry, error);
    }
  }

  readonly #answer = (command: Uint8Array, { index, term }: Entry): Answer | Promise<Answer> => {
    try {
      const result = this.#stateMachine.apply(this.#codec.decode(command), { index, term });
      return isPromiseLike(result) ? Promise.resolve(result).then(resultOf, refusalOf) : resultOf(result);
    } catch (error) {
      return refusalOf(error);
    }
  };

  #finished(entry: Entry, outcome: Outcome): void {
    this.#appliedIndex = entry.index;
    const refusal = outcome?.kind === 'refusal' ? outcome.error : null;
    const result = outcome?.kind === 'result' ? outcome.value : (refusal ?? outcome);
    this.#onApplied(entry, result);
    this.#pending.onApplied(entry, result, refusal);
  }
}

/** Commands are applied for so long at a time: a small part of the interval of heartbeats, and far more than a turn costs. */
const TURN_MS = 10;

function applyFailed(entry: Entry, cause: unknown): StateMachineFailed {
  const why = cause instanceof Error ? cause.message : String(cause);
  return new StateMachineFailed(
    `the state machine failed on entry ${entry.index} (term ${entry.term}): ${why}. ` +
      'This replica stops here, as every other does that comes to this entry. Mend apply(), or the codec, and restart ' +
      'them: it is applied again then. To refuse a command, let apply() throw a CommandRefused.',
    { cause },
  );
}
