// Deletes the series that an archive no longer needs. Age is measured in `Moment.runMs`, so no wrong date can delete anything.
import { RecoveryRefused } from '../../storage/errors.ts';
import { openBackup, readLayout } from '../../storage/offline/backup-file.ts';
import { Catalogue, type Series } from './catalogue.ts';
import type { ArchiveFolder } from './folder.ts';
import { clusterOf, kindOf } from './format.ts';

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
    for (const name of older) await folder.disk.remove(folder.pathOf(name));
    deleted.push(...older);
  }
  const later = catalogue.series.map(startOf).filter((runMs) => runMs > oldestRunMs);
  return { deleted, damage, nextRunMs: later.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY) };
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

/** Returns the cluster's files before a series. A backup follows its entries, so an interrupted deletion leaves a usable series. */
async function filesBefore(catalogue: Catalogue, series: Series): Promise<string[]> {
  const clusterId = clusterOf(series.base);
  const names: string[] = [];
  for (const other of catalogue.series.slice(0, catalogue.series.indexOf(series)))
    if (clusterOf(other.base) === clusterId)
      names.push(...other.files.map(({ name }) => name).reverse(), other.base.backup);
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
