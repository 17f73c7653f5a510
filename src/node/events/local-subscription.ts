import { msgpackCodec } from '../../common/codec/command-codec.ts';
import { Closed } from '../../common/errors.ts';
import { BufferedSubscription } from '../../common/subscriptions/buffered-subscription.ts';
import type { EncodedEvent } from '../../common/subscriptions/credit.ts';
import { EventDecoder } from '../../common/subscriptions/event-decoder.ts';
import type { SubscribeOptions, Subscription } from '../../common/subscriptions/subscription.ts';
import type { Outlet, Subscriber } from './subscriber.ts';
import type { SubscriptionHub } from './subscription-hub.ts';

const decoder = new EventDecoder(msgpackCodec());

/**
 * Subscribes to a stream of this process's replica. The reader cannot move to another replica, so the subscription
 * keeps waiting while this one has no leader or is stuck.
 */
export function subscribeLocally<Event>(
  hub: SubscriptionHub,
  stream: string,
  options: SubscribeOptions,
): Subscription<Event> {
  const { clock, replica } = hub.parts;
  const subscription = new BufferedSubscription<Event>(clock, decoder, hub.turns);
  let subscriber: Subscriber | null = null;
  let stopListening = (): void => {};
  let isStarted = false;
  let cluster: string | null = null;

  const checkCluster = (): void => {
    const clusterId = replica.lastState?.clusterId ?? null;
    if (cluster !== null && clusterId !== null) subscription.bindTo(clusterId);
  };

  const outlet: Outlet = {
    deliver([listed]) {
      // The events of another cluster may come before the listener below has had its turn.
      checkCluster();
      if (!isStarted) subscription.setServed(hub.isServing);
      isStarted = true;
      while (listed?.hasShipment === true) {
        const { events, sequence } = listed.take();
        hub.delivered += events.length;
        // An event shares a buffer with its neighbours, which a filter may omit and a slow reader would keep alive.
        const mayOutlive = options.keys !== undefined && !subscription.hasReader;
        subscription.receive(mayOutlive ? events.map(detached) : events, sequence);
      }
    },
    onFailed: (_subscriber, error) =>
      error instanceof Closed ? subscription.interrupt({ error }) : subscription.fail(error),
  };

  const isOpen = subscription.open(stream, options, {
    grant: (credit) => subscriber !== null && hub.grant(subscriber, credit),
    release() {
      stopListening();
      if (subscriber !== null) hub.remove(subscriber);
    },
    whyUnserved: () => hub.whyUnserved(),
  });
  if (!isOpen) return subscription;

  const start = (added: Subscriber): void => {
    // A replica that is still bootstrapping or joining has no cluster id. It has one once it can serve a read.
    cluster = replica.lastState?.clusterId ?? null;
    if (cluster === null) hub.afterRead(added, () => start(added));
    else if (subscription.bindTo(cluster)) hub.start(added, subscription.request().after);
  };
  try {
    subscriber = hub.add(0, outlet, subscription.request());
  } catch (error) {
    subscription.fail(error);
    return subscription;
  }
  stopListening = hub.listen(() => {
    if (isStarted) subscription.setServed(hub.isServing);
    checkCluster();
  });
  start(subscriber);
  return subscription;
}

const detached = ({ sequence, bytes }: EncodedEvent): EncodedEvent => ({
  sequence,
  bytes: new Uint8Array(bytes),
});
