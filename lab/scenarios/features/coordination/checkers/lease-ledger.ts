import type { Timed, Transition } from '../records.ts';

/** A lease that exists, and the command that last granted or renewed it. */
export interface LedgerLease {
  readonly id: number;
  readonly ttlMs: number;
  readonly sentAtMs: number;
  readonly appliedAtMs: number;
}

/** Follows the leases through the log, from the commands and their results alone. */
export class LeaseLedger {
  readonly leases = new Map<number, LedgerLease>();

  apply({ cause, atMs: appliedAtMs }: Timed<Transition>): void {
    if ('fired' in cause) {
      this.leases.delete(Number(cause.fired));
      return;
    }
    const { command, sentAtMs, result } = cause;
    if (command[0] === 'revoke') for (const id of command[1]) this.leases.delete(id);
    if (command[0] === 'grant' && typeof result === 'number')
      this.leases.set(result, { id: result, ttlMs: command[1], sentAtMs, appliedAtMs });
    if (command[0] !== 'renew') return;
    for (const id of command[1]) {
      const lease = this.leases.get(id);
      if (lease === undefined || (result as readonly number[]).includes(id)) continue;
      // Renewals can overtake each other on their way to the log.
      this.leases.set(id, { ...lease, sentAtMs: Math.max(lease.sentAtMs, sentAtMs), appliedAtMs });
    }
  }
}
