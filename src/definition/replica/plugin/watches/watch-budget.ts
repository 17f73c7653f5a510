import { Overloaded } from '../../../../common/errors.ts';
import { STREAMS_SHARE, WATCHES_BYTES_MAX } from '../../../../common/memory-factors.ts';
import type { PluginNode } from '../../../../node/runtime/plugin.ts';
import { CallerHoldings, overShareText } from '../../../../platform/caller-holdings.ts';

/** The party that a watch counts for. */
export interface Claimant {
  /** Any visitor can open an event stream. So its watches get only a share of each limit, and the application's own keep the rest. */
  readonly isOfStream: boolean;
  /** The name in the client's credential. It is undefined for an event stream, which has the share of the streams instead. */
  readonly caller: string | undefined;
}

const STREAMS_NOTE = ", and the rest of the limit is kept for the application's own watches";

/** Limits the number of a replica's watches, and the memory that they keep. */
export class WatchBudget {
  readonly #counts = new CallerHoldings();
  readonly #bytes = new CallerHoldings();
  readonly #parts: Pick<PluginNode, 'memory' | 'subscriptions'>;

  constructor(parts: Pick<PluginNode, 'memory' | 'subscriptions'>) {
    this.#parts = parts;
  }

  get bytes(): number {
    return this.#bytes.used;
  }

  /** Counts a change of the memory. */
  add({ caller }: Claimant, bytes: number): void {
    this.#bytes.add(caller, bytes);
    this.#parts.memory?.thread?.watched.add(caller, bytes);
  }

  /** Counts a new watcher that takes this much memory. @throws Overloaded if the claimant has no room for it. */
  admit(claimant: Claimant, bytes: number): void {
    this.add(claimant, bytes);
    const refusal = this.#refusalOfCount(claimant) ?? this.refusalOfBytes(claimant);
    if (refusal !== null) {
      this.add(claimant, -bytes);
      throw refusal;
    }
    this.#counts.add(claimant.caller, 1);
  }

  /** Reverses `admit`. */
  release(claimant: Claimant, bytes: number): void {
    this.add(claimant, -bytes);
    this.#counts.add(claimant.caller, -1);
  }

  /** Call it after `add`. Returns null if the memory is within the claimant's limits. */
  refusalOfBytes(claimant: Claimant): Overloaded | null {
    const thread = this.#parts.memory?.thread;
    const why =
      this.#whyNoBytes(claimant, this.#bytes, WATCHES_BYTES_MAX) ??
      (thread ? this.#whyNoBytes(claimant, thread.watched, thread.watchedBytesMax) : null);
    if (why === null) return null;
    return new Overloaded('subscriptions', `${why}; end some, or let their queries return less`);
  }

  #whyNoBytes(claimant: Claimant, holdings: CallerHoldings, limit: number): string | null {
    if (holdings.used > limitFor(claimant, holdings, limit))
      return `the watches of this replica have no room beyond their ${Math.ceil(this.bytes / 2 ** 20)} MiB${noteFor(claimant)}`;
    const { caller } = claimant;
    return holdings.isOverShare(caller, limit) ? overShareText(caller, 'results of watches') : null;
  }

  #refusalOfCount(claimant: Claimant): Overloaded | null {
    const [counts, limit] = [this.#counts, this.#parts.subscriptions.sizeMax];
    const isFull = counts.used >= limitFor(claimant, counts, limit);
    if (!isFull && !counts.isOverShare(claimant.caller, limit)) return null;
    const why = isFull
      ? `this replica already serves ${counts.used} watches${noteFor(claimant)}`
      : overShareText(claimant.caller, 'watches');
    return new Overloaded('subscriptions', `${why}; end some, or raise subscriptionsMax`);
  }
}

/** Event streams get their share of what the named callers leave. Otherwise one caller within its own share could shut them all out. */
function limitFor({ isOfStream }: Claimant, { named }: CallerHoldings, limit: number): number {
  return isOfStream ? named + STREAMS_SHARE * (limit - named) : limit;
}

const noteFor = ({ isOfStream }: Claimant): string => (isOfStream ? STREAMS_NOTE : '');
