import { Database } from '../../../../src/definition/tables/database.ts';
import { internalsOf, type UntypedStateMachine } from './untyped-machine.ts';

/** Keeps the tables of a definition as they were before its last command or timer, for the invariant. */
export class PreviousTables {
  readonly #copies = new WeakMap<UntypedStateMachine, Database>();

  /** Call it before each command and timer. The time of a copy does not depend on the number of rows. */
  keep(machine: UntypedStateMachine): void {
    const internals = internalsOf(machine);
    if (internals === undefined) return;
    const copy = this.#copies.get(machine) ?? new Database(internals.plan.tables);
    copy.copyFrom(internals.database);
    this.#copies.set(machine, copy);
  }

  /** Call it at a restore, which is no step, and at a migration, before which the rows have another shape. */
  forget(machine: UntypedStateMachine): void {
    this.#copies.delete(machine);
  }

  /** Returns the current tables if no step has come before. */
  of(machine: UntypedStateMachine): object | undefined {
    return (this.#copies.get(machine) ?? internalsOf(machine)?.database)?.tables;
  }
}
