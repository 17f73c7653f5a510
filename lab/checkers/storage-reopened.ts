import type { NodeId } from '../../src/raft/identity.ts';
import type { Checker, Violation, WorldObservation } from './checker.ts';

/**
 * Checks that each replica with an injected disk error sees a write fail, reopens its storage with a higher
 * boot number, and applies entries again. Other checkers verify the content of the reopened storage.
 */
export class StorageReopened implements Checker {
  readonly name = 'storage-reopened';
  readonly property = 'A replica whose write or sync failed reopens its storage and rejoins the cluster.';
  readonly #struck = new Map<NodeId, 'injected' | 'failed' | 'reopened' | 'rejoined'>();

  /** Records that a disk error has been armed on these replicas. */
  onStrike(on: readonly NodeId[]): void {
    for (const id of on) this.#struck.set(id, 'injected');
  }

  observe(seen: WorldObservation): Violation | null {
    const stage = this.#struck.get(seen.replica);
    if (stage === undefined || seen.kind !== 'replica') return null;
    const { kind } = seen.observation;
    if (stage === 'injected' && kind === 'write-failed') this.#struck.set(seen.replica, 'failed');
    else if (stage === 'failed' && kind === 'opened') this.#struck.set(seen.replica, 'reopened');
    else if (stage === 'reopened' && kind === 'applied') this.#struck.set(seen.replica, 'rejoined');
    return null;
  }

  finish(atMs: number): Violation | null {
    for (const [replica, stage] of this.#struck) {
      if (stage === 'rejoined') continue;
      const missing = {
        injected: 'none of its writes failed afterwards',
        failed: 'it never reopened its storage',
        reopened: 'it never applied an entry after it reopened its storage',
      }[stage];
      return {
        checker: this.name,
        sentence: `a disk error was injected on ${replica}, but ${missing}`,
        atMs,
      };
    }
    return null;
  }
}
