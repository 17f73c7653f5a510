import { CommandRefused } from '../../../common/errors.ts';
import type { MigrationView, StepActivation } from '../../../node/base/migrations.ts';
import type { Persistence, StateCommit, StoredState } from '../../../node/base/persistence.ts';
import { hooks, type Stamp, type StampHooks } from '../../../node/base/state-machine.ts';
import type { Clock } from '../../../platform/clock.ts';
import { nodeDisk } from '../../../platform/files/node-disk.ts';
import { type Link, pinnedPath } from '../../../platform/files/pinned-directories.ts';
import type { Parent } from '../../../platform/processes.ts';
import { messageOf } from '../../../platform/thrown-value.ts';
import type { Index } from '../../../raft/log/entry.ts';
import type { ContentPart } from '../../../storage/library-format.ts';
import { Sqlite, type SqlitePlatform } from '../../adapter/state-machine.ts';
import { type Connect, type DriverStatement, prepare } from '../../base/driver.ts';
import { listOf } from '../../migrations/steps/folder.ts';
import { labelOf, type StepList } from '../../migrations/steps/steps.ts';
import { WRITER_RESTARTED } from '../../replica/writer-hooks.ts';
import { datesDiffer } from '../../rules/changed-dates.ts';
import { FORMATS } from '../../state/library-state.ts';
import { keepsLock, statementsIn, type Work } from '../commands/commands.ts';
import type { Failure, WireStatement } from '../protocol/protocol.ts';
import { refusal, refusalOfMissingFunction, refusalOfSize, sizeOf } from '../protocol/refusals.ts';
import { failureOf } from '../protocol/run-statements.ts';
import type { Step, StepAnswer } from '../protocol/steps.ts';
import { NoRoom } from '../space/no-room.ts';
import { OwnSpace, type SpaceSettings, type VacuumEvent, type WriterUsage } from '../space/own-space.ts';
import { TrialSpace, type WriteLimits } from '../space/trial-space.ts';
import type { SnapshotProgress } from '../space/wal-space.ts';
import {
  callsDateFunction,
  type FunctionNames,
  functionsCalledBy,
  functionsOf,
  weightOf,
} from './bytecode.ts';
import { DirectAdmission, type Permit } from './direct-admission.ts';
import { unpackError } from './messages.ts';
import { type Engine, type Outcome, runWork } from './run-work.ts';
import { type Grant, ServedTransaction } from './served-transaction.ts';
import { isSmall, returnsStoredValues, SMALL_SQL_LENGTH_MAX, SmallWrites } from './small-writes.ts';
import type { UpcomingWork } from './upcoming-work.ts';

export interface WriterSettings {
  readonly driver: string;
  readonly directory: string;
  /** The link in the directory's path, which may be missing when a writer starts. */
  readonly link?: Link | null | undefined;
  readonly steps: StepList | null;
  /** Whether a node uses the hooks of migrations. */
  readonly isAttached: boolean;
  readonly space: SpaceSettings;
}

export interface WriterPlatform extends SqlitePlatform {
  readonly clock: Clock;
  readonly connect: Connect;
  readonly limited: Parent['limited'];
  readonly acceptDirect: Parent['acceptDirect'];
  stop(error: unknown): void;
  reportVacuum(event: VacuumEvent): Promise<void>;
}

/** The facts that the replica needs without asking. They change only with an activation, or with the whole database. */
export interface WriterStatus {
  readonly view: MigrationView;
  readonly stampMode: StampHooks['mode'];
  readonly environment: string;
  readonly sqliteVersion: string | null;
  /** False until the first activation, which a new cluster makes once all its members have answered. */
  readonly isCreated: boolean;
  readonly version: number;
  readonly lock: string | undefined;
}

export interface TrialSettings {
  readonly limits: WriteLimits;
  /** Maps the functions and the date rules that must not be used to a member that lacks them. */
  readonly lacking: ReadonlyMap<string, string>;
}

export interface TrialSummary {
  readonly usesSeed: boolean;
  /** The small statements of the trial with their weights, or null if it has changed the schema. */
  readonly weights: ReadonlyMap<string, number> | null;
}

export interface CommitReport {
  /** Whether queries must make way for a checkpoint. */
  readonly isBlocked: boolean;
  /** Null unless the WAL is still long, or a `VACUUM` was wanted. */
  readonly usage: WriterUsage | null;
}

/** The only code that writes the database of a `sqlDatabase`. Its methods take and return plain data. */
export class Writer {
  readonly #engine: Engine;
  readonly #persistence: Required<Persistence>;
  readonly #platform: WriterPlatform;
  readonly #steps: StepList | null;
  readonly #transaction: ServedTransaction;
  readonly #admission: DirectAdmission;
  readonly #space: OwnSpace;
  readonly #trialSpace: TrialSpace;
  readonly #snapshots = new Map<number, AsyncIterator<Uint8Array>>();
  readonly #small = new SmallWrites();
  /** The database and the schema to which `#small` belongs. */
  #smallSchema = '';
  #functions: FunctionNames | null = null;
  #storeLock: DriverStatement | null = null;
  #trial: {
    draws: number;
    schemaChanges: number;
    begunAt: number;
    hasEnded: boolean;
    weights: Map<string, number>;
  } | null = null;

  constructor({ directory, link, steps, isAttached, space }: WriterSettings, platform: WriterPlatform) {
    this.#engine = new Sqlite(
      {
        directory,
        migrations: steps === null ? undefined : listOf(steps),
        connect: (path) => platform.connect(pinnedPath(path)),
        rules: 2,
        mayHaveJournal: true,
        apply: (db, body) => body(db),
        query: (db, body) => body(db),
      },
      { ...platform, link },
    );
    if (isAttached) this.#engine.migrator.attach(platform.stop);
    this.#persistence = this.#engine[hooks].persistence as Required<Persistence>;
    this.#platform = platform;
    this.#steps = steps;
    this.#space = new OwnSpace(this.#engine, { ...platform, disk: platform.disk ?? nodeDisk() }, space);
    this.#trialSpace = new TrialSpace(this.#engine, this.#space);
    this.#transaction = new ServedTransaction(this.#engine, platform.clock);
    this.#admission = new DirectAdmission(platform.clock, (...parameters) => this.step(...parameters));
  }

  open(isRestart: boolean): Promise<StoredState | null> {
    return this.#engine.open(isRestart).finally(() => this.#space.measure());
  }

  /** @param isOpen - False if the database is damaged, or has not been opened. */
  status(isOpen: boolean): WriterStatus {
    const { migrator, sqliteVersion, [hooks]: own } = this.#engine;
    const state = isOpen ? this.#engine.state : null;
    const format = state?.library.format;
    return {
      view: migrator.view(),
      stampMode: own.stamps?.mode ?? 'off',
      environment: own.environment?.() ?? '',
      sqliteVersion,
      isCreated: isOpen && format !== FORMATS.firstRules && format !== FORMATS.provisional,
      version: state?.version ?? 0,
      lock: isOpen ? this.#storedLock() : undefined,
    };
  }

  functions(): FunctionNames {
    this.#functions ??= functionsOf(this.#platform.connect);
    return this.#functions;
  }

  storedIndex(): Index {
    const { writer } = this.#engine.state.database;
    return Number(prepare(writer, 'SELECT log_index FROM kontiki_position').get()?.log_index ?? 0);
  }

  // ---- entries

  /** Runs a command. If it is small, the upcoming ones run too for as long as they are, and their outcomes follow. */
  run(
    work: Work,
    upcoming: readonly UpcomingWork[],
  ): { outcomes: Outcome[]; isSchemaChanged: boolean; isLarge: boolean } {
    const { state } = this.#engine;
    const { schemaChanges } = state;
    const outcomes = [this.#entry(() => runWork(this.#engine, work))];
    const mayContinue = upcoming.length > 0 && isSmall(work.sql, 1, this.#weigh);
    for (const next of mayContinue ? upcoming : []) {
      const last = outcomes.at(-1);
      if (Array.isArray(last) && sizeOf(last) > RESULT_AHEAD_BYTES_MAX) break;
      if (!isSmall(next.sql, next.bytes, this.#weigh)) break;
      outcomes.push(runWork(this.#engine, next));
    }
    return {
      outcomes,
      isSchemaChanged: state.schemaChanges !== schemaChanges,
      isLarge: state.database.size.hasSpilled,
    };
  }

  /** Marks the end of an entry. @param lock - The queue of the write lock, if it has changed. */
  stage(commit: StateCommit, lock: string | undefined): void {
    this.#space.assertCheckpointFits();
    if (lock !== undefined) {
      this.#engine.state.writeOwn((writer) => {
        if (this.#storeLock === null)
          writer.exec(
            'CREATE TABLE IF NOT EXISTS kontiki_lock (id INTEGER PRIMARY KEY, queue TEXT NOT NULL)',
          );
        this.#storeLock ??= prepare(writer, 'REPLACE INTO kontiki_lock VALUES (1, ?)');
        this.#storeLock.run(lock);
      });
    }
    this.#engine.state.stage(commit);
  }

  /** Commits the staged entries. */
  async commit(forcesCheckpoint: boolean): Promise<CommitReport> {
    const { state } = this.#engine;
    const { database } = state;
    await state.commit(null);
    if (forcesCheckpoint) await database.forceCheckpoint();
    const { wantsVacuum } = this.#space;
    if (wantsVacuum) await this.#space.vacuumIfNeeded();
    return {
      isBlocked: database.isBlocked,
      usage: database.size.isWalLong || wantsVacuum ? await this.#space.measure() : null,
    };
  }

  /** Undoes all that is not committed. */
  abandon(): void {
    const { state } = this.#engine;
    this.#storeLock = null;
    state.abandon();
    if (state.schemaChanges !== this.#trial?.schemaChanges) this.#small.clear();
  }

  // ---- migrations

  store(part: ContentPart): void {
    this.#engine.migrator.store(part);
  }

  activate(activation: StepActivation): Promise<void> {
    return this.#entry(() => this.#engine.migrator.activate(activation));
  }

  onActivated(activation: Pick<StepActivation, 'from' | 'to' | 'stamp'>): Promise<void> | undefined {
    return this.#entry(() => this.#engine.migrator.positional?.onActivated(activation));
  }

  migrateTo(version: number, stamp: Stamp | undefined): void {
    this.#entry(() => this.#engine.migrator.positional?.migrateTo(version, stamp));
  }

  tryMigrate(version: number, stamp: Stamp | undefined, settings: TrialSettings): void {
    this.#tryMigration(version, settings, () => this.#engine.migrator.try(version, stamp));
  }

  prepare(version: number, stamp: Stamp, settings: TrialSettings): Uint8Array {
    return this.#tryMigration(version, settings, () => this.#engine.migrator.prepare(version, stamp));
  }

  // ---- work that is always undone

  /**
   * Runs a command after the earlier ones of the same trial. Returns why it must not be committed, or null.
   *
   * @param startBeforeMs - If the trial has run for this long, it ends before this command, and 'late' is returned.
   */
  try(
    work: Work,
    { limits, lacking }: TrialSettings,
    startBeforeMs: number,
  ): Failure | 'late' | null | Promise<Failure> {
    const now = this.#platform.clock.now();
    const { state } = this.#engine;
    if (this.#trial === null) state.committed();
    this.#trial ??= {
      draws: state.draws,
      schemaChanges: state.schemaChanges,
      begunAt: now,
      hasEnded: false,
      weights: new Map(),
    };
    const trial = this.#trial;
    trial.hasEnded ||= now - trial.begunAt >= startBeforeMs;
    if (trial.hasEnded) return 'late';
    const texts = [...new Set(statementsIn(work.sql).map(([text]) => text))];
    let error: unknown;
    const failure = this.#platform.limited(limits, () => {
      const found =
        this.#whyLacking(texts, lacking) ??
        this.#whyHarmful(work, texts, { limits, lacking }, (thrown) => {
          error = thrown;
        });
      for (const text of found === null ? texts.slice(0, WEIGHED_MAX) : []) {
        const weight = this.#weightWithoutTrial(text, lacking);
        if (weight !== null) trial.weights.set(text, weight);
      }
      return found;
    });
    state.endEntry();
    trial.hasEnded = failure !== null;
    // A snapshot that ends before `endTrial` must not find the local error of this command.
    if (failure === null) return null;
    state.abandon();
    return this.quotaBehind(error).then((quota) => quota?.failure ?? failure);
  }

  endTrial(): TrialSummary {
    const [trial, { draws, schemaChanges }] = [this.#trial, this.#engine.state];
    this.abandon();
    this.#trial = null;
    return {
      usesSeed: draws !== trial?.draws,
      weights: schemaChanges === trial?.schemaChanges ? trial.weights : null,
    };
  }

  step(step: Step, granted: Grant, limits: WriteLimits): StepAnswer {
    if (step.writes !== null && step.position > 0) {
      // The resent writes have each had the limits to themselves. If their replay used up those of the step's
      // statement, that statement would get the blame.
      const timeMs = Math.max(limits.timeMs, limits.rebuildMs ?? 0);
      const written = step.writes.map(([statement]) => statement);
      this.#speculating(written, { ...limits, timeMs }, () => this.#transaction.resume(step, granted));
      return this.step({ ...step, writes: null }, granted, limits);
    }
    const statements = step.statement === null ? [] : [step.statement, ...(step.following ?? [])];
    return this.#speculating(statements, limits, () =>
      this.#transaction.step(step, granted, limits.resultWeightMax),
    );
  }

  acceptDirect(): Promise<string | null> {
    return this.#platform.acceptDirect(this.#admission.reply);
  }

  /** Runs the steps that bypass the replica, until the replica makes another call. See `DirectAdmission`. */
  serveDirect(permit: Permit): Promise<void> {
    return this.#admission.open(permit);
  }

  endDirect(): void {
    this.#admission.close();
  }

  // ---- the database as a whole

  measure(settings?: SpaceSettings): Promise<WriterUsage | null> {
    return this.#space.review(settings);
  }

  quotaBehind(error: unknown): Promise<NoRoom | null> {
    return this.#space.quotaBehind(error);
  }

  beginSnapshot(id: number): SnapshotProgress {
    this.#snapshots.set(id, this.#engine.snapshot()[Symbol.asyncIterator]());
    const { databaseBytes } = this.#engine.state.database.size;
    return { remainingBytes: databaseBytes, awaitsVacuum: this.#space.awaitsVacuum };
  }

  nextChunk(id: number): Promise<IteratorResult<Uint8Array>> {
    const chunks = this.#snapshots.get(id);
    if (chunks === undefined)
      throw Object.assign(new Error('the SQL writer was restarted during the snapshot'), {
        code: WRITER_RESTARTED,
      });
    return chunks.next();
  }

  async endSnapshot(id: number): Promise<void> {
    await this.#snapshots.get(id)?.return?.();
    this.#snapshots.delete(id);
  }

  async digest(): Promise<string> {
    return (await this.#engine[hooks].digest?.()) as string;
  }

  async sync(): Promise<void> {
    await this.#persistence.sync();
  }

  /** Called when a query process has reported that the database is corrupt. */
  suspectDamage(message: string): void {
    this.#engine.state.onReadError(Object.assign(new Error(message), { errcode: 11 }));
  }

  install(state: StateCommit, walBytes: number | undefined): Promise<void> {
    this.#storeLock = null;
    return this.#engine.install(state, walBytes).finally(() => this.#space.measure());
  }

  async empty(how: 'discard' | 'quarantine'): Promise<unknown> {
    this.#storeLock = null;
    return this.#persistence[how]();
  }

  async close(): Promise<void> {
    await this.#persistence.close();
  }

  #entry<T>(work: () => T): T {
    return this.#snapshots.size === 0 ? work() : this.#space.besideSnapshot(work);
  }

  #speculating<T>(statements: readonly WireStatement[], limits: WriteLimits, work: () => T): T {
    const texts = statements.map(([text]) => text);
    return this.#platform.limited(limits, () =>
      this.#trialSpace.within(limits.room, { kind: 'statement', texts }, work),
    );
  }

  readonly #weigh = (sql: string): number | null => {
    const { state, generation } = this.#engine;
    // Without foreign keys, the bytecode lacks their checks and cascades.
    if (sql.length > SMALL_SQL_LENGTH_MAX || state.areKeysOff) return null;
    const schema = `${generation} ${state.schemaChanges}`;
    if (schema !== this.#smallSchema) this.#small.clear();
    this.#smallSchema = schema;
    if (this.#small.get(sql) === undefined)
      this.#small.set(sql, weightOf(state.database.writer, sql, this.functions().own));
    return this.#small.get(sql) ?? null;
  };

  /** Returns null if the statement needs a trial each time, because its next values could be harmful. */
  #weightWithoutTrial(sql: string, lacking: TrialSettings['lacking']): number | null {
    const weight = returnsStoredValues(sql) ? null : this.#weigh(sql);
    if (weight === null || !datesDiffer(lacking)) return weight;
    return callsDateFunction(this.#engine.state.database.writer, sql) ? null : weight;
  }

  #whyHarmful(
    work: Work,
    texts: readonly string[],
    { limits: { room, resultWeightMax }, lacking }: TrialSettings,
    onError: (error: unknown) => void,
  ): Failure | null {
    try {
      const { drops, changedDates } = this.#engine.state;
      let missing: Failure | null = null;
      const run = (): Outcome =>
        runWork(this.#engine, work, (failure) => {
          missing ??= refusalOfMissingFunction(failure);
        });
      const outcome = this.#trialSpace.within(room, { kind: 'command', texts }, () =>
        changedDates.refuseIn(lacking, () => drops.refuseIn(run)),
      );
      // A transaction that has caught the failure of this statement is refused too, because `OR FAIL` keeps some rows.
      if (changedDates.refusal !== null)
        return {
          ...(!Array.isArray(outcome) && failureOf(unpackError(outcome))),
          ...refusal('ERROR', changedDates.refusal),
        };
      // The rest of the trial would run the successors of a failed commit, which the replicas will not do.
      if (!Array.isArray(outcome) && keepsLock(work.sql)) return missing ?? failureOf(unpackError(outcome));
      return missing ?? (Array.isArray(outcome) ? refusalOfSize(outcome, resultWeightMax) : null);
    } catch (error) {
      if (error instanceof NoRoom) return error.failure;
      if (error instanceof CommandRefused) return refusal('ERROR', error.message);
      onError(error);
      return refusal('ERROR', `the write would stop the replicas: ${messageOf(error)}`);
    }
  }

  #whyLacking(scripts: readonly string[], overloads: TrialSettings['lacking']): Failure | null {
    if (overloads.size === 0) return null;
    // A call's arguments are not counted, so a member that lacks one overload counts as lacking the function.
    const lacking = new Map([...overloads].map(([name, member]) => [name.replace(/\/-?\d+$/, ''), member]));
    const { writer } = this.#engine.state.database;
    const name = scripts
      .flatMap((script) => functionsCalledBy(writer, script))
      .find((one) => lacking.has(one));
    if (name === undefined) return null;
    return refusal(
      'ERROR',
      `${lacking.get(name)} has not reported the function ${name}(): deploy it on every member first`,
    );
  }

  #tryMigration<T>(version: number, { limits, lacking }: TrialSettings, trial: () => T): T {
    const { applied, pending } = this.#engine.migrator.view().status;
    const names = new Set(pending.slice(0, Math.max(0, version - applied.length)).map(({ name }) => name));
    const steps = this.#steps?.current.filter((step, at) => names.has(labelOf(step, at))) ?? [];
    const failure = this.#whyLacking(
      steps.flatMap(({ body }) => (typeof body === 'string' ? body : [])),
      lacking,
    );
    if (failure !== null) throw new Error(failure.message);
    const checked = (): T => this.#withSharedDates(lacking, trial);
    this.#platform.limited(limits, () => this.#trialSpace.estimate(limits.room, checked));
    return this.#platform.limited(limits, () =>
      this.#trialSpace.within(limits.room, { kind: 'migration' }, checked),
    );
  }

  /** The code `SQLITE_BUSY` makes the leader repeat the trial, which passes once the members are updated. */
  #withSharedDates<T>(lacking: TrialSettings['lacking'], trial: () => T): T {
    const { changedDates } = this.#engine.state;
    try {
      return changedDates.refuseIn(lacking, trial);
    } catch (error) {
      const message = messageOf(error);
      if (changedDates.refusal === null || !message.includes(changedDates.refusal)) throw error;
      throw Object.assign(new Error(message), { code: 'SQLITE_BUSY' });
    }
  }

  #storedLock(): string | undefined {
    const { writer } = this.#engine.state.database;
    const exists = prepare(writer, "SELECT 1 FROM sqlite_schema WHERE name = 'kontiki_lock'").get();
    return exists && (prepare(writer, 'SELECT queue FROM kontiki_lock').get()?.queue as string | undefined);
  }
}

/** A command with more different statements than this has its values in their text, and is never sent again. */
const WEIGHED_MAX = 32;
/** No command runs ahead after a larger result, because all outcomes travel in one message. */
const RESULT_AHEAD_BYTES_MAX = 64 * 1024;
