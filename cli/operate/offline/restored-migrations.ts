import { type BackupMigrations, migrationsInBackup } from '../../../src/sqlite/database/backup-database.ts';
import { DEFAULT_DRIVER, loadDriver } from '../../../src/sqlite/database/driver-module.ts';
import { nodeStoragePlatform } from '../../../src/storage/disk/storage-platform.ts';
import { parseActivation } from '../../../src/storage/library-format.ts';
import type { BackupSource, VerifiedBackup } from '../../../src/storage/offline/backup-file.ts';
import { formatCounted } from '../../../src/tooling/quantities.ts';
import { table } from '../../../src/tooling/table.ts';
import { type CliEnvironment, messageOf } from '../../environment.ts';

type GroupMigrations = BackupMigrations & { readonly group: string };

/** Reads the migrations of each SQLite group in the backups. The restore has succeeded, so a failure is only noted. */
export async function restoredMigrations(
  sources: readonly BackupSource[],
  out: string,
  env: CliEnvironment,
): Promise<GroupMigrations[]> {
  const { disk } = nodeStoragePlatform();
  // No member's id has a tilde.
  const settings = { disk, scratch: `${out}/migrations~`, load: () => loadDriver(DEFAULT_DRIVER) };
  const found: GroupMigrations[] = [];
  for (const source of sources) {
    await source(async ({ groups }) => {
      for (const backup of groups) {
        const migrations = await migrationsInBackup(backup, settings);
        if (migrations !== null)
          found.push({ group: backup.header.group, ...(await afterEntries(backup, migrations)) });
      }
    }).catch((error: unknown) => env.printError(`The migrations cannot be listed: ${messageOf(error)}\n`));
  }
  return found;
}

/** An archive takes a backup after each activation, but the moments until then follow the previous one. */
async function afterEntries(
  { later }: VerifiedBackup,
  migrations: BackupMigrations,
): Promise<BackupMigrations> {
  let { version } = migrations;
  for await (const batch of later?.batches() ?? [])
    for (const entry of batch)
      if (entry.kind === 'session')
        version = Math.max(version, parseActivation(entry.payload)?.stateMachine ?? 0);
  return version === migrations.version
    ? migrations
    : { version, names: null, whyUnknown: 'the last ones follow the backup' };
}

export function formatMigrations(groups: readonly GroupMigrations[]): string {
  if (groups.length === 0) return '';
  const lines = groups.flatMap(({ group, version, names, whyUnknown }) =>
    names === null
      ? `Group ${group} is at version ${version}, which counts its migrations. Their names are unknown: ${whyUnknown}.`
      : [
          `Group ${group} has had ${formatCounted(names.length, 'migration')}.`,
          ...table(names.map((name) => ['', name])),
        ],
  );
  return (
    `\n${lines.join('\n')}\nAny other migration is pending again, and a service runs it as soon as it starts. If one of them made this\n` +
    'restore necessary, remove or correct it on every member before the start.\n'
  );
}
