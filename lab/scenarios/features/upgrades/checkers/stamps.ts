import type { ApplyMeta } from '../../../../../src/node/base/state-machine.ts';
import type { Index } from '../../../../../src/raft/log/entry.ts';
import type { Checker } from '../../../../worlds/checkers/checker.ts';

/**
 * Checks the stamps that `apply` receives, also in replays and after a restore.
 *
 * Does not check: that the time is that of the leader's clock.
 */
export class Stamps implements Checker {
  readonly name = 'stamps';
  readonly property =
    'A command has the same stamp on every replica, and a seed of its own (docs/reference/state-machines.md#stamps).';
  readonly #stamps = new Map<Index, string>();
  readonly #seeds = new Map<string, Index>();
  #firstIndex = Number.POSITIVE_INFINITY;

  get hasExamined(): boolean {
    return this.#seeds.size > 0;
  }

  /** Returns the violation, or null. */
  onApply({ index, stamp }: ApplyMeta): string | null {
    const text = stamp === undefined ? 'none' : `${stamp.time} ${stamp.seed}`;
    const first = this.#stamps.getOrInsert(index, text);
    if (text !== first) return `entry ${index} has the stamp ${text}, but it had ${first} before`;
    if (stamp === undefined)
      return index > this.#firstIndex
        ? `entry ${index} has no stamp, but entry ${this.#firstIndex} had one`
        : null;
    this.#firstIndex = Math.min(this.#firstIndex, index);
    const owner = this.#seeds.getOrInsert(stamp.seed, index);
    return owner === index ? null : `entry ${index} has the seed of entry ${owner}`;
  }
}
