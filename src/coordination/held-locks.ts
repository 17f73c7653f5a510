import type { HeldLease } from './lease-keeper.ts';

/** A lock whose callback is running. */
export interface Hold {
  readonly name: string;
  readonly token: number;
  readonly isShared: boolean;
  readonly isCandidacy: boolean;
  readonly lease: HeldLease;
}

/**
 * The locks that a coordinator holds. Until its holder releases it, a lock ends only with its lease, so an answer
 * that shows that a lock is gone ends that lease here too.
 */
export class HeldLocks {
  readonly #byName = new Map<string, Set<Hold>>();

  add(hold: Hold): void {
    const { name, token, isShared } = hold;
    this.lose(this.of(name).filter((other) => other.token < token && !(isShared && other.isShared)));
    this.#byName.set(name, (this.#byName.get(name) ?? new Set()).add(hold));
  }

  /** Call it before the release is sent. */
  delete(hold: Hold): void {
    const holds = this.#byName.get(hold.name);
    if (holds?.delete(hold) && holds.size === 0) this.#byName.delete(hold.name);
  }

  /** Returns the current holds. An answer says nothing of those that begin after its call, so ask before the call. */
  of(name: string): Hold[] {
    return [...(this.#byName.get(name) ?? [])];
  }

  all(): Hold[] {
    return [...this.#byName.values()].flatMap((holds) => [...holds]);
  }

  /** Ends the leases of those holds that have not been released meanwhile. */
  lose(holds: readonly Hold[]): void {
    for (const hold of holds) if (this.#byName.get(hold.name)?.has(hold)) hold.lease.end('not-found');
  }
}
