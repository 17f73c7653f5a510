// What `kontiki inspect` and `kontiki verify` say about an archive.
import { printable } from '../../../src/platform/printable.ts';
import { Catalogue } from '../../../src/service/archive/catalogue.ts';
import {
  type ArchivedCluster,
  contentsOf,
  dateText,
  GAP_CAUSES,
} from '../../../src/service/archive/ranges.ts';
import { InspectionRefused, RecoveryRefused } from '../../../src/storage/errors.ts';
import { digestFiles, type FileDigest } from '../../../src/storage/offline/file-digests.ts';
import type { Finding } from '../../../src/storage/offline/finding.ts';
import type { InspectionOptions } from '../../../src/storage/offline/inspection.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import { formatBytes } from '../cluster/formats.ts';

export interface ArchiveInspection {
  readonly archive: string;
  readonly clusters: readonly ArchivedCluster[];
  readonly findings: readonly Finding[];
  /** Present in an audit report. */
  readonly files?: readonly FileDigest[];
}

/** @throws InspectionRefused */
export async function inspectArchive(folder: string, options: InspectionOptions): Promise<ArchiveInspection> {
  const { platform, signal, onProgress } = options;
  try {
    const catalogue = await Catalogue.read({ disk: platform.disk, folder, signal });
    const { clusters, damage } = await contentsOf(catalogue, (done) =>
      onProgress?.({ doing: 'checking backups and their entries', done, all: catalogue.series.length }),
    );
    const findings = damage.map((what): Finding => ({ kind: 'damage', what }));
    return {
      archive: folder,
      clusters,
      findings,
      ...(options.digests && { files: await digestFiles(folder, options) }),
    };
  } catch (cause) {
    if (!(cause instanceof RecoveryRefused)) throw cause;
    throw new InspectionRefused(
      cause.reason === 'other-version' ? 'other-format' : 'unreadable',
      cause.message,
      { cause },
    );
  }
}

export function formatArchive({ archive, clusters, findings }: ArchiveInspection): string {
  const lines = [
    `${archive}: ${findings.length === 0 ? 'a clean archive' : 'a damaged archive'}${clusters.length === 0 ? ', without a moment' : ''}`,
    ...clusters.flatMap(({ clusterId, groups, backups, bytes, ranges }) => [
      `  cluster ${clusterId} (${groups.join(', ')}): ${formatCounted(backups, 'backup')}, ${formatBytes(bytes)}`,
      ...ranges.flatMap(({ from, to, moments, gap }) => [
        ...(gap === null ? [] : [`    gap, because ${GAP_CAUSES[gap]}`]),
        `    ${dateText(from)} to ${dateText(to)}: ${formatCounted(moments, 'moment')}`,
      ]),
    ]),
    ...findings.map(({ what }) => `  damage: ${what}`),
  ];
  return lines.map((line) => `${printable(line)}\n`).join('');
}
