import { Overloaded } from '../../../common/errors.ts';
import { STREAMS_SHARE, WATCHES_BYTES_MAX } from '../../../common/memory-factors.ts';
import type { PluginNode } from '../../../node/runtime/plugin.ts';

/** Any visitor can open an event stream. So its watches get only a share of each limit, and the application's own keep the rest. */
export interface Claimant {
  readonly isOfStream: boolean;
}

/** Limits the number of a replica's watches, and the memory that they keep. */
export class WatchBudget {
  bytes = 0;
  /** The share of the tighter limit on memory that is in use, as of the latest `add`. */
  #fill = 0;
  readonly #parts: Pick<PluginNode, 'memory' | 'subscriptions'>;

  constructor(parts: Pick<PluginNode, 'memory' | 'subscriptions'>) {
    this.#parts = parts;
  }

  /** Counts a change of the memory. */
  add(bytes: number): void {
    this.bytes += bytes;
    const ofThread = this.#parts.memory?.thread?.addWatched(bytes) ?? 0;
    this.#fill = Math.max(ofThread, this.bytes / WATCHES_BYTES_MAX);
  }

  /** Call it after `add`. Returns null if the memory is within the claimant's limit. */
  refusalOfBytes(claimant: Claimant): Overloaded | null {
    if (this.#fill <= shareOf(claimant)) return null;
    const mib = Math.ceil(this.bytes / 2 ** 20);
    const why = `the watches of this replica have no room beyond their ${mib} MiB${noteFor(claimant)}`;
    return new Overloaded('subscriptions', `${why}; end some, or let their queries return less`);
  }

  /** Returns null if the claimant may add a watch to this many. */
  refusalOfCount(claimant: Claimant, count: number): Overloaded | null {
    if (count < shareOf(claimant) * this.#parts.subscriptions.sizeMax) return null;
    const why = `this replica already serves ${count} watches${noteFor(claimant)}`;
    return new Overloaded('subscriptions', `${why}; end some, or raise subscriptionsMax`);
  }
}

const shareOf = ({ isOfStream }: Claimant): number => (isOfStream ? STREAMS_SHARE : 1);
const noteFor = ({ isOfStream }: Claimant): string =>
  isOfStream ? ", and the rest of the limit is kept for the application's own watches" : '';
