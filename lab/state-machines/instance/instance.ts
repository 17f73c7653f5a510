import { setImmediate } from 'node:timers';
import { CommandRefused } from '../../../src/common/errors.ts';
import { hooks } from '../../../src/node/state-machine.ts';
import { isPromiseLike } from '../../../src/platform/promise-like.ts';
import type { Position } from '../../../src/raft/log/entry.ts';
import type { TimeRecord } from '../../../src/storage/time-record.ts';
import { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import { textOf } from '../cluster/calls.ts';
import { FaultFound, fail, failWaiting } from '../fault.ts';
import { type CapturedTimer, type Environment, withEnvironment } from './environment.ts';
import { describeQuery, print, printBriefly } from './print.ts';
import { type Code, type Subject, type UntypedStateMachine, versionsOf } from './subject.ts';
import { TimedDriver } from './timed-driver.ts';

/** The outcome of one command or query. */
export interface Outcome {
  readonly kind: 'result' | 'refusal';
  /** The result as canonical text, captured when it was returned. */
  readonly text: string;
  /** The actual object that the caller received. */
  readonly value: unknown;
}

/** A call that a state machine made to the clock or to a source of randomness, and its source location. */
export interface NondeterministicCall {
  readonly what: string;
  readonly where: string;
}

/**
 * One instance of the user's state machine, run without a cluster, with its own simulated clock and random
 * numbers.
 */
export class Instance {
  readonly machine: UntypedStateMachine;
  readonly code: Code;
  /** Settles once the new instance has migrated to its starting version. */
  readonly ready: Promise<void>;
  #version: number;
  readonly #subject: Subject;
  readonly #environment: Environment;
  readonly #timed: TimedDriver;
  #index = 0;
  #isApplying = false;
  #isMigrating = false;
  #isQuerying = false;
  /**
   * The first call that the state machine's `apply` made to the clock or to a source of randomness, or null.
   * Such a call can make replicas diverge.
   */
  callInApply: NondeterministicCall | null = null;
  /** The first such call in `migrate`, or null. */
  callInMigrate: NondeterministicCall | null = null;
  /**
   * The first call to the clock or to a source of randomness outside `apply` and `query`, such as during
   * construction or `restore`.
   */
  callInSetup: NondeterministicCall | null = null;
  /**
   * The timers that the state machine's `apply` has set. They are captured instead of scheduled, so that the
   * test can run them and check that they do not change the state.
   */
  readonly timers: CapturedTimer[] = [];
  /** True if the last `restore` had read its snapshot to the end by the time it finished. */
  hasReadAll = false;
  /** True if `query` has used the clock or randomness, so that its results may differ between instances. */
  hasNondeterministicQueries = false;

  /**
   * Creates an instance of the state machine under test (`subject`).
   *
   * @param number - Selects the clock and random seed. Instances with different numbers see different times
   *   and random values.
   * @param start - The code and the version to begin with. Default: the new code at its latest version.
   */
  constructor(
    subject: Subject,
    number: number,
    start: { readonly code?: Code; readonly version?: number } = {},
  ) {
    const random = SimulatedRandom.fromSeed(number).stream('life');
    // Set the instances' clocks years apart, some in the past and some in the future. Code that compares the
    // clock with a fixed date, such as an expiry, then gives different results on two instances and is
    // detected.
    let nowMs = NEW_YEAR_2026 + (number % 2 === 0 ? number : -number) * YEARS_MS;
    this.#environment = {
      now: () => (nowMs += 1 + number),
      random: () => randomFraction(random),
      onUse: (what, where) => {
        if (this.#isApplying) this.callInApply ??= { what, where };
        else if (this.#isMigrating) this.callInMigrate ??= { what, where };
        else if (this.#isQuerying) this.hasNondeterministicQueries = true;
        else this.callInSetup ??= { what, where };
      },
      captureTimers: () =>
        this.#isApplying || this.#isMigrating ? (timer) => this.timers.push(timer) : null,
    };
    this.#subject = subject;
    this.code = start.code ?? 'new';
    this.machine = subject.make(this.#environment, this.code);
    this.#timed = new TimedDriver(this.machine, ({ index, term }) => ({
      index,
      term,
      ...this.#versionMeta[0],
    }));
    const { min, max } = versionsOf(this.machine);
    this.#version = min;
    this.ready = this.migrateTo(start.version ?? max);
    // The first call reports a failure.
    this.ready.catch(() => {});
  }

  /**
   * Activates a version, as a replica does at the entry `position`.
   *
   * @throws FaultFound if `migrate` throws.
   */
  async migrateTo(version: number, position: Position = { index: this.#index, term: 1 }): Promise<void> {
    for (; this.#version < version; this.#version += 1) {
      const migration = { from: this.#version, to: this.#version + 1, ...position };
      const call = `migrate() from version ${migration.from} to ${migration.to}`;
      this.#isMigrating = true;
      try {
        const done = withEnvironment(this.#environment, () => this.machine[hooks]?.migrate?.(migration));
        if (isPromiseLike(done)) await settled(done, call);
      } catch (error) {
        if (error instanceof FaultFound) throw error;
        fail('migration', `${call} threw ${String(error)}`);
      } finally {
        this.#isMigrating = false;
      }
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
      digest = await settled(
        withEnvironment(this.#environment, () => given.digest?.()),
        'digest()',
      );
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      fail('digest', `digest() threw ${String(error)}`);
    }
    if (typeof digest === 'string' || digest instanceof Uint8Array) return Buffer.from(digest);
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
    const command = this.#subject.decode(bytes);
    const call = `apply(${printBriefly(command)})`;
    this.#isApplying = true;
    try {
      const value = await settled(
        withEnvironment(this.#environment, () => this.#timed.apply(command, meta)),
        call,
      );
      const outcome = { kind: 'result', text: textOf(value), value } as const;
      const record = position === undefined ? this.#timed.recordAfter(meta.index) : null;
      if (record !== null) await this.applyTimeRecord(meta, record);
      return outcome;
    } catch (error) {
      if (!(error instanceof CommandRefused)) throw error;
      return { kind: 'refusal', text: textOf(error), value: error.details };
    } finally {
      this.#isApplying = false;
    }
  }

  /**
   * Advances the log's time, and fires the timers that are due.
   *
   * @throws FaultFound if `fire` throws.
   */
  async applyTimeRecord(position: Position, record: TimeRecord): Promise<void> {
    this.#isApplying = true;
    try {
      await settled(
        withEnvironment(this.#environment, () => this.#timed.applyRecord(position, record)),
        'timers.fire()',
      );
    } finally {
      this.#isApplying = false;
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

  async query(query: unknown): Promise<Outcome> {
    await this.ready;
    const call = describeQuery(query);
    this.#isQuerying = true;
    try {
      const value = await settled(
        withEnvironment(this.#environment, () => this.machine.query(copyQuery(query))),
        call,
      );
      return { kind: 'result', text: textOf(value), value };
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      const text = error instanceof CommandRefused ? textOf(error) : String(error);
      return { kind: 'refusal', text, value: null };
    } finally {
      this.#isQuerying = false;
    }
  }

  /**
   * Calls the state machine's `snapshot` now, and returns a function that reads the snapshot's content later.
   */
  snapshot(): () => Promise<Buffer> {
    const chunks = this.#takeSnapshot();
    if (chunks === undefined) fail('snapshot-forgets', 'snapshot() returned nothing: is a `return` missing?');
    const withTables = this.#timed.freeze();
    if (!isPromiseLike(chunks)) return () => this.#read(chunks).then(withTables);
    // Returning a promise from `snapshot()` is reported as a bug below. Ignore a later rejection of that
    // promise, so that it does not become an unhandled rejection.
    chunks.then(undefined, () => {});
    return fail(
      'snapshot-forgets',
      'snapshot() returned a promise, but must return its chunks synchronously: remove `async`, or write `async *snapshot()`',
    );
  }

  #takeSnapshot(): Iterable<Uint8Array> | AsyncIterable<Uint8Array> | undefined {
    try {
      return withEnvironment(this.#environment, () => this.machine.snapshot?.());
    } catch (error) {
      return failSnapshot(error);
    }
  }

  async #read(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<Buffer> {
    const read: Buffer[] = [];
    try {
      await withEnvironment(this.#environment, async () => {
        for await (const chunk of chunks) read.push(bytesOf(chunk));
      });
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      return failSnapshot(error);
    }
    return Buffer.concat(read);
  }

  /**
   * Passes a snapshot's content to the state machine's `restore`, in chunks whose boundaries differ from
   * those that `snapshot` produced, because `restore` must not rely on them. The next command is applied at
   * `index + 1`.
   *
   * @param version - The version of the snapshot. As on a replica, `migrate` does not run.
   */
  async restore(content: Uint8Array, index: number, onError = failRestore, version?: number): Promise<void> {
    await this.ready;
    this.#version = version ?? this.#version;
    const bytes = content.length <= SHORT_BYTES ? 1 : PIECE_BYTES;
    const pieces = async function* (): AsyncGenerator<Uint8Array> {
      for (let from = 0; from < content.length; from += bytes) {
        yield Buffer.from(content.subarray(from, from + bytes));
      }
      isRead = true;
    };
    let isRead = false;
    this.#timed.load(content);
    this.#index = index;
    try {
      const restored = withEnvironment(this.#environment, () =>
        this.machine.restore?.(pieces(), ...this.#versionMeta),
      );
      // Record whether the whole snapshot was read at the moment when the user's `restore` resolves. If
      // `restore` forgot to await its reading, that reading could finish before this method resumes and hide
      // the bug.
      const done = Promise.resolve(restored).then(() => {
        this.hasReadAll = isRead;
      });
      await settled(done, 'restore()');
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      onError(String(error));
    }
  }
}

/**
 * Copies a query, because the state machine may mutate it. A query that cannot be cloned faithfully is
 * returned as it is.
 */
export function copyQuery(query: unknown): unknown {
  if (typeof query !== 'object') return query;
  try {
    const copy: unknown = structuredClone(query);
    return print(copy) === print(query) ? copy : query;
  } catch {
    return query;
  }
}

function bytesOf(chunk: unknown): Buffer {
  if (chunk instanceof Uint8Array) return Buffer.from(chunk);
  return fail(
    'snapshot-forgets',
    `snapshot() returned ${printBriefly(chunk)} as a chunk, but chunks must be bytes: use Buffer.from(text)`,
  );
}

function failRestore(error: string): never {
  fail('snapshot-forgets', `restore() cannot read what snapshot() wrote: ${error}`);
}

function failSnapshot(error: unknown): never {
  fail('snapshot-forgets', `snapshot() threw ${String(error)}`);
}

const NEW_YEAR_2026 = 1_767_225_600_000;
const YEARS_MS = 100_000_000_000;

/**
 * The size of the chunks in which a snapshot is passed to the user's `restore`. It is odd, so that chunk
 * boundaries fall inside multi-byte numbers and characters and expose code that does not handle this.
 */
const PIECE_BYTES = 61;
/**
 * A snapshot up to this size is restored one byte per chunk, which exposes code that reads only one chunk or
 * decodes each chunk separately.
 */
const SHORT_BYTES = 512;

/** Returns a random number in [0, 1) with 53 bits of precision, like `Math.random`. */
export function randomFraction(random: SimulatedRandom): number {
  return (random.integer(0, 2 ** 26) * 2 ** 27 + random.integer(0, 2 ** 27)) / 2 ** 53;
}

const PENDING = Symbol('pending');

/**
 * Awaits a promise from the user's code, and reports a bug if it does not settle promptly. Node finishes all
 * promise callbacks before the next `setImmediate`, so a promise that takes longer is waiting for real I/O or
 * timers, which makes runs unrepeatable.
 */
async function settled<T>(value: T | PromiseLike<T>, call: string): Promise<T> {
  if (!isPromiseLike(value)) return value;
  const later = new Promise<typeof PENDING>((resolve) => {
    setImmediate(() => setImmediate(() => resolve(PENDING)));
  });
  const outcome = await Promise.race([value, later]);
  if (outcome === PENDING) failWaiting(call);
  return outcome;
}
