import type { PluginNode } from '../../../node/runtime/plugin.ts';
import type { CollectionWatch } from '../../../platform/heap.ts';
import type { RaftOptions } from '../../../raft/options.ts';

/** A handler can fail or be slow at the rate of its calls, so it causes one event of each kind in this time. */
export const REPEAT_MS = 1000;

export function slowHandlerMs({ electionTimeoutMinMs }: RaftOptions): number {
  return electionTimeoutMinMs / 4;
}

/** Tells a slow handler or query from a quick one that a full garbage collection has interrupted, and reports the collection. */
export class SlowRuns {
  readonly #node: Pick<PluginNode, 'clock' | 'settings' | 'emit'>;
  /** Null in a simulation. */
  readonly #collections: CollectionWatch | null;
  #reportedAt = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(node: Pick<PluginNode, 'clock' | 'settings' | 'emit' | 'weights'>) {
    this.#node = node;
    this.#collections = node.weights.heap?.watchCollections?.() ?? null;
  }

  /** Call it as soon as a slow run has ended. Unless a collection was the cause, it calls `onSlow` later, when a listener may run. */
  judge(handler: string, forMs: number, onSlow: () => void): void {
    if (this.#collections === null) {
      this.#node.clock.endOfTurn(onSlow);
      return;
    }
    void this.#collections.pausedMsWithin(forMs).then((pausedMs) => {
      if (this.#isClosed) return;
      if (forMs - pausedMs > slowHandlerMs(this.#node.settings.raft)) onSlow();
      else this.#reportCollection(handler, pausedMs);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#collections?.close();
  }

  #reportCollection(handler: string, forMs: number): void {
    const { clock, emit } = this.#node;
    if (Math.abs(clock.now() - this.#reportedAt) < REPEAT_MS) return;
    this.#reportedAt = clock.now();
    const message =
      `a full garbage collection blocked this replica for ${Math.round(forMs)} ms while ${handler} ran, which was not slow itself. ` +
      'A longer pause can cause an election. If it recurs, give the member a larger heap or more processor time, or raise the election timeout';
    emit('gc-pause', { handler, forMs, message });
  }
}
