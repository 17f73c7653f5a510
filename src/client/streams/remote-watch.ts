import type { StreamRequest } from '../../common/client-protocol/client-request.ts';
import { Closed } from '../../common/errors.ts';
import type { Feed, FeedSource } from '../../common/watches/feed.ts';
import { parseResult } from '../../common/watches/protocol.ts';
import { ownCopy } from '../../platform/bytes/own-copy.ts';
import type { Outcome } from '../replica-link.ts';
import { isUnknownQuery, UnknownQuery } from '../unknown-query.ts';
import { RoutedStream, type StreamParts } from './routed-stream.ts';

/** Connects the feed of a client's equal watches to a replica. */
export class RemoteWatch extends RoutedStream implements FeedSource {
  readonly takesSeveralOutcomes = true;
  protected readonly noun = 'watch';
  readonly #feed: Feed;
  readonly #refusal: () => Closed | null;
  /** Present while the replicas that the watch has asked lack its query. */
  #unknownQuery: UnknownQuery | null = null;

  constructor(parts: StreamParts, feed: Feed, refusal: () => Closed | null) {
    super(parts, feed);
    this.#feed = feed;
    this.#refusal = refusal;
  }

  renew(): void {
    const refusal = this.dispatcher.isClosing ? new Closed(null, 'client') : this.#refusal();
    if (refusal !== null) this.interrupt(refusal);
    else this.attachAgain();
  }

  override onOutcome(outcome: Outcome): void {
    if (outcome.kind !== 'answered') super.onOutcome(outcome);
    else if (outcome.payload.length === 0) this.onServed();
    else this.#onResult(outcome.payload);
  }

  #onResult(message: Uint8Array): void {
    const isUnknown = isUnknownQuery(parseResult(message).outcome);
    this.#unknownQuery = isUnknown ? (this.#unknownQuery ?? new UnknownQuery(this.dispatcher)) : null;
    if (this.#unknownQuery?.shouldRetry(this.link)) this.retry(this.#unknownQuery.retries);
    // The message shares the memory of all messages that arrived with it.
    else this.#feed.receive(ownCopy(message));
  }

  interrupt(error: Closed): void {
    this.#feed.fail(error);
  }

  protected requestFor(): StreamRequest {
    return { kind: 'watch', ...this.#feed.request() };
  }
}
