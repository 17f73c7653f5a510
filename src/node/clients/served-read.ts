import { failed, type RequestOutcome } from '../../common/client-protocol/client-answer.ts';
import { isSerializableError } from '../../common/client-protocol/client-failure.ts';
import { weightOfEncoded } from '../../common/codec/weight.ts';
import { NotLeader } from '../../common/errors.ts';
import type { SignalWatcher } from '../../common/requests/abort-signal.ts';
import { ownCopy } from '../../platform/bytes/own-copy.ts';
import { queryFailure } from '../reads/query-failure.ts';
import { EncodedQuery, type ReadRecipient } from '../reads/queued-read.ts';
import type { CallerGate } from './caller-gate.ts';
import type { QueryPacer } from './query-pacer.ts';
import type { AcceptedRequest } from './served-command.ts';
import type { ServingNode } from './serving-node.ts';

/** The parts of a `ServedClient` that its reads use. */
interface ReadingClient {
  readonly pacer: QueryPacer;
  readonly gate: CallerGate | null;
  readonly abortableReads: { set(id: number, read: ServedRead): unknown };
  readonly postponesQueries: boolean;
  answered(answer: unknown): RequestOutcome;
  finish(accepted: AcceptedRequest, outcome: RequestOutcome): void;
}

/** Queries are decoded on arrival, which saves a copy, only while all that a thread holds decoded are within this share of the limit. */
const EARLY_SHARE = 1 / 64;

/** One read of a client. It sends the answer at once, so that its size is known before the client's next query runs. */
export class ServedRead implements ReadRecipient {
  readonly mayWithdraw: boolean;
  readonly #client: ReadingClient;
  readonly #node: ServingNode;
  readonly #accepted: AcceptedRequest;
  #request: SignalWatcher | null = null;
  #state: 'waiting' | 'withdrawn' | 'running' | 'thrown' = 'waiting';
  /** See `WeightLimit.reserve`. */
  #reservedWeight = 0;

  constructor(client: ReadingClient, node: ServingNode, accepted: AcceptedRequest) {
    this.#client = client;
    this.#node = node;
    this.#accepted = accepted;
    this.mayWithdraw = node.longQueries !== 'none';
  }

  get isBusy(): boolean {
    return this.#client.postponesQueries;
  }

  /**
   * Returns the query to pass to the node. It waits in its encoded form, because the entries that are applied meanwhile may need the
   * same room in the heap, and cannot be refused.
   *
   * @throws if the query is malformed, is not allowed, or exceeds the weight limit.
   */
  open(query: Uint8Array): unknown {
    const limit = this.#node.queryWeights;
    if (limit === null) return this.#allowed(query);
    const weight = weightOfEncoded(query);
    if (limit.reservedWeight + weight <= EARLY_SHARE * limit.maxOf('query'))
      return this.#decode(query, weight);
    const refusal = limit.refusalOf('query', weight);
    if (refusal !== null) throw refusal;
    const kept = ownCopy(query);
    return new EncodedQuery(() => this.#decode(kept, weight));
  }

  /** @throws The same errors as `open`. */
  isLong(query: unknown): boolean {
    if (!(query instanceof EncodedQuery) || this.#node.longQueries !== 'some')
      return this.#node.isLong(query);
    const isLong = this.#node.isLong(query.decode());
    this.release();
    return isLong;
  }

  finish(outcome: RequestOutcome): void {
    // A query that still runs holds its input. A light one stops counting, because an abandoned long poll may never end.
    const limit = this.#state === 'running' ? this.#node.queryWeights : null;
    if (limit === null || this.#reservedWeight <= EARLY_SHARE * limit.maxOf('query')) this.release();
    this.#client.finish(this.#accepted, outcome);
  }

  cancel(): void {
    this.#request?.onAborted('cancelled by the client');
  }

  withdraw(): void {
    if (this.#state !== 'waiting') return;
    this.#state = 'withdrawn';
    this.cancel();
  }

  onAbortable(request: SignalWatcher): void {
    this.#request = request;
    this.#client.abortableReads.set(this.#accepted.id, this);
  }

  onPending(): void {
    this.#state = 'running';
    this.#client.pacer.onStarted();
  }

  onQueryThrew(): void {
    this.#state = 'thrown';
  }

  onFailed(error: unknown): void {
    const cause = this.#state === 'withdrawn' ? new NotLeader(null) : error;
    const isReplicaError = this.#state !== 'thrown' && isSerializableError(cause);
    this.finish(isReplicaError ? failed(cause) : queryFailure(cause));
  }

  onAnswer(answer: unknown): void {
    this.finish(this.#client.answered(answer));
  }

  #decode(query: Uint8Array, weight: number): unknown {
    this.#node.queryWeights?.reserve(weight);
    this.#reservedWeight = weight;
    return this.#allowed(query);
  }

  #allowed(encoded: Uint8Array): unknown {
    const [query, { gate }] = [this.#node.queries.decode(encoded), this.#client];
    return gate === null ? query : gate.query(query);
  }

  release(): void {
    this.#node.queryWeights?.release(this.#reservedWeight);
    this.#reservedWeight = 0;
  }
}
