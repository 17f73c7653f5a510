import { CommandRefused, decodeItems, encodeItems } from 'kontiki';

/**
 * The replicated state machine: named counters that never go below zero.
 *
 * Every replica applies the same commands in the same order and must reach the same state. `apply` must
 * therefore be deterministic: it may use only the command and this object's fields, never the clock, random
 * numbers or files.
 */
export class Counters {
  values = new Map();

  /** Adds `by` to the counter `name` and returns the new value. */
  apply(command) {
    // A caller can send any value, and any error but a refusal would stop every replica.
    const { name, by } = command ?? {};
    if (typeof name !== 'string' || typeof by !== 'number')
      throw new CommandRefused('expected a name and a number');
    const value = this.query(name) + by;
    // Refuse the command before changing any state. The caller receives this error, and the cluster keeps
    // running.
    if (!Number.isInteger(value) || value < 0) throw new CommandRefused(`${name} would be ${value}`);
    this.values.set(name, value);
    return value;
  }

  query(name) {
    return this.values.get(name) ?? 0;
  }

  /**
   * Serializes the complete state. Older log entries can then be discarded, and a new replica starts from the
   * snapshot. The entries are encoded a few at a time while commands continue, so `apply` must replace a value
   * instead of changing it.
   */
  snapshot() {
    return encodeItems(this.values);
  }

  async restore(chunks) {
    this.values = await decodeItems(chunks, { into: new Map() });
  }
}
