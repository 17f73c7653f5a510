import { StateMachineFailed } from '../../common/errors.ts';
import type { MigrationHooks, MigrationView, StepActivation } from '../../node/base/migrations.ts';
import type { Stamp } from '../../node/base/state-machine.ts';
import type { ContentPart } from '../../storage/library-format.ts';
import type { SqlConnection } from '../base/connection.ts';
import { commandFormatIn, FORMATS } from '../state/library-state.ts';
import type { OpenState } from '../state/open-state.ts';
import { activationContent, JournalMigrator } from './journal-migrator.ts';
import { PositionalMigrator, type PositionalSettings } from './positional-migrator.ts';
import { flawAmong, type RunnableStep } from './run-step.ts';
import { StepRunner } from './step-runner.ts';
import { storePart } from './steps/journal.ts';
import { pendingUpTo, refusalAmong } from './steps/plans.ts';
import { withoutHistory } from './steps/steps.ts';

export interface MigratorSettings extends PositionalSettings {
  /** The connection that commands get. A step that is a function may prepare statements for them on it. */
  readonly commands: SqlConnection;
  state(): OpenState;
}

/**
 * Passes the node's calls to the class that builds the schema of the open database: `JournalMigrator` if that has a journal,
 * and otherwise `PositionalMigrator`. It chooses the class when a database is opened or restored, and when its journal begins.
 */
export class Migrator implements MigrationHooks {
  #settings: MigratorSettings;
  readonly #runner: StepRunner;
  #current: PositionalMigrator | JournalMigrator;
  /** Stops the replica. It is null unless a node uses these hooks. */
  stopReplica: ((error: unknown) => void) | null = null;

  constructor(settings: MigratorSettings) {
    this.#settings = settings;
    this.#runner = new StepRunner(settings.state, settings.commands);
    this.#current = this.#unopened();
  }

  get commandFormat(): number {
    return this.#current.commandFormat;
  }

  /** Whether the database is empty, and waits for the log to say how its first steps are to run. */
  get isDeferred(): boolean {
    return this.#current.isDeferred;
  }

  /** The highest version in command format 1. */
  get versionMax(): number {
    return Math.max(this.#settings.versionMin, this.#settings.steps.original.length);
  }

  /** The migrator of a database without a journal, or null if the journal has begun. */
  get positional(): PositionalMigrator | null {
    return this.#current instanceof PositionalMigrator ? this.#current : null;
  }

  attach(stop: (error: unknown) => void): void {
    this.stopReplica = stop;
  }

  /** Call it before the database is opened. */
  forgetHistory(): void {
    this.#settings = { ...this.#settings, steps: withoutHistory(this.#settings.steps) };
    this.#settings.remembered.steps = this.#settings.steps;
    this.#current = this.#unopened();
  }

  view(): MigrationView {
    return this.#current.survey.view;
  }

  /** Called whenever a database has been opened, which includes a restored one. */
  onOpened(): void {
    const { library, version } = this.#runner.state;
    const hasJournal = this.#settings.mayHaveJournal && commandFormatIn(library.format) > 1;
    this.#current = hasJournal
      ? JournalMigrator.open(this.#settings, this.#runner)
      : new PositionalMigrator(this.#settings, this.#runner, { format: library.format, version });
  }

  /** @throws StateMachineFailed if a pending step can never succeed, or an applied one was edited. */
  async checkSteps(): Promise<void> {
    await this.#current.refuseEdits();
    const { connect, hasSecondRules, steps } = this.#settings;
    const { expected, version } = this.#current.survey;
    const { pending, plan } = expected;
    const flawIn = (list: readonly RunnableStep[]): Error | null =>
      flawAmong(list, connect, hasSecondRules());
    const refusal = refusalAmong(pending);
    const error =
      refusal === null
        ? plan.obstacle === null && flawIn(pending)
        : new StateMachineFailed(refusal, { reason: 'migrate-failed' });
    if (!error) return;
    // An empty database may belong to a cluster that has applied these files, read the original way.
    const isEmpty = this.isDeferred || (refusal !== null && version <= this.#settings.versionMin);
    const mayBeApplied =
      isEmpty && steps.original.length > 0 && !flawIn(steps.original.map((step, at) => ({ ...step, at })));
    if (!mayBeApplied) throw error;
  }

  /** Tries the steps up to a version, for an activation without content. */
  try(version: number, stamp: Stamp | undefined): void {
    this.#current.try(version, stamp);
  }

  prepare(version: number, stamp: Stamp): Uint8Array {
    const { active, next } = this.#current.survey;
    const outlook = next ?? active;
    const steps = pendingUpTo(outlook, version);
    this.#runner.try(outlook, steps, stamp);
    return this.#settings.mayHaveJournal
      ? activationContent(outlook, steps, this.#settings.steps)
      : new Uint8Array();
  }

  store(part: ContentPart): void {
    this.#runner.state.writeOwn((writer) => storePart(writer, part));
  }

  async activate(activation: StepActivation): Promise<void> {
    const current = this.#current;
    if (current instanceof JournalMigrator) current.activate(activation);
    else if (this.#settings.mayHaveJournal)
      this.#current = JournalMigrator.begin(this.#settings, this.#runner, activation);
    else await current.activate(activation);
  }

  #unopened(): PositionalMigrator {
    return new PositionalMigrator(this.#settings, this.#runner, { format: FORMATS.firstRules, version: 0 });
  }
}
