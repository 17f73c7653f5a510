import { CommandRefused, StateMachineFailed } from '../../common/errors.ts';
import type { MigrationHooks, MigrationView, StepActivation } from '../../node/base/migrations.ts';
import type { Stamp } from '../../node/base/state-machine.ts';
import { deriveStamp } from '../../node/state/time/stamp-table.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import type { ContentPart } from '../../storage/library-format.ts';
import { connectionOf, type SqlConnection, synchronous } from '../base/connection.ts';
import type { Connect } from '../base/driver.ts';
import { commandFormatIn, FORMATS, formatFor } from '../state/library-state.ts';
import { type OpenState, PROVISIONAL_STAMP } from '../state/open-state.ts';
import { type RefusedWrite, refusedWrites } from './refused-writes.ts';
import { blameFor, flawAmong, type RunnableStep, runStep, stepFailed } from './run-step.ts';
import {
  discardParts,
  encodeChange,
  type NewRow,
  readJournal,
  storedChange,
  storePart,
  writeJournal,
} from './steps/journal.ts';
import { type Outlook, refusalAmong, rowOf } from './steps/plans.ts';
import { areReadAlike, functionPositions, withoutHistory } from './steps/steps.ts';
import { isDeferred, type MemberSteps, type SchemaFacts, Survey } from './survey.ts';

export interface MigratorSettings extends MemberSteps {
  readonly connect: Connect;
  /** The connection that commands get. A step that is a function may prepare statements for them on it. */
  readonly commands: SqlConnection;
  state(): OpenState;
  hasSecondRules(): boolean;
}

/**
 * Builds the schema of a database. In command format 1, an activation holds only a number, and each replica runs its own
 * steps up to that position. Format 2 reads files differently, and with `sqlDatabase` runs the text in the log instead.
 */
export class Migrator implements MigrationHooks {
  #settings: MigratorSettings;
  #facts: SchemaFacts = { format: FORMATS.firstRules, version: 0, journal: null };
  #knownSurvey: Survey | null = null;
  #commandFormat = 1;
  /** Stops the replica. It is null unless a node uses these hooks. */
  stopReplica: ((error: unknown) => void) | null = null;
  /** The stamps of the steps that were activated while the active version was below `versionMin`. */
  readonly #waitingSteps = new Map<number, Stamp>();
  /** The stamp of the first of those activations, with which other replicas have run their provisional steps. */
  #firstStamp: Stamp | undefined;

  constructor(settings: MigratorSettings) {
    this.#settings = settings;
  }

  get commandFormat(): number {
    return this.#commandFormat;
  }

  get isDeferred(): boolean {
    return isDeferred(this.#facts);
  }

  attach(stop: (error: unknown) => void): void {
    this.stopReplica = stop;
  }

  forgetHistory(): void {
    this.#settings = { ...this.#settings, steps: withoutHistory(this.#settings.steps) };
    this.#settings.remembered.steps = this.#settings.steps;
    this.#knownSurvey = null;
  }

  /** The highest version in command format 1. */
  get versionMax(): number {
    return Math.max(this.#settings.versionMin, this.#settings.steps.original.length);
  }

  view(): MigrationView {
    return this.#survey.view;
  }

  /** Called whenever a database has been opened. A step that is left over from the last would cause its data to be dropped. */
  onOpened(): void {
    this.#waitingSteps.clear();
    this.#firstStamp = undefined;
    this.#commandFormat = commandFormatIn(this.#state.library.format);
    this.#refresh();
  }

  onRestored(): void {
    if (this.#facts.journal === null) this.#settings.remembered.onRestored(this.#facts.version);
    this.#knownSurvey = null;
  }

  /** Compares the steps with those of the last start. Call it once, with false if the database holds no applied entry. */
  async remember(hasEntries: boolean): Promise<void> {
    if (hasEntries && this.#facts.journal !== null) return;
    const reading = this.#commandFormat === 1 ? 'original' : 'current';
    await this.#settings.remembered.open(reading, hasEntries ? this.#facts.version : 0);
    this.#knownSurvey = null;
  }

  /** @throws StateMachineFailed if a pending step can never succeed. */
  checkPending(): void {
    const { connect, hasSecondRules, steps } = this.#settings;
    const { pending, plan } = this.#survey.expected;
    const flawIn = (list: readonly RunnableStep[]): Error | null =>
      flawAmong(list, connect, hasSecondRules());
    const refusal = refusalAmong(pending);
    const error =
      refusal === null
        ? plan.obstacle === null && flawIn(pending)
        : new StateMachineFailed(refusal, { reason: 'migrate-failed' });
    if (!error) return;
    // An empty database may belong to a cluster that has applied these files, read the original way.
    const isEmpty = this.isDeferred || (refusal !== null && this.#facts.version <= this.#settings.versionMin);
    const mayBeApplied =
      isEmpty && steps.original.length > 0 && !flawIn(steps.original.map((step, at) => ({ ...step, at })));
    if (!mayBeApplied) throw error;
  }

  /** Gives an empty database its initial steps, unless only the log can say what these are. */
  async create(): Promise<void> {
    const { mayHaveJournal, steps, versionMin, hasSecondRules } = this.#settings;
    if (this.stopReplica !== null && (mayHaveJournal || (hasSecondRules() && !areReadAlike(steps)))) {
      this.#state.setFormat(FORMATS.provisional);
      await this.#state.commit(null);
    } else await this.#createSchema(versionMin, PROVISIONAL_STAMP);
    this.#refresh();
  }

  /** Runs the member's own steps up to a version, unless the database has a journal. */
  migrateTo(version: number, stamp?: Stamp): void {
    if (this.#facts.journal !== null || this.#state.version >= version) return;
    if (stamp === undefined && this.isDeferred) this.#state.setFormat(FORMATS.firstRules);
    const { comparison, plan } = this.#survey.active;
    // This member has not offered such a step, but its files can have changed between its report and the entry.
    if (comparison.matches.some((at = -1) => at >= plan.applied && at < version))
      throw new StateMachineFailed(String(plan.obstacle), { reason: 'migrate-failed' });
    this.#runOwn(version, stamp);
    this.#refresh();
  }

  /** Runs as many steps in another database as this one has had, if the member has them. */
  rebuildIn(other: OpenState): void {
    const db = connectionOf(() => other.commands);
    for (const [at, step] of this.#settings.steps.original.slice(0, this.#state.version).entries())
      other.migrate(() => synchronous(runStep({ ...step, at }, 1, db)));
  }

  /** Tries the steps up to a version in command format 1. */
  try(version: number, stamp: Stamp | undefined): void {
    try {
      this.#attempt(this.#survey.active, this.#ownSteps(version), stamp);
    } catch (error) {
      const mayNeedSecondRules = stamp === undefined && /not allowed|FOREIGN KEY/.test(messageOf(error));
      if (mayNeedSecondRules && this.#settings.hasSecondRules() && error instanceof Error)
        error.message += `. This cluster follows the first rules of SQL. The second allow more, and turn foreign keys off during a migration: run \`kontiki upgrade ${version} --stamps\``;
      throw error;
    }
  }

  prepare(version: number, stamp: Stamp): Uint8Array {
    const outlook = this.#survey.next ?? this.#survey.active;
    const { plan, updates } = outlook;
    const steps = outlook.pending.slice(0, Math.max(0, version - plan.applied));
    this.#attempt(outlook, steps, stamp);
    if (!this.#settings.mayHaveJournal) return new Uint8Array();
    return encodeChange({
      ...updates,
      steps: [...updates.steps, ...steps.map((step) => rowOf(step, 'logged', this.#settings.steps.current))],
    });
  }

  store(part: ContentPart): void {
    this.#state.writeOwn((writer) => storePart(writer, part));
  }

  async activate(activation: StepActivation): Promise<void> {
    this.#commandFormat = activation.commandFormat;
    if (this.#settings.mayHaveJournal) return this.#runLogged(activation);
    // The leader's database was empty, and its trial has run all steps with this stamp.
    await this.onActivated(activation.isFirst ? { ...activation, from: 0 } : activation);
  }

  /**
   * The steps up to `versionMin` ran when the database was created, without a stamp. If the log activates some of them
   * only now, or they were provisional, no command has been applied, and they run again as on every other replica.
   */
  async onActivated({ from, to, stamp }: Pick<StepActivation, 'from' | 'to' | 'stamp'>): Promise<void> {
    const state = this.#state;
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

  /** The steps, their rows in the journal and the entry's position are committed together, so a crash repeats no step. */
  #runLogged({ index, stamp, isFirst }: StepActivation): void {
    const state = this.#state;
    const change = storedChange(state.database.writer);
    // Release 0.3.0 ran the first step when it created a database.
    if (isFirst && state.version > 0) state.dropSchema(stamp);
    for (const row of change.steps) if (row.origin === 'logged') this.#run(this.#stepIn(row), 2, stamp);
    state.writeOwn((writer) => {
      writeJournal(writer, change, index, stamp.time);
      discardParts(writer);
    });
    state.setVersion((this.#facts.journal?.length ?? 0) + change.steps.length);
    state.setFormat(formatFor(this.#commandFormat));
    this.#refresh();
  }

  #stepIn({ source, identities }: NewRow): RunnableStep {
    if (typeof source === 'string')
      return { name: identities[0]?.name ?? null, body: source, at: this.#state.version };
    const { current } = this.#settings.steps;
    const at = functionPositions(current)[Number(source)] ?? -1;
    const step = current[at];
    if (step === undefined) throw lacksStep(this.#state.version);
    return { ...step, at };
  }

  /** Runs the initial steps under the first rules, as earlier releases did, or under the second if those refuse them. */
  async #createSchema(version: number, stamp: Stamp): Promise<void> {
    const state = this.#state;
    try {
      state.attempt(() => this.#runOwn(version), true);
    } catch (error) {
      if (!(Object(error).cause instanceof CommandRefused) || !this.#settings.hasSecondRules()) throw error;
      this.#runOwn(version, stamp);
      state.setFormat(FORMATS.provisional);
    }
    await state.commit(null);
  }

  /** Only new problems of the final schema count, so a history in which a later step repairs a default still runs. */
  #attempt({ plan }: Outlook, steps: readonly RunnableStep[], stamp: Stamp | undefined): void {
    if (steps.length === 0) return;
    if (plan.obstacle !== null) throw new StateMachineFailed(plan.obstacle, { reason: 'migrate-failed' });
    const state = this.#state;
    const refused = (): RefusedWrite[] =>
      state.change(() => refusedWrites(state.database.writer, this.#settings.commands), stamp, 'migration');
    state.attempt(() => {
      const before = refused();
      for (const step of steps) this.#run(step, plan.commandFormat, stamp);
      const after = refused();
      const added = after.find(
        ({ why, word }) => !before.some((old) => old.why === why && old.word === word),
      );
      // A table that was merely renamed has brought its problems along.
      if (added !== undefined && after.length > before.length) throw blameFor(added, steps);
    });
  }

  #ownSteps(version: number): RunnableStep[] {
    const { original, current } = this.#settings.steps;
    const steps = this.#commandFormat === 1 ? original : current;
    if (version > steps.length) throw lacksStep(steps.length);
    const from = this.#state.version;
    return steps.slice(from, version).map((step, offset) => ({ ...step, at: from + offset }));
  }

  #runOwn(version: number, stamp?: Stamp): void {
    for (const step of this.#ownSteps(version)) this.#run(step, this.#commandFormat, stamp);
  }

  #run(step: RunnableStep, commandFormat: number, stamp: Stamp | undefined): void {
    const state = this.#state;
    try {
      state.migrate(
        () => synchronous(runStep(step, commandFormat, this.#settings.commands)),
        stamp && deriveStamp(stamp, `step ${state.version + 1}`),
      );
    } catch (error) {
      // The checks at the end of a step, such as that of foreign keys, belong to no statement.
      throw error instanceof CommandRefused ? stepFailed(step, null, error) : error;
    }
  }

  get #state(): OpenState {
    return this.#settings.state();
  }

  /** The survey works on a copy of the facts, because the node also asks for it while the database is being replaced. */
  get #survey(): Survey {
    this.#knownSurvey ??= new Survey(this.#facts, this.#settings);
    return this.#knownSurvey;
  }

  #refresh(): void {
    const { library, version, database } = this.#state;
    const hasJournal = this.#settings.mayHaveJournal && commandFormatIn(library.format) > 1;
    this.#facts = {
      format: library.format,
      version,
      journal: hasJournal ? readJournal(database.writer) : null,
    };
    this.#knownSurvey = null;
  }
}

function lacksStep(at: number): StateMachineFailed {
  return new StateMachineFailed(`this member lacks migration ${at + 1}, whose text is not in the log`, {
    reason: 'unsupported-version',
  });
}
