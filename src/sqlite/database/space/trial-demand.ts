import type { DatabaseSize, Footprint, Pages } from '../../files/database-size.ts';
import { type Demand, vacuumPeakOf } from '../../files/write-fit.ts';

/** The measurements around one piece of work, which may follow others in the same transaction. */
export interface Measured {
  /** The database before the transaction outgrew the cache. */
  readonly start: Pages;
  readonly before: Footprint;
  readonly after: Footprint;
  /** Whether the work has freed pages without overwriting them, unlike the write that it stands for. */
  readonly isEstimate: boolean;
}

type Files = Pick<DatabaseSize, 'fileBytes' | 'checkpointBytes'>;

/**
 * Works out the disk space that a write will need when it is committed, from the measurements of its trial.
 *
 * Let F be the size of the database file, D that of all pages after the write, A that of the pages which the
 * transaction has added, and W that of the WAL at its commit. The file stays at F until the checkpoint, so
 * the write has two peaks:
 *
 * 1. While it runs, the files take F + W + J. The journal J of its savepoint holds the old content of each
 *    changed page that was in use. The WAL has W - A of changed pages, so J is at most that, and at most the
 *    size of all pages that were in use.
 * 2. During the checkpoint, they take F + W + (D - F). The journal is gone, and the file grows while the WAL
 *    still exists.
 *
 * So the peak is F + W + max(J, D - F). If W is 0, the write fits into the WAL's headroom, and its peak
 * counts as 0.
 *
 * Other temporary files, such as those that sort a new index, are gone by the time of the measurement. The
 * worst peak assumes that all temporary files together are as large as the pages that the write has written
 * or freed.
 */
export function peaksOf(
  measured: Measured,
  { fileBytes, checkpointBytes }: Files,
): Pick<Demand, 'peakBytes' | 'worstPeakBytes' | 'vacuumPeakBytes'> {
  const { start, after } = measured;
  const walBytes = walBytesOf(measured, checkpointBytes);
  const journalBytes = Math.min(walBytes - addedBytesOf(measured), start.usedBytes);
  const fileGrowthBytes = after.databaseBytes - fileBytes;
  const touchedBytes = spilledBytesOf(measured) + unwrittenBytesOf(measured);
  const temporaryBytesMax = touchedBytes;
  return {
    peakBytes: walBytes === 0 ? 0 : fileBytes + walBytes + Math.max(journalBytes, fileGrowthBytes),
    worstPeakBytes: fileBytes + touchedBytes + temporaryBytesMax,
    vacuumPeakBytes: vacuumPeakOf(after, checkpointBytes),
  };
}

/**
 * Returns W. The real write overwrites every page that it frees, but an estimate has written an unknown part
 * of them. Unless they fit into a WAL of the usual size, W is therefore at least the added and the freed
 * pages together.
 */
function walBytesOf(measured: Measured, checkpointBytes: number): number {
  const freedBytes = unwrittenBytesOf(measured);
  const countedBytes = freedBytes > checkpointBytes ? addedBytesOf(measured) + freedBytes : 0;
  return Math.max(spilledBytesOf(measured), countedBytes);
}

/** Returns A. */
function addedBytesOf({ start, after }: Measured): number {
  return Math.max(0, after.databaseBytes - start.databaseBytes);
}

/**
 * Returns the WAL of the whole transaction, or 0 if this work has not enlarged it, and so is not to blame for
 * it.
 */
function spilledBytesOf({ before, after }: Measured): number {
  return after.writtenBytes === before.writtenBytes ? 0 : after.writtenBytes;
}

/**
 * Returns the size of the pages that an estimate has freed: those that were in use or added, less those in
 * use now.
 */
function unwrittenBytesOf(measured: Measured): number {
  const { before, after, isEstimate } = measured;
  return isEstimate ? Math.max(0, before.usedBytes + addedBytesOf(measured) - after.usedBytes) : 0;
}
