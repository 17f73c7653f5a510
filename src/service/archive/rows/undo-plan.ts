import { InvalidOptions } from '../../../common/errors.ts';
import { UNDO } from '../../../definition/protocol/undo.ts';
import { isEvent, parseEntryName } from '../../../definition/protocol/writes-entry.ts';
import { partsOf } from '../../../definition/replica/admin/selection.ts';
import { DATES_TABLE } from '../../../definition/replica/writes/dated-timers.ts';
import type { Encoded } from '../../../definition/tables/row-writer.ts';
import type { ClusterId } from '../../../raft/identity.ts';
import type { Index } from '../../../raft/log/entry.ts';
import { RecoveryRefused } from '../../../storage/errors.ts';
import type { Series } from '../catalogue.ts';
import { type DatedEffect, type DefinitionPast, effectsIn, positionOf } from './effects.ts';
import { FollowedRows, type RowChange } from './followed-rows.ts';
import { isInternal, type RowWrite } from './row-replay.ts';

export interface PlannedRow extends RowChange {
  /** The last entry that has written the row since, or null if the archive has none. */
  laterIndex: Index | null;
}

/** What one entry has done, as far as the archive knows. */
export interface UndoPlan extends ReturnType<typeof parseEntryName> {
  readonly index: Index;
  readonly date: number;
  /** The cluster of the definition's group. */
  readonly clusterId: ClusterId;
  /** The rows of each table, by their sort keys. */
  readonly tables: ReadonlyMap<string, ReadonlyMap<string, PlannedRow>>;
  /** The names of the timers that it has set or cancelled, and the stream of each of its events. */
  readonly timers: readonly string[];
  readonly events: readonly string[];
}

/** Reads the archive twice: up to the entry to learn its keys, and then to the end for the rows of those keys. @throws InvalidOptions */
export async function planUndo(whole: DefinitionPast, index: Index): Promise<UndoPlan> {
  const groupIn = ({ base }: Series): Series['base']['groups'][number] | undefined =>
    base.groups[positionOf(base, whole.group)];
  const precedes = (series: Series): boolean => (groupIn(series)?.index ?? index) < index;
  const candidates = candidatesAmong(whole.series.filter(precedes));
  let damage: RecoveryRefused | null = null;
  for (const series of candidates) {
    const effect = await findEffect({ ...whole, series: [series] }, index).catch((error: unknown) => {
      if (!(error instanceof RecoveryRefused)) throw error;
      damage = error;
      return 'missing' as const;
    });
    if (effect === 'missing') continue;
    if (effect === null)
      throw new InvalidOptions([`entry ${index} has run no handler, and so has changed no row`]);
    const past = { ...whole, series: whole.series.slice(whole.series.indexOf(series)) };
    return {
      ...parseEntryName(effect.name),
      index,
      date: effect.date,
      clusterId: groupIn(series)?.clusterId ?? '',
      tables: await rowsOf(past, effect),
      timers: timersOf(effect),
      events: effect.changes.filter(isEvent).map(([stream]) => stream),
    };
  }
  if (damage !== null) throw damage;
  const why = candidates.length === 0 ? 'precedes its first backup' : 'is not recorded yet, or lies in a gap';
  throw new InvalidOptions([
    `the archive lacks entry ${index}, which ${why}. \`kontiki history\` lists the entries`,
  ]);
}

/**
 * Returns the series that may have an entry, of those whose backups precede it. The last one overlaps that of its previous moment, which
 * comes first because it has the entry's exact date. After a gap the members may have reused the index, so the last one comes first.
 */
function candidatesAmong(all: readonly Series[]): Series[] {
  const last = all.at(-1);
  if (last === undefined) return [];
  const { previous, gap } = last.files[0].head;
  const earlier = all.find(({ files }) => files.some(({ name }) => name === previous?.file)) ?? all.at(-2);
  if (earlier === undefined) return [last];
  return gap === null ? [earlier, last] : [last, earlier];
}

async function findEffect(past: DefinitionPast, index: Index): Promise<DatedEffect | null | 'missing'> {
  const [series] = past.series as [Series];
  const last = (await past.catalogue.survey(series)).spans.at(-1)?.last.ends[
    positionOf(series.base, past.group)
  ];
  if ((last?.index ?? 0) < index) return 'missing';
  for await (const found of effectsIn(past)) {
    const effect = 'why' in found ? undefined : found.find((one) => one.index >= index);
    if (effect !== undefined) return effect.index === index ? effect : null;
  }
  return null;
}

async function rowsOf(past: DefinitionPast, mistake: DatedEffect): Promise<UndoPlan['tables']> {
  const keys = new Map<string, Set<string>>();
  for (const { table, key } of mistake.writes)
    if (!isInternal(table)) keys.getOrInsertComputed(table, () => new Set()).add(key);
  const followed = new FollowedRows((table, key) => [key, ''].some((one) => keys.get(table)?.has(one)));
  const tables = new Map<string, Map<string, PlannedRow>>();
  const rewrites = new Map<PlannedRow, Index[]>();
  let isAfter = false;
  const take = (effect: DatedEffect): void => {
    if (isAfter) markLater(tables, effect, rewrites);
    else if (effect.index < mistake.index) followed.apply(effect.writes);
    else {
      isAfter = true;
      for (const change of followed.apply(effect.writes))
        tables
          .getOrInsertComputed(change.table, () => new Map())
          .set(change.key, { ...change, laterIndex: null });
    }
  };
  // The leader's comparison covers the entries in a later gap.
  for await (const found of effectsIn(past, async (backup) => (isAfter ? undefined : followed.load(backup))))
    if (!('why' in found)) found.forEach(take);
  return tables;
}

/**
 * An undo of a later entry makes a row the mistaken entry's again, so that several mistakes can be undone from the last one back.
 *
 * @param rewrites - The later entries that have given a row the mistaken value too, and were not undone. An undo returns it to the last one.
 */
function markLater(
  tables: UndoPlan['tables'],
  effect: DatedEffect,
  rewrites: Map<PlannedRow, Index[]>,
): void {
  const written = finalValuesOf(tables, effect.writes);
  const isUndo = written.size > 0 && parseEntryName(effect.name).handler === UNDO;
  for (const [row, value] of written) {
    const owner = rewrites.get(row)?.at(-1) ?? null;
    const isReturned = value === row.after;
    if (isUndo && !isReturned && row.laterIndex === owner) rewrites.get(row)?.pop();
    if (!isUndo && isReturned) rewrites.getOrInsert(row, []).push(effect.index);
    row.laterIndex = isUndo && isReturned ? owner : effect.index;
  }
}

/** Returns the planned rows that an entry has written, with the values that it has left them. */
function finalValuesOf(
  tables: UndoPlan['tables'],
  writes: readonly RowWrite[],
): Map<PlannedRow, Encoded | undefined> {
  const values = new Map<PlannedRow, Encoded | undefined>();
  for (const { table, key, row } of writes) {
    const rows = tables.get(table);
    const written = key === '' ? rows?.values() : [rows?.get(key) ?? []].flat();
    for (const planned of written ?? []) values.set(planned, row || undefined);
  }
  return values;
}

function timersOf({ changes, writes }: DatedEffect): string[] {
  const dated = writes.flatMap(({ table, key }) => (table === DATES_TABLE ? partsOf(key).map(String) : []));
  const names = [...changes.flatMap((change) => (isEvent(change) ? [] : change[0])), ...dated];
  return [...new Set(names.filter((name) => !name.startsWith('#')))];
}
