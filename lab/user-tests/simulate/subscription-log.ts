import { msgpackCodec } from '../../../src/common/codec/command-codec.ts';
import { CommandRefused } from '../../../src/common/errors.ts';
import type { Delivery, SubscribeOptions } from '../../../src/common/subscriptions/subscription.ts';
import { isWatching } from '../../../src/common/watches/feeds.ts';
import { type WatchedResult, watchedCall } from '../../../src/common/watches/protocol.ts';
import type { Outcome } from '../../../src/definition/base/envelope.ts';
import type { ShownCall } from '../../worlds/world/results/shown-call.ts';
import { printBriefly, printedAsCall } from '../search/print.ts';
import { textOf } from '../under-faults/cluster/calls.ts';
import { describeThrown } from './failure.ts';

type Entry = { -readonly [Field in keyof ShownCall]: ShownCall[Field] };

/** The words with which a failure names a subscription or a watch. */
export interface StreamWords {
  readonly noun: 'subscription' | 'watch';
  /** The call that has opened it. */
  readonly call: string;
  /** Its stream or query. */
  readonly subject: string;
  readonly item: 'event' | 'value';
  printItem(event: unknown): string;
}

const codec = msgpackCodec<unknown>();

export function wordsOf(stream: string, options: SubscribeOptions = {}): StreamWords {
  if (isWatching(options)) {
    const subject = printBriefly(printedAsCall(codec.decode(options[watchedCall])));
    return { noun: 'watch', call: `watch(${subject})`, subject, item: 'value', printItem: printResult };
  }
  const { after, keys } = Object(options) as SubscribeOptions;
  const selection = { ...(after !== undefined && { after }), ...(keys !== undefined && { keys }) };
  const given = Object.keys(selection).length === 0 ? [stream] : [stream, selection];
  const call = `subscribe(${given.map((value) => printBriefly(value)).join(', ')})`;
  return {
    noun: 'subscription',
    call,
    subject: printBriefly(stream),
    item: 'event',
    printItem: printBriefly,
  };
}

function printResult(result: unknown): string {
  const outcome = codec.decode((result as WatchedResult).outcome) as Outcome;
  return outcome[0] === 1 ? printBriefly(outcome[1]) : textOf(new CommandRefused(outcome[1], outcome[2]));
}

/** Records a script's subscriptions and watches, which a failure lists among the calls. The checks do not use them. */
export class SubscriptionLog {
  readonly subscriptions: ShownCall[] = [];
  /** One entry for each call of `next`. */
  readonly events: Entry[] = [];
  readonly #clock: { readonly nowMs: number };

  constructor(clock: { readonly nowMs: number }) {
    this.#clock = clock;
  }

  onSubscribed(caller: string, { call, noun }: StreamWords): void {
    const atMs = this.#clock.nowMs;
    this.subscriptions.push({ caller, text: call, atMs, outcome: { kind: 'ok', atMs, text: `a ${noun}` } });
  }

  /** An event is listed at the time at which it arrives, because the wait for it can begin long before its cause. */
  onNext(
    caller: string,
    words: StreamWords,
    next: Promise<IteratorResult<Delivery<unknown>>>,
    lateMs: () => number,
  ): void {
    const text = `the next ${words.item} of ${words.subject}`;
    const entry: Entry = { caller, text, atMs: this.#clock.nowMs, outcome: null };
    const end = (kind: 'ok' | 'failed', text: string): void => {
      entry.atMs = this.#clock.nowMs;
      entry.hadFault = kind === 'ok' && lateMs() > 0;
      entry.outcome = { kind, atMs: entry.atMs, text };
    };
    const delay = (): string => (lateMs() === 0 ? '' : `, which reached the script ${lateMs()} ms late`);
    this.events.push(entry);
    next.then(
      ({ done, value }) =>
        end('ok', done ? 'none, because it was closed' : words.printItem(value.event) + delay()),
      (error) => end('failed', describeThrown(error)),
    );
  }
}
