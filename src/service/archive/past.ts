// Chooses a moment of an archive, and reads its backup and entries.
import { decodeBatch } from '../../common/admin/archive-protocol.ts';
import type { ClusterId } from '../../raft/identity.ts';
import type { Entry, Index } from '../../raft/log/entry.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import type { BackupSource } from '../../storage/offline/backup-file.ts';
import type { Catalogue, Series, SeriesSurvey, Span } from './catalogue.ts';
import { momentIn, type Reading, recordsIn } from './entries-file.ts';
import { clusterOf, type Moment, RecordKind } from './format.ts';
import { contentsOf, dateText, GAP_CAUSES } from './ranges.ts';

export interface ChosenMoment {
  readonly survey: SeriesSurvey;
  readonly span: Span;
  readonly moment: Moment;
  /** Whether another range has the date too, because the clock was set back. */
  readonly isAmbiguous: boolean;
}

/**
 * Returns the series of one cluster, from the oldest on.
 *
 * @param clusterId - The id of any of its groups. It may be left out if the archive has only one cluster.
 * @throws RecoveryRefused
 */
export async function seriesOf(
  catalogue: Catalogue,
  clusterId: ClusterId | undefined,
): Promise<readonly Series[]> {
  const { folder } = catalogue.reading;
  const hasId = ({ base }: Series): boolean => base.groups.some((one) => one.clusterId === clusterId);
  const [only, other] = catalogue.clusters.filter((series) => clusterId === undefined || series.some(hasId));
  if (only !== undefined && other === undefined) return only;
  if (catalogue.names.length === 0)
    throw new RecoveryRefused(
      'not-a-backup',
      `${folder} is a folder, but no archive. For a member's directory, see \`kontiki recover --help\``,
    );
  const { clusters: listed, damage } = await contentsOf(catalogue);
  if (listed.length === 0) throw nothingIntact(folder, damage);
  const list = listed.map(({ clusterId: id, bytes, ranges }) => {
    const dates = ranges.map(({ from, to }) => `${dateText(from)} to ${dateText(to)}`);
    return `${id} (${bytes} bytes, ${dates.join(' and ') || 'no intact moment'})`;
  });
  const problem = clusterId === undefined ? 'holds several clusters' : `does not hold cluster ${clusterId}`;
  throw new RecoveryRefused(
    'other-cluster',
    `${folder} ${problem}. Choose one with --cluster-id: ${list.join(', ')}`,
  );
}

/**
 * Returns the last moment up to a date, or the latest one.
 *
 * @throws RecoveryRefused with the nearest moments, if the archive cannot know which that is, or cannot restore it.
 */
export async function chooseMoment(
  catalogue: Catalogue,
  all: readonly Series[],
  at = Number.MAX_SAFE_INTEGER,
): Promise<ChosenMoment> {
  const heads = all.flatMap(({ files }) => files.map(({ head }) => head));
  const isOrdered = heads.every(
    ({ date, previous }, at) => date > (previous?.date ?? heads[at - 1]?.date ?? 0),
  );
  const found: Omit<ChosenMoment, 'isAmbiguous'>[] = [];
  for (const series of all.toReversed()) {
    if (isOrdered && found.length > 0) break;
    if (series.files.every(({ head }) => head.date > at)) continue;
    const survey = await catalogue.survey(series);
    for (const span of survey.spans.toReversed()) {
      const moment = span.moments.findLast(({ date }) => date <= at);
      if (moment !== undefined && (at <= span.last.date || at < span.until))
        found.push({ survey, span, moment });
    }
  }
  // The exact date of a moment reaches it in any range. And a date after the latest moment may lie within an earlier range.
  const chosen =
    found.find(({ moment }) => moment.date === at) ??
    found.find(({ span }) => at <= span.last.date || Number.isFinite(span.until)) ??
    found[0];
  if (chosen === undefined) throw await unavailable(catalogue, all, at);
  return { ...chosen, isAmbiguous: found.length > 1 };
}

/** Returns a moment as a backup with later entries. The date of a service's backup becomes that of the moment. */
export function sourceOf(catalogue: Catalogue, chosen: ChosenMoment): BackupSource {
  const { survey, moment } = chosen;
  return async (use) => {
    let isVerified = false;
    try {
      return await catalogue.withBackup(survey.series.base, ({ service, groups }) => {
        isVerified = true;
        return use({
          service: service && { ...service, takenAt: moment.date },
          groups: groups.map((backup, group) => {
            const batches = (): AsyncGenerator<readonly Entry[]> => batchesUpTo(catalogue, chosen, group);
            return { ...backup, later: { last: moment.ends[group] ?? backup.header, batches } };
          }),
        });
      });
    } catch (error) {
      if (isVerified || !(error instanceof RecoveryRefused)) throw error;
      throw await unavailable(catalogue, [survey.series], moment.date);
    }
  };
}

/** A batch of one group's entries, or the moment that follows such batches. */
export type Recorded =
  { readonly entries: readonly Entry[] } | { readonly moment: Moment; readonly span: Span };

/**
 * Yields the entries of one group that follow a series' backup, in order and each once, and the moments between them.
 *
 * @throws RecoveryRefused if a file has changed since the survey.
 */
export async function* recordedIn(
  { reading }: Catalogue,
  { series, spans }: SeriesSurvey,
  group: number,
): AsyncGenerator<Recorded> {
  let index = series.base.groups[group]?.index ?? 0;
  for (const span of spans) {
    yield* recordedInSpan(reading, span, { group, index });
    index = span.last.ends[group]?.index ?? 0;
  }
}

async function* recordedInSpan(
  reading: Reading,
  span: Span,
  { group, index: start }: { readonly group: number; readonly index: Index },
): AsyncGenerator<Recorded> {
  let index = start;
  for await (const record of recordsIn(reading, span.name)) {
    if (record.kind === RecordKind.moment) {
      const moment = momentIn(record);
      if (moment.ends[group]?.index !== index) break;
      yield { moment, span };
      if (moment.date === span.last.date) return;
    } else if (record.kind === RecordKind.batch && record.group === group) {
      const entries = decodeBatch(record.payload);
      if (entries[0]?.index !== index + 1) break;
      index += entries.length;
      yield { entries };
    }
  }
  throw new RecoveryRefused('damaged', `${reading.folder}/${span.name} has changed while it was read`);
}

async function* batchesUpTo(
  catalogue: Catalogue,
  { survey, span, moment }: ChosenMoment,
  group: number,
): AsyncGenerator<readonly Entry[]> {
  for await (const recorded of recordedIn(catalogue, survey, group)) {
    if ('entries' in recorded) yield recorded.entries;
    else if (recorded.span === span && recorded.moment.date === moment.date) return;
  }
}

async function unavailable(
  catalogue: Catalogue,
  [series]: readonly Series[],
  at: number,
): Promise<RecoveryRefused> {
  const { folder } = catalogue.reading;
  const { clusters, damage } = await contentsOf(catalogue);
  const { ranges = [] } =
    clusters.find(({ clusterId }) => series && clusterId === clusterOf(series.base)) ?? {};
  if (ranges.length === 0) return nothingIntact(folder, damage);
  const before = ranges.filter(({ to }) => to < at).sort((a, b) => b.to - a.to)[0];
  const after = ranges.filter(({ from }) => from > at).sort((a, b) => a.from - b.from)[0];
  const nearest = [before?.to, after?.from].flatMap((date) =>
    date === undefined ? [] : `--at ${dateText(date)}`,
  );
  const cause = after?.gap ?? (damage.length === 0 && before === undefined ? null : 'damage');
  const why = (cause === 'damage' && damage.join(', and ')) || (cause && GAP_CAUSES[cause]);
  const wanted = at === Number.MAX_SAFE_INTEGER ? 'its latest moment' : dateText(at);
  return new RecoveryRefused(
    cause === 'damage' ? 'damaged' : 'wrong-options',
    `${folder} cannot return to ${wanted}, because ${why || 'it begins later'}. ` +
      `The nearest ${nearest.length > 1 ? 'moments are' : 'moment is'} ${nearest.join(' and ')}`,
  );
}

function nothingIntact(folder: string, damage: readonly string[]): RecoveryRefused {
  const why = damage.length === 0 ? 'no moment yet' : `no intact moment, because ${damage.join(', and ')}`;
  return new RecoveryRefused(
    damage.length === 0 ? 'nothing-to-recover' : 'damaged',
    `${folder} has ${why}. Any file in it whose name ends in .backup is an ordinary backup`,
  );
}
