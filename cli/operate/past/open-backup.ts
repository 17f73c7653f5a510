// Opens what the operator has given as a backup: a file, or a moment of an archive.
import { readdirSync } from 'node:fs';
import { nodeDisk } from '../../../src/platform/files/node-disk.ts';
import { Catalogue, type Series } from '../../../src/service/archive/catalogue.ts';
import { type Base, kindOf, type Moment } from '../../../src/service/archive/format.ts';
import { chooseMoment, seriesOf, sourceOf } from '../../../src/service/archive/past.ts';
import { dateText } from '../../../src/service/archive/ranges.ts';
import { RecoveryRefused } from '../../../src/storage/errors.ts';
import { type BackupSource, withBackupGroups } from '../../../src/storage/offline/backup-file.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { InvalidInput } from '../cluster/failures.ts';
import { formatBytes } from '../cluster/formats.ts';
import { dateOption } from './dates.ts';

type Context = Pick<ClusterContext, 'output' | 'signal'>;

export interface OpenedBackup {
  readonly source: BackupSource;
  /** Null for a file. */
  readonly moment: (Moment & { readonly base: Base }) | null;
}

export const AT_NEEDS_ARCHIVE = '--at: expected the folder of an archive as --backup';

export const asInput = (error: unknown): unknown =>
  error instanceof RecoveryRefused ? new InvalidInput(error.message) : error;

export function isArchive(path: string): boolean {
  try {
    return readdirSync(path).some((name) => kindOf(name) !== undefined);
  } catch {
    // The attempt to read the path as something else explains what is wrong with it.
    return false;
  }
}

/** @throws RecoveryRefused */
export async function openArchive(
  folder: string,
  clusterId: string | undefined,
  { output, signal }: { readonly output: Pick<Context['output'], 'progress'>; readonly signal: AbortSignal },
): Promise<{ readonly catalogue: Catalogue; readonly series: readonly Series[] }> {
  let bytesRead = 0;
  const onRead = (bytes: number): void => {
    bytesRead += bytes;
    output.progress(() => `read ${formatBytes(bytesRead)} of the archive`);
  };
  const catalogue = await Catalogue.read({ disk: nodeDisk(), folder, signal, onRead });
  return { catalogue, series: await seriesOf(catalogue, clusterId) };
}

/** Prints the date of an archive's moment. @throws RecoveryRefused */
export async function openBackupOrMoment(
  path: string,
  args: { readonly at?: string | undefined; readonly clusterId?: string | undefined },
  context: Context,
): Promise<OpenedBackup> {
  const { output, signal } = context;
  const problems: string[] = [];
  const at = dateOption('--at', args.at, Date.now(), problems);
  if (problems.length > 0) throw new RecoveryRefused('wrong-options', problems.join('; '));
  if (at === undefined && !isArchive(path))
    return { source: (use) => withBackupGroups(nodeDisk(), path, signal, use), moment: null };
  const { catalogue, series } = await openArchive(path, args.clusterId, context);
  const chosen = await chooseMoment(catalogue, series, at);
  const { date } = chosen.moment;
  const isLatest = date === chosen.span.last.date && !Number.isFinite(chosen.span.until);
  output.note(`Using the ${isLatest ? "archive's latest moment," : 'moment of'} ${dateText(date)}.`);
  if (chosen.isAmbiguous)
    output.note(
      "Warning: the archive's clock was set back, so another range has this date too. `kontiki history` shows the exact dates of its moments.",
    );
  return {
    source: sourceOf(catalogue, chosen),
    moment: { ...chosen.moment, base: chosen.survey.series.base },
  };
}
