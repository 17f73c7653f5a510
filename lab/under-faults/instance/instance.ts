import { types } from 'node:util';
import { asRefusal } from '../../../src/common/apply-outcome.ts';
import { copyPlain } from '../../../src/common/plain-copy.ts';
import { hooks, type RestoreMeta } from '../../../src/node/base/state-machine.ts';
import type { TimerRefused } from '../../../src/node/base/timed-hooks.ts';
import { isPromiseLike } from '../../../src/platform/promise-like.ts';
import type { Position } from '../../../src/raft/log/entry.ts';
import type { Activation, Stamp } from '../../../src/storage/library-format.ts';
import type { TimeRecord } from '../../../src/storage/time-record.ts';
import { atSiteOf } from '../../sandbox/call-site.ts';
import { type CapturedTimer, type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { randomFraction } from '../../sandbox/randomness.ts';
import { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import { resolveCall, SKIPPED } from '../calls/drawn-call.ts';
import type { Outcome } from '../cluster/calls.ts';
import { type CommittedCall, timeAfter } from '../committed.ts';
import { type DirectoryImage, emptyImage } from '../disk/directory-image.ts';
import { FaultFound, fail } from '../fault.ts';
import { type LateTimer, laterOf } from '../timers/late-timer.ts';
import { datesOf, delaysOf } from '../timers/pending-timers.ts';
import { stepsBetweenTimers } from '../timers/timer-stops.ts';
import type { CreatedMachine } from './created-machine.ts';
import { type OnDate, watchedStamp } from './handler-date.ts';
import { printBriefly } from './print.ts';
import { QueryDriver } from './query-driver.ts';
import { settled } from './settle.ts';
import { beginSnapshot, piecesOf } from './snapshot-chunks.ts';
import { StampDriver, standaloneStamp } from './stamp-driver.ts';
import { StoreDriver, type Stored } from './store-driver.ts';
import type { Code, Subject } from './subject.ts';
import { type Tables, TimedDriver } from './timed-driver.ts';
import { internalsOf, type UntypedStateMachine, versionsOf } from './untyped-machine.ts';
import { InstanceUses } from './uses.ts';

/** The part of a state that Kontiki would keep in its records, and load after a restart. */
export interface Checkpoint {
  /** The number of commands so far. */
  readonly count: number;
  readonly index: number;
  readonly version: number;
  readonly tables: Tables;
  readonly isStamped: boolean;
  /** The number of indexes that the stops at timers have used. */
  readonly stops: number;
}

/** The starting version of an instance that has applied no entry, not even an activation. */
export const BLANK = 0;

interface Start {
  readonly code?: Code;
  readonly version?: number;
  readonly image?: DirectoryImage;
  /** Whether the cluster begins with stamps, if the state machine supports them. Default: true. */
  readonly hasStamps?: boolean;
  /** Called before each timer fires. */
  readonly onTimer?: (name: string) => void;
  /** Called when a replayed handler of a definition reads its stamp. */
  readonly onDate?: OnDate;
}

/**
 * One instance of the user's state machine, run without a cluster, with its own simulated clock and random
 * numbers.
 */
export class Instance {
  readonly machine: UntypedStateMachine;
  readonly code: Code;
  readonly queries: QueryDriver;
  /** Settles once the new instance is open, and has migrated to its starting version. */
  readonly ready: Promise<void>;
  /** The state that a persistent state machine found in its directory. */
  stored: Stored = { kind: 'empty' };
  /** While false, a persistent state machine commits after every command. */
  defersCommits = false;
  /** Whether the instance also applies the writes of the other code. */
  sharesLog = false;
  /** Returns the date of the leader that runs handlers on this state, if they replicate writes. */
  leaderDateMs: (() => number) | null = null;
  /** See `DatedMachine`. */
  lateTimer: LateTimer | null = null;
  /** Whether the current step of time has passed the deadline of a timer. */
  isStepLate = false;
  /** The number of further time records that the stops at timers have needed. */
  #stops = 0;
  /** The circumstances that the last command had in a cluster. */
  #repeated: CommittedCall | undefined;
  readonly #onDate: OnDate;
  #version: number;
  readonly #created: CreatedMachine;
  readonly #store: StoreDriver | null;
  readonly #subject: Subject;
  readonly #environment: Environment;
  readonly #timed: TimedDriver;
  #index: number;
  /** The version of the log, which can be lower than that of a new state. */
  #activeVersion = 1;
  /** The last entry, if it has not been committed. */
  #uncommitted: Position | null = null;
  readonly #startsWithStamps: boolean;
  readonly stamps: StampDriver;
  readonly uses: InstanceUses;
  /**
   * The timers that the state machine's `apply` has set. They are captured instead of scheduled, so that the
   * test can run them and check that they do not change the state.
   */
  readonly timers: CapturedTimer[] = [];
  /** True if the last `restore` had read its snapshot to the end by the time it finished. */
  hasReadAll = false;

  /**
   * Creates an instance of the state machine under test (`subject`).
   *
   * @param number - Selects the clock and random seed. Instances with different numbers see different times
   *   and random values.
   * @param start - The code and the version to begin with. Default: the new code at its latest version. With an
   *   `image` of a directory, a persistent state machine is only opened, and `resume` continues from there.
   */
  constructor(subject: Subject, number: number, start: Start = {}) {
    const random = SimulatedRandom.fromSeed(number).stream('life');
    // Set the instances' clocks years apart, some in the past and some in the future. Code that compares the
    // clock with a fixed date, such as an expiry, then gives different results on two instances and is
    // detected.
    let nowMs = NEW_YEAR_2026 + (number % 2 === 0 ? number : -number) * YEARS_MS;
    this.uses = new InstanceUses(start.code === 'previous' ? null : subject.uses, () => subject.hasFiles);
    this.#startsWithStamps = start.hasStamps ?? true;
    this.#environment = {
      now: () => (nowMs += 1 + number),
      random: () => randomFraction(random),
      omitsStacks: subject.omitsStacks,
      onUse: (use) => this.uses.note(use),
      // The I/O of a persistent state machine may need its timers.
      captureTimers: () =>
        this.uses.phase !== 'setup' && this.#store === null ? (timer) => this.timers.push(timer) : null,
    };
    this.#subject = subject;
    this.stamps = new StampDriver((index) => this.#stampAt(index), { isLazy: subject.isDefined });
    this.#onDate = (dateMs) => {
      subject.onSimulatedDate();
      start.onDate?.(dateMs);
    };
    this.code = start.code ?? 'new';
    this.#created = subject.make(this.#environment, this.code, start.image ?? emptyImage);
    this.machine = this.#created.machine;
    this.queries = new QueryDriver(subject, this.#created, this.#environment);
    const persistence = this.machine[hooks]?.persistence;
    this.#store = persistence === undefined ? null : new StoreDriver(persistence, this.#environment);
    this.#index = subject.startIndex;
    this.#timed = new TimedDriver(this.machine, !subject.hasModel, ({ index, term }) => ({
      index: this.#shownIndex(index),
      term,
      ...this.#versionMeta[0],
      ...this.#withWatchedStamp(this.#nextStamp(index)),
    }));
    this.#timed.onTimer = start.onTimer;
    const { min, max } = versionsOf(this.machine);
    this.#version = min;
    this.ready = this.#open(start.version ?? max, start.image !== undefined);
    this.#created.opening = this.ready;
    // The first call reports a failure.
    this.ready.catch(() => {});
  }

  /** Each stop has its own index, as it would in a log. A persistent state machine may compare the index with its position. */
  #shownIndex(index: number): number {
    return this.#store === null ? (this.#repeated?.index ?? index) + this.#stops : index;
  }

  /** With stops, a definition's date follows the time of its timers. Otherwise they would be days early or late by that date. */
  #stampAt(index: number): Stamp {
    const stamp = standaloneStamp(index);
    if (!(this.#subject.isDefined && this.#subject.stopsAtTimers)) return stamp;
    return { ...stamp, time: NEW_YEAR_2026 + this.timedTables.timers.timeMs + index };
  }

  #nextStamp(index: number): Stamp | undefined {
    const { stamp } = this.stamps.next(index);
    const seed = this.#repeated?.stamp?.seed;
    return stamp === undefined || seed === undefined ? stamp : { time: stamp.time, seed };
  }

  #withWatchedStamp(stamp: Stamp | undefined): { readonly stamp?: Stamp } {
    if (stamp === undefined) return {};
    return { stamp: this.#subject.isDefined ? watchedStamp(stamp, this.#onDate) : stamp };
  }

  /** See `DatedMachine`. In a changeover, the rows can hold the dates of both clocks. */
  get dateMs(): number | null {
    const leaderMs = this.leaderDateMs?.() ?? null;
    if (!this.#subject.hasSimulatedDates) return leaderMs;
    return Math.max(this.#stampAt(this.#index).time, leaderMs ?? 0);
  }

  async #open(version: number, isRestart: boolean): Promise<void> {
    if (this.#store !== null) {
      this.stored = await this.#store.open();
      if (isRestart) return;
      if (this.stored.kind !== 'empty') {
        const what =
          'error' in this.stored ? `threw ${this.stored.error}` : 'returned a position instead of null';
        fail('persistence', `in an empty directory, persistence.open() ${what}`);
      }
    }
    if (version !== BLANK) await this.#activateStandalone(version);
  }

  get hasSnapshots(): boolean {
    return this.machine.snapshot !== undefined && this.machine.restore !== undefined;
  }

  /** Whether this is the new code at its latest version. */
  get isLatest(): boolean {
    return this.code === 'new' && this.#version === this.#subject.versions.after;
  }

  get context(): string {
    return this.#subject.contextOf(this.code, this.#version);
  }

  get store(): StoreDriver {
    if (this.#store === null) throw new Error('the state machine is not persistent');
    return this.#store;
  }

  get directory(): string {
    if (this.#created.directory === null) throw new Error('the state machine has no directory');
    return this.#created.directory;
  }

  /** The pending timers and the latest events, as text. */
  get timedState(): ReadonlyMap<string, string> {
    return this.#timed.describe();
  }

  get timedTables(): TimedDriver['tables'] {
    return this.#timed.tables;
  }

  get refusedTimers(): readonly TimerRefused[] {
    return this.#timed.refused;
  }

  /** Refuses these timers without calling the state machine. */
  skipTimers(timers: readonly TimerRefused[]): void {
    this.#timed.skipped = timers;
  }

  get #position(): Position {
    return { index: this.#index, term: 1 };
  }

  checkpoint(): Checkpoint {
    const index = this.#index;
    return {
      count: index - this.#subject.startIndex,
      index,
      version: this.#version,
      tables: this.#timed.freeze(),
      isStamped: this.stamps.isActive,
      stops: this.#stops,
    };
  }

  resume({ index, version, tables, isStamped, stops }: Checkpoint): void {
    this.#stops = stops;
    this.stamps.resume(isStamped);
    this.#activeVersion = version;
    this.#index = index;
    this.#version = version;
    this.#timed.load(tables);
  }

  async commit(position = this.#position): Promise<void> {
    this.#uncommitted = null;
    await this.#store?.commit(position);
  }

  /** @throws FaultFound if `persistence.close()` fails. */
  async close(): Promise<void> {
    await this.#created.close().catch((error: unknown) => {
      if (error instanceof FaultFound) throw error;
      fail('persistence', `persistence.close() threw ${String(error)}`);
    });
  }

  /** Frees the instance's files now, instead of at the end of the test case. */
  release(): Promise<void> {
    return this.#subject.release(this.#created);
  }

  /** Calls the user's code with this instance's clock and randomness, and waits for its outcome. */
  #call<T>(name: string, call: () => T | PromiseLike<T>): Promise<T> {
    return settled(withEnvironment(this.#environment, call), name, this.#store !== null);
  }

  /**
   * Activates a version after the last command of a standalone run.
   *
   * @throws FaultFound if `migrate` throws.
   */
  async migrateTo(version: number): Promise<void> {
    await this.ready;
    await this.#activateStandalone(version);
  }

  /** Applies an activation from a real log. */
  async activate({ stateMachine, stamped, stamp, manifest }: Activation, position: Position): Promise<void> {
    await this.ready;
    this.stamps.isActive ||= stamped === true;
    if (stamp !== undefined) this.stamps.follow(stamp);
    await this.#migrate(
      Math.max(stateMachine, this.#activeVersion),
      position,
      stamp ?? this.stamps.next(position.index).stamp,
      manifest,
    );
  }

  async #activateStandalone(version: number): Promise<void> {
    const stamp = this.#stampFor(version);
    if (version <= this.#activeVersion && this.stamps.isActive) return;
    this.stamps.isActive = stamp !== undefined;
    const { replayedManifest, versions } = this.#subject;
    const replayed = version === versions.before ? replayedManifest : null;
    await this.#migrate(
      version,
      this.#position,
      stamp,
      replayed ?? internalsOf(this.machine)?.manifestOf(version),
    );
  }

  /** A cluster that began without stamps gets them with its next version, if they are required. */
  #stampFor(version: number): Stamp | undefined {
    const mode = this.machine[hooks]?.stamps?.mode ?? 'off';
    const isWanted = this.#startsWithStamps
      ? mode !== 'off'
      : mode === 'required' && version > this.#subject.versions.before;
    return isWanted || this.stamps.isActive ? this.#stampAt(this.#index) : undefined;
  }

  /** Calls `tryMigrate` as a leader does, and returns what it threw as text, or null if it succeeded. */
  async tryMigrationTo(to: number): Promise<string | null> {
    await this.ready;
    const stamp = this.#stampFor(to);
    const migration = {
      from: this.#version,
      to,
      ...this.#position,
      ...(stamp && { stamp }),
      isTrial: true,
    } as const;
    try {
      await this.#call('tryMigrate()', () => this.machine[hooks]?.tryMigrate?.(migration));
      return null;
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      return String(error);
    }
  }

  async #migrate(
    version: number,
    position: Position,
    stamp: Stamp | undefined,
    manifest?: string,
  ): Promise<void> {
    const given = this.machine[hooks];
    const storeManifest = internalsOf(this.machine)?.prepare(version, manifest, position.index);
    const from = this.#activeVersion;
    this.#activeVersion = version;
    if (stamp !== undefined)
      await this.#migrationStep('stamps.activated()', () =>
        given?.stamps?.activated?.({ from, to: version, ...position, stamp }),
      );
    else if (this.#version >= version) return;
    for (; this.#version < version; this.#version += 1) {
      const migration = {
        from: this.#version,
        to: this.#version + 1,
        ...position,
        ...this.#withWatchedStamp(stamp),
      };
      await this.#migrationStep(`migrate() from version ${migration.from} to ${migration.to}`, () =>
        given?.migrate?.(migration),
      );
    }
    storeManifest?.();
    await this.commit(position);
  }

  async #migrationStep(name: string, step: () => void | Promise<void>): Promise<void> {
    this.uses.phase = 'migrate';
    try {
      await this.#call(name, step);
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      fail('migration', `${name} threw ${String(error)}${atSiteOf(error)}`);
    } finally {
      this.uses.phase = 'setup';
    }
  }

  /**
   * Returns the result of the `digest()` hook, or null if there is none.
   *
   * @throws FaultFound if the hook fails.
   */
  async digest(): Promise<Buffer | null> {
    await this.ready;
    const given = this.machine[hooks];
    if (given?.digest === undefined) return null;
    let digest: unknown;
    try {
      digest = await this.#call('digest()', () => given.digest?.());
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      fail('digest', `digest() threw ${String(error)}`);
    }
    if (typeof digest === 'string' || types.isUint8Array(digest)) return Buffer.from(digest);
    return fail('digest', `digest() returned ${printBriefly(digest)}`);
  }

  /** As on a replica, only a state machine that declares versions receives the active one. */
  get #versionMeta(): [] | [{ readonly version: number }] {
    return this.machine[hooks]?.versions === undefined ? [] : [{ version: this.#version }];
  }

  /**
   * Advances the log index without applying a command, so that when a test leaves a command out, the later
   * commands keep their original indexes.
   */
  skip(): void {
    this.#timed.startIfUsed(this.#version);
    this.#index += 1;
  }

  /**
   * Applies an encoded command.
   *
   * @param position - The command's position in a real log. Without it, the command gets the index after the last
   *   one, and time passes after it unless it is refused.
   * @throws FaultFound, or any error from `apply` other than `CommandRefused`.
   */
  async apply(bytes: Uint8Array, position?: Position): Promise<Outcome> {
    await this.ready;
    if (position === undefined) this.#timed.startIfUsed(this.#version);
    const meta = position ?? { index: this.#index + 1, term: 1 };
    this.#index = meta.index;
    if (this.#store !== null && this.#uncommitted !== null) await this.#store.stage(this.#uncommitted);
    this.#uncommitted = meta;
    const { codec, committed, startIndex } = this.#subject;
    const count = meta.index - startIndex;
    this.#repeated = position === undefined ? committed?.calls[count - 1] : undefined;
    if (this.#repeated !== undefined) this.#stops = 0;
    const outcome = await this.#applyCommand(codec.decode(Buffer.from(bytes)), meta);
    const record =
      position === undefined && (outcome.kind === 'result' || committed !== null)
        ? this.#timed.recordAfter(meta.index, committed ? timeAfter(committed, count) : undefined)
        : null;
    if (record !== null) await this.#passTime(meta, record);
    if (this.#store !== null && !this.defersCommits) await this.commit(meta);
    return outcome;
  }

  async #passTime(position: Position, { elapsedMs, settings }: TimeRecord): Promise<void> {
    let isFirst = true;
    for (const stepMs of this.stepsOf(elapsedMs)) {
      if (!isFirst) this.#stops += 1;
      isFirst = false;
      await this.#advance(position, { elapsedMs: stepMs, settings });
    }
  }

  /** Divides a time of a standalone run into the steps of its time records. */
  stepsOf(elapsedMs: number, wallMs?: () => number): Iterable<number> {
    if (!this.#subject.stopsAtTimers) return [elapsedMs];
    return stepsBetweenTimers(elapsedMs, {
      deadlinesWithin: (withinMs) => {
        this.isStepLate = false;
        const dates = wallMs === undefined ? [] : datesOf(this.machine, wallMs(), withinMs);
        return [...delaysOf(this.timedTables.timers, withinMs), ...dates];
      },
      onLate: (timer) => {
        this.isStepLate = true;
        this.lateTimer = laterOf(this.lateTimer, timer);
      },
    });
  }

  async #applyCommand(command: unknown, position: Position): Promise<Outcome> {
    this.uses.phase = 'apply';
    try {
      const outcome = withEnvironment(this.#environment, () => this.#timed.apply(command, position));
      // Printing a command costs more than applying it, and only a call that waits needs its name.
      const value = isPromiseLike(outcome)
        ? await this.#call(`apply(${printBriefly(command)})`, () => outcome)
        : outcome;
      return { kind: 'result', text: this.#subject.textOf(value), value: copyPlain(value) };
    } catch (error) {
      const refusal = asRefusal(error);
      if (refusal === null) throw error;
      return { kind: 'refusal', text: this.#subject.textOf(refusal), value: copyPlain(refusal.details) };
    } finally {
      if (this.#repeated !== undefined) this.#repeated = { ...this.#repeated, stamp: undefined };
      this.uses.phase = 'setup';
    }
  }

  /**
   * Advances the log's time, and calls the hooks that are due.
   *
   * @throws FaultFound if a hook throws.
   */
  async applyTimeRecord(position: Position, record: TimeRecord): Promise<void> {
    await this.ready;
    await this.#advance(position, record);
    if (!this.defersCommits) await this.commit(position);
  }

  async #advance(position: Position, record: TimeRecord): Promise<void> {
    this.uses.phase = 'apply';
    try {
      await this.#call('timers.fire() or clusterChanged()', () => this.#timed.applyRecord(position, record));
    } finally {
      this.uses.phase = 'setup';
    }
  }

  /**
   * Like `apply`, but an unexpected error thrown by the state machine is returned as a `refusal` outcome
   * instead of being rethrown.
   *
   * @throws FaultFound if the state machine waits for real I/O or timers.
   */
  async attempt(bytes: Uint8Array): Promise<Outcome> {
    try {
      return await this.apply(bytes);
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      return { kind: 'refusal', text: `the error ${String(error)}`, value: null };
    }
  }

  /** Resolves a drawn call against the current state. See `resolveCall`. */
  resolve(drawn: unknown): unknown {
    const { outlivesOldCallers, onSimulatedDate } = this.#subject;
    const logsWrites = internalsOf(this.machine)?.evaluation?.isActive() === true;
    return resolveCall(drawn, {
      machine: this.machine,
      dateMs: (logsWrites ? this.leaderDateMs?.() : undefined) ?? this.#stampAt(this.#index + 1).time,
      onDateRead: logsWrites ? () => {} : onSimulatedDate,
      mayHaveOldRows: !this.isLatest || this.sharesLog,
      hasOldCallers: !(this.isLatest && outlivesOldCallers),
    });
  }

  /** @throws FaultFound if the query throws an error that cannot be intended. */
  async query(drawn: unknown): Promise<Outcome> {
    await this.ready;
    const query = this.#subject.isDefined ? await this.resolve(drawn) : drawn;
    if (query === SKIPPED) return { kind: 'refusal', text: 'no call', value: null };
    const outcome = await this.queries.ask(query);
    this.#judge(query, outcome);
    return outcome.kind === 'result' ? { ...outcome, value: copyPlain(outcome.value) } : outcome;
  }

  /** Like `query`, for the queries of a definition whose answers are not compared. */
  async tryQueries(queries: readonly unknown[]): Promise<void> {
    for (const drawn of queries) {
      const query = await this.resolve(drawn);
      if (query !== SKIPPED) this.#judge(query, this.queries.askUnprinted(query));
    }
  }

  #judge(query: unknown, outcome: Outcome): void {
    const fault = this.#subject.queryErrors?.judge(query, outcome, this);
    if (fault) throw new FaultFound(fault);
  }

  /**
   * Calls the state machine's `snapshot` now, and returns a function that reads the snapshot's content later.
   */
  snapshot(): () => Promise<Buffer> {
    const read = beginSnapshot(this.machine, this.#environment);
    const checkpoint = this.checkpoint();
    return async () => {
      const content = await (this.#store === null ? read() : settled(read(), 'snapshot()', true));
      checkpointsOfSnapshots.set(content, checkpoint);
      return content;
    };
  }

  /**
   * Passes a snapshot's content to the state machine's `restore`.
   *
   * @param count - The number of commands that the snapshot reflects.
   * @param version - The version of the snapshot. As on a replica, `migrate` does not run.
   */
  async restore(content: Uint8Array, count: number, onError = failRestore, version?: number): Promise<void> {
    await this.ready;
    const index = this.#subject.startIndex + count;
    const {
      tables = [],
      isStamped = this.stamps.isActive,
      stops = 0,
    } = checkpointsOfSnapshots.get(content) ?? {};
    this.resume({
      count,
      index,
      version: version ?? this.#version,
      tables,
      isStamped,
      stops,
    });
    let isRead = false;
    const pieces = piecesOf(content, this.#store !== null, () => {
      isRead = true;
    });
    try {
      // Record whether the whole snapshot was read at the moment when the user's `restore` resolves. If
      // `restore` forgot to await its reading, that reading could finish before this method resumes and hide
      // the bug.
      await this.#call('restore()', async () => {
        await this.machine.restore?.(pieces, ...this.#restoreMeta(index));
        this.hasReadAll = isRead;
      });
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      onError(String(error));
    }
  }

  /** Calls `restore` with chunks that throw at their end, as those of a snapshot with a wrong checksum do. */
  async restoreCorrupt(content: Uint8Array, count: number): Promise<void> {
    const pieces = piecesOf(content, this.#store !== null, () => {
      throw new Error('the snapshot is corrupt');
    });
    const meta = this.#restoreMeta(this.#subject.startIndex + count);
    await this.#call('restore()', async () => this.machine.restore?.(pieces, ...meta)).catch(
      (error: unknown) => {
        if (error instanceof FaultFound) throw error;
      },
    );
  }

  #restoreMeta(index: number): [] | [RestoreMeta] {
    if (this.#store === null) return this.#versionMeta;
    return [{ version: this.#version, ...this.#store.beforeRestore({ index, term: 1 }) }];
  }
}

/** The timers, events and stamps that belong to the content of a snapshot. */
const checkpointsOfSnapshots = new WeakMap<Uint8Array, Checkpoint>();

function failRestore(error: string): never {
  fail('snapshot-forgets', `restore() cannot read what snapshot() wrote: ${error}`);
}

export const NEW_YEAR_2026 = 1_767_225_600_000;
const YEARS_MS = 100_000_000_000;
