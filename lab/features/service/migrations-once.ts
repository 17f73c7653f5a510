import type { NodeId } from '../../../src/raft/identity.ts';
import type { Checker } from '../../checkers/checker.ts';
import { DOUBTFUL, SEED } from './schema.ts';

/**
 * Checks the rows that the migrations themselves write, without reading Kontiki's journal.
 *
 * Does not check: the order of the steps, or that all members had a step at the same moment.
 */
export class MigrationsOnce implements Checker {
  readonly name = 'migrations-once';
  readonly property =
    'A migration runs exactly once, and only after every member has been given it (docs/reference/migrations.md).';
  readonly watches = [] as const;
  hasExamined = false;
  readonly #members: () => readonly NodeId[];
  /** The members that have been started with each migration. */
  readonly #holders = new Map<number, Set<NodeId>>();

  /** @param members - Returns those that have been members all the time. */
  constructor(members: () => readonly NodeId[]) {
    this.#members = members;
  }

  onStart(member: NodeId, migrations: readonly number[]): void {
    for (const number of migrations)
      this.#holders.set(number, (this.#holders.get(number) ?? new Set<NodeId>()).add(member));
  }

  /** Returns what is wrong with the rows of `migration_runs`, which must include those of `due`. */
  check(runs: readonly number[], due: readonly number[] = []): string | null {
    this.hasExamined ||= this.#holders.size > 0;
    if (runs.includes(DOUBTFUL)) return 'a doubtful migration ran without a confirmation';
    for (const [position, number] of runs.entries()) {
      if (runs.indexOf(number) < position) return `migration ${number} ran twice`;
      const lacking = this.#members().find((id) => !this.#holders.get(number)?.has(id));
      if (lacking !== undefined && number !== SEED)
        return `migration ${number} ran although ${lacking} had never been given it`;
    }
    const missing = due.find((number) => !runs.includes(number));
    return missing === undefined ? null : `migration ${missing} did not run although every member has it`;
  }
}
