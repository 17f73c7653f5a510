// Compares `rows --at`, `history` and the plans of `undo` with the rows of the replicas.
import { encodeRow } from '../../../../src/definition/tables/row-writer.ts';
import type { ClusterId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { clusterOf } from '../../../../src/service/archive/format.ts';
import { seriesOf } from '../../../../src/service/archive/past.ts';
import type { DefinitionPast } from '../../../../src/service/archive/rows/effects.ts';
import {
  type HistoryEntry,
  type HistoryRequest,
  historyOf,
} from '../../../../src/service/archive/rows/history.ts';
import { forEachPastRow } from '../../../../src/service/archive/rows/past-rows.ts';
import { planUndo, type UndoPlan } from '../../../../src/service/archive/rows/undo-plan.ts';
import type { VerifiedBackup } from '../../../../src/storage/offline/backup-file.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { pick } from '../../generators/families.ts';
import type { FolderCopy, FoundMoment } from './folder-audit.ts';
import { isAt, PLACES, type RowHistory } from './row-history.ts';
import type { Verdicts } from './verdicts.ts';

export async function checkPastRows(
  verdicts: Verdicts,
  rows: RowHistory,
  backup: VerifiedBackup,
): Promise<void> {
  const { index } = backup.later?.last ?? backup.header;
  const found: unknown[] = [];
  await forEachPastRow(
    backup,
    () => true,
    ({ name }, key, row) => void found.push({ table: name, key, row: encodeRow(row) }),
  );
  verdicts.requireEqual('past-rows-exact', `the rows at entry ${index}`, found, rows.rowsAt(index));
}

const endOf = (found?: FoundMoment): Index => found?.moment.ends[0]?.index ?? 0;

/** The past of one cluster in a copy of the folder. */
export class PastAudit {
  /** The date of each archived entry that has changed a row. */
  readonly dates = new Map<Index, number>();
  readonly #verdicts: Verdicts;
  readonly #rows: RowHistory;
  readonly #past: () => Promise<DefinitionPast>;
  readonly #moments: readonly FoundMoment[];

  constructor(
    verdicts: Verdicts,
    rows: RowHistory,
    { catalogue, moments }: FolderCopy,
    clusterId: ClusterId,
  ) {
    this.#verdicts = verdicts;
    this.#rows = rows;
    this.#past = async () => ({ catalogue, series: await seriesOf(catalogue, clusterId) });
    this.#moments = moments.filter(({ span }) => clusterOf(span.head) === clusterId);
    for (const found of this.#moments)
      for (let index = 1 + (found.span.head.groups[0]?.index ?? 0); index <= endOf(found); index += 1)
        if (rows.authors.has(index)) this.dates.getOrInsert(index, found.moment.date);
  }

  async checkHistories(random: SimulatedRandom): Promise<void> {
    if (this.#moments.length === 0) return;
    const [since, until] = [0, 1].map(() => pick(random, this.#moments).moment.date).sort((a, b) => a - b);
    const { table } = pick(random, PLACES);
    for (const request of [
      {},
      { table },
      { since, until },
      pick(random, PLACES),
      { ...pick(random, PLACES), since },
    ])
      await this.#checkHistory(request);
  }

  async checkedPlan(index: Index): Promise<UndoPlan> {
    const [verdicts, rows] = [this.#verdicts, this.#rows];
    const plan = await planUndo(await this.#past(), index);
    const planned = [...plan.tables.values()].flatMap((own) => [...own.values()]);
    const sorted = PLACES.flatMap((place) => planned.filter((row) => isAt(row, place)));
    const found = sorted.map(({ table, key, before, after }) => ({ table, key, before, after }));
    verdicts.requireEqual('undo-exact', `the plan for entry ${index}`, found, rows.changesOf(index));
    const later = [...this.dates.keys()].filter((other) => other > index);
    for (const row of planned) {
      const last = later.findLast((other) => rows.changesOf(other).some((change) => isAt(change, row)));
      const isReturned =
        last === undefined ||
        (rows.authors.get(last)?.handler === '#undo' && rows.rowAt(last, row) === row.after);
      // An entry that deletes a missing row, or migrates a row to its own value, writes it without a change.
      const { laterIndex } = row;
      const isIdleWrite =
        laterIndex !== null &&
        laterIndex > (last ?? index) &&
        (rows.rowAt(laterIndex, row) === undefined || rows.authors.get(laterIndex)?.handler !== 'change');
      // An undo can return a row to a later entry that has written the same value.
      const isRewritten =
        last !== undefined &&
        isReturned &&
        laterIndex !== null &&
        rows.authors.get(laterIndex)?.handler !== '#undo' &&
        rows.rowAt(laterIndex, row) === row.after;
      const what = `the last entry after ${index} that has written a row of ${row.table}`;
      if (!isIdleWrite && !isRewritten)
        verdicts.requireEqual('undo-exact', what, laterIndex, isReturned ? null : last);
    }
    return plan;
  }

  async #checkHistory(request: HistoryRequest): Promise<void> {
    const [verdicts, rows] = [this.#verdicts, this.#rows];
    const { table, key, since = -Infinity, until = Infinity } = request;
    const hasOneRow = key !== undefined || table === 'lastCall';
    const entries: HistoryEntry[] = [];
    let gaps = 0;
    for await (const found of historyOf(await this.#past(), request))
      if ('why' in found) gaps += 1;
      else entries.push(...found);
    const changesOf = (index: Index) =>
      rows
        .changesOf(index)
        .filter((one) => one.table === (table ?? one.table) && one.key === (key ?? one.key));
    const expected = [...this.dates]
      .filter(([index, date]) => date >= since && date <= until && changesOf(index).length > 0)
      .map(([index, date]) => ({
        index,
        date,
        ...rows.authors.get(index),
        change: hasOneRow ? changesOf(index)[0] : undefined,
      }));
    // Without a key, the history also lists the entries that have written a table without a change. A command changes `lastCall` at least.
    const isIdleWrite = ({ index, handler }: HistoryEntry): boolean =>
      key === undefined &&
      changesOf(index).length === 0 &&
      (handler !== 'change' || (table !== undefined && rows.authors.has(index)));
    const found = entries
      .filter((entry) => !isIdleWrite(entry))
      .map(({ index, date, handler, caller, user, change }) => ({
        index,
        date,
        handler,
        caller,
        user,
        change,
      }));
    const what = `the history for ${JSON.stringify(request)}`;
    for (let at = 0; at < Math.max(found.length, expected.length); at += 1)
      verdicts.requireEqual('past-rows-exact', `position ${at} of ${what}`, found[at], expected[at]);
    for (const entry of entries) this.#checkCounts(entry);
    const lacking = this.#moments.filter(
      ({ span, moment }, at) => at > 0 && moment === span.moments[0] && span.head.gap === 'fell-behind',
    );
    if (request.since === undefined)
      verdicts.requireEqual('past-rows-exact', `the gaps in ${what}`, gaps, lacking.length);
  }

  #checkCounts({ index, handler, tables }: HistoryEntry): void {
    for (const { table, cleared, written, deleted } of handler === 'change' ? tables : []) {
      const changes = this.#rows.changesOf(index).filter((change) => change.table === table);
      const kept = changes.filter(({ after }) => after !== undefined).length;
      this.#verdicts.require(
        'past-rows-exact',
        written === kept && (cleared || deleted >= changes.length - kept),
        () =>
          `the history counts ${written} written and ${deleted} deleted rows of ${table} in entry ${index}, which has written ${kept} of its ${changes.length}`,
      );
    }
  }
}
