import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import {
  quarantinedFolders,
  STATE_QUARANTINE,
  STORAGE_QUARANTINE,
} from '../../../src/storage/disk/quarantined-folders.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { InspectionRefused, RecoveryRefused } from '../../../src/storage/errors.ts';
import { REGISTRY } from '../../../src/storage/log-records.ts';
import {
  type GroupInspection,
  type Inspection,
  inspectDirectory,
} from '../../../src/storage/offline/inspection.ts';
import { storageOf } from './service.ts';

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
  /** Whether a group has no entries yet, because the member has not been readmitted since its latest quarantine. */
  readonly isWaiting: boolean;
}

/**
 * Lists the quarantined copies in the directory of a service, a storage or a state machine.
 *
 * @throws RecoveryRefused if the directory is none of these, or its storage is in use.
 */
export async function quarantinesIn(directory: string, signal: AbortSignal): Promise<Quarantines> {
  const storage = storageOf(directory);
  const foldersIn = async (parent: string, kind: 'storage' | 'state'): Promise<ListedCopy[]> => {
    const prefix = kind === 'storage' ? STORAGE_QUARANTINE : STATE_QUARANTINE;
    const folders = await quarantinedFolders(nodeStoragePlatform().disk, parent, prefix).catch(() => []);
    return folders.map(({ place, bytes }) => ({
      name: relative(directory, place),
      kind,
      group: null,
      bytes,
    }));
  };
  const copies = await foldersIn(storage, 'storage');
  for (const name of ['.', 'sql', 'machine'])
    copies.push(...(await foldersIn(join(directory, name), 'state')));
  const isStateOnly = copies.length > 0 && !existsSync(join(storage, 'identity'));
  if (isStateOnly) return { copies, identity: null, isWaiting: false };
  const { identity, groups } = await inspect(storage, signal);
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
    if (!(cause instanceof InspectionRefused)) throw cause;
    throw new RecoveryRefused(cause.reason === 'in-use' ? 'in-use' : 'unreadable', cause.message, { cause });
  }
}

const groupOf = ({ group, record }: GroupInspection): string => record?.group ?? group;

const bytesOf = ({ blocks, snapshots }: GroupInspection): number =>
  snapshots.reduce((sum, { size }) => sum + (size ?? 0), blocks.bytes);
