import type { AdminProgress } from '../../../src/client/index.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';

const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** Formats a size at low precision, such as `512 B` or `1.5 GiB`. */
export function formatBytes(bytes: number): string {
  if (!Number.isFinite(bytes)) return 'unlimited';
  const power = Math.min(Math.floor(Math.log2(Math.max(1, bytes)) / 10), BYTE_UNITS.length - 1);
  return `${(bytes / 1024 ** power).toFixed(power === 0 ? 0 : 1)} ${BYTE_UNITS[power]}`;
}

export function describeProgress(progress: AdminProgress): string {
  switch (progress.phase) {
    case 'catching-up':
      if (progress.members.length === 0) return 'waiting for a majority of the new voters to answer';
      return progress.members
        .map(({ id, behind, caughtUp, snapshot }) => {
          if (caughtUp) return `${id} has caught up`;
          if (snapshot === undefined)
            return `${id} is catching up, ${formatCounted(behind, 'entry', 'entries')} behind`;
          return `${id} is receiving a snapshot, ${formatBytes(snapshot.receivedBytes)} of ${formatBytes(snapshot.totalBytes)}`;
        })
        .join('; ');
    case 'joint':
      return 'the old and the new voters decide together';
    case 'leaving-joint':
      return 'the new configuration is being committed';
    case 'aborting':
      return 'the change is being undone';
  }
}
