import { CommandRefused, StateMachineFailed } from '../../common/errors.ts';
import type { StepActivation } from '../../node/base/migrations.ts';
import type { Stamp } from '../../node/base/state-machine.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { connectionOf, synchronous } from '../base/connection.ts';
import { commandFormatIn, FORMATS, formatFor } from '../state/library-state.ts';
import { type OpenState, PROVISIONAL_STAMP } from '../state/open-state.ts';
import { isDeferred, type PositionalFacts, positionalSurvey } from './positional-survey.ts';
import { type RunnableStep, runStep } from './run-step.ts';
import { lacksStep, type StepRunner } from './step-runner.ts';
import { editRefusal } from './steps/edits.ts';
import { areReadAlike } from './steps/steps.ts';
import type { MemberSteps, Survey } from './survey.ts';

export interface PositionalSettings extends MemberSteps {
  hasSecondRules(): boolean;
}

/**
 * Builds the schema of a database without a journal. An activation holds only a number, and each replica runs
 * its own steps up to that position. Command format 2 differs from format 1 only in how it reads the files.
 *
 * Each opened database needs a new instance. A waiting step that is left over from the last would cause its
 * data to be dropped.
 */
export class PositionalMigrator {
  readonly #settings: PositionalSettings;
  readonly #runner: StepRunner;
  #facts: PositionalFacts;
  #survey: Survey | null = null;
  #commandFormat: number;
  /** The stamps of the steps that were activated while the active version was below `versionMin`. */
  readonly #waitingSteps = new Map<number, Stamp>();
  /**
   * The stamp of the first of those activations, with which other replicas have run their provisional steps.
   */
  #firstStamp: Stamp | undefined;

  constructor(settings: PositionalSettings, runner: StepRunner, facts: PositionalFacts) {
    this.#settings = settings;
    this.#runner = runner;
    this.#facts = facts;
    this.#commandFormat = commandFormatIn(facts.format);
  }

  get commandFormat(): number {
    return this.#commandFormat;
  }

  get isDeferred(): boolean {
    return isDeferred(this.#facts);
  }

  /**
   * The survey works on a copy of the facts, because the node also asks for it while the database is being
   * replaced.
   */
  get survey(): Survey {
    this.#survey ??= positionalSurvey(this.#facts, this.#settings);
    return this.#survey;
  }

  onRestored(): void {
    this.#settings.remembered.onRestored(this.#facts.version);
    this.#survey = null;
  }

  /**
   * Compares the steps with those of the last start. Call it once, with false if the database holds no
   * applied entry.
   */
  async remember(hasEntries: boolean): Promise<void> {
    const reading = this.#commandFormat === 1 ? 'original' : 'current';
    await this.#settings.remembered.open(reading, hasEntries ? this.#facts.version : 0);
    this.#survey = null;
  }

  /**
   * Each replica runs its own steps, so one that replays an edited step gets another database than the others. That replica
   * cannot notice the edit, so the members that remember the text must keep the code from being deployed.
   *
   * @throws StateMachineFailed
   */
  refuseEdits(): void {
    const [edit] = this.survey.active.comparison.edits;
    if (edit === undefined) return;
    const harm = 'a new or rebuilt replica would get other data than this one';
    throw editRefusal(edit.label, edit.step, harm, this.#settings.remembered.path);
  }

  /**
   * Gives an empty database its initial steps, unless only the log can say what these are.
   *
   * @param isAttached - Whether a node will pass the activations of its log.
   */
  async create(isAttached: boolean): Promise<void> {
    const { mayHaveJournal, steps, versionMin, hasSecondRules } = this.#settings;
    if (isAttached && (mayHaveJournal || (hasSecondRules() && !areReadAlike(steps)))) {
      this.#runner.state.setFormat(FORMATS.provisional);
      await this.#runner.state.commit(null);
    } else await this.#createSchema(versionMin, PROVISIONAL_STAMP);
    this.#refresh();
  }

  /** Runs the member's own steps up to a version. */
  migrateTo(version: number, stamp?: Stamp): void {
    if (this.#runner.state.version >= version) return;
    if (stamp === undefined && this.isDeferred) this.#runner.state.setFormat(FORMATS.firstRules);
    const { comparison, plan } = this.survey.active;
    // This member has not offered such a step, but its files can have changed between its report and the
    // entry.
    if (comparison.matches.some((at = -1) => at >= plan.applied && at < version))
      throw new StateMachineFailed(String(plan.obstacle), { reason: 'migrate-failed' });
    this.#runOwn(version, stamp);
    this.#refresh();
  }

  /** Runs as many steps in another database as this one has had, if the member has them. */
  rebuildIn(other: OpenState): void {
    const db = connectionOf(() => other.commands);
    for (const [at, step] of this.#settings.steps.original.slice(0, this.#runner.state.version).entries())
      other.migrate(() => synchronous(runStep({ ...step, at }, 1, db)));
  }

  /** Tries the steps up to a version in command format 1. */
  try(version: number, stamp: Stamp | undefined): void {
    try {
      this.#runner.try(this.survey.active, this.#ownSteps(version), stamp);
    } catch (error) {
      const mayNeedSecondRules = stamp === undefined && /not allowed|FOREIGN KEY/.test(messageOf(error));
      if (mayNeedSecondRules && this.#settings.hasSecondRules() && error instanceof Error)
        error.message += `. This cluster follows the first rules of SQL. The second allow more, and turn foreign keys off during a migration: run \`kontiki upgrade ${version} --stamps\``;
      throw error;
    }
  }

  activate(activation: StepActivation): Promise<void> {
    this.#commandFormat = activation.commandFormat;
    // The leader's database was empty, and its trial has run all steps with this stamp.
    const from = activation.isFirst ? 0 : activation.from;
    // Only command format 1 reads files lossily. In a later one, the other replicas have run the file's real text.
    const steps = this.#commandFormat === 1 ? [] : this.#settings.steps.current.slice(from, activation.to);
    const unreadable = steps.find(({ isUnreadable }) => isUnreadable);
    if (unreadable !== undefined)
      throw new StateMachineFailed(`migration ${unreadable.name} ${unreadable.refusal}`, {
        reason: 'migrate-failed',
      });
    return this.onActivated({ ...activation, from });
  }

  /**
   * The steps up to `versionMin` ran when the database was created, without a stamp. If the log activates
   * some of them only now, or they were provisional, no command has been applied, and they run again as on
   * every other replica.
   */
  async onActivated({ from, to, stamp }: Pick<StepActivation, 'from' | 'to' | 'stamp'>): Promise<void> {
    const { state } = this.#runner;
    const steps = this.#waitingSteps;
    this.#firstStamp ??= stamp;
    for (let step = from + 1; step <= to; step += 1) steps.set(step, stamp);
    if (to < this.#settings.versionMin) return;
    const first = Math.min(to + 1, ...steps.keys());
    const isProvisional = state.library.format === FORMATS.provisional;
    if (isProvisional || state.version >= first) {
      // Each commit here leaves a provisional database, which is built again after a crash.
      state.dropSchema(stamp);
      state.setFormat(FORMATS.provisional);
      await state.commit(null);
      await this.#createSchema(first - 1, this.#firstStamp);
      for (let step = first; step <= to; step += 1) this.#runOwn(step, steps.get(step));
    } else this.migrateTo(to, stamp);
    state.setFormat(formatFor(this.#commandFormat));
    steps.clear();
    this.#refresh();
  }

  /**
   * Runs the initial steps under the first rules, as earlier releases did, or under the second if those
   * refuse them.
   */
  async #createSchema(version: number, stamp: Stamp): Promise<void> {
    const { state } = this.#runner;
    try {
      state.attempt(() => this.#runOwn(version), true);
    } catch (error) {
      if (!(Object(error).cause instanceof CommandRefused) || !this.#settings.hasSecondRules()) throw error;
      this.#runOwn(version, stamp);
      state.setFormat(FORMATS.provisional);
    }
    await state.commit(null);
  }

  #ownSteps(version: number): RunnableStep[] {
    const { original, current } = this.#settings.steps;
    const steps = this.#commandFormat === 1 ? original : current;
    if (version > steps.length) throw lacksStep(steps.length);
    const from = this.#runner.state.version;
    return steps.slice(from, version).map((step, offset) => ({ ...step, at: from + offset }));
  }

  #runOwn(version: number, stamp?: Stamp): void {
    for (const step of this.#ownSteps(version)) this.#runner.run(step, this.#commandFormat, stamp);
  }

  #refresh(): void {
    const { library, version } = this.#runner.state;
    this.#facts = { format: library.format, version };
    this.#survey = null;
  }
}
