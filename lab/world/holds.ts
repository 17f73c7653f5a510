/**
 * A reference count for overlapping faults on one resource. The effect lasts until the last fault releases
 * its hold.
 */
export class Holds {
  readonly #released: () => void;
  #count = 0;

  /** @param released - Called each time the last hold is released. */
  constructor(released: () => void) {
    this.#released = released;
  }

  get held(): boolean {
    return this.#count > 0;
  }

  /** Takes a hold and returns a function that releases it. Calling that function again has no effect. */
  take(): () => void {
    this.#count += 1;
    let isReleased = false;
    return () => {
      if (isReleased) return;
      isReleased = true;
      this.#count -= 1;
      if (this.#count === 0) this.#released();
    };
  }
}
