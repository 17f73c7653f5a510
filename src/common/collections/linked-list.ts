/** A node of a `LinkedList`. */
export interface ListNode<Value> {
  readonly value: Value;
  previous: ListNode<Value> | null;
  next: ListNode<Value> | null;
}

/**
 * A doubly linked list in insertion order, from which any node can be removed in constant time. Unlike a
 * `Set`, it needs no hashing and never resizes a table.
 */
export class LinkedList<Value> {
  #first: ListNode<Value> | null = null;
  #last: ListNode<Value> | null = null;

  /** The oldest node, or null if the list is empty. */
  get first(): ListNode<Value> | null {
    return this.#first;
  }

  append(value: Value): ListNode<Value> {
    const node: ListNode<Value> = { value, previous: this.#last, next: null };
    if (this.#last === null) this.#first = node;
    else this.#last.next = node;
    this.#last = node;
    return node;
  }

  /**
   * Removes a node; removing it again is a no-op. The node's links are cleared, because a removed node in
   * V8's old generation would otherwise keep all later nodes alive until the next major GC.
   */
  remove(node: ListNode<Value>): void {
    const { previous, next } = node;
    if (previous !== null) previous.next = next;
    else if (this.#first === node) this.#first = next;
    if (next !== null) next.previous = previous;
    else if (this.#last === node) this.#last = previous;
    node.previous = null;
    node.next = null;
  }
}
