import { formatCounted } from '../../../src/tooling/quantities.ts';
import { printBriefly } from '../search/print.ts';
import { FaultFound } from './fault.ts';
import { describeDate } from './instance/handler-date.ts';
import type { Subject } from './instance/subject.ts';
import type { UntypedStateMachine } from './instance/untyped-machine.ts';
import { describeTimer } from './timers/late-timer.ts';
import { NO_ROWS, type WrittenRows, watchRows } from './written-rows.ts';

const UNNUMBERED = '  ';

interface Step {
  readonly label: string;
  readonly describe: () => string;
  dateMs?: number | undefined;
}

/** The commands, timers and activations of one run, as its failure lists them. Only the commands have numbers. */
export class StepList {
  commandCount = 0;
  /** The rows that have changed since the last step began. */
  writtenRows: WrittenRows = NO_ROWS;
  readonly #machine: (() => UntypedStateMachine) | undefined;
  readonly #isDefined: boolean;
  /** Printing a step costs more than taking it, and only a failure needs the text. */
  readonly #steps: Step[] = [];

  /** @param machine - Returns the state machine that takes the steps, if each is added just before it is taken. */
  constructor(
    { isDefined, omitsStacks }: Pick<Subject, 'isDefined' | 'omitsStacks'>,
    machine?: () => UntypedStateMachine,
  ) {
    // A case that fails without stacks runs again with them, so the first run need not pay for the copies of the tables.
    this.#machine = omitsStacks ? undefined : machine;
    this.#isDefined = isDefined;
  }

  get isEmpty(): boolean {
    return this.#steps.length === 0;
  }

  get lines(): string[] {
    const groups: Step[][] = [[]];
    for (const step of this.#steps) {
      if (step.label === UNNUMBERED) groups.at(-1)?.push(step);
      else groups.push([step]);
    }
    return groups.flatMap(withoutRepeats);
  }

  get last(): string {
    return this.#steps.at(-1)?.describe() ?? 'the start';
  }

  addCommand(command: unknown, suffix = ''): void {
    this.commandCount += 1;
    this.#add(`${this.commandCount}.`, () => printBriefly(command) + suffix);
  }

  addTimer(name: string, suffix = ''): void {
    this.#add(UNNUMBERED, () => describeTimer(name, this.#isDefined) + suffix);
  }

  addActivation(version: number): void {
    this.#add(UNNUMBERED, () => `the activation of version ${version}`);
  }

  #add(label: string, describe: () => string): void {
    this.#steps.push({ label, describe });
    if (this.#machine !== undefined) this.writtenRows = watchRows(this.#machine());
  }

  /** Notes a date that the handler of the last step has read. The failure shows the first. */
  readonly noteDate = (dateMs: number | undefined): void => {
    const last = this.#steps.at(-1);
    if (last !== undefined) last.dateMs ??= dateMs;
  };

  /** Runs `work`, and adds the steps to its fault, unless they are just the drawn commands of a hand-written state machine. */
  async explain<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      const isInformative = this.#isDefined || this.#steps.length > this.commandCount;
      if (!(error instanceof FaultFound && isInformative)) throw error;
      throw new FaultFound({ steps: this.lines, ...error.fault });
    }
  }
}

/** Returns the lines of a command and of the steps up to the next. A repeating timer has lines only for its first and last time. */
function withoutRepeats(steps: readonly Step[]): string[] {
  const spans = new Map<string, { first: Step; last: Step; count: number }>();
  const texts = steps.map((step) => {
    const text = `${step.label} ${step.describe()}`;
    const span = spans.get(text) ?? { first: step, last: step, count: 0 };
    spans.set(text, { ...span, last: step, count: span.count + 1 });
    return text;
  });
  return steps.flatMap((step, at) => {
    const text = texts[at] as string;
    const { first, last, count = 0 } = spans.get(text) ?? {};
    if (step !== first && step !== last) return [];
    const more = step === last && count > 2 ? ` (after ${formatCounted(count - 2, 'more time')})` : '';
    return `${text}${describeDate(step.dateMs)}${more}`;
  });
}
