import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/**
 * Checks that each replica with an injected disk error sees a write fail, reopens its storage (which
 * increases its boot number), and applies entries again. Other checkers verify the content of the reopened
 * storage.
 */
export class StorageReopened implements Checker {
  readonly name = 'storage-reopened';
  readonly property = 'A replica whose write or sync failed reopens its storage and rejoins the cluster.';
  readonly #stages = new Map<NodeId, 'injected' | 'failed' | 'reopened' | 'rejoined'>();

  /** Records that a fault has set up the disks of these replicas to fail an upcoming write or sync. */
  onInject(on: readonly NodeId[]): void {
    for (const id of on) this.#stages.set(id, 'injected');
  }

  get hasExamined(): boolean {
    return this.#stages.size > 0;
  }

  observe(world: WorldObservation): string | null {
    const stage = this.#stages.get(world.replica);
    if (stage === undefined || world.kind !== 'replica') return null;
    const { kind } = world.observation;
    if (stage === 'injected' && kind === 'write-failed') this.#stages.set(world.replica, 'failed');
    else if (stage === 'failed' && kind === 'opened') this.#stages.set(world.replica, 'reopened');
    else if (stage === 'reopened' && kind === 'applied') this.#stages.set(world.replica, 'rejoined');
    return null;
  }

  finish(): string | null {
    for (const [replica, stage] of this.#stages) {
      if (stage === 'rejoined') continue;
      const missing = {
        injected: 'none of its writes failed afterwards',
        failed: 'it never reopened its storage',
        reopened: 'it never applied an entry after it reopened its storage',
      }[stage];
      return `a disk error was injected on ${replica}, but ${missing}`;
    }
    return null;
  }
}
