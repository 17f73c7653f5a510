import type { Checker } from '../../../../../worlds/checkers/checker.ts';

export interface ChainCall {
  readonly name: string;
  /** A `duplicate` and an `orphan` are `ok` if they violate a constraint: at once, or at their commit. */
  readonly kind: 'commit' | 'rollback' | 'closed' | 'read' | 'duplicate' | 'orphan' | 'plain' | 'query';
  readonly beganMs: number;
  outcome: 'ok' | 'failed' | 'unknown';
  /** The name of the last row that the call has read. */
  seen?: string | null;
  returned?: Pick<ChainRow, 'token' | 'time'>;
}

export interface ChainRow {
  readonly name: string;
  readonly previous: string | null;
  readonly token: string;
  readonly time: number;
}

/**
 * Compares the calls of `Chain` with its final rows. `WatchedCluster` reports the premises under the same name.
 *
 * Does not check: times, if a fault has changed a clock, or the order of calls in real time, as `sql-serializable` does.
 */
export class SharedCommitRules implements Checker {
  readonly name = 'shared-commits';
  readonly property =
    'Transactions that share a commit are serializable, and report only what was committed (docs/reference/sqlite.md).';
  readonly watches = [] as const;
  hasExamined = false;

  check(calls: readonly ChainCall[], rows: readonly ChainRow[], hasTrueDates: boolean): string | null {
    this.hasExamined = calls.length > 0;
    const broken = rows.find(({ previous }, at) => previous !== (rows[at - 1]?.name ?? null));
    if (broken !== undefined) return `${broken.name} was committed on a state that it had not seen`;
    const stored = new Map(rows.map((row) => [row.name, row]));
    const kinds = new Map(calls.map(({ name, kind }) => [name, kind]));
    for (const call of calls) {
      const problem = checkRead(call, stored, kinds) ?? checkRow(call, stored.get(call.name), hasTrueDates);
      if (problem !== null) return `the ${call.kind} ${call.name} ${problem}`;
    }
    const tokens = calls.flatMap(({ returned }) => returned?.token ?? []);
    return new Set(tokens).size < tokens.length ? 'two transactions got the same random value' : null;
  }
}

function checkRead(
  { seen, outcome }: ChainCall,
  stored: ReadonlyMap<string, ChainRow>,
  kinds: ReadonlyMap<string, string>,
): string | null {
  if (!seen || stored.has(seen)) return null;
  if (kinds.get(seen) !== 'commit') return `read the row of the ${kinds.get(seen)} ${seen}`;
  return outcome === 'ok' ? `ended as if it had read committed rows, but ${seen} was never committed` : null;
}

function checkRow(
  { kind, outcome, returned, beganMs }: ChainCall,
  row: ChainRow | undefined,
  hasTrueDates: boolean,
): string | null {
  const writes = kind === 'commit' || kind === 'plain';
  if (row === undefined) return writes && outcome === 'ok' ? 'succeeded, but left no row' : null;
  if (!writes || outcome === 'failed') return 'left a row, although it did not commit';
  if (returned !== undefined && (returned.token !== row.token || returned.time !== row.time))
    return 'returned other values than it stored';
  return hasTrueDates && row.time < beganMs - 3 ? 'stored a time from before the call' : null;
}
