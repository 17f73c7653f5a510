import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { GroupId } from '../../../../src/raft/identity.ts';
import type { StoragePlatform } from '../../../../src/storage/disk/storage-platform.ts';
import { RecoveryRefused } from '../../../../src/storage/errors.ts';
import { entriesIn } from '../../../../src/storage/offline/found-entries.ts';
import { type GroupInspection, inspectDirectory } from '../../../../src/storage/offline/inspection.ts';
import { withStoppedDirectory } from '../../../../src/storage/offline/stopped-directory.ts';
import { identityIn, withCopy } from '../../../../src/storage/offline/survivor.ts';
import type { DiskCopy } from '../../../worlds/world/simulated/hardware.ts';
import type { FormerCluster, Holding } from './rebuild.ts';

/** A copy of a replica's data directory, with what the lab knows about it. */
export interface Salvaged {
  readonly directory: string;
  readonly disk: DiskCopy;
  readonly hasRotted: boolean;
  /** Null if the directory need not hold any entry of the group, for example because of bit rot. */
  readonly holding: Holding | null;
}

const scratch = '/scratch';

/**
 * Runs `kontiki verify` and `kontiki inspect --entries` on a directory, and describes what they get wrong.
 * Without bit rot, they must find no damage, whatever a crash left behind. With it, they may call the
 * directory intact only if the group's log can really be opened and read.
 */
export async function findFalseVerdict(
  platform: StoragePlatform,
  { directory, hasRotted, holding }: Salvaged,
  group: GroupId,
  former: FormerCluster,
): Promise<string | null> {
  const { findings, groups } = await inspectDirectory(directory, { platform, scratch, decode: true });
  const damage = findings.find(({ kind }) => kind === 'damage');
  if (damage !== undefined && !hasRotted)
    return `verify reports damage in ${directory}, which had no bit rot: ${damage.what}`;
  const log = groups.find(({ group: name, record }) =>
    record === null ? name === group : record.group === group && record.use === 'live',
  );
  const lastIndex = Math.max(log?.log?.to ?? 0, log?.snapshots.at(-1)?.index ?? 0);
  if (holding !== null && lastIndex < holding.committed.index)
    return `inspect reports that ${directory} ends at entry ${lastIndex}, but it holds entry ${holding.committed.index}`;
  if (log === undefined) return null;
  // A log whose earlier damage is still being repaired is intact, but cannot be used on its own.
  const mustOpen = hasRotted && damage === undefined && log.hardState?.missing === undefined;
  const unreadable = mustOpen ? await whyUnreadable(platform, directory, group) : null;
  if (unreadable !== null) return `verify calls ${directory} intact, but ${unreadable}`;
  return findFalseEntry(platform, directory, log, former);
}

/** Describes the damage that `kontiki verify` reports in a directory that has only a torn write, or returns null. */
export async function findFalseDamage(platform: StoragePlatform, directory: string): Promise<string | null> {
  const { findings } = await inspectDirectory(directory, { platform, scratch, decode: false });
  const damage = findings.find(({ kind }) => kind === 'damage');
  return damage === undefined
    ? null
    : `verify reports a torn write in ${directory} as damage: ${damage.what}`;
}

/** Returns why the group's log in a directory cannot be opened and read to its end, or null if it can. */
export async function whyUnreadable(
  platform: StoragePlatform,
  directory: string,
  group: GroupId,
): Promise<string | null> {
  const found = await identityIn(platform, directory);
  if (found.kind !== 'found') return 'its identity file is damaged';
  const options = { platform, scratch, group, signal: undefined };
  return withCopy(directory, found.identity, options, async ({ held, log, lost }) => {
    const to = held.log.lastIndex;
    for (let from = held.log.snapshot.index + 1; from <= to;)
      from += (await log.read({ from, to, bytesMax: 1 << 20 })).length;
    return lost;
  }).catch((error: unknown) => (error instanceof RecoveryRefused ? null : messageOf(error)));
}

function findFalseEntry(
  platform: StoragePlatform,
  directory: string,
  { group, log }: GroupInspection,
  former: FormerCluster,
): Promise<string | null> {
  return withStoppedDirectory(directory, { platform, scratch }, async (stopped) => {
    if (stopped.identity === null) return null;
    for await (const found of entriesIn(stopped, group, { from: 1, to: Number.MAX_SAFE_INTEGER })) {
      if (found.kind === 'entry' && !former.wrote(found.entry))
        return `inspect lists an entry ${found.entry.index} of term ${found.entry.term} in ${directory} that no replica wrote`;
      if (
        found.kind === 'missing' &&
        log !== null &&
        found.range.to >= log.from &&
        found.range.from <= log.to
      )
        return `inspect calls the log in ${directory} intact, but cannot list entry ${found.range.to}: ${found.why}`;
    }
    return null;
  });
}
