import { AsyncResource } from 'node:async_hooks';
import { atSiteOf } from '../../sandbox/call-site.ts';
import { SKIPPED } from '../calls/drawn-call.ts';
import { FaultFound, fail } from '../fault.ts';
import { Instance } from '../instance/instance.ts';
import { describeCommand } from '../instance/reference.ts';
import type { Subject } from '../instance/subject.ts';
import { StepList } from '../step-list.ts';
import type { Pause } from '../timers/pauses.ts';
import { brokenInvariant } from '../written-rows.ts';
import { encode } from './trial.ts';

interface FirstRunOptions {
  /** Default: the latest. */
  readonly version?: number;
  /** Whether the invariant is evaluated before each timer, to find the step that breaks it. Default: `seeksCulprit`, or true for a definition. */
  readonly findsCulprit?: boolean;
}

/** The step to blame for a broken invariant, and the rows that it has written. */
interface Culprit {
  readonly step: string;
  readonly rows: readonly string[];
}

/**
 * The first run of a sequence whose commands are replayed. It resolves the drawn calls, so that other instances can repeat
 * their bytes, and lists them with the timers that fire in between.
 */
export class FirstRun {
  readonly instance: Instance;
  readonly steps: StepList;
  /** The commands so far, without the skipped ones. */
  readonly commands: Uint8Array[] = [];
  readonly #subject: Subject;
  /** The positions of `commands` among the drawn ones. */
  readonly #positions: number[] = [];
  #drawn = 0;
  /** The step since which the invariant is broken, if a timer has followed it. */
  #culprit: Culprit | null = null;
  /** The failure of a definition's invariant before a timer. A comparison with the previous tables cannot show it later. */
  #brokenBeforeTimer: string | null = null;

  constructor(
    subject: Subject,
    {
      version = subject.versions.after,
      findsCulprit = subject.seeksCulprit || subject.isDefined,
    }: FirstRunOptions = {},
  ) {
    const onTimer = (name: string): void => {
      if (findsCulprit && !subject.isPersistent && this.instance.isLatest) this.#checkBeforeTimer();
      this.steps.addTimer(name);
    };
    this.#subject = subject;
    this.steps = new StepList(subject, () => this.instance.machine);
    // The invariant must run outside the instance's environment, where its use of the clock would count as the timer's.
    this.instance = new Instance(subject, 1, {
      version,
      onTimer: AsyncResource.bind(onTimer),
      onDate: this.steps.noteDate,
    });
    this.instance.judgesQueries = true;
  }

  /** An invariant that reads the date may be broken until the due timers have fired. */
  #checkBeforeTimer(): void {
    if (this.#brokenBeforeTimer !== null) return;
    const subject = this.#subject;
    const broken = subject.checkInvariant(this.instance);
    this.#culprit = broken === null ? null : this.#blame();
    if (subject.isDefined && !subject.hasInvariantReadDate) this.#brokenBeforeTimer = broken;
  }

  /** Call it after each command. @throws FaultFound if the invariant was broken before one of the timers that have followed. */
  checkTimers(): void {
    if (this.#brokenBeforeTimer !== null) this.failInvariant(this.#brokenBeforeTimer);
  }

  /**
   * Reports that the invariant is broken now.
   *
   * @param after - Default: the step to blame.
   */
  failInvariant(broken: string, after?: string): never {
    const { step, rows } = this.#blame();
    throw brokenInvariant(`${broken}, after ${after ?? step}`, step, rows);
  }

  #blame(): Culprit {
    return this.#culprit ?? { step: this.steps.last, rows: this.steps.writtenRows() };
  }

  /** Returns how many of the first `drawn` commands were not skipped. */
  countAmong(drawn: number): number {
    return this.#positions.filter((position) => position < drawn).length;
  }

  /** Returns the bytes that the caller must apply next, or null if the command is skipped. */
  async next(drawn: unknown, pause: Pause): Promise<Uint8Array | null> {
    await this.instance.ready;
    const command = this.#subject.isDefined ? await this.instance.resolve(drawn) : drawn;
    this.#drawn += 1;
    if (command === SKIPPED) return null;
    this.#culprit = null;
    this.steps.addCommand(command);
    const bytes = encode(this.#subject, command, pause);
    this.#positions.push(this.#drawn - 1);
    this.commands.push(bytes);
    return bytes;
  }

  /** Reports an error of the last command. */
  failThrown(error: unknown, hint = ''): never {
    if (error instanceof FaultFound) throw error;
    const call = `apply(${describeCommand(this.#subject, this.commands.at(-1))})`;
    fail('throws', `${this.instance.context}${call} threw ${String(error)}${hint}${atSiteOf(error)}`);
  }
}
