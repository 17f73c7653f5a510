import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { sha256Of } from '../../platform/bytes/digest.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Random } from '../../platform/random.ts';
import type { Steps } from '../../platform/steps.ts';
import type { Index } from '../../raft/log/entry.ts';
import {
  encodeStamp,
  parseStamp,
  SEED_BYTES,
  STAMP_TABLE,
  type Stamp,
} from '../../storage/library-format.ts';
import type { LibraryTable, Row, RowListener } from '../base/library-table.ts';

const KEY = 'stamp';

/**
 * The library table that holds the latest stamp of the log, because a snapshot can fall between a stamp and its
 * commands. Each stamp replaces the last, even if its time is earlier, so a wrong date ends with its leader's term.
 */
export class StampTable implements LibraryTable {
  readonly number = STAMP_TABLE;
  readonly #isLazy: boolean;
  #latest: Stamp | null = null;
  #index: Index = 0;
  #calls = 0;
  #onChanged: RowListener | null = null;

  /** @param isLazy - Whether a seed is derived only when it is read. Such a stamp is not plain data. */
  constructor({ isLazy = false } = {}) {
    this.#isLazy = isLazy;
  }

  get latest(): Stamp | null {
    return this.#latest;
  }

  set(stamp: Stamp): void {
    this.#latest = stamp;
    this.#onChanged?.(KEY, encodeStamp(stamp));
  }

  /** Returns the stamp for a call of the state machine. One entry can cause several calls, by firing timers. */
  next(index: Index): Stamp {
    if (this.#latest === null) throw new Error(`stamps are active at entry ${index}, but none is stored`);
    this.#calls = index === this.#index ? this.#calls + 1 : 0;
    this.#index = index;
    return this.#isLazy
      ? new LazyStamp(this.#latest, index, this.#calls)
      : stampOfCall(this.#latest, index, this.#calls);
  }

  freeze(): Iterable<Row> {
    return this.#latest === null ? [] : [[KEY, encodeStamp(this.#latest)]];
  }

  *load(rows: Iterable<Row>): Steps {
    this.#latest = null;
    for (const [, bytes] of rows) {
      this.#latest = parseStamp(bytes);
      yield;
    }
    this.#index = 0;
  }

  track(onChanged: RowListener): void {
    this.#onChanged = onChanged;
  }
}

/** Saves the SHA-256 of each command that does not use its seed. */
class LazyStamp implements Stamp {
  readonly time: number;
  readonly #recorded: Stamp;
  readonly #index: Index;
  readonly #call: number;
  #seed: string | undefined;

  constructor(recorded: Stamp, index: Index, call: number) {
    this.time = recorded.time;
    this.#recorded = recorded;
    this.#index = index;
    this.#call = call;
  }

  get seed(): string {
    this.#seed ??= stampOfCall(this.#recorded, this.#index, this.#call).seed;
    return this.#seed;
  }
}

/** Returns the stamp that a call of the state machine gets from the latest one in the log. */
export function stampOfCall(recorded: Stamp, index: Index, call = 0): Stamp {
  return deriveStamp(recorded, `${index} ${call}`);
}

/** Returns a stamp with the same time, whose seed reveals neither the original nor that of another label. */
export function deriveStamp({ time, seed }: Stamp, label: string): Stamp {
  return { time, seed: sha256Of(`${seed} ${label}`) };
}

export interface StampSource {
  readonly clock: Pick<Clock, 'wall'>;
  readonly random: Pick<Random, 'bytes'>;
}

export function newStamp({ clock, random }: StampSource): Stamp {
  return { time: Math.floor(clock.wall()), seed: bufferOf(random.bytes(SEED_BYTES)).toString('hex') };
}
