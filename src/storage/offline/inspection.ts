import type { HardState } from '../../raft/effect.ts';
import type { GroupId } from '../../raft/identity.ts';
import type { Index, TermRun } from '../../raft/log/entry.ts';
import type { LogPosition, SnapshotMeta } from '../contract.ts';
import type { FloorRecord } from '../disk/metadata/floor-file.ts';
import type { IdentityRecord } from '../disk/metadata/identity-file.ts';
import { classifyLog, type LogClassification } from '../disk/recovery/classify-log.ts';
import { describeLostSnapshot, describeVerdict } from '../disk/recovery/describe-verdict.ts';
import type { Verdict } from '../disk/recovery/recover.ts';
import type { LogRecord } from '../log-records.ts';
import { type BlockSummary, brokenBlocks, summarizeBlocks, undecodableBlocks } from './block-summary.ts';
import { digestFiles, type FileDigest } from './file-digests.ts';
import type { Finding } from './finding.ts';
import { recordsIn } from './hosted-groups.ts';
import { findingsInSlots } from './slot-findings.ts';
import { type SnapshotSummary, summarizeSnapshots } from './snapshot-summary.ts';
import {
  type ClassifiedGroup,
  type ReadingOptions,
  type StoppedDirectory,
  type UnidentifiedDirectory,
  withStoppedDirectory,
} from './stopped-directory.ts';

/** The result of inspecting a stopped replica's directory, as plain data. */
export interface Inspection {
  readonly directory: string;
  /**
   * The content of the storage's identity file, or null if it is unreadable. Nothing else can be read in that
   * case, because the checksums of all other files are seeded from the identity.
   */
  readonly identity: IdentityRecord | null;
  readonly groups: readonly GroupInspection[];
  readonly findings: readonly Finding[];
  /** Present only with the option `digests`. */
  readonly files?: readonly FileDigest[];
}

export interface InspectionOptions extends ReadingOptions {
  /** Whether to decode the entries of every block. */
  readonly decode: boolean;
  /** Whether to compute the digest of every file, under the same lock as the inspection. */
  readonly digests?: boolean;
}

export interface GroupInspection {
  /** The name of the log. In the directory of a `RaftHost`, `record` gives the group that it belongs to. */
  readonly group: GroupId;
  /** The log's record in the registry that a `RaftHost` keeps of its groups, or null if it has none. */
  readonly record: LogRecord | null;
  readonly shard: number;
  /** What opening the log would find: `clean`, or the kind of damage. */
  readonly verdict: Verdict['kind'];
  /** The term and vote, or null if they are lost. */
  readonly hardState: HardState | null;
  /** The compaction point, or null if it is absent or damaged. `findings` reports the damaged case. */
  readonly floor: FloorRecord | null;
  /** The index range and terms of the log, or null if the log is damaged. */
  readonly log: {
    /** The index of the first entry after the compaction point. */
    readonly from: Index;
    /** The index of the last entry, or `from - 1` if the log is empty. */
    readonly to: Index;
    readonly runs: readonly TermRun[];
  } | null;
  readonly blocks: BlockSummary;
  readonly snapshots: readonly SnapshotSummary[];
}

/**
 * Inspects a stopped replica's directory.
 *
 * @throws InspectionRefused, the signal's abort reason, or a disk error.
 */
export function inspectDirectory(
  directory: string,
  { decode, digests = false, ...options }: InspectionOptions,
): Promise<Inspection> {
  return withStoppedDirectory(directory, options, async (found) => {
    const inspection = await inspectLocked(found, decode);
    return digests ? { ...inspection, files: await digestFiles(directory, options) } : inspection;
  });
}

async function inspectLocked(
  found: StoppedDirectory | UnidentifiedDirectory,
  decode: boolean,
): Promise<Inspection> {
  const { directory } = found;
  if (found.identity === null) {
    const findings = [{ kind: 'damage', file: 'identity', what: found.damage } as const];
    return { directory, identity: null, groups: [], findings };
  }
  if (found.identity.boot === 0) {
    const { putAside } = found.identity;
    const what =
      putAside?.isMoved === false
        ? `the old data is being quarantined in ${putAside.folder}; opening the storage will finish that`
        : 'the storage is being wiped and its content is obsolete; opening it will finish the wipe';
    return { directory, identity: found.identity, groups: [], findings: [{ kind: 'note', what }] };
  }
  const findings = [...(await findingsInSlots(found)), ...findingsInShards(found)];
  const groups: GroupInspection[] = [];
  const records = await recordsIn(found);
  for (const group of found.groups) {
    const record = records.of(group);
    const classified = await found.classify(group);
    const { snapshots, latest, findings: inSnapshots } = await summarizeSnapshots(found, group);
    const opening = await classifyLog({
      ...classified,
      liveOf: (numbers) => classified.shard.found.liveOf(group, numbers),
      snapshot: latest,
      latest: async () => latest,
      damagedAhead: () => damagedAhead(snapshots, latest),
    });
    groups.push({ ...inspectGroup(classified, opening, snapshots), record });
    const inGroup = [...findingsInOpening(classified, opening), ...brokenBlocks(classified), ...inSnapshots];
    if (decode) inGroup.push(...(await undecodableBlocks(found, classified)));
    findings.push(...(record === null || record.use === 'live' ? inGroup : inGroup.map(asNote)));
  }
  return { directory, identity: found.identity, groups, findings };
}

/**
 * Downgrades a finding about a log that is no longer used from damage to a harmless note. Such damage is
 * either the reason the log was retired, or irrelevant.
 */
function asNote(finding: Finding): Finding {
  return { ...finding, kind: 'note', what: `${finding.what}; this log is no longer used` };
}

function damagedAhead(
  snapshots: readonly SnapshotSummary[],
  latest: SnapshotMeta | null,
): LogPosition | null {
  const ahead = snapshots.filter(({ damage, index }) => damage !== null && index > (latest?.index ?? 0));
  return ahead.at(-1) ?? null;
}

function inspectGroup(
  classified: ClassifiedGroup,
  { verdict, floor: start }: LogClassification,
  snapshots: readonly SnapshotSummary[],
): Omit<GroupInspection, 'record'> {
  const { group, shard, hardState, floor } = classified;
  return {
    group,
    shard: shard.number,
    verdict: verdict.kind,
    hardState: hardState.kind === 'found' ? hardState.hardState : null,
    floor,
    log:
      verdict.kind === 'clean'
        ? { from: (start?.index ?? 0) + 1, to: verdict.end.index, runs: verdict.runs }
        : null,
    blocks: summarizeBlocks(classified),
    snapshots,
  };
}

function findingsInShards({ shards }: StoppedDirectory): Finding[] {
  return shards.flatMap(({ number, broken, found }): Finding[] => {
    const at = { shard: number, file: `shard-${number}` };
    if (broken !== null) return [{ kind: 'damage', ...at, what: broken }];
    if (found.stray.all === 'none') return [];
    const bytes = `bytes in shard-${number} belong to no identifiable block`;
    return found.stray.all === 'torn'
      ? [{ kind: 'note', ...at, what: `${bytes}: they were left by an interrupted write` }]
      : [{ kind: 'damage', ...at, what: `${bytes}: they were corrupted after they were written` }];
  });
}

/** Returns the damage that opening the log would report, with its location. */
function findingsInOpening({ group, shard }: ClassifiedGroup, opening: LogClassification): Finding[] {
  const { verdict, covered, lostFloor } = opening;
  const at = { kind: 'damage', shard: shard.number, group } as const;
  const findings: Finding[] = [];
  if (covered !== null) findings.push({ ...at, ...rangeOf(covered.holes), what: covered.report });
  if (verdict.kind === 'clean') return findings;
  if (lostFloor !== null) {
    const entries = { from: (opening.floor?.index ?? 0) + 1, to: lostFloor.index };
    findings.push({ kind: 'damage', group, entries, what: describeLostSnapshot(lostFloor) });
  }
  const what = describeVerdict(verdict);
  if (verdict.kind === 'tail-lost') findings.push({ ...at, what, blocks: verdict.lost });
  else if (verdict.kind !== 'holes') findings.push({ ...at, what });
  else {
    const [first, last] = [verdict.missing[0], verdict.missing.at(-1)];
    const isKnown = first !== undefined && last !== undefined;
    const blocks = isKnown ? { blocks: { from: first.from, to: last.to } } : {};
    findings.push({ ...at, what, ...blocks, ...rangeOf(verdict.holes) });
  }
  return findings;
}

function rangeOf(holes: readonly { readonly from: Index; readonly to: Index }[]): Pick<Finding, 'entries'> {
  const [from, to] = [holes[0]?.from, holes.at(-1)?.to];
  return from === undefined || to === undefined ? {} : { entries: { from, to } };
}
