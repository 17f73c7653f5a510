import { msgpackCodec } from '../../../../common/codec/command-codec.ts';
import { ACCEPTED, encodeResult } from '../../../../common/watches/protocol.ts';
import type { PluginNode } from '../../../../node/runtime/plugin.ts';
import { sha256 } from '../../../../platform/bytes/digest.ts';
import type { DefinedHooks } from '../internals.ts';
import { SharedRun } from './shared-run.ts';
import type { WatchBudget } from './watch-budget.ts';
import type { WatchedQuery } from './watched-query.ts';

type Run = SharedRun<WatchedQuery>;

interface QueryRunParts extends Pick<PluginNode, 'clock' | 'reads'> {
  readonly defined: DefinedHooks;
  readonly budget: WatchBudget;
  /** Called in the middle of a write, so it must only take note. */
  onOutdated(query: WatchedQuery): void;
}

const codec = msgpackCodec<unknown>();

/**
 * Runs the handlers of a replica's watched queries, and keeps their results. Queries whose inputs are equal after their schema share a
 * run. The replica decides that, because a caller's schema may be older, and may drop a field that this one uses.
 */
export class QueryRuns {
  count = 0;
  totalMs = 0;
  readonly #parts: QueryRunParts;
  readonly #runs = new Map<Run['key'], Run>();

  constructor(parts: QueryRunParts) {
    this.#parts = parts;
  }

  /**
   * Gives the query a later result. Returns its run, and whether that has taken more memory than before.
   *
   * @param call - The query's call, which has been prepared.
   * @throws What the query throws.
   */
  renew(query: WatchedQuery, call: unknown): { readonly run: Run; readonly hasGrown: boolean } {
    const run = this.#runs.getOrInsertComputed(
      this.#keyOf(call) ?? query,
      (key) => new SharedRun(key, query.claimant),
    );
    if (query.run !== run) this.leave(query);
    query.run = run;
    run.queries.add(query);
    const bytesBefore = run.memoryBytes;
    if (run.number <= query.runsSeen) this.#execute(run, call);
    this.#parts.budget.add(run.claimant, run.memoryBytes - bytesBefore);
    query.runsSeen = run.number;
    query.isStale = run.isStale;
    return { run, hasGrown: run.memoryBytes > bytesBefore };
  }

  leave(query: WatchedQuery): void {
    const { run } = query;
    query.run = null;
    if (run === null || !run.queries.delete(query) || run.queries.size > 0) return;
    this.#parts.budget.add(run.claimant, -run.memoryBytes);
    run.release();
    this.#runs.delete(run.key);
  }

  #keyOf(call: unknown): string | null {
    const parts = this.#parts.defined.runOf(call);
    if (parts === null) return null;
    const digest = sha256();
    digest.update(codec.encode(parts));
    return digest.finish();
  }

  #execute(run: Run, call: unknown): void {
    const { clock, reads, defined } = this.#parts;
    const [beganAt, digestBefore] = [clock.now(), run.digest];
    let result = ACCEPTED;
    const query = (): void => {
      result = encodeResult(codec.encode(reads.run(call)));
    };
    this.count += 1;
    try {
      const readSet = defined.track(query, () => {
        run.isStale = true;
        this.#outdateQueriesOf(run);
      });
      run.setResult(result, readSet);
      run.number = this.count;
    } finally {
      run.durationMs = clock.now() - beganAt;
      this.totalMs += run.durationMs;
    }
    // A query that reads the clock can have a new result without any write.
    if (run.digest !== digestBefore) this.#outdateQueriesOf(run);
  }

  #outdateQueriesOf({ queries }: Run): void {
    for (const query of queries) {
      if (query.isStale) continue;
      query.isStale = true;
      this.#parts.onOutdated(query);
    }
  }
}
