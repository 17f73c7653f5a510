import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { readIntegerLE } from '../../platform/bytes/read-integer.ts';
import { textMemoryBytes } from '../../platform/bytes/text-memory.ts';
import { type Steps, sortInSteps } from '../../platform/steps.ts';
import type { ClusterId } from '../../raft/identity.ts';
import { TIME_STEP_MS, TIMER_TABLE } from '../../storage/time-record.ts';
import type { FrozenRows, LibraryTable, Row, RowListener } from '../base/library-table.ts';
import { type PendingTimer, TimerQueue } from './timer-queue.ts';

const CLOCK_KEY = 'clock';
/** The memory that a timer takes besides the characters of its name. It varies by 20 bytes with the load of V8's map. */
const TIMER_BYTES = 150;

/**
 * The library table of the log's time and the pending timers. Numbers are little-endian doubles, and text is UTF-8.
 *
 *     row "clock", from the first time record on:  time 8, the last timer's ordinal 8, cluster id
 *     a row per timer, keyed by its ordinal:       dueAt 8, name
 */
export class TimerTable implements LibraryTable {
  readonly number = TIMER_TABLE;
  readonly #onLoaded: ((name: string) => void) | undefined;
  #timeMs = 0;
  #lastOrdinal = 0;
  #cluster: ClusterId | null = null;
  #queue = new TimerQueue();
  #onChanged: RowListener | null = null;

  /** @param onLoaded - Called with the name of each timer in a snapshot. It may throw, which fails the restore. */
  constructor(onLoaded?: (name: string) => void) {
    this.#onLoaded = onLoaded;
  }

  get timeMs(): number {
    return this.#timeMs;
  }

  /** The cluster whose leader appended the last time record, or null before the first. */
  get cluster(): ClusterId | null {
    return this.#cluster;
  }

  get size(): number {
    return this.#queue.size;
  }

  get memoryBytes(): number {
    return this.#queue.nameBytes + TIMER_BYTES * this.size;
  }

  has(name: string): boolean {
    return this.#queue.has(name);
  }

  /** Returns by how much `memoryBytes` grows if this timer becomes pending, or stops being so. */
  growthOf(name: string, isPending: boolean): number {
    return (Number(isPending) - Number(this.#queue.has(name))) * (textMemoryBytes(name) + TIMER_BYTES);
  }

  get first(): PendingTimer | undefined {
    return this.#queue.first;
  }

  /** Returns the pending timers in no particular order. */
  list(): PendingTimer[] {
    return this.#queue.list();
  }

  /** How far the time must advance for the next timer to fire, or null if none is pending. */
  get untilNextMs(): number | null {
    const { first } = this.#queue;
    return first === undefined ? null : Math.max(0, first.dueAt + TIME_STEP_MS - this.#timeMs);
  }

  advance(elapsedMs: number, cluster: ClusterId | null): void {
    this.#timeMs += elapsedMs;
    this.#cluster = cluster;
    this.#onChanged?.(...this.#clockRow());
  }

  set(name: string, delayMs: number): void {
    this.#lastOrdinal += 1;
    const timer = { name, dueAt: this.#timeMs + delayMs, ordinal: this.#lastOrdinal };
    const replaced = this.#queue.add(timer);
    if (replaced !== undefined) this.#onChanged?.(String(replaced.ordinal), null);
    this.#onChanged?.(...rowOf(timer));
    this.#onChanged?.(...this.#clockRow());
  }

  cancel(name: string): PendingTimer | undefined {
    const timer = this.#queue.remove(name);
    if (timer !== undefined) this.#onChanged?.(String(timer.ordinal), null);
    return timer;
  }

  /** Removes and returns the next timer, if it must fire. */
  takeDue(): PendingTimer | undefined {
    const { first } = this.#queue;
    return first !== undefined && this.untilNextMs === 0 ? this.cancel(first.name) : undefined;
  }

  /** Returns a table with the same time and timers, which shares their names. This table must not change until the last step. */
  *copy(): Steps<TimerTable> {
    const copy = new TimerTable();
    copy.#timeMs = this.#timeMs;
    copy.#lastOrdinal = this.#lastOrdinal;
    for (const timer of this.#queue.list()) {
      copy.#queue.add(timer);
      yield;
    }
    return copy;
  }

  freeze(): FrozenRows {
    if (this.#cluster === null) return [];
    const clock = this.#clockRow();
    const timers = this.#queue.list();
    return {
      [Symbol.iterator]: () => rowsOf(timers, clock),
      *sorted() {
        const sorted = yield* sortInSteps(timers, (a, b) => compareDigits(a.ordinal, b.ordinal));
        return { [Symbol.iterator]: () => rowsOf(sorted, clock) };
      },
    };
  }

  *load(rows: Iterable<Row>): Steps {
    let clock: Uint8Array | undefined;
    const queue = new TimerQueue();
    for (const [key, bytes] of rows) {
      if (key === CLOCK_KEY) clock = bytes;
      else {
        const name = bufferOf(bytes).toString('utf8', 8);
        this.#onLoaded?.(name);
        queue.add({ name, dueAt: readIntegerLE(bytes, 0), ordinal: Number(key) });
      }
      yield;
    }
    this.#timeMs = clock === undefined ? 0 : readIntegerLE(clock, 0);
    this.#lastOrdinal = clock === undefined ? 0 : readIntegerLE(clock, 8);
    this.#cluster = clock === undefined ? null : bufferOf(clock).toString('utf8', 16);
    this.#queue = queue;
  }

  track(onChanged: RowListener): void {
    this.#onChanged = onChanged;
  }

  #clockRow(): Row {
    return [CLOCK_KEY, encode([this.#timeMs, this.#lastOrdinal], this.#cluster ?? '')];
  }
}

/** The key of the clock sorts after all digits. */
function* rowsOf(timers: readonly PendingTimer[], clock: Row): Generator<Row> {
  for (const timer of timers) yield rowOf(timer);
  yield clock;
}

/** Compares two positive integers as their decimal texts compare, without making those texts. */
function compareDigits(a: number, b: number): number {
  const [unitOfA, unitOfB] = [highestUnitOf(a), highestUnitOf(b)];
  const difference = unitOfA < unitOfB ? a * (unitOfB / unitOfA) - b : a - b * (unitOfA / unitOfB);
  return difference || a - b;
}

/** Returns the largest power of ten that is at most `value`. */
function highestUnitOf(value: number): number {
  let unit = 1;
  while (unit * 10 <= value) unit *= 10;
  return unit;
}

function rowOf({ name, dueAt, ordinal }: PendingTimer): Row {
  return [String(ordinal), encode([dueAt], name)];
}

function encode(numbers: readonly number[], text: string): Uint8Array {
  const bytes = Buffer.allocUnsafe(8 * numbers.length + Buffer.byteLength(text));
  for (const [position, number] of numbers.entries()) bytes.writeDoubleLE(number, 8 * position);
  bytes.write(text, 8 * numbers.length);
  return bytes;
}
