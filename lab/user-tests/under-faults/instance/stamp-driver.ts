import { deriveStamp, StampTable } from '../../../../src/node/time/stamp-table.ts';
import { runAtOnce } from '../../../../src/platform/steps.ts';
import type { Stamp } from '../../../../src/storage/library-format.ts';

/** Every instance needs the same first seeds, and each costs a SHA-256. */
const KEPT_SEEDS = 500;
const keptSeeds = new Map<number, string>();

/** Returns the seed of an entry's stamp in a standalone run. */
export function standaloneSeed(index: number): string {
  const seed = keptSeeds.get(index) ?? deriveStamp({ time: 0, seed: '' }, String(index)).seed;
  if (index < KEPT_SEEDS) keptSeeds.set(index, seed);
  return seed;
}

/** Gives an instance without a cluster the stamps that it would get on a replica. */
export class StampDriver {
  isActive = false;
  readonly #table: StampTable;
  readonly #stampAt: (index: number) => Stamp;
  #followsLog = false;

  /**
   * @param stampAt - Returns the stamp of an entry in a standalone run.
   * @param isLazy - Whether a seed is derived only when it is read, as for a definition on a replica.
   */
  constructor(stampAt: (index: number) => Stamp, { isLazy }: { readonly isLazy: boolean }) {
    this.#stampAt = stampAt;
    this.#table = new StampTable({ isLazy });
  }

  /** Takes a stamp from a real log. No more stamps are made up from then on. */
  follow(stamp: Stamp): void {
    this.#followsLog = true;
    this.#table.set(stamp);
  }

  /** Returns the part of `meta` for the next call of the state machine at this entry. */
  next(index: number): { readonly stamp?: Stamp } {
    if (!this.isActive) return {};
    if (!this.#followsLog) this.#table.set(this.#stampAt(index));
    return { stamp: this.#table.next(index) };
  }

  /** Continues from a snapshot or a stored state, after which an entry may be applied again. */
  resume(isActive: boolean): void {
    this.isActive = isActive;
    runAtOnce(this.#table.load([]));
  }
}
