import { AsyncResource } from 'node:async_hooks';
import { ReadFailed } from '../../common/errors.ts';
import type { SignalWatcher } from '../../common/requests/abort-signal.ts';
import type { Caller } from '../../common/requests/caller.ts';
import {
  type Interruption,
  Request,
  type RequestLimits,
  type RequestOwner,
} from '../../common/requests/request.ts';
import type { Timers } from '../../common/requests/shared-timer.ts';
import type { RequestId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import type { LazyQueryContext } from './query-context.ts';

/**
 * The reads of one consistency level that were made in one event-loop turn. They share one read index request
 * to the core.
 */
export interface Batch<Query, Answer> {
  readonly reads: readonly QueuedRead<Query, Answer>[];
  readonly lease: boolean;
  /** The number of reads in the batch that have not settled. */
  unsettled: number;
  /** The id of the read index request, or null while no core is running. */
  readId: RequestId | null;
  /** The entry that must be applied before the reads are answered. Null until the core grants it. */
  index: Index | null;
}

/** The interface through which a queued read calls back into the `ReadQueue` that holds it. */
export interface ReadOwner<Query, Answer> {
  readonly timers: Timers;
  /** Explains what the read is waiting for, for its timeout or abort error. */
  whyWaiting(read: QueuedRead<Query, Answer>): string;
  onSettled(read: QueuedRead<Query, Answer>, failure: { readonly error: unknown } | null): void;
}

/** A remote client that a read is made for, and that may be slow to take answers. */
export interface ReadRecipient {
  /** While this is true, the query is not run. The recipient calls `ReadQueue.resumePostponed` afterwards. */
  readonly isBusy: boolean;
  /** Whether the recipient may withdraw the read before its query starts. */
  readonly mayWithdraw: boolean;
  /** Called with the read's request if the query takes a signal or `mayWithdraw` is set, so that the recipient can abort it. */
  onAbortable(request: SignalWatcher): void;
  /** Called when the query has returned a promise. */
  onPending(): void;
  /** Called when the query has ended, even if the read has ended earlier. */
  release(): void;
  /** Called before the read fails with what the query threw or rejected with. */
  onQueryThrew(): void;
  /** Called as soon as the answer exists, before the next query runs. Must not throw. */
  onAnswer(answer: unknown): void;
}

/** Takes the place of a client's query that is decoded only when it runs. */
export class EncodedQuery {
  readonly decode: () => unknown;

  constructor(decode: () => unknown) {
    this.decode = decode;
  }
}

interface ReadArguments<Query, Answer> {
  readonly query: Query;
  readonly maxStalenessMs: number | null;
  readonly appliedIndexMin: Index;
  readonly beganAt: number;
  readonly caller: Caller<Answer>;
  readonly recipient: ReadRecipient | undefined;
}

/** A caller's query that has not been answered yet. */
export class QueuedRead<Query, Answer> implements RequestOwner<Answer> {
  query: Query;
  /** The caller's async context, in which the state machine's `query` runs. */
  readonly context = new AsyncResource('KontikiRead');
  readonly request: Request<Answer>;
  readonly maxStalenessMs: number | null;
  readonly appliedIndexMin: Index;
  readonly beganAt: number;
  /**
   * The batch of reads with which this read shares a read index request. Null for a local read, which needs
   * no read index, and until the request is made.
   */
  batch: Batch<Query, Answer> | null = null;
  /** The id under which the read was reported to the node's observer, or 0 if it was not. */
  observedId = 0;
  /** The second argument of `query`, while a query that takes one is running. */
  queryContext: LazyQueryContext | null = null;
  readonly recipient: ReadRecipient | undefined;
  readonly #owner: ReadOwner<Query, Answer>;
  /** Set to null with the answer, which it holds. A batch refers to its reads until the last one ends, and would keep all their answers. */
  #caller: Caller<Answer> | null;

  constructor(owner: ReadOwner<Query, Answer>, args: ReadArguments<Query, Answer>, limits: RequestLimits) {
    this.query = args.query;
    this.maxStalenessMs = args.maxStalenessMs;
    this.appliedIndexMin = args.appliedIndexMin;
    this.beganAt = args.beganAt;
    this.recipient = args.recipient;
    this.#owner = owner;
    this.#caller = args.caller;
    this.request = new Request<Answer>(owner.timers, limits, this);
  }

  giveUp(_inLog: boolean, why: string, interruption: Interruption): ReadFailed {
    return new ReadFailed(`the read did not finish: ${why}; ${this.#owner.whyWaiting(this)}`, interruption);
  }

  /** Fails the read with what its query threw or rejected with. */
  failInQuery(error: unknown): void {
    this.recipient?.release();
    if (this.request.settled) return;
    this.queryContext = null;
    this.recipient?.onQueryThrew();
    this.request.fail(error);
  }

  onSucceeded(answer: Answer): void {
    this.#owner.onSettled(this, null);
    this.recipient?.onAnswer(answer);
    this.#caller?.resolve(answer);
    this.#caller = null;
  }

  onFailed(error: unknown): void {
    this.#owner.onSettled(this, { error });
    this.#caller?.reject(error);
    this.queryContext?.abort(error);
  }
}
