import { CommandFailed, CommandRefused, KontikiError } from '../../../common/errors.ts';
import type { Clock } from '../../../platform/clock.ts';
import { causeOf, isInstance } from '../../../platform/thrown-value.ts';
import type { Report } from '../../protocol/queues.ts';

/**
 * The reports that a worker has yet to deliver.
 *
 * A task whose call to Kontiki has failed may be to blame, as for a command that is too large or too slow. It is not if the worker's own
 * calls have failed too since the attempt began. Such a task is handed back. That cannot repeat for ever, because each time needs an outage.
 */
export class PendingReports {
  readonly #clock: Clock;
  readonly #reports: { readonly report: Report; readonly excusedFrom: number }[] = [];
  #outageAt = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#reports.length;
  }

  /** @param excusedFrom - An outage at this time or later excuses the failure. */
  add(report: Report, excusedFrom = Infinity): void {
    this.#reports.push({ report, excusedFrom });
  }

  /** Called when a round or a renewal has failed, or the lease was lost. */
  onOutage(): void {
    this.#outageAt = this.#clock.now();
  }

  first(count: number): Report[] {
    return this.#reports
      .slice(0, count)
      .map(({ report, excusedFrom }) =>
        this.#outageAt < excusedFrom ? report : [report[0], report[1], false],
      );
  }

  onTaken(count: number): void {
    this.#reports.splice(0, count);
  }
}

/** Whether an error, or its cause, is that of a call which no handler has answered. */
export function mayBeOutage(error: unknown): boolean {
  const isUnanswered = (one: unknown): boolean =>
    isInstance(one, KontikiError) && !isInstance(one, CommandRefused) && !isInstance(one, CommandFailed);
  return isUnanswered(error) || isUnanswered(causeOf(error));
}
