import { readingPrefixOf } from '../../../../src/coordination/jobs/job-readings.ts';
import type { Checker } from '../../../worlds/checkers/checker.ts';

const PREFIX = readingPrefixOf('job');

/** Checks the premises of the argument in `JobClock`, from the commands that the instances send. */
export class JobVotes implements Checker {
  readonly name = 'job-votes';
  readonly property =
    "A reading is never ahead of its instance's clock, and one wrong clock does not move a job's record past the true date.";
  readonly watches = [] as const;
  hasExamined = false;
  #violation: string | null = null;

  /** @param ownWall - The date on the clock of the instance that sends the command. */
  onCommand(command: readonly unknown[], ownWall: number): void {
    const name = command.find((part) => typeof part === 'string' && part.startsWith(PREFIX));
    if (typeof name !== 'string') return;
    this.hasExamined = true;
    const [wall] = JSON.parse(name.slice(PREFIX.length));
    if (wall > ownWall)
      this.#violation ??= `an instance published a reading that is ${wall - ownWall} ms ahead of its clock`;
  }

  onRecordStored({ through }: { readonly through: number }, trueWall: number): void {
    if (through > trueWall)
      this.#violation ??= `the job's record is ${through - trueWall} ms ahead of the true date`;
  }

  finish(): string | null {
    return this.#violation;
  }
}
