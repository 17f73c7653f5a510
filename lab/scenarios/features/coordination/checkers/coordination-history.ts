import type { Violation } from '../../../../worlds/checkers/checker.ts';
import type { CoordinationRecord, Timed, Transition } from '../records.ts';

/** The records of the coordination workload, in the order of true time. */
export class CoordinationHistory {
  /** Has each transition once, from the replica that made it first. The transitions are therefore in log order. */
  readonly records: Timed[] = [];
  readonly #seen = new Set<string>();

  add(record: CoordinationRecord, atMs: number): void {
    if (record.kind === 'transition') {
      const key = `${record.index} ${'fired' in record.cause ? record.cause.fired : record.revision}`;
      if (this.#seen.has(key)) return;
      this.#seen.add(key);
    }
    this.records.push({ ...record, atMs });
  }

  get transitions(): Timed<Transition>[] {
    return this.records.filter((record) => record.kind === 'transition');
  }

  has(kind: CoordinationRecord['kind']): boolean {
    return this.records.some((record) => record.kind === kind);
  }

  /** Passes each record to `check`, and returns a violation for the first message that it returns. */
  findViolation(checker: string, check: (record: Timed) => string | null): Violation | null {
    for (const record of this.records) {
      const message = check(record);
      if (message !== null) return { checker, message, atMs: record.atMs };
    }
    return null;
  }
}
