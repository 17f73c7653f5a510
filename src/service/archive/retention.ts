// Deletes the series that an archive no longer needs. Age is measured in `Moment.runMs`, so no wrong date can delete anything.
import { RecoveryRefused } from '../../storage/errors.ts';
import { openBackup, readLayout } from '../../storage/offline/backup-file.ts';
import { Catalogue, type Series } from './catalogue.ts';
import type { ArchiveFolder } from './folder.ts';
import { clusterOf, expiredName, kindOf } from './format.ts';

export interface Pruned {
  readonly deleted: readonly string[];
  /** The damage that has kept a series from replacing older ones. */
  readonly damage: readonly string[];
  /** The `runMs` of the first moment of the next series that could replace an older one. */
  readonly nextRunMs: number;
}

/** Deletes whatever precedes an intact series of the same cluster that began at `oldestRunMs` or before. */
export async function prune(
  folder: ArchiveFolder,
  oldestRunMs: number,
  signal: AbortSignal,
): Promise<Pruned> {
  const catalogue = await Catalogue.read({ disk: folder.disk, folder: folder.path, signal });
  const [deleted, damage]: [string[], string[]] = [[], []];
  const startOf = ({ files }: Series): number => files[0].head.runMs;
  for (const all of catalogue.clusters) {
    const older = await replacedFiles(
      catalogue,
      all.filter((one) => startOf(one) <= oldestRunMs),
      damage,
    );
    deleted.push(...older);
  }
  await deleteFiles(folder, catalogue, deleted);
  const later = catalogue.series.map(startOf).filter((runMs) => runMs > oldestRunMs);
  return { deleted, damage, nextRunMs: later.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY) };
}

/**
 * Deletes files, and what an interrupted deletion has left. A series that lacks some of its files would look damaged. So each backup is first
 * renamed, from the oldest on, which hides its series at once. The renamed file goes last. Each step begins with a sync,
 * because the previous one may be that of a process which has crashed.
 */
async function deleteFiles(
  folder: ArchiveFolder,
  { names, heads }: Catalogue,
  doomed: readonly string[],
): Promise<void> {
  const { disk } = folder;
  const expired = new Set(names.filter((name) => kindOf(name) === 'expired'));
  const others = new Set(doomed.filter((name) => kindOf(name) !== 'backup'));
  for (const name of doomed.filter((one) => kindOf(one) === 'backup')) {
    await disk.syncDirectory(folder.path);
    await disk.rename(folder.pathOf(name), folder.pathOf(expiredName(name)));
    expired.add(expiredName(name));
  }
  for (const [name, head] of heads)
    if (head !== null && expired.has(expiredName(head.backup))) others.add(name);
  if (others.size + expired.size === 0) return;
  await disk.syncDirectory(folder.path);
  for (const name of others) await disk.remove(folder.pathOf(name));
  await disk.syncDirectory(folder.path);
  for (const name of expired) await disk.remove(folder.pathOf(name));
}

/** Returns the files before the latest intact one of some series. */
async function replacedFiles(
  catalogue: Catalogue,
  old: readonly Series[],
  damage: string[],
): Promise<string[]> {
  for (const series of old.toReversed()) {
    const older = await filesBefore(catalogue, series);
    if (older.length === 0) break;
    const survey = await catalogue.verify(series);
    if (survey.damage !== null) damage.push(survey.damage);
    else if (survey.spans.length > 0) return older;
  }
  return [];
}

/** Returns the cluster's files before a series, with the older series first. A series with a group that this one lacks is left out. */
async function filesBefore(catalogue: Catalogue, series: Series): Promise<string[]> {
  const clusterId = clusterOf(series.base);
  const groups = new Set(series.base.groups.map(({ group }) => group));
  const names: string[] = [];
  for (const other of catalogue.series.slice(0, catalogue.series.indexOf(series)))
    if (clusterOf(other.base) === clusterId && other.base.groups.every(({ group }) => groups.has(group)))
      names.push(...other.files.map(({ name }) => name), other.base.backup);
  const followed = new Set(catalogue.series.map(({ base }) => base.backup));
  // A crash can leave a backup without entries, or a file without a head.
  for (const name of catalogue.names.filter((one) => one < series.base.backup && !followed.has(one))) {
    if (kindOf(name) === 'backup' && (await clusterIn(catalogue, name)) === clusterId) names.push(name);
    if (catalogue.heads.get(name) === null && (await catalogue.isUnfinished(name))) names.push(name);
  }
  const existing = new Set(catalogue.names);
  return names.filter((name) => existing.has(name));
}

async function clusterIn({ reading }: Catalogue, name: string): Promise<string | undefined> {
  const path = `${reading.folder}/${name}`;
  try {
    const file = await openBackup(reading.disk, path);
    return (await readLayout(file, path).finally(() => file.close())).parts[0]?.header.clusterId;
  } catch (error) {
    if (error instanceof RecoveryRefused) return undefined;
    throw error;
  }
}
