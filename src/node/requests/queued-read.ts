import { AsyncResource } from 'node:async_hooks';
import type { RequestId } from '../../raft/identity.ts';
import type { Index } from '../../raft/log/entry.ts';
import { ReadFailed } from '../errors.ts';
import type { Caller } from './caller.ts';
import type { Timers } from './common-timer.ts';
import { Request, type RequestLimits, type RequestOwner } from './request.ts';

/** The reads of one turn of one kind: they share one question to the core. */
export interface Batch<Query, Answer> {
  readonly reads: readonly QueuedRead<Query, Answer>[];
  readonly lease: boolean;
  /** How many of them are not settled. */
  unsettled: number;
  /** null while there is no core to ask. */
  readId: RequestId | null;
  /** What has to be applied before they are answered; null until the core has granted them. */
  index: Index | null;
}

/** Where reads wait. */
export interface ReadKeeper<Query, Answer> {
  readonly timers: Timers;
  /** For the error of one that gives up. */
  whatKeeps(read: QueuedRead<Query, Answer>): string;
  onSettled(read: QueuedRead<Query, Answer>, failure: { readonly error: unknown } | null): void;
}

interface Asked<Query, Answer> {
  readonly query: Query;
  readonly maxStalenessMs: number | null;
  readonly beganAt: number;
  readonly caller: Caller<Answer>;
}

/** A caller's query, until it is answered. */
export class QueuedRead<Query, Answer> implements RequestOwner<Answer> {
  readonly query: Query;
  /** The caller's async context: the query is asked for them alone. */
  readonly context = new AsyncResource('KontikiRead');
  readonly request: Request<Answer>;
  readonly maxStalenessMs: number | null;
  readonly beganAt: number;
  /** null for a local one, and until the core is asked. */
  batch: Batch<Query, Answer> | null = null;
  readonly #keeper: ReadKeeper<Query, Answer>;
  readonly #caller: Caller<Answer>;

  constructor(keeper: ReadKeeper<Query, Answer>, asked: Asked<Query, Answer>, limits: RequestLimits) {
    this.query = asked.query;
    this.maxStalenessMs = asked.maxStalenessMs;
    this.beganAt = asked.beganAt;
    this.#keeper = keeper;
    this.#caller = asked.caller;
    this.request = new Request<Answer>(keeper.timers, limits, this);
  }

  giveUp(_inLog: boolean, why: string, cause: unknown): ReadFailed {
    return new ReadFailed(`the read did not finish: ${why}; ${this.#keeper.whatKeeps(this)}`, { cause });
  }

  onSucceeded(answer: Answer): void {
    this.#keeper.onSettled(this, null);
    this.#caller.resolve(answer);
  }

  onFailed(error: unknown): void {
    this.#keeper.onSettled(this, { error });
    this.#caller.reject(error);
  }
}
