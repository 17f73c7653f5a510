import type { EventHistory } from './event-history.ts';
import { RangeIndex } from './range-index.ts';
import type { Subscriber } from './subscriber.ts';

/**
 * Brings subscribers of one stream up to date in one pass over its history, and yields after each step. After a leader
 * change, all subscribers arrive at once. With a pass for each, the history would move on before most had their turn.
 *
 * A subscriber stays behind during the pass, so the feed offers it nothing. It leaves the pass at the first event for
 * which it has no credit, and must not get a later one, even if credit arrives between two steps.
 *
 * @param subscribers - Their cursors must be within the history at the first step.
 */
export function* catchUp(
  history: EventHistory,
  subscribers: readonly Subscriber[],
  onPending: (subscriber: Subscriber) => void,
): Generator<void> {
  let previous = subscribers.reduce(
    (lowest, { cursor }) => Math.min(lowest, cursor),
    Number.POSITIVE_INFINITY,
  );
  // The history may discard these events between two steps.
  let events = history.after(previous) ?? [];
  const remaining = new Set<Subscriber>();
  const unfiltered: Subscriber[] = [];
  const index = new RangeIndex<Subscriber>();
  for (const subscriber of subscribers) {
    remaining.add(subscriber);
    if (subscriber.range === null) unfiltered.push(subscriber);
    else index.add(subscriber.range, subscriber);
    yield;
  }
  for (; events.length > 0; events = history.after(previous) ?? []) {
    for (const event of events) {
      const replay = (subscriber: Subscriber): void => {
        if (!remaining.has(subscriber)) return;
        if (subscriber.replay(event, previous)) onPending(subscriber);
        else remaining.delete(subscriber);
      };
      for (const subscriber of unfiltered) replay(subscriber);
      index.forEachContaining(event.keys, replay);
      if (remaining.size === 0) return;
      previous = event.sequence;
      yield;
    }
  }
  for (const subscriber of remaining) subscriber.skipTo(previous);
}
