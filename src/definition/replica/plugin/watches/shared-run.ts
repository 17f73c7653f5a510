import { digestIn } from '../../../../common/watches/protocol.ts';
import type { ReadSet } from '../../../tables/readers.ts';
import type { Claimant } from './watch-budget.ts';

type Reads = Pick<ReadSet, 'memoryBytes' | 'release'>;

/** The latest run of a handler with one input. All queries whose schema gives that input share it. */
export class SharedRun<Query> {
  /** A digest of the name and the input, or the one query that may use this run. */
  readonly key: string | Query;
  /** The run's memory counts for the claimant of its first query. Different callers share no run. */
  readonly claimant: Claimant;
  readonly queries = new Set<Query>();
  /** The message of the result, or null before the first run. */
  result: Uint8Array | null = null;
  digest: string | null = null;
  /** True unless `result` is the result on the applied state. */
  isStale = true;
  /** The replica numbers its runs from 1. A run with a higher number has read the same state or a later one. */
  number = 0;
  durationMs = 0;
  #reads: Reads | null = null;

  constructor(key: string | Query, claimant: Claimant) {
    this.claimant = claimant;
    this.key = key;
  }

  get memoryBytes(): number {
    return (this.result?.length ?? 0) + (this.#reads?.memoryBytes ?? 0);
  }

  setResult(result: Uint8Array, reads: Reads): void {
    this.release();
    this.result = result;
    this.digest = digestIn(result);
    this.isStale = false;
    this.#reads = reads;
  }

  release(): void {
    this.#reads?.release();
    this.#reads = null;
    this.result = null;
  }
}
