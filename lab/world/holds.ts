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

/**
 * Appends a fault's settings to a list of overlapping faults, and returns a function that removes them.
 * Calling that function again has no effect. Each fault must pass its own object.
 */
export function addUntilHealed<Entry extends object>(list: Entry[], entry: Entry): () => void {
  list.push(entry);
  return () => {
    const at = list.indexOf(entry);
    if (at >= 0) list.splice(at, 1);
  };
}
