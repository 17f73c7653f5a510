import { printable } from '../../../src/platform/printable.ts';
import type { HardState } from '../../../src/raft/effect.ts';
import { members } from '../../../src/raft/membership/configuration.ts';
import type { BackupHeader } from '../../../src/storage/backup-format.ts';
import { REGISTRY } from '../../../src/storage/log-records.ts';
import type { BackupInspection } from '../../../src/storage/offline/backup-inspection.ts';
import type { BlockSummary } from '../../../src/storage/offline/block-summary.ts';
import type { Finding } from '../../../src/storage/offline/finding.ts';
import type { GroupInspection, Inspection } from '../../../src/storage/offline/inspection.ts';
import type { SnapshotSummary } from '../../../src/storage/offline/snapshot-summary.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';

/**
 * The number of most recent terms that `kontiki inspect` lists for a log. For earlier terms it prints only
 * how many there are.
 */
const TERM_RUNS_SHOWN = 8;

/** Formats the contents of a data directory and any damage in it, for `kontiki inspect`. */
export function formatInspection(inspection: Inspection): string {
  const { directory, findings, groups } = inspection;
  const lines = [
    formatIdentity(inspection),
    ...(groups.length === 0 && inspection.identity !== null ? ['no groups yet'] : []),
    ...groups.flatMap(formatLogOf),
    ...findings.map(formatFinding),
  ];
  return formatSection(directory, lines);
}

/** Formats the contents of a backup file and any damage in it, for `kontiki inspect`. */
export function formatBackup(inspection: BackupInspection): string {
  const { file, bytes, sha256, service, findings } = inspection;
  const damage = findings[0]?.what ?? null;
  const contents = (service?.groups ?? [inspection]).flatMap(({ header, versions }) =>
    header === null
      ? [formatOrigin(header)]
      : [
          formatOrigin(header),
          formatSnapshot({ ...header, file, damage, ...(versions && { versions }) }),
          ...members(header.configuration).map(({ id, address }) => `member ${id} at ${address}`),
        ],
  );
  return formatSection(file, [
    ...(service === undefined ? [] : [formatService(service)]),
    ...contents,
    `${formatCounted(bytes, 'byte')}, SHA-256 ${sha256}`,
    ...findings.map(formatFinding),
  ]);
}

/** Formats the result of a full check of a backup file, for `kontiki verify`. */
export function formatBackupVerification({
  file,
  bytes,
  header,
  service,
  findings,
}: BackupInspection): string {
  const at = header === null ? '' : `, up to entry ${header.index}`;
  const origin = service === undefined ? `${formatOrigin(header)}${at}` : formatService(service);
  const checked = `${origin}, ${formatCounted(bytes, 'byte')}`;
  return formatSection(`${file}: ${formatVerdict(findings)} (${checked})`, findings.map(formatFinding));
}

function formatService({ takenAt, groups }: NonNullable<BackupInspection['service']>): string {
  const names = groups.map(({ header }) => header.group).join(', ');
  return `backup of a service, taken at ${new Date(takenAt).toJSON()}, with the groups ${names}`;
}

function formatOrigin(header: BackupHeader | null): string {
  if (header === null) return 'backup of an unknown cluster';
  return `backup of group ${header.group} of cluster ${header.clusterId}`;
}

/** The lines are escaped, because they quote stored text such as addresses and file names. */
function formatSection(heading: string, lines: readonly string[]): string {
  return `${printable(heading)}\n${lines.map((line) => `  ${printable(line)}\n`).join('')}`;
}

function formatVerdict(findings: readonly Finding[]): string {
  const damage = findings.filter(({ kind }) => kind === 'damage').length;
  return damage === 0 ? 'clean' : `DAMAGED, ${formatCounted(damage, 'finding')}`;
}

/** Formats the result of a full check of a data directory, for `kontiki verify`. */
export function formatVerification({ directory, groups, findings }: Inspection): string {
  const blocks = groups.reduce((total, group) => total + group.blocks.count, 0);
  const snapshots = groups.flatMap((group) => group.snapshots).filter((one) => one.damage === null);
  const checked = [
    formatCounted(groups.filter(isUsedByGroup).length, 'group'),
    formatCounted(blocks, 'intact block'),
    formatCounted(snapshots.length, 'intact snapshot'),
  ].join(', ');
  return formatSection(`${directory}: ${formatVerdict(findings)} (${checked})`, findings.map(formatFinding));
}

function formatIdentity({ identity, groups }: Inspection): string {
  if (identity === null) return 'unknown replica';
  const { id, incarnation, boot, clusterId, format, backend, shards } = identity;
  const isHostDirectory = groups.some(({ record }) => record !== null);
  const none = isHostDirectory ? 'one cluster per group' : 'no cluster yet';
  const cluster = clusterId === null ? none : `cluster ${clusterId}`;
  return (
    `replica ${id}, incarnation ${incarnation}, boot ${boot}, ${cluster}; ` +
    `format ${format}, backend ${backend}, ${formatCounted(shards, 'shard')}`
  );
}

function isUsedByGroup({ group, record }: GroupInspection): boolean {
  return group !== REGISTRY && (record === null || record.use === 'live');
}

/**
 * Formats one of the logs in a data directory. A `RaftHost` (a process that runs many Raft groups) has four
 * kinds: its list of groups, the log that a group currently uses, a damaged log that is no longer used
 * (quarantined), and the leftover log of a removed group.
 */
function formatLogOf(inspected: GroupInspection): string[] {
  const { group: log, shard, record, verdict } = inspected;
  const at = `log ${log} (storage shard ${shard})`;
  if (log === REGISTRY) return [`${at}, the host's registry of groups: ${verdict}`];
  if (record === null) return formatGroup(inspected, `group ${log}`);
  const { group, use, incarnation, clusterId } = record;
  if (use === 'gone' || use === 'cleared') return [`${at}: leftover of the removed group ${group}`];
  if (use === 'aside') {
    return formatGroup(inspected, `log ${log}, quarantined: group ${group} restarted with an empty log`);
  }
  const identity = [
    clusterId === null ? 'no cluster yet' : `cluster ${clusterId}`,
    ...(incarnation === null ? [] : [`incarnation ${incarnation}`]),
  ].join(', ');
  return formatGroup(inspected, log === group ? `group ${group}` : `group ${group}, in log ${log}`, [
    identity,
  ]);
}

function formatGroup(inspected: GroupInspection, name: string, about: readonly string[] = []): string[] {
  const { shard, verdict, hardState, floor, blocks, snapshots } = inspected;
  const lines = [
    ...about,
    hardState === null
      ? 'term and vote unknown'
      : `term ${hardState.term}, ${hardState.votedFor === null ? 'no vote' : `voted for ${hardState.votedFor.id}`}`,
    ...formatMissing(hardState?.missing),
    ...(floor === null ? [] : [`compacted up to entry ${floor.index} (term ${floor.term})`]),
    formatLog(inspected),
    formatBlocks(blocks),
    ...snapshots.map(formatSnapshot),
  ];
  return [`${name} (storage shard ${shard}): ${verdict}`, ...lines.map((line) => `  ${line}`)];
}

function formatMissing(missing: HardState['missing']): string[] {
  if (missing === undefined) return [];
  const upTo = missing.index === null ? 'last index unknown' : `up to entry ${missing.index}`;
  return [
    `lost entries that may have been acknowledged (${upTo}, term ${missing.term}): the replica will not campaign until it has them again`,
  ];
}

function formatLog({ log }: GroupInspection): string {
  if (log === null) return 'log incomplete';
  if (log.to < log.from) return 'log empty';
  const shown = log.runs.slice(-TERM_RUNS_SHOWN).map(({ term, firstIndex }) => `${term} from ${firstIndex}`);
  const omitted = log.runs.length - shown.length;
  const before = omitted === 0 ? '' : `${formatCounted(omitted, 'earlier term')}, `;
  return `log from ${log.from} to ${log.to}; terms: ${before}${shown.join(', ')}`;
}

function formatBlocks({ count, entries, bytes, codecs }: BlockSummary): string {
  const perCodec = codecs.map(({ codec, blocks, storedBytes, rawBytes }) => {
    const ratio =
      storedBytes === 0 || codec === 'none' ? '' : `, ${(rawBytes / storedBytes).toFixed(2)} times smaller`;
    return `${formatCount(blocks)} ${codec}${ratio}`;
  });
  const codecsOf = perCodec.length === 0 ? '' : ` (${perCodec.join('; ')})`;
  return `${formatCounted(count, 'block')}${codecsOf}, ${formatCounted(entries, 'entry', 'entries')}, ${formatCounted(bytes, 'byte')}`;
}

function formatSnapshot({ index, term, size, damage, versions }: SnapshotSummary): string {
  const version =
    versions === undefined
      ? ''
      : `, state machine version ${versions.stateMachine}, format ${versions.format}`;
  const bytes = size === null ? 'size unknown' : formatCounted(size, 'byte');
  return `snapshot at entry ${index} (term ${term}), ${bytes}${version}, ${damage === null ? 'intact' : 'DAMAGED'}`;
}

function formatFinding({ kind, shard, group, what }: Finding): string {
  const location = [
    ...(shard === undefined ? [] : [`shard ${shard}`]),
    ...(group === undefined ? [] : [`group ${group}`]),
  ].join(', ');
  return `${kind === 'damage' ? 'DAMAGE' : 'note'}: ${location === '' ? '' : `${location}: `}${what}`;
}
