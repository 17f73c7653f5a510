import { RenewedMap } from '../../common/collections/renewed-map.ts';
import { textMemoryBytes } from '../../platform/bytes/text-memory.ts';
import type { Timer } from '../base/timed-hooks.ts';

export interface PendingTimer extends Timer {
  /** Counts the timers in the order in which they were set. It orders timers that are due together. */
  readonly ordinal: number;
}

interface HeapNode extends PendingTimer {
  position: number;
}

/** The pending timers, by name and in a binary heap by deadline. Every change takes logarithmic time. */
export class TimerQueue {
  /** The memory that the characters of the names take. */
  nameBytes = 0;
  readonly #byName = new RenewedMap<string, HeapNode>();
  readonly #heap: HeapNode[] = [];

  get size(): number {
    return this.#heap.length;
  }

  /** The timer that fires next. */
  get first(): PendingTimer | undefined {
    return this.#heap[0];
  }

  has(name: string): boolean {
    return this.#byName.get(name) !== undefined;
  }

  list(): PendingTimer[] {
    return this.#heap.slice();
  }

  /**
   * Adds a timer, and returns the one with the same name that it replaces. Deleting that one first would fill the map
   * with empty slots, and V8 rehashes a map in one piece.
   */
  add({ name, dueAt, ordinal }: PendingTimer): PendingTimer | undefined {
    const replaced = this.#byName.get(name);
    // The map keeps its first key, so a second copy of the name would stay alive beside it.
    const position = replaced?.position ?? this.#heap.length;
    const node = { name: replaced?.name ?? name, dueAt, ordinal, position };
    if (replaced === undefined) this.nameBytes += textMemoryBytes(name);
    this.#byName.set(name, node);
    this.#heap[node.position] = node;
    this.#settle(node);
    return replaced;
  }

  remove(name: string): PendingTimer | undefined {
    const node = this.#byName.get(name);
    if (node === undefined) return undefined;
    this.#byName.delete(name);
    this.nameBytes -= textMemoryBytes(name);
    const last = this.#heap.pop() as HeapNode;
    if (last !== node) {
      last.position = node.position;
      this.#heap[last.position] = last;
      this.#settle(last);
    }
    return node;
  }

  /** Moves a node up or down until the heap is ordered. */
  #settle(node: HeapNode): void {
    for (;;) {
      const parent = node.position === 0 ? undefined : this.#heap[(node.position - 1) >>> 1];
      const left = this.#heap[2 * node.position + 1];
      const right = this.#heap[2 * node.position + 2];
      const child = left !== undefined && right !== undefined && precedes(right, left) ? right : left;
      if (parent !== undefined && precedes(node, parent)) this.#swap(node, parent);
      else if (child !== undefined && precedes(child, node)) this.#swap(node, child);
      else return;
    }
  }

  #swap(one: HeapNode, other: HeapNode): void {
    const { position } = one;
    one.position = other.position;
    other.position = position;
    this.#heap[one.position] = one;
    this.#heap[position] = other;
  }
}

function precedes(one: HeapNode, other: HeapNode): boolean {
  return (one.dueAt - other.dueAt || one.ordinal - other.ordinal) < 0;
}
