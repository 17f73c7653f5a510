import type { StateCommit, StatePosition } from '../../../node/base/persistence.ts';
import type { Clock } from '../../../platform/clock.ts';
import { Timer } from '../../../platform/timer.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { Work } from '../commands/commands.ts';
import type { WalSpace } from '../space/wal-space.ts';
import { unpackError } from './messages.ts';
import type { Outcome } from './run-work.ts';
import { isSameWork, type UpcomingWork } from './upcoming-work.ts';
import type { Method, ParametersOf, WriterLink } from './writer-link.ts';

export interface StreamOwner {
  readonly wal: Pick<WalSpace, 'isFull' | 'untilRoom' | 'onMeasured'>;
  /** The work of the commands that probably follow the current one. */
  upcoming(countMax: number): UpcomingWork[];
  /** Whether the writer holds the speculation of a transaction, which a commit would roll back. */
  isServingTransaction(): boolean;
  onSchemaChanged(): void;
  onCheckpointBlocked(): void;
}

/** The longest that entries stay uncommitted if nothing asks for them. It bounds what a new writer has to repeat. */
const COMMIT_DELAY_MS = 20;
const UPCOMING_MAX = 256;

/**
 * Passes the applied entries to the writer, with as few round trips as possible.
 *
 * - Entries without SQL, such as the renewals of the write lock, only accumulate here.
 * - A command takes the upcoming ones along, and their outcomes wait here. If the next SQL that the node applies
 *   is not exactly that work, or its entry passes without any, the writer rewinds. So a wrong guess costs only time.
 * - The writer commits after a delay, or when the state is to be read. A caller may get its result before that, because
 *   the entry is in the Raft log. A commit always falls between two entries.
 */
export class EntryStream {
  /** How many upcoming commands to send. It adapts to how many the writer takes, so that few are sent twice. */
  #upcomingMax = 8;
  readonly #link: WriterLink;
  readonly #owner: StreamOwner;
  readonly #timer: Timer;
  /** The last entry that the node has applied. */
  #index: Index = 0;
  #staged: {
    position: StatePosition;
    readonly records: Map<string, Uint8Array | null>;
    lock: string | undefined;
  } | null = null;
  #ahead: { readonly work: Work; readonly outcome: Outcome }[] = [];
  #isInEntry = false;
  /** Whether the writer has run anything that it has not been told to commit. */
  #isDirty = false;
  #isCommitDue = false;
  #forcesCheckpoint = false;
  #waiting: ((commit: Promise<void>) => void)[] = [];
  /** The latest commit that has changed data, until it has ended. */
  #committing: Promise<void> | undefined;

  constructor(link: WriterLink, clock: Clock, owner: StreamOwner) {
    this.#link = link;
    this.#owner = owner;
    this.#timer = new Timer(clock);
  }

  /** The last applied entry, or null during an entry. */
  get idleAt(): Index | null {
    return this.#isInEntry ? null : this.#index;
  }

  /** Called when a database has been opened or replaced, and with null before it is replaced. */
  resumeAt(index: Index | null): void {
    this.#index = index ?? 0;
    this.#link.onStored(index);
  }

  /** Returns the results of a command. @throws CommandRefused, synchronously or as a rejection. */
  run(work: Work): unknown {
    const [next] = this.#ahead;
    const { index } = work.meta;
    if (next !== undefined && isSameWork(next.work, work)) {
      this.#isInEntry = true;
      this.#ahead.shift();
      this.#link.record(index, 'run', [work, []], true);
      return resultsOf(next.outcome);
    }
    if (this.#mustWait) return this.#untilRoom().then(() => this.run(work));
    this.#beginEntry();
    const upcoming = this.#owner.upcoming(this.#upcomingMax);
    return this.#link
      .call('run', [work, upcoming], { index, repeatWith: [work, []] })
      .then(({ outcomes, isSchemaChanged, isLarge }) => {
        // Its trial has found room for one large write, and not for two in one transaction.
        this.#isCommitDue ||= isLarge;
        if (isSchemaChanged) this.#owner.onSchemaChanged();
        if (upcoming.length > 0) this.#upcomingMax = Math.min(4 * outcomes.length - 3, UPCOMING_MAX);
        this.#ahead = outcomes.slice(1).map((outcome, at) => ({ work: upcoming[at] as Work, outcome }));
        return resultsOf(outcomes[0] as Outcome);
      });
  }

  /** Makes a call of an activation. Its entry is committed at once, because a rewind cannot undo it. */
  async migrate<Name extends Method>(method: Name, ...parameters: ParametersOf<Name>): Promise<void> {
    if (this.#mustWait) await this.#untilRoom();
    this.#beginEntry();
    this.#isCommitDue = true;
    await this.#link.call(method, parameters, { index: this.#index + 1, repeatWith: parameters });
  }

  /** Called after every entry. @param lock - The queue of the write lock, if the entry has changed it. */
  endEntry({ position, records }: StateCommit, lock: string | undefined): void {
    this.#staged ??= { position, records: new Map(), lock };
    this.#staged.position = position;
    this.#staged.lock = lock ?? this.#staged.lock;
    for (const [key, value] of records) this.#staged.records.set(key, value);
    this.#index = position.index;
    this.#isInEntry = false;
    if (this.#ahead[0]?.work.meta.index === position.index) this.#rewind();
    if (this.#isCommitDue) this.#commitSoon();
    else this.#timer.startIfIdle(COMMIT_DELAY_MS, this.#onDelayOver);
  }

  /** Resolves once other connections see the data of all entries so far. Returns nothing if they do already. */
  whenVisible(): Promise<void> | undefined {
    return this.#isDirty ? this.commit() : this.#committing;
  }

  /** Resolves once all entries so far are committed, and perhaps some later ones. It may be called during an entry. */
  commit(forcesCheckpoint = false): Promise<void> {
    this.#forcesCheckpoint ||= forcesCheckpoint;
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#commitSoon();
    });
  }

  /** Makes the next call find the data of exactly the applied entries committed. Call it only between two entries. */
  settleData(): void {
    if (this.#isDirty) this.settle();
  }

  /** Like `settleData`, but includes the write lock, the position and the records. */
  settle(): void {
    this.#rewind();
    if (this.#isDirty || this.#staged !== null) this.#commitSoon();
  }

  onWriterDied(): void {
    this.#ahead = [];
  }

  /** Commits what it can. The node abandons an entry that is in progress. */
  close(error: Error): void {
    if (!this.#isInEntry) this.settle();
    this.#timer.stop();
    for (const resolve of this.#waiting.splice(0)) resolve(Promise.reject(error));
  }

  readonly #onDelayOver = (): void => {
    // Even the commit of a mere position adds to a WAL that may not grow.
    if (this.#isDirty || !(this.#owner.isServingTransaction() || this.#owner.wal.isFull)) this.#commitSoon();
  };

  get #mustWait(): boolean {
    return !this.#isInEntry && this.#owner.wal.isFull;
  }

  /** The entry has not begun, so the earlier ones can be committed and checkpointed meanwhile. */
  #untilRoom(): Promise<void> {
    this.#rewind();
    return this.#owner.wal.untilRoom();
  }

  #beginEntry(): void {
    this.#rewind();
    this.#sendStaged();
    this.#isInEntry = true;
    this.#isDirty = true;
  }

  #rewind(): void {
    if (this.#ahead.length === 0) return;
    this.#ahead = [];
    this.#link.rewind();
  }

  #sendStaged(): void {
    if (this.#staged === null) return;
    const { position, records, lock } = this.#staged;
    this.#staged = null;
    this.#link.record(position.index, 'stage', [{ position, records }, lock], false);
  }

  #commitSoon(): void {
    this.#isCommitDue = this.#isInEntry || this.#ahead.length > 0;
    if (this.#isCommitDue) return;
    const index = this.#index;
    this.#timer.stop();
    this.#sendStaged();
    const commit = this.#link.insist('commit', this.#forcesCheckpoint).then(({ isBlocked, usage }) => {
      if (this.#committing === commit) this.#committing = undefined;
      this.#link.onStored(index);
      this.#owner.wal.onMeasured(usage);
      if (isBlocked) this.#owner.onCheckpointBlocked();
    });
    commit.catch((error: unknown) => this.#link.fail(error));
    if (this.#isDirty) this.#committing = commit;
    this.#isDirty = false;
    this.#forcesCheckpoint = false;
    for (const resolve of this.#waiting.splice(0)) resolve(commit);
  }
}

function resultsOf(outcome: Outcome): unknown {
  if (Array.isArray(outcome)) return outcome;
  throw unpackError(outcome);
}
