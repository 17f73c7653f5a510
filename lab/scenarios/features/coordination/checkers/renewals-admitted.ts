import type { Checker, Finding } from '../../../../worlds/checkers/checker.ts';
import type { CoordinationHistory } from './coordination-history.ts';

/**
 * Checks that the limits which other commands fill do not refuse a participant's renewals.
 *
 * Does not check: refusals for a full or stalled disk, or how long an accepted renewal takes.
 */
export class RenewalsAdmitted implements Checker {
  readonly name = 'renewals-admitted';
  readonly property = 'Bulk work does not get the renewals of leases refused (docs/reference/bounds.md).';
  readonly watches = [] as const;
  readonly #history: CoordinationHistory;

  constructor(history: CoordinationHistory) {
    this.#history = history;
  }

  get hasExamined(): boolean {
    return this.#history.has('renewal');
  }

  finish(): Finding {
    return this.#history.findViolation(this.name, (record) => {
      if (record.kind !== 'renewal' || record.refusal?.startsWith('disk-')) return null;
      return record.refusal === null ? null : `a renewal of ${record.by} was refused for ${record.refusal}`;
    });
  }
}
