import { EXAMPLES_MAX, type TaskSurvey } from './admin.ts';

/** Errors can all differ, as when they hold an id. A survey counts only those that it meets first. */
const ERRORS_MAX = 1000;

/** Adds up the steps of a survey of dead tasks. */
export class SurveyTotals {
  readonly #totals = { dead: 0, examined: 0, matching: 0, tokenMax: 0 };
  readonly #errors = new Map<string, { error: string; id: string; count: number }>();

  add({ dead, examined, matching, tokenMax, errors }: TaskSurvey): void {
    const totals = this.#totals;
    totals.examined += examined;
    totals.matching += matching;
    // Another operator may delete the tasks of the earlier steps.
    totals.dead = Math.max(dead, totals.examined);
    totals.tokenMax = Math.max(totals.tokenMax, tokenMax);
    for (const one of errors) {
      const known = this.#errors.get(one.error);
      if (known !== undefined) known.count += one.count;
      else if (this.#errors.size < ERRORS_MAX) this.#errors.set(one.error, { ...one });
    }
  }

  result(isLast: boolean): TaskSurvey {
    const errors = isLast ? [...this.#errors.values()].sort((a, b) => b.count - a.count) : [];
    return { ...this.#totals, errors: errors.slice(0, EXAMPLES_MAX) };
  }
}
