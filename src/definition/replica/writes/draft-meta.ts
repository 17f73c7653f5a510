import { weightOfData } from '../../../common/codec/weight.ts';
import type { TimedMeta } from '../../../node/base/state-machine.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { Stamp } from '../../../storage/library-format.ts';
import type { CallMeta } from '../../base/call-meta.ts';
import { copyData } from '../../base/data.ts';
import { type Change, isEvent, isTimerCancelled, isTimerSet } from '../../protocol/writes-entry.ts';
import { EXPIRY_TIMER } from '../handlers/idempotency.ts';
import type { DatedTimers } from './dated-timers.ts';
import type { DraftContext } from './evaluation.ts';

/** The `meta` of the handlers on a draft. It collects one handler's timers and events, until they are kept or dropped. */
export class DraftMeta implements CallMeta {
  index: Index = 0;
  /** Handlers do not see the term. */
  readonly term = 0;
  readonly version: number;
  readonly clusterId: string;
  changes: Change[] = [];
  readonly #context: DraftContext;
  readonly #dates: DatedTimers;
  readonly #addWeight: (weight: number) => void;
  #stamp: Stamp | null = null;
  #isTimer = false;

  /** @param addWeight - Throws once the changes of a handler weigh too much. */
  constructor(context: DraftContext, dates: DatedTimers, addWeight: (weight: number) => void) {
    this.#addWeight = addWeight;
    this.#dates = dates;
    this.#context = context;
    this.version = context.version;
    this.clusterId = context.clusterId ?? '';
  }

  get time(): number {
    return this.#context.timers.timeMs;
  }

  get stamp(): Stamp {
    this.#stamp ??= this.#context.newStamp();
    return this.#stamp;
  }

  readonly timers: TimedMeta['timers'] = {
    set: (name, delayMs) => {
      this.#dates.cancel(name);
      this.#changeTimer([name, Math.max(0, Math.ceil(delayMs)) + this.#context.lagMs()]);
    },
    cancel: (name) => {
      this.#dates.cancel(name);
      this.#changeTimer([name]);
    },
  };

  setDate(name: string, dateMs: number): void {
    // A timer that kept setting a past date would always be the first that is due, and so hold up all others.
    if (this.#isTimer && dateMs <= this.stamp.time) this.timers.set(name, 0);
    else {
      this.#changeTimer([name]);
      this.#dates.set(name, dateMs);
    }
  }

  readonly emit: TimedMeta['emit'] = (stream, event, options) => {
    if (!this.#context.sequences.has(stream))
      throw new TypeError(`the stream ${String(stream)} is not declared in \`events\``);
    const change: Change = [stream, event, copyData(options?.keys ?? [], `${stream}.keys`)];
    this.#addWeight(weightOfData(change));
    const sequence = this.#advance(stream, 1);
    // No call lies between the two steps, so a stack overflow cannot separate them.
    this.changes[this.changes.length] = change;
    return sequence;
  };

  begin(index: Index, isTimer: boolean): void {
    this.#isTimer = isTimer;
    this.index = index;
    this.changes = [];
    this.#stamp = null;
  }

  /** Returns by how much the changes enlarge the timers that have a delay. */
  timerGrowth(): { readonly bytes: number; readonly count: number } {
    const pending = new Map<string, boolean>();
    for (const change of this.changes) if (!isEvent(change)) pending.set(change[0], isTimerSet(change));
    const total = { bytes: 0, count: 0 };
    for (const [name, isPending] of pending) {
      const bytes = this.#context.timers.growthOf(name, isPending);
      total.bytes += bytes;
      total.count += Math.sign(bytes);
    }
    return total;
  }

  keep(): void {
    for (const change of this.changes) {
      if (isTimerSet(change)) this.#context.timers.set(...change);
      else if (isTimerCancelled(change)) this.#context.timers.cancel(...change);
    }
  }

  drop(kept = 0): void {
    for (const change of this.changes.splice(kept)) if (isEvent(change)) this.#advance(change[0], -1);
  }

  #changeTimer(change: Change): void {
    // The expiry of records must proceed under any limit.
    if (change[0] !== EXPIRY_TIMER) this.#addWeight(weightOfData(change));
    this.changes.push(change);
  }

  #advance(stream: string, by: number): number {
    const sequence = (this.#context.sequences.get(stream) as number) + by;
    this.#context.sequences.set(stream, sequence);
    return sequence;
  }
}
