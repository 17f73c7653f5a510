import { CommandRefused, StateMachineFailed } from '../../common/errors.ts';
import type { Stamp } from '../../node/base/state-machine.ts';
import { deriveStamp } from '../../node/time/stamp-table.ts';
import { type SqlConnection, synchronous } from '../base/connection.ts';
import type { OpenState } from '../state/open-state.ts';
import { type RefusedWrite, refusedWrites } from './refused-writes.ts';
import { blameFor, type RunnableStep, runStep, stepFailed } from './run-step.ts';
import type { Outlook } from './steps/plans.ts';

/** Runs and tries steps in the database that is open at the time. */
export class StepRunner {
  readonly #state: () => OpenState;
  readonly #commands: SqlConnection;

  constructor(state: () => OpenState, commands: SqlConnection) {
    this.#state = state;
    this.#commands = commands;
  }

  get state(): OpenState {
    return this.#state();
  }

  /** Runs a step under the rules that its stamp selects, because replay depends on them. */
  run(step: RunnableStep, commandFormat: number, stamp: Stamp | undefined): void {
    const { state } = this;
    try {
      state.migrate(
        () => synchronous(runStep(step, commandFormat, this.#commands)),
        stamp && deriveStamp(stamp, `step ${state.version + 1}`),
      );
    } catch (error) {
      // The checks at the end of a step, such as that of foreign keys, belong to no statement.
      throw error instanceof CommandRefused ? stepFailed(step, null, error) : error;
    }
  }

  /**
   * Runs steps, and rolls them back. Only new problems of the final schema count, so a history in which a
   * later step repairs a default still runs.
   */
  try({ plan }: Outlook, steps: readonly RunnableStep[], stamp: Stamp | undefined): void {
    if (steps.length === 0) return;
    if (plan.obstacle !== null) throw new StateMachineFailed(plan.obstacle, { reason: 'migrate-failed' });
    const { state } = this;
    const refused = (): RefusedWrite[] =>
      state.change(() => refusedWrites(state.database.writer, this.#commands), stamp, 'migration');
    state.attempt(() => {
      const before = refused();
      for (const step of steps) this.run(step, plan.commandFormat, stamp);
      const after = refused();
      const added = after.find(
        ({ why, word }) => !before.some((old) => old.why === why && old.word === word),
      );
      // A table that was merely renamed has brought its problems along.
      if (added !== undefined && after.length > before.length) throw blameFor(added, steps);
    });
  }
}

export function lacksStep(at: number): StateMachineFailed {
  return new StateMachineFailed(`this member lacks migration ${at + 1}, whose text is not in the log`, {
    reason: 'unsupported-version',
  });
}
