// The contract between the node and a state machine that keeps its state in memory. It is not public: only
// `coordination()` has it.

/** The key of the `MemoryHooks` among a state machine's hooks. */
export const memoryHooks: unique symbol = Symbol.for('kontiki.memory');

/** The key under which a simulated platform replaces `oldGeneration`. */
export const simulatedHeap: unique symbol = Symbol.for('kontiki.heap');

export interface MemoryHooks {
  /** Estimates the memory that the state takes, in bytes. It is about the same on all members. */
  size(): number;
  /** The largest `size` that this member can hold at present. */
  capacity(): number;
  /** Whether a command, which may be malformed, must be refused while a member is short of memory. */
  grows(command: unknown): boolean;
}
