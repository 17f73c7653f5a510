import { RenewedMap } from './renewed-map.ts';

/**
 * A `Set` for long-lived collections whose values are added and deleted at a high rate. See `RenewedMap` for
 * the garbage collection problem that it avoids.
 */
export class RenewedSet<Value> {
  readonly #map = new RenewedMap<Value, true>();

  get size(): number {
    return this.#map.size;
  }

  has(value: Value): boolean {
    return this.#map.has(value);
  }

  /**
   * Do not call this while iterating over the set: it may replace the underlying map, and the iterator would
   * then yield values that have since been deleted.
   */
  add(value: Value): void {
    this.#map.set(value, true);
  }

  delete(value: Value): boolean {
    return this.#map.delete(value);
  }

  clear(): void {
    this.#map.clear();
  }

  [Symbol.iterator](): IterableIterator<Value> {
    return this.#map.keys();
  }
}
