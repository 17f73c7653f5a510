import type { Delivery, SubscribeOptions } from '../../src/common/subscriptions/subscription.ts';
import { printBriefly } from '../state-machines/instance/print.ts';
import type { ShownCall } from '../world/results/shown-call.ts';
import { describeThrown } from './failure.ts';

type Entry = { -readonly [Field in keyof ShownCall]: ShownCall[Field] };

/** Records a script's subscriptions and their events, which a failure lists among the calls. The checks do not use them. */
export class SubscriptionLog {
  readonly subscriptions: ShownCall[] = [];
  /** One entry for each call of `next`. */
  readonly events: Entry[] = [];
  readonly #clock: { readonly nowMs: number };

  constructor(clock: { readonly nowMs: number }) {
    this.#clock = clock;
  }

  onSubscribed(caller: string, stream: string, { after, keys }: SubscribeOptions = {}): void {
    const selection = { ...(after !== undefined && { after }), ...(keys !== undefined && { keys }) };
    const given = Object.keys(selection).length === 0 ? [stream] : [stream, selection];
    const atMs = this.#clock.nowMs;
    const text = `subscribe(${given.map((value) => printBriefly(value)).join(', ')})`;
    this.subscriptions.push({ caller, text, atMs, outcome: { kind: 'ok', atMs, text: 'a subscription' } });
  }

  /** An event is listed at the time at which it arrives, because the wait for it can begin long before its cause. */
  onNext(caller: string, stream: string, next: Promise<IteratorResult<Delivery<unknown>>>): void {
    const text = `the next event of ${printBriefly(stream)}`;
    const entry: Entry = { caller, text, atMs: this.#clock.nowMs, outcome: null };
    const end = (kind: 'ok' | 'failed', text: string): void => {
      entry.atMs = this.#clock.nowMs;
      entry.outcome = { kind, atMs: entry.atMs, text };
    };
    this.events.push(entry);
    next.then(
      ({ done, value }) => end('ok', done ? 'none, because it was closed' : printBriefly(value.event)),
      (error) => end('failed', describeThrown(error)),
    );
  }
}
