/**
 * A queue without duplicates, from which any value can also be deleted. A `Set` alone does not do: each new iterator walks past the
 * values that were deleted from its front, so taking the first value repeatedly costs quadratic time.
 */
export class WorkSet<Value> {
  readonly #values = new Set<Value>();
  /** Every value lies ahead of this iterator. */
  #front: Iterator<Value, undefined> | null = null;

  get size(): number {
    return this.#values.size;
  }

  add(value: Value): void {
    this.#values.add(value);
  }

  delete(value: Value): void {
    // An idle iterator would keep every table that the set has replaced meanwhile.
    if (this.#values.delete(value)) this.#front = null;
  }

  /** Removes and returns the oldest value. */
  take(): Value | undefined {
    if (this.#values.size === 0) return undefined;
    this.#front ??= this.#values.values();
    const value = this.#front.next().value as Value;
    this.#values.delete(value);
    if (this.#values.size === 0) this.#front = null;
    return value;
  }
}
