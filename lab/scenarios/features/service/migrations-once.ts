import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Checker } from '../../../worlds/checkers/checker.ts';
import { DOUBTFUL, SEED } from './schema.ts';

/** Each start of a member can cause an activation for the command format, one for renamed files, and one for new steps. */
const ACTIVATIONS_PER_START = 3;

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
  /** The log indexes of the activations that a writer has applied. */
  readonly #activations = new Set<number>();
  #starts = 0;

  /** @param members - Returns those that have been members all the time. */
  constructor(members: () => readonly NodeId[]) {
    this.#members = members;
  }

  onStart(member: NodeId, migrations: readonly number[]): void {
    this.#starts += 1;
    for (const number of migrations) this.#holders.getOrInsert(number, new Set()).add(member);
  }

  /** Detects activations without end, which follow if an activation leaves the journal different from the members' files. */
  onActivation(index: number): string | null {
    const { size } = this.#activations.add(index);
    return size > this.#starts * ACTIVATIONS_PER_START
      ? `the migrations were activated ${size} times after only ${this.#starts} starts of members`
      : null;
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
