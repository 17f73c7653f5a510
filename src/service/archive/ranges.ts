// Lists what an archive can restore, as unbroken ranges of moments.
import type { ClusterId } from '../../raft/identity.ts';
import { openBackup } from '../../storage/offline/backup-file.ts';
import type { Catalogue, Series, SeriesSurvey } from './catalogue.ts';
import { clusterOf, type GapCause } from './format.ts';

export interface Range {
  /** The dates of the first and the last moment. */
  readonly from: number;
  readonly to: number;
  readonly moments: number;
  /** Why moments are missing before the range, or null if it is the cluster's first. */
  readonly gap: GapCause | null;
}

export interface ArchivedCluster {
  readonly clusterId: ClusterId;
  readonly groups: readonly string[];
  readonly backups: number;
  readonly bytes: number;
  readonly ranges: readonly Range[];
}

export interface ArchiveContents {
  readonly clusters: readonly ArchivedCluster[];
  /** One sentence for each missing or damaged file. */
  readonly damage: readonly string[];
}

/** Reads every file of the archive once. */
export async function contentsOf(
  catalogue: Catalogue,
  onSeries: (done: number) => void = () => {},
): Promise<ArchiveContents> {
  const clusters: ArchivedCluster[] = [];
  const damage = new Set<string>();
  let done = 0;
  const verify = (series: Series): Promise<SeriesSurvey> => {
    onSeries(done++);
    return catalogue.verify(series);
  };
  for (const series of catalogue.clusters) clusters.push(await clusterIn(catalogue, series, verify, damage));
  for (const [name, head] of catalogue.heads)
    if (head === null && !(await catalogue.isUnfinished(name)))
      damage.add(`the beginning of ${name} is damaged`);
  return { clusters, damage: [...damage] };
}

async function clusterIn(
  catalogue: Catalogue,
  all: readonly Series[],
  verify: Catalogue['verify'],
  damage: Set<string>,
): Promise<ArchivedCluster> {
  const ranges = new RangeList();
  let bytes = 0;
  for (const series of all) {
    const survey = await verify(series);
    // The files before the oldest series may have been deleted on purpose.
    const previous = series === all[0] ? undefined : series.files[0].head.previous?.file;
    if (previous !== undefined && !catalogue.heads.has(previous)) damage.add(`${previous} is missing`);
    if (survey.damage !== null) damage.add(survey.damage);
    ranges.add(survey);
    bytes += await bytesOf(catalogue, series);
  }
  const { base } = all.at(-1) as Series;
  const groups = base.groups.map(({ group }) => group);
  return { clusterId: clusterOf(base), groups, backups: all.length, bytes, ranges: ranges.all };
}

class RangeList {
  readonly all: Range[] = [];
  #lastFile = '';
  #until = Number.NaN;

  add({ spans }: SeriesSurvey): void {
    for (const { name, head, moments, last, until } of spans) {
      const range = this.all.at(-1);
      const follows =
        head.previous?.file === this.#lastFile && head.gap === null && head.date === this.#until;
      if (range !== undefined && follows)
        this.all.splice(-1, 1, { ...range, to: last.date, moments: range.moments + moments.length });
      else {
        const gap = range === undefined ? null : (head.gap ?? 'damage');
        this.all.push({ from: head.date, to: last.date, moments: moments.length, gap });
      }
      [this.#lastFile, this.#until] = [name, until];
    }
  }
}

async function bytesOf({ reading, names }: Catalogue, { base, files }: Series): Promise<number> {
  let bytes = names.includes(base.backup) ? base.backupBytes : 0;
  for (const { name } of files) {
    const file = await openBackup(reading.disk, `${reading.folder}/${name}`);
    bytes += await file.size().finally(() => file.close());
  }
  return bytes;
}

export const dateText = (date: number): string => new Date(date).toISOString();

export const GAP_CAUSES: Readonly<Record<GapCause, string>> = {
  'fell-behind': 'the archive fell behind, and the members had dropped entries',
  'log-replaced': 'the members went back to older copies of their directories',
  'clock-jumped': "the archive's clock jumped",
  'groups-changed': 'the groups of the cluster changed',
  damage: 'a file is missing or damaged',
};
