import type { GroupId } from '../../raft/identity.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import type { SnapshotMeta } from '../contract.ts';
import {
  checkSnapshot,
  contentOffset,
  isSnapshotName,
  isTempSnapshotName,
  parseSnapshotName,
} from '../disk/snapshots/snapshot-format.ts';
import { type ActiveVersions, parseTablesPrefix, VERSIONS_PREFIX_BYTES } from '../library-format.ts';
import type { Finding } from './finding.ts';
import { namesIn } from './folder-tree.ts';
import type { StoppedDirectory } from './stopped-directory.ts';

/** The result of checking one snapshot file of a group. */
export interface SnapshotSummary {
  /** The path of the file, relative to the storage directory. */
  readonly file: string;
  readonly index: Index;
  readonly term: Term;
  /** The size of the snapshot's content, or null if its metadata record is unreadable. */
  readonly size: number | null;
  /** A description of the damage, or null if the snapshot is intact. */
  readonly damage: string | null;
  /** The versions that were active at `index`. Absent if none had been activated, or the snapshot is damaged. */
  readonly versions?: ActiveVersions;
}

/** Reads and verifies every snapshot of a group in full, in index order. */
export async function summarizeSnapshots(
  stopped: StoppedDirectory,
  group: GroupId,
): Promise<{
  readonly snapshots: SnapshotSummary[];
  /** The newest intact snapshot, or null if there is none. */
  readonly latest: SnapshotMeta | null;
  readonly findings: Finding[];
}> {
  const folder = stopped.snapshotFolder(group);
  const snapshots: SnapshotSummary[] = [];
  const findings: Finding[] = [];
  let latest: SnapshotMeta | null = null;
  const names = (await namesIn(stopped.disk, `${stopped.directory}/${folder}`)) ?? [];
  for (const [done, name] of names.entries()) {
    const file = `${folder}/${name}`;
    stopped.step({ doing: `checking snapshots of group ${group}`, done, all: names.length });
    if (!isSnapshotName(name)) {
      const what = isTempSnapshotName(name)
        ? `${file} is left over from an unfinished snapshot`
        : `${file} was not written by a replica, and is left in place`;
      findings.push({ kind: 'note', group, file, what });
      continue;
    }
    const { summary, meta } = await summarizeSnapshot(stopped, { file, name, group });
    snapshots.push(summary);
    if (meta !== null && meta.index >= (latest?.index ?? 0)) latest = meta;
    if (summary.damage !== null) {
      const what = `the snapshot ${file} is damaged: ${summary.damage}`;
      findings.push({ kind: 'damage', group, file, what });
    }
  }
  return { snapshots, latest, findings };
}

async function summarizeSnapshot(
  stopped: StoppedDirectory,
  { file, name, group }: { readonly file: string; readonly name: string; readonly group: GroupId },
): Promise<{ readonly summary: SnapshotSummary; readonly meta: SnapshotMeta | null }> {
  const { index, term } = parseSnapshotName(name);
  const opened = await stopped.disk.open(`${stopped.directory}/${file}`);
  try {
    const all = await opened.size();
    const checked = await checkSnapshot(name, stopped.seed, (offset, length) => {
      stopped.step({ doing: `checking snapshot ${index} of group ${group}, bytes`, done: offset, all });
      return opened.read(offset, length);
    });
    const damage = checked.isIntact ? null : checked.why;
    const versions = checked.isIntact
      ? parseTablesPrefix(await opened.read(contentOffset(checked.meta), VERSIONS_PREFIX_BYTES))
      : null;
    return {
      summary: { file, index, term, size: checked.meta?.size ?? null, damage, ...(versions && { versions }) },
      meta: checked.isIntact ? checked.meta : null,
    };
  } finally {
    await opened.close();
  }
}
