/**
 * A map whose iterators and `forEach` visit the entries that it had when the iteration began. A loop over
 * `host.nodes` can therefore close and reopen groups without meeting a group twice, and a lookup copies
 * nothing.
 */
export class StableIterationMap<Key, Value> extends Map<Key, Value> {
  readonly #extension: () => object;

  /** @param extension - Returns further properties for each iterator of `values`. */
  constructor(extension: () => object) {
    super();
    this.#extension = extension;
  }

  override entries(): MapIterator<[Key, Value]> {
    return this.#copy().entries();
  }

  override keys(): MapIterator<Key> {
    return this.#copy().keys();
  }

  override values(): MapIterator<Value> {
    return Object.assign(this.#copy().values(), this.#extension());
  }

  override [Symbol.iterator](): MapIterator<[Key, Value]> {
    return this.entries();
  }

  override forEach(visit: (value: Value, key: Key, map: Map<Key, Value>) => void, thisArg?: unknown): void {
    for (const [key, value] of this) visit.call(thisArg, value, key, this);
  }

  #copy(): Map<Key, Value> {
    return new Map(super.entries());
  }
}
