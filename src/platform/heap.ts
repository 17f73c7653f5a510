/** How many bytes of long-lived objects a thread may have, and how many it has, including garbage. */
export interface HeapUsage {
  readonly limit: number;
  readonly used: number;
}

/** The heap of one thread. Replicas that get the same object share its memory. This interface is not public. */
export interface Heap {
  /** Takes a new reading, which is slow. */
  usage(): HeapUsage;
  /** Returns the `limit` of a recent reading, quickly enough for every batch of commands. */
  recentLimit(): number;
  /** Returns the size of all objects, including young ones and garbage, in about a microsecond. */
  allocated(): number;
  /** Collects all garbage, which blocks the thread. Returns what is then `allocated`, or null if the runtime cannot do that. */
  collect(): number | null;
  /** Whether `collect` has run so recently that another call would take too much of the thread's time. */
  wasJustCollected(): boolean;
}

/** The key under which the `platform` option of a simulated process holds its `Heap`. */
export const simulatedHeap: unique symbol = Symbol.for('kontiki.heap');
