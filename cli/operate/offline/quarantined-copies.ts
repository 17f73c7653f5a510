import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileNamesIn } from '../../../src/platform/files/node-file-probes.ts';
import {
  quarantinedFolders,
  STATE_QUARANTINE,
  STORAGE_QUARANTINE,
} from '../../../src/storage/disk/quarantined-folders.ts';
import { isDiskFull } from '../../../src/storage/disk/refusals.ts';
import { releaseSpareSpace } from '../../../src/storage/disk/spare-space.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { InspectionRefused, RecoveryRefused } from '../../../src/storage/errors.ts';
import { REGISTRY } from '../../../src/storage/log-records.ts';
import {
  type GroupInspection,
  type Inspection,
  inspectDirectory,
} from '../../../src/storage/offline/inspection.ts';
import { messageOf } from '../../environment.ts';
import { isStorage, storageOf } from './service.ts';

export interface ListedCopy {
  /** The path of a folder from the member's directory, or the name of a log. */
  readonly name: string;
  readonly kind: 'storage' | 'log' | 'state';
  /** Null unless it is a log. */
  readonly group: string | null;
  readonly bytes: number;
}

export interface Quarantines {
  readonly copies: readonly ListedCopy[];
  readonly identity: Inspection['identity'];
  /** False only if the storage shows that the member has been readmitted to all groups since its latest quarantine. */
  readonly isWaiting: boolean;
  /** Why the storage could not be read, in which case its quarantined logs are unknown. */
  readonly whyUnread?: string;
}

/**
 * Lists the quarantined copies in the directory of a service, a storage or a state machine.
 *
 * @throws RecoveryRefused if the directory is none of these, or its storage is in use.
 */
export async function quarantinesIn(directory: string, signal: AbortSignal): Promise<Quarantines> {
  const storage = storageOf(directory);
  const copies = await foldersIn(directory);
  let inspection: Inspection;
  try {
    inspection = await inspect(storage, signal);
  } catch (error) {
    // An inspection needs temporary files, but on a full disk the folders must still be deletable.
    const isInUse = error instanceof RecoveryRefused && error.reason === 'in-use';
    if (copies.length === 0 || isInUse || signal.aborted) throw error;
    return {
      copies,
      identity: null,
      isWaiting: true,
      ...(isStorage(storage) && { whyUnread: messageOf(error) }),
    };
  }
  const { identity, groups } = inspection;
  const live = groups.filter(({ group, record }) => group !== REGISTRY && (record?.use ?? 'live') === 'live');
  const filled = live.filter((one) => bytesOf(one) > 0 && one.log?.to !== 0).map(groupOf);
  const aside = groups.filter(({ record }) => record?.use === 'aside');
  for (const one of aside)
    copies.push({ name: one.group, kind: 'log', group: groupOf(one), bytes: bytesOf(one) });
  const isWaiting = filled.length === 0 || [...live, ...aside].some((one) => !filled.includes(groupOf(one)));
  return { copies, identity, isWaiting };
}

export function unknownCopy(name: string, copies: readonly ListedCopy[]): RecoveryRefused {
  const known =
    copies.length === 0 ? 'there are none' : `they are ${copies.map((one) => one.name).join(', ')}`;
  return new RecoveryRefused(
    'wrong-options',
    `${JSON.stringify(name)} is not one of the quarantined copies; ${known}`,
  );
}

/** The Level adapter may keep a state beside its database, as `<database>-quarantined-<number>`. */
const STATE_PREFIX = new RegExp(`^(.+-)?${STATE_QUARANTINE}`);

async function foldersIn(directory: string): Promise<ListedCopy[]> {
  const copies: ListedCopy[] = [];
  const add = async (kind: ListedCopy['kind'], parent: string, prefix: string): Promise<void> => {
    const folders = await quarantinedFolders(nodeStoragePlatform().disk, parent, prefix).catch(() => []);
    for (const { place, bytes } of folders)
      copies.push({ name: relative(directory, place), kind, group: null, bytes });
  };
  await add('storage', storageOf(directory), STORAGE_QUARANTINE);
  const machine = join(directory, 'machine');
  const nested = fileNamesIn(machine).map((name) => join(machine, name));
  for (const parent of [directory, join(directory, 'sql'), machine, ...nested]) {
    const prefixes = new Set(fileNamesIn(parent).flatMap((name) => STATE_PREFIX.exec(name)?.[0] ?? []));
    for (const prefix of prefixes) await add('state', parent, prefix);
  }
  return copies;
}

async function inspect(storage: string, signal: AbortSignal): Promise<Inspection> {
  const scratch = join(tmpdir(), `kontiki-${randomUUID()}`);
  try {
    return await inspectDirectory(storage, {
      platform: nodeStoragePlatform(),
      scratch,
      signal,
      decode: false,
    });
  } catch (cause) {
    const lacksRoom = isDiskFull(cause) && !(cause instanceof InspectionRefused);
    // The temporary folder may be on the storage's own disk.
    if (lacksRoom && (await releaseSpareSpace(nodeStoragePlatform().disk, storage)))
      return inspect(storage, signal);
    if (!(cause instanceof InspectionRefused)) throw cause;
    throw new RecoveryRefused(cause.reason === 'in-use' ? 'in-use' : 'unreadable', cause.message, { cause });
  }
}

const groupOf = ({ group, record }: GroupInspection): string => record?.group ?? group;

const bytesOf = ({ blocks, snapshots }: GroupInspection): number =>
  snapshots.reduce((sum, { size }) => sum + (size ?? 0), blocks.bytes);
