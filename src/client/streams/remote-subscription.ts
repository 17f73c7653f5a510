import type { StreamRequest } from '../../common/client-protocol/client-request.ts';
import type { AddressedShipment } from '../../common/client-protocol/event-message.ts';
import type { Closed } from '../../common/errors.ts';
import type { BufferedSubscription, EventSource } from '../../common/subscriptions/buffered-subscription.ts';
import { Compacted } from '../../common/subscriptions/cursor-errors.ts';
import type { ClusterId } from '../../raft/identity.ts';
import type { Outcome } from '../replica-link.ts';
import { RoutedStream, type StreamParts } from './routed-stream.ts';

/** A client's subscription. On another replica, it continues from its cursor. */
export class RemoteSubscription extends RoutedStream implements EventSource {
  protected readonly noun = 'subscription';
  readonly #subscription: BufferedSubscription<unknown>;
  /** The sequence up to which events have arrived, for the `Compacted` error. */
  #sequence = 0;

  constructor(parts: StreamParts, subscription: BufferedSubscription<unknown>) {
    super(parts, subscription);
    this.#subscription = subscription;
  }

  onShipment({ events, sequence }: AddressedShipment): void {
    this.onServed();
    this.#sequence = sequence;
    this.#subscription.receive(events, sequence);
  }

  interrupt(error: Closed): void {
    this.#subscription.interrupt({ error });
  }

  protected requestFor(clusterId: ClusterId): StreamRequest | null {
    if (!this.#subscription.bindTo(clusterId)) return null;
    const request = this.#subscription.request();
    this.#sequence = request.after ?? 0;
    return { kind: 'subscribe', ...request };
  }

  protected override errorOf(outcome: Outcome): Error {
    return outcome.kind === 'compacted'
      ? new Compacted(this.#sequence, outcome.sequence)
      : super.errorOf(outcome);
  }
}
