import { internalsOf, type UntypedStateMachine } from '../instance/untyped-machine.ts';

/** The rows that the invariant may read while a large state grows. That takes about half a second. */
const ROWS_MAX = 600_000;
/** The reads of a hand-written state machine cannot be counted. Each command may have added an item, which costs this much of a row. */
const ITEM_COST = 0.3;

/**
 * Checks the invariant of a large state after each command, because the next one may repair the state. An invariant that reads all
 * rows makes that work quadratic. Once it has used up its share, the state still grows for the other checks, and this one becomes rare.
 */
export class InvariantWork {
  readonly #stretch: number;
  #rows = 0;

  /** @param stretch - The number of commands between the rare checks. */
  constructor(stretch: number) {
    this.#stretch = stretch;
  }

  /** @param isUrgent - Whether the check is due whatever it costs. */
  async checkIfDue(
    machine: UntypedStateMachine,
    commands: number,
    isUrgent: boolean,
    check: () => void | Promise<void>,
  ): Promise<void> {
    if (this.#rows >= ROWS_MAX && !isUrgent && commands % this.#stretch !== 0) return;
    const shared = internalsOf(machine)?.database.shared;
    const before = shared?.rowsRead ?? 0;
    await check();
    this.#rows += shared === undefined ? ITEM_COST * commands : shared.rowsRead - before;
  }
}
