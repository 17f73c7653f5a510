import type { HeldLease } from '../common/leases/held-lease.ts';

/** A lock whose callback is running. */
export interface Hold {
  readonly name: string;
  readonly token: number;
  readonly isShared: boolean;
  readonly isCandidacy: boolean;
  readonly lease: HeldLease;
  /** The monotonic time at which the callback began. */
  readonly since: number;
}

/**
 * The locks that a coordinator holds. Until its holder releases it, a lock ends only with its lease, so an answer
 * that shows that a lock is gone ends that lease here too.
 */
export class HeldLocks {
  /** The modes are kept apart, so that a shared hold is not compared with all the other shared ones. */
  readonly #shared = new Map<string, Set<Hold>>();
  readonly #exclusive = new Map<string, Set<Hold>>();

  add(hold: Hold): void {
    const { name, token, isShared } = hold;
    const rivals = isShared ? [...(this.#exclusive.get(name) ?? [])] : this.of(name);
    this.lose(rivals.filter((other) => other.token < token));
    const byName = this.#tableOf(hold);
    byName.getOrInsert(name, new Set()).add(hold);
  }

  /** Call it before the release is sent. Returns false if the hold was already deleted. */
  delete(hold: Hold): boolean {
    const byName = this.#tableOf(hold);
    const holds = byName.get(hold.name);
    if (!holds?.delete(hold)) return false;
    if (holds.size === 0) byName.delete(hold.name);
    return true;
  }

  /** Returns the current holds. An answer says nothing of those that begin after its call, so ask before the call. */
  of(name: string): Hold[] {
    return [...(this.#exclusive.get(name) ?? []), ...(this.#shared.get(name) ?? [])];
  }

  /** Returns the hold of this lock that began first, in constant time. */
  oldestOf(name: string): Hold | undefined {
    return (this.#exclusive.get(name) ?? this.#shared.get(name))?.values().next().value;
  }

  all(): Hold[] {
    return [...this.#exclusive.values(), ...this.#shared.values()].flatMap((holds) => [...holds]);
  }

  /** Ends the leases of those holds that have not been released meanwhile. */
  lose(holds: readonly Hold[]): void {
    for (const hold of holds) if (this.delete(hold)) hold.lease.end('not-found');
  }

  #tableOf({ isShared }: Hold): Map<string, Set<Hold>> {
    return isShared ? this.#shared : this.#exclusive;
  }
}
