/** Where something stands in a `Row`. */
export interface Place<Value> {
  readonly value: Value;
  before: Place<Value> | null;
  after: Place<Value> | null;
}

/** Things in the order in which they came, each of which may leave at any time. Unlike a `Set` it hashes nothing and never grows a table. */
export class Row<Value> {
  #first: Place<Value> | null = null;
  #last: Place<Value> | null = null;

  /** null while it is empty. */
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

  /** A no-op the second time. It points to nobody any more: what is old and not collected yet would keep all that came after it. */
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
