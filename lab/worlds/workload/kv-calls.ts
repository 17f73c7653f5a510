import type { Random } from '../../../src/platform/random.ts';
import type { QuietSpec, WorkloadSpec } from '../../model/scenario/scenario.ts';
import type { KvCall, KvResult } from './history.ts';
import type { KvCommand } from './kv.ts';
import { textOfValue } from './value-text.ts';

/**
 * Generates random reads, writes and compare-and-sets for the clients of the key-value workload. Each value
 * is written at most once, so that a read identifies the write that it saw.
 */
export class KvCalls {
  readonly #random: Random;
  readonly #spec: WorkloadSpec;
  /**
   * The last value that any client saw acknowledged for each key. A compare-and-set uses it as the expected
   * value.
   */
  readonly #lastSeen = new Map<string, number | null>();
  #lastValue = 0;

  constructor(random: Random, spec: WorkloadSpec) {
    this.#random = random;
    this.#spec = spec;
  }

  /**
   * Generates the next client operation. During the periods that the workload marks as `quiet`, only reads
   * are generated.
   *
   * @param sinceStartMs - The time since the clients started.
   */
  next(sinceStartMs: number): KvCall {
    const { read, write, cas } = this.#spec.mix;
    const key = this.#key();
    const roll = this.#random.integer(0, read + write + cas);
    if (roll < read || isQuiet(this.#spec.quiet ?? null, sinceStartMs)) return { kind: 'read', key };
    if (roll < read + write) return this.#write(key);
    return { kind: 'cas', key, expected: this.#lastSeen.get(key) ?? null, ...this.#nextValue() };
  }

  nextWrite(): KvCommand {
    return this.#write(this.#key());
  }

  noteResult(call: KvCall, result: KvResult): void {
    if (result.kind === 'read') this.#lastSeen.set(call.key, result.value);
    else if (call.kind === 'write') this.#lastSeen.set(call.key, call.value);
    else if (call.kind === 'cas' && result.kind === 'cas' && result.swapped) {
      this.#lastSeen.set(call.key, call.value);
    }
  }

  #key(): string {
    return `k${this.#random.integer(1, this.#spec.keys + 1)}`;
  }

  #write(key: string): KvCommand {
    return { kind: 'write', key, ...this.#nextValue() };
  }

  #nextValue(): Pick<KvCommand, 'value' | 'text'> {
    const { valueBytes } = this.#spec;
    this.#lastValue += 1;
    const value = this.#lastValue;
    return valueBytes === undefined ? { value } : { value, text: textOfValue(value, valueBytes) };
  }
}

function isQuiet(quiet: QuietSpec | null, atMs: number): boolean {
  if (quiet === null || atMs < quiet.atMs) return false;
  const passedMs = atMs - quiet.atMs;
  return (quiet.everyMs === null ? passedMs : passedMs % quiet.everyMs) < quiet.forMs;
}
