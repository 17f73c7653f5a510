/**
 * A reference count for overlapping faults that have the same effect, such as two pauses of one process. Each
 * fault takes a hold, and the effect lasts until the last hold is released.
 */
export class Holds {
  readonly #released: () => void;
  #count = 0;

  /** @param released - Called each time the count of holds (one for each active fault) drops to zero. */
  constructor(released: () => void) {
    this.#released = released;
  }

  get held(): boolean {
    return this.#count > 0;
  }

  /**
   * Increments the count of holds (one for each active fault), and returns a function that decrements it.
   * Calling that function again has no effect.
   */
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
 * Appends a fault's settings (`entry`) to a list of active faults, and returns a function that removes them.
 * Calling that function again has no effect. Entries are found by identity, so each fault must pass its own
 * object.
 */
export function addUntilHealed<Entry extends object>(list: Entry[], entry: Entry): () => void {
  list.push(entry);
  return () => {
    const at = list.indexOf(entry);
    if (at >= 0) list.splice(at, 1);
  };
}
