import type { DiskOperation } from '../../model/scenario/scenario.ts';

/** A consequence of a fault on one machine or link. */
export type Effect =
  | `${DiskOperation | 'name'}-failed`
  | 'disk-delayed'
  | 'disk-full'
  | 'apply-delayed'
  | 'apply-failed'
  | 'link-blocked'
  | 'message-degraded'
  | 'message-lost'
  | 'message-duplicated';

/** Counts what faults did to one machine or link, so that a run can report the faults that did nothing. */
export class Effects {
  /** Called whenever a fault makes a disk operation fail, or a state machine throw. */
  onFailure: () => void = () => {};
  readonly #counts = new Map<Effect, number>();
  /** The count that each effect reaches once the faults that are queued for it have been used up. */
  readonly #reserved = new Map<Effect, number>();

  note(effect: Effect): void {
    this.#counts.set(effect, this.#countOf(effect) + 1);
    if (effect.endsWith('-failed')) this.onFailure();
  }

  /**
   * Returns a function that reports whether the effect has occurred since this call.
   *
   * @param times - The number of occurrences that belong to this fault, and so do not count for later ones.
   */
  watch(effect: Effect, times = 0): () => boolean {
    const before = Math.max(this.#countOf(effect), this.#reserved.get(effect) ?? 0);
    this.#reserved.set(effect, before + times);
    return () => this.#countOf(effect) > before;
  }

  #countOf(effect: Effect): number {
    return this.#counts.get(effect) ?? 0;
  }
}
