import { isPromiseLike } from '../../src/doors/promise-like.ts';
import { CommandRefused } from '../../src/node/errors.ts';
import { SimulatedRandom } from '../world/simulated/random.ts';
import { textOf } from './calls.ts';
import { FaultFound, fail } from './fault.ts';
import { print, printBriefly } from './print.ts';
import { settled } from './settled.ts';
import type { Handled, Subject } from './subject.ts';
import { type Later, type Surroundings, within } from './surroundings.ts';

/** What became of one command. */
export interface Outcome {
  readonly kind: 'result' | 'refusal';
  /** As it was when it was given. */
  readonly text: string;
  /** What the caller has in hand. */
  readonly given: unknown;
}

/** Where a state machine asked for time or chance. */
export interface Use {
  readonly what: string;
  readonly where: string;
}

/** One state machine without a cluster, at a time and with a chance that no other one has. */
export class Life {
  readonly machine: Handled;
  readonly #subject: Subject;
  readonly #surroundings: Surroundings;
  #index = 0;
  #isApplying = false;
  #isQuerying = false;
  /** The first use of time or chance in `apply`. */
  used: Use | null = null;
  /** The first use as it was made, or restored. */
  usedWhenMade: Use | null = null;
  /** What `apply` set timers for. */
  readonly timers: Later[] = [];
  /** The last snapshot was read to its end when `restore` was done with it. */
  hasReadAll = false;
  /** An answer to a query may depend on time or chance. */
  asksInQueries = false;

  /** @param number - lives of different numbers agree on nothing but their commands. */
  constructor(subject: Subject, number: number) {
    const random = SimulatedRandom.fromSeed(number).stream('life');
    // Years apart, on both sides of the present: whatever moment a program compares the time with lies between two lives.
    let nowMs = NEW_YEAR_2026 + (number % 2 === 0 ? number : -number) * YEARS_MS;
    this.#surroundings = {
      now: () => (nowMs += 1 + number),
      chance: () => chanceOf(random),
      onUse: (what, where) => {
        if (this.#isApplying) this.used ??= { what, where };
        else if (this.#isQuerying) this.asksInQueries = true;
        else this.usedWhenMade ??= { what, where };
      },
      later: () => (this.#isApplying ? (timer) => this.timers.push(timer) : null),
    };
    this.#subject = subject;
    this.machine = subject.make(this.#surroundings);
  }

  /** The next entry of the log is not for this one. */
  skip(): void {
    this.#index += 1;
  }

  /**
   * @param meta - where the command stands in the log. Default: behind the last one.
   * @throws FaultFound; and what `apply` throws, but for refusals.
   */
  async apply(bytes: Uint8Array, meta = { index: this.#index + 1, term: 1 }): Promise<Outcome> {
    this.#index = meta.index;
    const command = this.#subject.codec.decode(Buffer.from(bytes));
    const call = `apply(${printBriefly(command)})`;
    this.#isApplying = true;
    try {
      const given = await settled(
        within(this.#surroundings, () => this.machine.apply(command, meta)),
        call,
      );
      return { kind: 'result', text: textOf(given), given };
    } catch (error) {
      if (!(error instanceof CommandRefused)) throw error;
      return { kind: 'refusal', text: textOf(error), given: error.details };
    } finally {
      this.#isApplying = false;
    }
  }

  /** What `apply` throws is an outcome too. @throws FaultFound */
  async attempt(bytes: Uint8Array): Promise<Outcome> {
    try {
      return await this.apply(bytes);
    } catch (error) {
      if (error instanceof FaultFound) throw error;
      return { kind: 'refusal', text: `the error ${String(error)}`, given: null };
    }
  }

  async query(query: unknown): Promise<Outcome> {
    const call = `query(${query === undefined ? '' : printBriefly(query)})`;
    this.#isQuerying = true;
    try {
      const given = await settled(
        within(this.#surroundings, () => this.machine.query(ownCopy(query))),
        call,
      );
      return { kind: 'result', text: textOf(given), given };
    } catch (error) {
      if (error instanceof Error && error.name === 'FaultFound') throw error;
      const text = error instanceof CommandRefused ? textOf(error) : String(error);
      return { kind: 'refusal', text, given: null };
    } finally {
      this.#isQuerying = false;
    }
  }

  /** What `snapshot` gives, to be read whenever somebody likes. */
  snapshot(): () => Promise<Buffer> {
    const chunks = this.#takeSnapshot();
    if (chunks === undefined) fail('snapshot-forgets', 'snapshot() gave nothing: is there a `return`?');
    if (!isPromiseLike(chunks)) return () => this.#read(chunks);
    // What else becomes of it is nobody's concern any more.
    chunks.then(undefined, () => {});
    return fail(
      'snapshot-forgets',
      'snapshot() gave a promise, and has to give its chunks at once: leave out `async`, or write `async *snapshot()`',
    );
  }

  #takeSnapshot(): Iterable<Uint8Array> | AsyncIterable<Uint8Array> | undefined {
    try {
      return within(this.#surroundings, () => this.machine.snapshot?.());
    } catch (error) {
      return noSnapshot(error);
    }
  }

  async #read(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<Buffer> {
    const read: Buffer[] = [];
    try {
      await within(this.#surroundings, async () => {
        for await (const chunk of chunks) read.push(bytesOf(chunk));
      });
    } catch (error) {
      if (error instanceof Error && error.name === 'FaultFound') throw error;
      return noSnapshot(error);
    }
    return Buffer.concat(read);
  }

  /** In pieces that have nothing to do with those that were written. The commands that follow count from `index`. */
  async restore(content: Uint8Array, index: number): Promise<void> {
    const bytes = content.length <= SHORT_BYTES ? 1 : PIECE_BYTES;
    const pieces = async function* (): AsyncGenerator<Uint8Array> {
      for (let from = 0; from < content.length; from += bytes) {
        yield Buffer.from(content.subarray(from, from + bytes));
      }
      isRead = true;
    };
    let isRead = false;
    this.#index = index;
    try {
      const restored = within(this.#surroundings, () => this.machine.restore?.(pieces()));
      // What it did not wait for goes on while others wait for it.
      const done = Promise.resolve(restored).then(() => {
        this.hasReadAll = isRead;
      });
      await settled(done, 'restore()');
    } catch (error) {
      if (error instanceof Error && error.name === 'FaultFound') throw error;
      fail('snapshot-forgets', `restore() does not read what snapshot() wrote: ${String(error)}`);
    }
  }
}

/** Who is asked may use up the question. What cannot be copied as it is, is passed on. */
export function ownCopy(query: unknown): unknown {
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
    `snapshot() gave ${printBriefly(chunk)} for a chunk, and chunks are bytes: Buffer.from(text)`,
  );
}

function noSnapshot(error: unknown): never {
  fail('snapshot-forgets', `snapshot() threw ${String(error)}`);
}

const NEW_YEAR_2026 = 1_767_225_600_000;
const YEARS_MS = 100_000_000_000;

/** Odd, so that no number and no character is safe from being cut. */
const PIECE_BYTES = 61;
/** What is no longer comes byte by byte: whoever reads one piece only, or each by itself, notices. */
const SHORT_BYTES = 512;

/** As `Math.random`: 53 bits. */
export function chanceOf(random: SimulatedRandom): number {
  return (random.integer(0, 2 ** 26) * 2 ** 27 + random.integer(0, 2 ** 27)) / 2 ** 53;
}
