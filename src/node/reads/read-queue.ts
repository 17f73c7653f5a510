import { weightOfCopy } from '../../common/codec/answer-scale.ts';
import { RenewedMap } from '../../common/collections/renewed-map.ts';
import { RenewedSet } from '../../common/collections/renewed-set.ts';
import { Overloaded, ReadFailed, TooStale } from '../../common/errors.ts';
import type { copyPlain } from '../../common/plain-copy.ts';
import { AwaitingCaller } from '../../common/requests/caller.ts';
import {
  type ReadConsistency,
  type ReadOptions,
  validateMaxStaleness,
} from '../../common/requests/read-options.ts';
import { type GiveUp, refusalOf } from '../../common/requests/request.ts';
import { SharedTimer } from '../../common/requests/shared-timer.ts';
import type { WeightLimit } from '../../common/requests/weight-limit.ts';
import type { Clock } from '../../platform/clock.ts';
import { isPromiseLike } from '../../platform/promise-like.ts';
import { Slices } from '../../platform/slices.ts';
import type { RequestId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { Applier } from '../apply/applier.ts';
import { channels } from '../base/channels.ts';
import type { Instruments } from '../base/instruments.ts';
import type { Observer } from '../base/observation.ts';
import type { ReplicaHandle } from '../base/replica-handle.ts';
import type { hooks, StateMachine } from '../base/state-machine.ts';
import { whyReadsWait } from '../base/why-no-leader.ts';
import type { ProposalLimits } from '../proposals/proposal-queue.ts';
import { LazyQueryContext, takesQueryContext } from './query-context.ts';
import { type Batch, EncodedQuery, QueuedRead, type ReadOwner, type ReadRecipient } from './queued-read.ts';

/** The components that the read queue uses. */
interface ReadQueueParts {
  readonly clock: Clock;
  readonly instruments: Instruments;
  readonly plugin?: { readonly queries?: QueryHooks } | undefined;
  readonly forCaller: typeof copyPlain;
  readonly weights?: WeightLimit;
  readonly settings?: { readonly observer: Observer | null };
  readonly replica: Pick<
    ReplicaHandle,
    'running' | 'requestRead' | 'cancelRead' | 'staleness' | 'wake' | 'wakeIfQuiescent'
  >;
  readonly applier: Pick<Applier<unknown, unknown>, 'readableIndex' | 'unfinishedReplay'>;
}

/** The part of a `NodePlugin` that concerns queries. */
export interface QueryHooks {
  /** Called before each run of a query, with the same object. Returns a promise, which never rejects, if that must wait. */
  prepare(query: unknown): Promise<void> | undefined;
  /** Returns a function that the node calls in the place of the state machine's `query`. */
  observe<Query, Answer>(
    stateMachine: Pick<Queried<Query, Answer>, 'query'>,
  ): Queried<Query, Answer>['query'];
}

/** The options of a read that a replica makes for a client. */
export interface ServedReadOptions extends ReadOptions {
  /** The highest index that the client has seen. A `local` read is not answered from an earlier state. */
  readonly appliedIndexMin?: Index | undefined;
  readonly recipient?: ReadRecipient | undefined;
}

type ReadLimits = Pick<ProposalLimits, 'timeoutMs' | 'pendingMax'>;
type Queried<Query, Answer> = Pick<StateMachine<never, unknown, Query, Answer>, 'query' | typeof hooks>;

/**
 * The pending reads of a node. A read is queued during an event-loop turn, granted a read index by the core
 * (see read-index.ts), and answered once the state machine has applied that index. Reads have no side
 * effects, so they keep waiting across leader changes and storage reopenings until they time out.
 *
 * Queries run only between two commands. Otherwise an asynchronous state machine could expose a half-applied
 * command that has not been acknowledged.
 *
 * A replica without a leader, or with a stalled state machine, can accumulate up to `pendingMax` reads,
 * possibly each in its own batch. So a read that times out or is aborted is removed completely, without
 * scanning the other reads.
 */
export class ReadQueue<Query, Answer> {
  /** The number of read indexes that the core has granted. */
  grants = 0;
  /**
   * The highest applied index at which a query was started. It can exceed the current applied index, because
   * reopening a damaged storage can restore an older snapshot.
   */
  highestQueried: Index = 0;
  readonly #slices: Slices;
  readonly #timers: SharedTimer;
  readonly #limits: ReadLimits;
  readonly #stateMachine: Queried<Query, Answer>;
  readonly #passesContext: boolean;
  readonly #forCaller: ReadQueueParts['forCaller'];
  readonly #weights: WeightLimit | undefined;
  readonly #hooks: QueryHooks | undefined;
  readonly #applier: ReadQueueParts['applier'];
  readonly #replica: ReadQueueParts['replica'];
  readonly #instruments: Instruments;
  readonly #observer: Observer | null;
  readonly #readOwner: ReadOwner<Query, Answer>;
  /** The reads made in this event-loop turn. Their read index is requested at the end of the turn. */
  readonly #queued: Record<'linearizable' | 'lease', QueuedRead<Query, Answer>[]> = {
    linearizable: [],
    lease: [],
  };
  readonly #local = new RenewedSet<QueuedRead<Query, Answer>>();
  /**
   * The batches of reads that await a read index, keyed by the sequence number of their request id. The
   * number alone is unique, because all requests here were made to the Raft core that is running now.
   */
  readonly #requested = new RenewedMap<number, Batch<Query, Answer>>();
  readonly #unrequested = new RenewedSet<Batch<Query, Answer>>();
  readonly #granted = new RenewedSet<Batch<Query, Answer>>();
  /** A lower bound on the read indexes of the batches that wait for the state machine. */
  #lowestGranted = Number.POSITIVE_INFINITY;
  /** The reads whose `query` returned a promise that is still pending. */
  readonly #answering = new RenewedSet<QueuedRead<Query, Answer>>();
  /** The reads that are ready to be answered, in order. */
  readonly #due: QueuedRead<Query, Answer>[] = [];
  /** The reads that were ready while their recipient was busy. */
  readonly #postponed: QueuedRead<Query, Answer>[] = [];
  /**
   * The unsettled reads that were held and have not run since. Their recipient limits their number. If they
   * counted against `pendingMax`, one slow client would make the reads of all others fail.
   */
  readonly #delayed = new RenewedSet<QueuedRead<Query, Answer>>();
  #onReadable: (() => void) | null = null;
  #isContinuationScheduled = false;
  #unsettled = 0;
  /** How many of the unsettled reads are from `uncountedBarrier`. */
  #uncounted = 0;
  #observedReads = 0;
  /** Why this replica serves no reads, or null while it does. */
  #isolation: string | null = null;

  constructor(parts: ReadQueueParts, limits: ReadLimits, stateMachine: Queried<Query, Answer>) {
    const { clock, instruments } = parts;
    this.#slices = new Slices(clock);
    this.#timers = new SharedTimer(clock, limits.timeoutMs);
    this.#limits = limits;
    this.#stateMachine = parts.plugin?.queries
      ? { query: parts.plugin.queries.observe(stateMachine) }
      : stateMachine;
    this.#passesContext = takesQueryContext(stateMachine);
    this.#hooks = parts.plugin?.queries;
    this.#forCaller = parts.forCaller;
    this.#weights = parts.weights;
    this.#applier = parts.applier;
    this.#replica = parts.replica;
    this.#instruments = instruments;
    this.#observer = parts.settings?.observer ?? null;
    this.#readOwner = {
      timers: this.#timers,
      whyWaiting: (read) => this.#whyWaiting(read),
      onSettled: (read, failure) => {
        this.#unsettled -= 1;
        if (read.query === UNCOUNTED) this.#uncounted -= 1;
        else instruments.requestEnded('read', read.beganAt, failure);
        this.#remove(read);
      },
    };
  }

  /** The number of counted reads that have not settled yet. */
  get unsettled(): number {
    return this.#unsettled - this.#uncounted;
  }

  read(query: Query, consistency: ReadConsistency, options: ServedReadOptions): Promise<Answer> {
    if (!channels.read.hasSubscribers) return this.#read(query, consistency, options);
    const { id, group } = this.#instruments.node;
    const message = { id, group, consistency };
    return channels.read.tracePromise(() => this.#read(query, consistency, options), message);
  }

  /**
   * Makes a linearizable read without calling `query`. It is repeated until it succeeds, so the caller must abort it
   * in the end. The repetitions have growing timeouts, because the default may be shorter than any read.
   */
  barrier(signal: AbortSignal, timeoutMs?: number): Promise<unknown> {
    return this.#repeat(NO_WORK, signal, timeoutMs);
  }

  /** Like `barrier`, but neither the metrics nor `pendingMax` count it. The caller has only one at a time. */
  uncountedBarrier(signal: AbortSignal): Promise<unknown> {
    return this.#repeat(UNCOUNTED, signal, undefined);
  }

  /** Calls `resume` once, as soon as the state can be read. Under load, that may be only between two entries of a batch. */
  whenReadable(resume: () => void): void {
    this.#onReadable = resume;
  }

  /** Whether the callback of `whenReadable` is due. The lab checks that this is false after each batch of the core's effects. */
  get owesResumption(): boolean {
    return this.#onReadable !== null && this.#applier.readableIndex !== null;
  }

  /** Like `barrier`, but makes only one attempt. */
  tryBarrier(signal: AbortSignal, timeoutMs?: number): Promise<unknown> {
    return this.#inspect(NO_WORK, { signal, timeoutMs });
  }

  /** Makes a linearizable read that calls `work` in the place of `query`, and so between two commands. */
  inspect<Result>(work: () => Result, options: ReadOptions): Promise<Result> {
    return this.#inspect(new Inspection(work), options) as Promise<Result>;
  }

  #inspect(inspection: Inspection, options: ReadOptions): Promise<unknown> {
    const read = this.#read(inspection as Query, 'linearizable', options);
    this.#replica.wake();
    return read;
  }

  #repeat(inspection: Inspection, signal: AbortSignal, timeoutMs: number | undefined): Promise<unknown> {
    return this.#inspect(inspection, { signal, timeoutMs }).catch((error: unknown) =>
      error instanceof ReadFailed && error.reason === 'timed-out'
        ? this.#repeat(inspection, signal, Math.min(2 * (timeoutMs ?? 500), BARRIER_TIMEOUT_MAX_MS))
        : Promise.reject(error),
    );
  }

  #read(query: Query, consistency: ReadConsistency, options: ServedReadOptions): Promise<Answer> {
    const isCounted = query !== UNCOUNTED;
    const refused =
      refusalOf(options, notStartedError) ??
      validateMaxStaleness(consistency, options.maxStalenessMs) ??
      this.#refuseIfIsolated() ??
      (isCounted ? this.#overload() : null) ??
      this.#refuseDuringReplay(consistency, options);
    if (refused !== null) {
      if (isCounted) this.#instruments.requestRefused('read', refused);
      return Promise.reject(refused);
    }
    this.#unsettled += 1;
    if (!isCounted) this.#uncounted += 1;
    const beganAt = isCounted ? this.#instruments.requestBegan('read') : 0;
    const caller = new AwaitingCaller<Answer>();
    const read = new QueuedRead(
      this.#readOwner,
      {
        query,
        maxStalenessMs: options.maxStalenessMs ?? null,
        appliedIndexMin: options.appliedIndexMin ?? 0,
        beganAt,
        caller,
        recipient: options.recipient,
      },
      {
        timeoutMs: options.timeoutMs ?? this.#limits.timeoutMs,
        signal: options.signal,
      },
    );
    if (this.#passesContext || options.recipient?.mayWithdraw) options.recipient?.onAbortable(read.request);
    if (consistency === 'local') this.#local.add(read);
    else this.#queued[consistency].push(read);
    if (this.#observer !== null && consistency !== 'local') {
      this.#observedReads += 1;
      read.observedId = this.#observedReads;
      this.#observer({ kind: 'read-called', readId: read.observedId, lease: consistency === 'lease' });
    }
    return caller.promise;
  }

  /**
   * Requests a read index for the newly queued reads, and answers the reads that are ready. Called at the end
   * of an event-loop turn.
   */
  flush(): void {
    for (const kind of ['linearizable', 'lease'] as const) {
      if (this.#queued[kind].length === 0) continue;
      const reads = this.#queued[kind].splice(0).filter(({ request }) => !request.settled);
      if (reads.length === 0) continue;
      const batch = { reads, lease: kind === 'lease', unsettled: reads.length, readId: null, index: null };
      for (const read of reads) read.batch = batch;
      this.#requestReadIndex(batch);
    }
    // Even without a read, `whenReadable` may be waiting for the end of a restore, which applies no entry.
    this.answerReady();
  }

  /**
   * Records the read index that the Raft core granted to one batch of reads. Batches requested earlier keep
   * waiting for their own grant, because this one may rest on a read lease, which is not enough for reads
   * that asked for confirmation by a quorum.
   */
  granted(readId: RequestId, index: Index): void {
    this.grants += 1;
    const batch = this.#takeRequested(readId);
    if (batch === null) return;
    batch.index = index;
    this.#granted.add(batch);
    if (index < this.#lowestGranted) this.#lowestGranted = index;
    this.answerReady();
  }

  /**
   * Fails a batch of reads whose read index this replica cannot reach for now, because its disk is nearly
   * full. The callers can then try another replica instead of waiting on this one.
   */
  refuse(readId: RequestId, why: string): void {
    const reads = this.#takeRequested(readId)?.reads ?? [];
    for (const { request } of reads)
      request.fail(
        new ReadFailed(`this replica cannot serve the read: ${why}`, { reason: 'disk-nearly-full' }),
      );
  }

  /**
   * Answers the reads that are ready. Called whenever the state machine may have advanced or finished a
   * command.
   */
  answerReady(): void {
    if (this.#onReadable !== null) this.#resumeIfReadable(this.#onReadable);
    if (this.#unsettled === 0 && this.#due.length === 0) return;
    const appliedIndex = this.#applier.readableIndex;
    if (appliedIndex === null) return;
    if (appliedIndex >= this.#lowestGranted) {
      const ready = [...this.#granted].filter(({ index }) => index !== null && index <= appliedIndex);
      for (const batch of ready) this.#granted.delete(batch);
      this.#lowestGranted = Number.POSITIVE_INFINITY;
      for (const { index } of this.#granted)
        if (index !== null && index < this.#lowestGranted) this.#lowestGranted = index;
      for (const { reads } of ready) this.#due.push(...reads);
    }
    if (this.#local.size > 0) {
      this.#due.push(...this.#local);
      this.#local.clear();
    }
    if (this.#due.length === 0 || this.#isContinuationScheduled) return;
    this.#slices.begin();
    this.#answerDue();
  }

  #resumeIfReadable(resume: () => void): void {
    if (this.#applier.readableIndex === null) return;
    this.#onReadable = null;
    resume();
  }

  /**
   * Answers ready reads for one time slice, then yields to the event loop. Many queries together can take
   * long, and a leader that delays its heartbeats for them is replaced.
   */
  #answerDue(): void {
    let answered = 0;
    for (const read of this.#due) {
      if (answered > 0 && this.#slices.isOver()) break;
      answered += 1;
      if (read.recipient?.isBusy === true && !read.request.settled) {
        this.#postponed.push(read);
        this.#delayed.add(read);
      } else if (read.batch === null) this.#answerLocally(read);
      else this.#answer(read);
    }
    this.#due.splice(0, answered);
    if (this.#due.length > 0) this.#continueLater();
  }

  /** Tries the reads again whose recipient was busy. */
  resumePostponed(): void {
    if (this.#postponed.length === 0) return;
    for (const read of this.#postponed.splice(0)) this.#due.push(read);
    this.#continueLater();
  }

  #continueLater(): void {
    if (this.#isContinuationScheduled) return;
    this.#isContinuationScheduled = true;
    this.#slices.later(() => {
      this.#isContinuationScheduled = false;
      // Reads cannot be answered while a command is being applied. They are not forgotten: `answerReady` is
      // called again when the command finishes.
      if (this.#applier.readableIndex !== null) this.#answerDue();
    });
  }

  /**
   * Repeats the outstanding read index requests on the new core, after the storage was opened. Read indexes
   * that the old core granted remain valid.
   */
  begin(): void {
    const batches = [...this.#requested.values(), ...this.#unrequested];
    this.#requested.clear();
    this.#unrequested.clear();
    for (const batch of batches) this.#requestReadIndex(batch);
  }

  /** Rejects all pending reads. Called when the node stops. */
  failAll(error: Error): void {
    this.#timers.stop();
    this.#failPending(error);
  }

  /** Rejects the pending reads and all later ones, until it is called with null. */
  refuseAll(why: string | null): void {
    this.#isolation = why;
    const error = this.#refuseIfIsolated();
    if (error !== null) this.#failPending(error);
  }

  #refuseIfIsolated(): ReadFailed | null {
    return this.#isolation === null ? null : new ReadFailed(this.#isolation, { reason: 'isolated' });
  }

  #failPending(error: Error): void {
    const batches = [...this.#requested.values(), ...this.#unrequested, ...this.#granted];
    const { linearizable, lease } = this.#queued;
    const queued = [
      ...[linearizable, lease, this.#due, this.#postponed].flatMap((reads) => reads.splice(0)),
      ...this.#local,
      ...this.#answering,
    ];
    for (const { request } of [...batches.flatMap(({ reads }) => reads), ...queued]) request.fail(error);
  }

  /** Explains what a read is waiting for, for its timeout or abort error. */
  #whyWaiting(read: QueuedRead<Query, Answer>): string {
    if (this.#answering.has(read))
      return 'query() was called, and the promise that it returned has not settled';
    if (read.recipient?.isBusy === true) return 'earlier answers are still being sent to this client';
    const { batch } = read;
    const appliedIndex = this.#applier.readableIndex;
    if (batch !== null && batch.index === null) return whyReadsWait(this.#replica);
    if (appliedIndex === null)
      return (
        this.#applier.unfinishedReplay ?? 'this replica is still applying a command or restoring a snapshot'
      );
    return batch === null
      ? whyReadsWait(this.#replica)
      : `this replica must first apply entries up to ${batch.index}, and has applied only up to ${appliedIndex}`;
  }

  /**
   * Refuses a client's `local` read while the log is being replayed, which can take long, so that the client
   * tries another replica. Other callers do not send `appliedIndexMin` and would not retry, so they wait.
   */
  #refuseDuringReplay(consistency: ReadConsistency, options: ServedReadOptions): ReadFailed | null {
    if (consistency !== 'local' || options.appliedIndexMin === undefined) return null;
    const why = this.#applier.unfinishedReplay;
    return why === null ? null : new ReadFailed(why, { reason: 'behind' });
  }

  #overload(): Overloaded | null {
    if (this.unsettled - this.#delayed.size < this.#limits.pendingMax) return null;
    return new Overloaded(
      'pending-requests',
      `${this.unsettled} reads are pending; wait for some to finish, then retry`,
    );
  }

  #takeRequested(readId: RequestId): Batch<Query, Answer> | null {
    const batch = this.#requested.get(readId.sequence);
    if (batch?.readId?.boot !== readId.boot) return null;
    this.#requested.delete(readId.sequence);
    return batch;
  }

  #requestReadIndex(batch: Batch<Query, Answer>): void {
    batch.readId = this.#replica.requestRead(batch.lease);
    if (batch.readId === null) this.#unrequested.add(batch);
    else this.#requested.set(batch.readId.sequence, batch);
  }

  /** Removes a settled read. The last one of a batch cancels the batch's read index request. */
  #remove(read: QueuedRead<Query, Answer>): void {
    this.#local.delete(read);
    if (this.#answering.size > 0) this.#answering.delete(read);
    if (this.#delayed.size > 0) this.#delayed.delete(read);
    const { batch } = read;
    if (batch === null) return;
    batch.unsettled -= 1;
    if (batch.unsettled > 0 || this.#granted.delete(batch) || this.#unrequested.delete(batch)) return;
    const { readId } = batch;
    if (readId === null || this.#requested.get(readId.sequence) !== batch) return;
    this.#requested.delete(readId.sequence);
    this.#replica.cancelRead(readId);
  }

  #answerLocally(read: QueuedRead<Query, Answer>): void {
    const { maxStalenessMs, appliedIndexMin, request } = read;
    if (request.settled) return;
    const appliedIndex = this.#applier.readableIndex ?? 0;
    if (appliedIndex < appliedIndexMin) {
      const why = `this replica has applied entries up to ${appliedIndex}, but the client has already seen entry ${appliedIndexMin}`;
      request.fail(new ReadFailed(why, { reason: 'behind' }));
      return;
    }
    const provenMs = maxStalenessMs === null ? null : this.#replica.staleness();
    if (maxStalenessMs !== null && (provenMs === null || provenMs > maxStalenessMs)) {
      // A quiescent group (idle, with heartbeats paused) cannot prove a staleness bound, so fall back to a
      // lease read, which is never stale.
      if (this.#replica.wakeIfQuiescent()) this.#queued.lease.push(read);
      else request.fail(new TooStale(maxStalenessMs, provenMs));
    } else this.#answer(read);
  }

  /**
   * Runs the query of a read. An error rejects only that read: a query changes no state, so the replica keeps
   * running.
   */
  #answer(read: QueuedRead<Query, Answer>): void {
    const { context, request } = read;
    if (request.settled || this.#mustWait(read)) return;
    const index = this.#applier.readableIndex ?? 0;
    this.highestQueried = Math.max(this.highestQueried, index);
    if (read.observedId > 0) this.#observer?.({ kind: 'read-answered', readId: read.observedId, index });
    try {
      const answer = context.runInAsyncScope(() => this.#query(read));
      if (isPromiseLike(answer)) {
        if (!request.settled) this.#answering.add(read);
        this.#delayed.delete(read);
        read.recipient?.onPending();
        answer.then(
          (value) => this.#succeed(read, value),
          (error: unknown) => read.failInQuery(error),
        );
      } else {
        this.#succeed(read, answer);
      }
    } catch (error) {
      read.failInQuery(error);
    }
  }

  /** A client's answer is encoded at once, so it needs no copy. */
  #succeed(read: QueuedRead<Query, Answer>, answer: Answer): void {
    read.recipient?.release();
    const isShared = read.recipient !== undefined || read.query instanceof Inspection;
    let own: Answer;
    try {
      own = isShared ? answer : this.#copyOf(answer);
    } catch (refusal) {
      read.request.fail(refusal);
      return;
    }
    read.request.succeed(own);
  }

  /** @throws ReadFailed once the copy exceeds the weight limit. */
  #copyOf(answer: Answer): Answer {
    const weights = this.#weights;
    let weight = 0;
    return this.#forCaller(answer, (object) => {
      weight += weightOfCopy(object);
      if (weights !== undefined && weight > weights.recentQueryMax) weights.checkAnswer(weight);
    });
  }

  /** Lets the plugin prepare the query. If that takes a while, the read is answered afterwards, from a later state. */
  #mustWait(read: QueuedRead<Query, Answer>): boolean {
    if (this.#hooks === undefined || read.query instanceof Inspection) return false;
    try {
      if (read.query instanceof EncodedQuery) read.query = read.query.decode() as Query;
    } catch (error) {
      read.failInQuery(error);
      return true;
    }
    const prepared = this.#hooks.prepare(read.query);
    if (prepared === undefined) return false;
    this.#answering.add(read);
    void prepared.then(() => {
      if (!this.#answering.delete(read)) return;
      this.#due.push(read);
      this.#continueLater();
    });
    return true;
  }

  /** Runs a query on the state as it is. The caller has made sure that this is readable. */
  run(query: Query): Answer | Promise<Answer> {
    return this.#stateMachine.query(query);
  }

  #query(read: QueuedRead<Query, Answer>): Answer | Promise<Answer> {
    if (read.query instanceof Inspection) return read.query.work() as Answer;
    const query = read.query instanceof EncodedQuery ? (read.query.decode() as Query) : read.query;
    if (!this.#passesContext) return this.run(query);
    read.queryContext = new LazyQueryContext();
    return this.#stateMachine.query(query, read.queryContext);
  }
}

class Inspection {
  readonly work: () => unknown;

  constructor(work: () => unknown) {
    this.work = work;
  }
}

const NO_WORK = new Inspection(() => undefined);
const UNCOUNTED = new Inspection(() => undefined);
const BARRIER_TIMEOUT_MAX_MS = 60_000;

const notStartedError: GiveUp = (_inLog, why, interruption) =>
  new ReadFailed(`the read was not started: ${why}`, interruption);
