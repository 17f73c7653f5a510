/** A node of a `LinkedList`. */
export interface Place<Value> {
  readonly value: Value;
  before: Place<Value> | null;
  after: Place<Value> | null;
}

/**
 * A doubly linked list in insertion order, from which any node can be removed in constant time. Unlike a
 * `Set`, it needs no hashing and never resizes a table.
 */
export class Row<Value> {
  #first: Place<Value> | null = null;
  #last: Place<Value> | null = null;

  /** The oldest node, or null if the list is empty. */
  get first(): Place<Value> | null {
    return this.#first;
  }

  join(value: Value): Place<Value> {
    const place: Place<Value> = { value, before: this.#last, after: null };
    if (this.#last === null) this.#first = place;
    else this.#last.after = place;
    this.#last = place;
    return place;
  }

  /**
   * Removes a node; removing it again is a no-op. The node's links are cleared, because a dead node in the
   * old generation would otherwise keep all later nodes alive until the next major GC.
   */
  leave(place: Place<Value>): void {
    const { before, after } = place;
    if (before !== null) before.after = after;
    else if (this.#first === place) this.#first = after;
    if (after !== null) after.before = before;
    else if (this.#last === place) this.#last = before;
    place.before = null;
    place.after = null;
  }
}
