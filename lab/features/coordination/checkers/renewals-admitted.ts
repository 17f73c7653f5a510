import type { Checker, Finding } from '../../../checkers/checker.ts';
import type { CoordinationHistory } from './coordination-history.ts';

/** A follower forwards renewals as normal commands until the leader's feature report arrives, which may be lost. */
const REFUSALS_MAX = 4;
const CLIENT_NAME = /^c\d/;

/**
 * Checks that the limits which other commands fill do not keep refusing a participant's renewals.
 *
 * Does not check: refusals for a full or stalled disk, how long an accepted renewal takes, or the clients of a
 * scenario with old clients, whose protocol has no priorities.
 */
export class RenewalsAdmitted implements Checker {
  readonly name = 'renewals-admitted';
  readonly property = 'Bulk work does not get the renewals of leases refused (docs/reference/bounds.md).';
  readonly watches = [] as const;
  readonly #history: CoordinationHistory;
  readonly #hasOldClients: boolean;

  constructor(history: CoordinationHistory, hasOldClients: boolean) {
    this.#history = history;
    this.#hasOldClients = hasOldClients;
  }

  get hasExamined(): boolean {
    return this.#history.has('renewal');
  }

  finish(): Finding {
    const refusals = new Map<string, number>();
    return this.#history.findViolation(this.name, (record) => {
      if (record.kind !== 'renewal' || record.refusal?.startsWith('disk-')) return null;
      if (this.#hasOldClients && CLIENT_NAME.test(record.by)) return null;
      const count = record.refusal === null ? 0 : (refusals.get(record.by) ?? 0) + 1;
      refusals.set(record.by, count);
      return count > REFUSALS_MAX
        ? `${count} renewals of ${record.by} in a row were refused, the last for ${record.refusal}`
        : null;
    });
  }
}
