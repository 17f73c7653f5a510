// Decides whether a write fits on the disks. See docs/reference/disk-space.md for the rule.
import type { SharedRoom } from '../replica/disk-usage.ts';
import type { Pages } from './database-size.ts';

/** The space that a write needs, together with the earlier writes of its transaction. */
export interface Demand extends Pages {
  /** Whether the write has added pages that the budget must have room for. */
  readonly mustFitBudget: boolean;
  /**
   * The most that the files take until the write's checkpoint has ended, or 0 for a write that needs next to
   * nothing.
   */
  readonly peakBytes: number;
  /** Like `peakBytes`, but it assumes the worst of the temporary files. */
  readonly worstPeakBytes: number;
  /** See `vacuumPeakOf`. */
  readonly vacuumPeakBytes: number;
}

/** A `VACUUM` copies all data, which is worth its time only if at least this share of the pages is free. */
const FREE_SHARE_MIN = 1 / 4;
/**
 * The reserve and the headroom of the WAL grow with a small disk, so it must grow by more than the space that
 * it lacks.
 */
const OVERHEAD = 1.25;
const MIB = 2 ** 20;

/**
 * Whether only its free pages put a database beyond the budget. A snapshot copies them too, so the members
 * remove them.
 */
export function needsVacuum(pages: Pages, databaseBytesMax: number): boolean {
  const { databaseBytes } = pages;
  return (
    databaseBytes > databaseBytesMax &&
    pages.usedBytes <= Math.min(databaseBytesMax, (1 - FREE_SHARE_MIN) * databaseBytes)
  );
}

/** The most that the files take during a `VACUUM` that finds a WAL of the usual size. */
export function vacuumPeakOf({ databaseBytes, usedBytes }: Pages, checkpointBytes: number): number {
  return databaseBytes + 2 * usedBytes + 1.5 * checkpointBytes;
}

/** Returns the text of the refusal, or null if the write fits. */
export function whyNotFitting(demand: Demand, room: SharedRoom): string | null {
  const { databaseBytes, peakBytes } = demand;
  const mayVacuum =
    needsVacuum(demand, room.databaseBytesMax) &&
    databaseBytes <= room.unvacuumedBytesMax &&
    demand.vacuumPeakBytes <= room.filesBytesMax;
  const exceedsBudget = demand.mustFitBudget && !mayVacuum;
  if (!exceedsBudget && peakBytes <= room.filesBytesMax) return null;
  const disks = disksFor(demand.mustFitBudget ? databaseBytes : 0, demand.worstPeakBytes, room);
  if (exceedsBudget) return `${beyondBudget(room)}. This write needs ${disks}`;
  return (
    `the database would take ${inKiB(peakBytes)} of disk space during the write, and there is room for ` +
    `${inKiB(room.filesBytesMax)}: change fewer rows at a time, or enlarge the disks. This write needs ${disks}`
  );
}

export function beyondBudget({ member, databaseBytesMax }: SharedRoom): string {
  return (
    `the write does not fit: the disk of ${member} has room for a database of ${inKiB(databaseBytesMax)} ` +
    'and its snapshots. Delete rows in small batches, or enlarge the disks'
  );
}

/** Completes the refusal of a write that was stopped before its needs were known. */
export function withRebuildAdvice(why: string, room: SharedRoom | undefined): string {
  if (room === undefined) return why;
  // The old and the new pages are all in the WAL, and the temporary files can be as large again.
  const disks = disksFor(2 * room.usedBytes, 5 * room.usedBytes, room);
  return `${why}. A write that rebuilds every table needs ${disks}`;
}

/** Names the size of disk on which a database of `databaseBytes` is within the budget, and the peak fits. */
function disksFor(databaseBytes: number, peakBytes: number, room: SharedRoom): string {
  const lackingBytes = Math.max(
    0,
    3 * (databaseBytes - room.databaseBytesMax),
    peakBytes - room.filesBytesMax,
  );
  return `disks of up to ${Math.ceil((room.diskBytes + OVERHEAD * lackingBytes) / MIB)} MiB`;
}

export const inKiB = (bytes: number): string => `${Math.floor(bytes / 1024)} KiB`;
