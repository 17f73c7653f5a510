import { types } from 'node:util';
import { asRefusal } from '../../../../src/common/apply-outcome.ts';
import { copyPlain } from '../../../../src/common/plain-copy.ts';
import { hooks, type RestoreMeta } from '../../../../src/node/base/state-machine.ts';
import { isPromiseLike } from '../../../../src/platform/promise-like.ts';
import type { Position } from '../../../../src/raft/log/entry.ts';
import type { Activation, Stamp } from '../../../../src/storage/library-format.ts';
import type { TimeRecord } from '../../../../src/storage/time-record.ts';
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { atSiteOf } from '../../sandbox/call-site.ts';
import { type CapturedTimer, type Environment, withEnvironment } from '../../sandbox/environment.ts';
import { randomFraction } from '../../sandbox/randomness.ts';
import { printBriefly } from '../../search/print.ts';
import { resolveCall, SKIPPED } from '../calls/drawn-call.ts';
import type { Outcome } from '../cluster/calls.ts';
import { type DirectoryImage, emptyImage } from '../disk/directory-image.ts';
import { FaultFound, fail } from '../fault.ts';
import type { LateTimer } from '../timers/late-timer.ts';
import type { CreatedMachine } from './created-machine.ts';
import type { OnDate } from './handler-date.ts';
import { InstanceTime, NEW_YEAR_2026, type TimeCheckpoint } from './instance-time.ts';
import { QueryDriver } from './query-driver.ts';
import { settled } from './settle.ts';
import { beginSnapshot, piecesOf } from './snapshot-chunks.ts';
import { StoreDriver, type Stored } from './store-driver.ts';
import type { Code, Subject } from './subject.ts';
import { internalsOf, type UntypedStateMachine, versionsOf } from './untyped-machine.ts';
import { InstanceUses } from './uses.ts';

/** The part of a state that Kontiki would keep in its records, and load after a restart. */
export interface Checkpoint {
  /** The number of commands so far. */
  readonly count: number;
  readonly index: number;
  readonly version: number;
  readonly time: TimeCheckpoint;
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
  /** Whether the errors of a hand-written state machine's queries count. They do not in a state that no caller could query. */
  judgesQueries = false;
  readonly time: InstanceTime;
  #version: number;
  readonly #created: CreatedMachine;
  readonly #store: StoreDriver | null;
  readonly #subject: Subject;
  readonly #environment: Environment;
  #index: number;
  /** The version of the log, which can be lower than that of a new state. */
  #activeVersion = 1;
  /** The last entry, if it has not been committed. */
  #uncommitted: Position | null = null;
  readonly #startsWithStamps: boolean;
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
    this.code = start.code ?? 'new';
    this.#created = subject.make(this.#environment, this.code, start.image ?? emptyImage);
    this.machine = this.#created.machine;
    this.queries = new QueryDriver(subject, this.#created, this.#environment);
    const persistence = this.machine[hooks]?.persistence;
    this.#store = persistence === undefined ? null : new StoreDriver(persistence, this.#environment);
    this.#index = subject.startIndex;
    this.time = new InstanceTime(subject, this.machine, {
      isPersistent: persistence !== undefined,
      versionMeta: () => this.#versionMeta[0],
      onDate: start.onDate,
      onTimer: (name) => {
        start.onTimer?.(name);
        subject.previousTables?.keep(this.machine);
      },
    });
    const { min, max } = versionsOf(this.machine);
    this.#version = min;
    this.ready = this.#open(start.version ?? max, start.image !== undefined);
    this.#created.opening = this.ready;
    // The first call reports a failure.
    this.ready.catch(() => {});
  }

  /** See `DatedMachine`. */
  get dateMs(): number | null {
    return this.time.dateMs;
  }

  get lateTimer(): LateTimer | null {
    return this.time.lateTimer;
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

  get #position(): Position {
    return { index: this.#index, term: 1 };
  }

  checkpoint(): Checkpoint {
    const index = this.#index;
    return {
      count: index - this.#subject.startIndex,
      index,
      version: this.#version,
      time: this.time.checkpoint(),
    };
  }

  resume({ index, version, time }: Checkpoint): void {
    this.#activeVersion = version;
    this.#index = index;
    this.#version = version;
    this.time.resume(time);
    this.#subject.previousTables?.forget(this.machine);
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
    this.time.stamps.isActive ||= stamped === true;
    if (stamp !== undefined) this.time.stamps.follow(stamp);
    await this.#migrate(
      Math.max(stateMachine, this.#activeVersion),
      position,
      stamp ?? this.time.stamps.next(position.index).stamp,
      manifest,
    );
  }

  async #activateStandalone(version: number): Promise<void> {
    const stamp = this.#stampFor(version);
    if (version <= this.#activeVersion && this.time.stamps.isActive) return;
    this.time.stamps.isActive = stamp !== undefined;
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
    return isWanted || this.time.stamps.isActive ? this.time.stampAt(this.#index) : undefined;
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
        ...this.time.stampMeta(stamp),
      };
      await this.#migrationStep(`migrate() from version ${migration.from} to ${migration.to}`, () =>
        given?.migrate?.(migration),
      );
    }
    storeManifest?.();
    this.#subject.previousTables?.forget(this.machine);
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
    this.time.timed.startIfUsed(this.#version);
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
    if (position === undefined) this.time.timed.startIfUsed(this.#version);
    const meta = position ?? { index: this.#index + 1, term: 1 };
    this.#index = meta.index;
    if (this.#store !== null && this.#uncommitted !== null) await this.#store.stage(this.#uncommitted);
    this.#uncommitted = meta;
    const { codec, committed, startIndex, previousTables } = this.#subject;
    this.time.beginCommand(position === undefined ? meta.index - startIndex : null);
    previousTables?.keep(this.machine);
    const outcome = await this.#applyCommand(codec.decode(Buffer.from(bytes)), meta);
    if (position === undefined && (outcome.kind === 'result' || committed !== null))
      for (const record of this.time.pauseAfter(bytes, meta.index)) await this.#advance(meta, record);
    if (this.#store !== null && !this.defersCommits) await this.commit(meta);
    return outcome;
  }

  #outcomeOf(kind: 'result' | 'refusal', text: string, value: unknown): Outcome {
    this.#subject.noteUnreadable('apply()', value, text);
    return { kind, text, value: copyPlain(value) };
  }

  async #applyCommand(command: unknown, position: Position): Promise<Outcome> {
    this.uses.phase = 'apply';
    try {
      const outcome = withEnvironment(this.#environment, () => this.time.timed.apply(command, position));
      // Printing a command costs more than applying it, and only a call that waits needs its name.
      const value = isPromiseLike(outcome)
        ? await this.#call(`apply(${printBriefly(command)})`, () => outcome)
        : outcome;
      return this.#outcomeOf('result', this.#subject.textOf(value), value);
    } catch (error) {
      const refusal = asRefusal(error);
      if (refusal === null) throw error;
      return this.#outcomeOf('refusal', this.#subject.textOf(refusal), refusal.details);
    } finally {
      this.time.endCommand();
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
      await this.#call('timers.fire() or clusterChanged()', () => this.time.applyRecord(position, record));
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
      dateMs: (logsWrites ? this.time.leaderDateMs?.() : undefined) ?? this.time.stampMs,
      onDateRead: logsWrites ? () => {} : onSimulatedDate,
      mayHaveOldRows: !this.isLatest || this.sharesLog,
      hasOldCallers: !(this.isLatest && outlivesOldCallers),
    });
  }

  /** @throws FaultFound if the query throws an error that is no refusal. */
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
    if (!this.#subject.isDefined && !this.judgesQueries) return;
    const fault = this.#subject.queryErrors?.judge(query, outcome, this);
    if (fault) throw new FaultFound(fault);
  }

  /**
   * Calls the state machine's `snapshot` now, and returns a function that reads the snapshot's content later.
   */
  snapshot(): () => Promise<Buffer> {
    const read = beginSnapshot(this.machine, this.#environment);
    const time = this.time.checkpoint();
    return async () => {
      const content = await (this.#store === null ? read() : settled(read(), 'snapshot()', true));
      timesOfSnapshots.set(content, time);
      return content;
    };
  }

  /**
   * Passes the content that `snapshot` has returned to the state machine's `restore`.
   *
   * @param count - The number of commands that the snapshot reflects.
   * @param version - The version of the snapshot. As on a replica, `migrate` does not run.
   */
  async restore(content: Uint8Array, count: number, onError = failRestore, version?: number): Promise<void> {
    await this.ready;
    const index = this.#subject.startIndex + count;
    const time = timesOfSnapshots.get(content) as TimeCheckpoint;
    this.resume({ count, index, version: version ?? this.#version, time });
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
const timesOfSnapshots = new WeakMap<Uint8Array, TimeCheckpoint>();

function failRestore(error: string): never {
  fail('snapshot-forgets', `restore() cannot read what snapshot() wrote: ${error}`);
}

const YEARS_MS = 100_000_000_000;
