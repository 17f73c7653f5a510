// Converts between plain SQLite files and Kontiki's snapshots. Both directions block the thread, so run them in a tool.

import { basename, dirname } from 'node:path';
import { withSnapshotHead } from '../../node/snapshots/snapshot-head.ts';
import { sha256 } from '../../platform/bytes/digest.ts';
import type { Disk } from '../../platform/disk.ts';
import { excludeFromGit } from '../../platform/files/git-exclude.ts';
import { copyUnchanged } from '../../platform/files/node-file-probes.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { nodeStoragePlatform } from '../../storage/disk/storage-platform.ts';
import { RecoveryRefused } from '../../storage/errors.ts';
import { TABLES_FORMAT } from '../../storage/library-format.ts';
import {
  openBackup,
  type VerifiedBackup,
  type VerifiedFile,
  withBackupGroups,
} from '../../storage/offline/backup-file.ts';
import { removeFolder } from '../../storage/offline/folder-tree.ts';
import { type NewCluster, writeNewCluster } from '../../storage/offline/new-cluster.ts';
import { type NewMember, refuseBadMembers } from '../../storage/offline/new-members.ts';
import { buildStaged } from '../../storage/offline/staging.ts';
import { type Connect, type DriverConnection, prepare, quoteName } from '../base/driver.ts';
import { doubtAboutSql } from '../files/doubtful-sql.ts';
import { parseSqlFile } from '../files/sql-file.ts';
import { APPLICATION_ID, WalDatabase } from '../files/wal-database.ts';
import { writeJournal } from '../migrations/steps/journal.ts';
import { ROWID_MAX } from '../rules/determinism.ts';
import { excerptOf, lineAt, statementsOf } from '../rules/sql-text.ts';
import { ROLLBACK_MARK, whyNotUnderSecondRules, withoutRollback } from '../rules/statement-rules.ts';
import { FORMATS } from '../state/library-state.ts';
import { OpenState } from '../state/open-state.ts';
import { unpackDatabase } from './backup-database.ts';
import { DEFAULT_DRIVER, loadDriver } from './driver-module.ts';
import { type RecordedSteps, recordedSteps, STEPS_MAX } from './recorded-steps.ts';

interface FileOptions {
  /** As for `sqlDatabase`. */
  readonly driver?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ImportOptions extends FileOptions {
  /** An SQLite database, or a script such as the output of `.dump`. It is not modified. */
  readonly file: string;
  /** The folder in which one directory per member is created. It must be empty or not exist yet. */
  readonly out: string;
  readonly members: readonly NewMember[];
  /** Default: `default`. */
  readonly group?: string | undefined;
  /** How many steps of the option `migrations` the file has had already. Required unless the file records that. */
  readonly version?: number | undefined;
}

export interface ExportOptions extends FileOptions {
  /** A file that `node.backup()`, a service's `backup()` or `kontiki backup` wrote. */
  readonly backup: string;
  /** The SQLite file to create. It must not exist yet. */
  readonly out: string;
}

/**
 * Creates the storage directories of a new cluster whose state is an existing database, as `restoreBackup` does.
 *
 * @throws RecoveryRefused if an option is invalid, or the file is not a sound database. Nothing is left behind.
 */
export function importDatabase(options: ImportOptions): Promise<NewCluster> {
  return importWith(writeNewCluster, options);
}

/** Like `importDatabase`, with a function that decides the layout of the members' directories. */
export async function importWith(
  write: typeof writeNewCluster,
  options: ImportOptions,
  onRecorded: (recorded: RecordedSteps) => void = () => {},
): Promise<NewCluster> {
  const { file, out, members, group = 'default', signal } = options;
  let version = options.version ?? 1;
  refuseBadMembers(members);
  if (!Number.isInteger(version) || version < 1 || version > STEPS_MAX)
    throw new RecoveryRefused(
      'wrong-options',
      `version: found ${String(version)}, expected 1 to ${STEPS_MAX}`,
    );
  const [connect, platform] = [loadDriver(options.driver ?? DEFAULT_DRIVER), nodeStoragePlatform()];
  const { disk } = platform;
  return buildStaged(disk, out, async ({ result: folder, scratch }) => {
    await disk.makeDirectory(scratch);
    const path = `${scratch}/state.db`;
    const script = await scriptIn(disk, file);
    const refuse = (cause: unknown): never => {
      throw new RecoveryRefused('unreadable', `${file} cannot be imported: ${messageOf(cause)}`, { cause });
    };
    const doubt = script && doubtAboutSql(basename(file), script);
    if (doubt) refuse(new Error(`it ${doubt}`));
    try {
      // SQLite accepts an empty file, and keeps its permissions.
      await (await disk.open(path, { create: true })).close();
      if (script === null) copyDatabase(connect, file, path);
      else runScript(connect, path, script);
      withConnection(connect, path, (copy) => {
        checkDatabase(copy);
        if (options.version === undefined) {
          const recorded = recordedSteps(copy);
          version = recorded.count;
          onRecorded(recorded);
        }
        rewriteSchema(copy, withoutRollback);
        copy.exec(`PRAGMA application_id = ${APPLICATION_ID}; PRAGMA user_version = ${version}`);
      });
    } catch (cause) {
      refuse(cause);
    }
    const database = await WalDatabase.open(path, { disk, connect });
    try {
      // This is how a replica opens the file, so whatever would stop one is refused here.
      const state = await (async () => new OpenState(database, () => {}))().catch(refuse);
      // The members name these steps from their files when they first start.
      const steps = Array.from(
        { length: version },
        () => ({ identities: [], origin: 'imported', source: null }) as const,
      );
      state.writeOwn((writer) => writeJournal(writer, { steps, aliases: [] }, 1, 0));
      state.setFormat(FORMATS.thirdCommands);
      await state.commit(null);
      const versions = {
        format: TABLES_FORMAT,
        stateMachine: version,
        stamped: true,
        commandFormat: 3,
        index: 1,
      } as const;
      const head = { timeMs: 0, timeStepMaxMs: 0, resultBytesMax: 0, sessions: [], versions };
      async function* chunks(): AsyncGenerator<Uint8Array> {
        for await (const chunk of withSnapshotHead(
          head,
          database.snapshot(async () => {}),
        )) {
          signal?.throwIfAborted();
          yield chunk;
        }
      }
      const hash = sha256();
      let size = 0;
      for await (const chunk of chunks()) {
        hash.update(chunk);
        size += chunk.length;
      }
      const snapshot = { meta: { index: 1, term: 1, size, digest: hash.finish() }, chunks };
      const initialState = { group, term: 2, snapshot, async *entries(): AsyncGenerator<never> {} };
      const settings = { folder, members, backend: 'files', shards: 1, platform } as const;
      return { value: await write(initialState, settings), publish: true };
    } finally {
      await database.close();
    }
  });
}

/**
 * Writes the database in a backup of `sqlDatabase` or `sqliteStateMachine` as a plain file without Kontiki's tables.
 * Its `user_version` is the number of migrations that it has had. In a git work tree, it is listed in `.git/info/exclude`.
 *
 * @throws RecoveryRefused if `out` exists, or the backup is damaged or of another state machine.
 */
export function exportDatabase(options: ExportOptions): Promise<void> {
  const { backup, signal } = options;
  const source: DatabaseSource = (_scratch, use) =>
    withBackupGroups(nodeStoragePlatform().disk, backup, signal, (file) => use(databaseIn(file, backup)));
  return exportWith(options, source, () => {});
}

/** Passes the backup of a database to `use`. It may keep files in the folder `scratch`. */
export type DatabaseSource = (
  scratch: string,
  use: (database: VerifiedBackup) => Promise<void>,
) => Promise<void>;

/** @throws RecoveryRefused */
export function databaseIn({ service, groups }: VerifiedFile, path: string): VerifiedBackup {
  const found = groups.find(({ header }) => service === null || header.group === 'sql');
  if (found !== undefined) return found;
  throw new RecoveryRefused('unreadable', `${path} is the backup of a service without SQL`);
}

/** Like `exportDatabase`, for a caller that opens `backup` itself, and can show warnings. */
export async function exportWith(
  { backup, out, driver }: ExportOptions,
  source: DatabaseSource,
  warn: (message: string) => void,
): Promise<void> {
  const [connect, { disk, random }] = [loadDriver(driver ?? DEFAULT_DRIVER), nodeStoragePlatform()];
  const create = (path: string): ReturnType<Disk['open']> =>
    disk.open(path, { create: true, exclusive: true });
  // The empty file reserves the name, so the rename replaces nothing else.
  const reserved = await create(out).catch((cause: unknown) => {
    throw new RecoveryRefused('target-exists', `${out} cannot be created: ${messageOf(cause)}`, { cause });
  });
  await reserved.close();
  const scratch = `${out}.${Buffer.from(random.bytes(6)).toString('hex')}.partial`;
  const [path, plain] = [`${scratch}/state.db`, `${scratch}/plain.db`];
  try {
    // SQLite would take what an earlier file of this name has left for part of the new one, and corrupt that.
    const names = await disk.list(dirname(out));
    for (const suffix of ['-wal', '-journal'])
      if (names.includes(basename(out) + suffix))
        throw new RecoveryRefused(
          'target-exists',
          `${out}${suffix} belongs to an earlier database: remove it, or choose another name`,
        );
    await disk.makeDirectory(scratch);
    await source(scratch, async (found) => {
      await unpackDatabase(found, disk, path).catch((cause: unknown) => {
        throw new RecoveryRefused('unreadable', `${backup} cannot be exported: ${messageOf(cause)}`, {
          cause,
        });
      });
    });
    await (await create(plain)).close();
    withConnection(connect, path, (copy) => {
      for (const { name } of prepare(copy, `${OWN_OBJECTS} AND type = 'table'`).all())
        copy.exec(`DROP TABLE ${quoteName(name)}`);
      rewriteSchema(copy, (sql) => sql.replaceAll(ROLLBACK_MARK, 'ROLLBACK'));
      copy.exec('PRAGMA application_id = 0');
      prepare(copy, 'VACUUM INTO ?').run(plain);
    });
    const file = await disk.open(plain);
    await file.sync().finally(() => file.close());
    await disk.rename(plain, out);
    await disk.syncDirectory(dirname(out));
  } catch (error) {
    await disk.remove(out);
    throw error;
  } finally {
    await removeFolder(disk, scratch);
  }
  await excludeFromGit(out, warn);
}

const OWN_OBJECTS = "SELECT name FROM sqlite_schema WHERE lower(name) GLOB 'kontiki_*'";
const SIGNATURE = 'SQLite format 3\0';

/** Returns the text of a script, or null if the file is a database. */
async function scriptIn(disk: Disk, path: string): Promise<string | null> {
  const file = await openBackup(disk, path);
  try {
    if (Buffer.from(await file.read(0, SIGNATURE.length)).toString('latin1') === SIGNATURE) return null;
    const { sql, problem } = parseSqlFile(await file.read(0, await file.size()));
    if (sql === undefined) throw new Error(`it ${problem}`);
    return sql;
  } catch (cause) {
    const why = `${path} is neither an SQLite database nor a script: ${messageOf(cause)}`;
    throw new RecoveryRefused('unreadable', why, { cause });
  } finally {
    await file.close();
  }
}

/**
 * The last connection to close checkpoints a database and deletes its WAL, so the source is opened only as a copy. If it
 * changes meanwhile, its own program has it open, and only SQLite can read it consistently.
 */
function copyDatabase(connect: Connect, file: string, path: string): void {
  const raw = `${path}.source`;
  const source = copyUnchanged(file, raw, ['-wal', '-journal']) ? raw : file;
  withConnection(connect, source, (connection) => prepare(connection, 'VACUUM INTO ?').run(path));
}

const FOR_LOADING = 'PRAGMA foreign_keys = OFF; PRAGMA synchronous = OFF';

function runScript(connect: Connect, path: string, script: string): void {
  withConnection(connect, path, (copy) => {
    copy.exec(FOR_LOADING);
    try {
      copy.exec(script);
    } catch (error) {
      // No driver says where a script has failed. Splitting it is slow, so only a second run does that.
      withConnection(connect, `${path}.again`, (again) => runSingly(again, script));
      throw error;
    }
    try {
      copy.exec('PRAGMA writable_schema = RESET; BEGIN; COMMIT');
    } catch {
      throw new Error('the script leaves a transaction open, so it may be truncated');
    }
  });
}

function runSingly(connection: DriverConnection, script: string): void {
  connection.exec(FOR_LOADING);
  for (const { text, start } of statementsOf(script)) {
    try {
      connection.exec(text);
    } catch (cause) {
      throw new Error(`${messageOf(cause)} (line ${lineAt(script, start)}: ${excerptOf(text)})`, { cause });
    }
  }
}

function checkDatabase(copy: DriverConnection): void {
  copy.exec(FOR_LOADING);
  const problems = {
    'it has no tables': 'SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM sqlite_schema)',
    'its text must be in UTF-8': "SELECT * FROM pragma_encoding WHERE encoding <> 'UTF-8'",
    'it is corrupt': "SELECT * FROM pragma_quick_check WHERE quick_check <> 'ok'",
    'names that begin with kontiki_ are reserved': OWN_OBJECTS,
    'a foreign key is violated in a table': 'SELECT "table" FROM pragma_foreign_key_check',
  };
  for (const [problem, sql] of Object.entries(problems)) {
    const row = prepare(copy, sql).get();
    const [found] = Object.values(row ?? {});
    if (row !== undefined) throw new Error(typeof found === 'string' ? `${problem} (${found})` : problem);
  }
  enforceRules(copy);
}

/** The rules of commands keep replicas in agreement only if the state that they start from follows them too. */
function enforceRules(copy: DriverConnection): void {
  const namesOf = (sql: string): string[] =>
    prepare(copy, sql)
      .all()
      .map(({ name }) => String(name));
  // Builds of SQLite use statistics differently, and would choose different plans.
  for (const name of namesOf("SELECT name FROM sqlite_schema WHERE name GLOB 'sqlite_stat*'"))
    copy.exec(`DROP TABLE ${quoteName(name)}`);
  const shadows = new Set(namesOf("SELECT lower(name) AS name FROM pragma_table_list WHERE type = 'shadow'"));
  const objects = "SELECT name, sql FROM sqlite_schema WHERE sql NOT NULL AND name NOT GLOB 'sqlite_*'";
  for (const { name, sql } of prepare(copy, objects).all()) {
    const [{ tokens = [] } = {}] = shadows.has(String(name).toLowerCase()) ? [] : statementsOf(String(sql));
    const why = whyNotUnderSecondRules(tokens, shadows);
    if (why !== null) throw new Error(`drop or change ${quoteName(name)} first, because ${why}`);
  }
  for (const name of namesOf(
    "SELECT name FROM pragma_table_list WHERE type IN ('table', 'shadow') AND NOT wr",
  )) {
    const rowid = name === 'sqlite_sequence' ? 'CAST(seq AS INTEGER)' : '_rowid_';
    if (prepare(copy, `SELECT 1 FROM ${quoteName(name)} WHERE ${rowid} > ${ROWID_MAX}`).get() !== undefined)
      throw new Error(
        `${quoteName(name)} has a rowid above ${ROWID_MAX}, which is not allowed: lower it first`,
      );
  }
}

function rewriteSchema(copy: DriverConnection, rewrite: (sql: string) => string): void {
  copy.exec('PRAGMA writable_schema = ON');
  for (const { id = null, sql } of prepare(copy, 'SELECT rowid AS id, sql FROM sqlite_schema').all())
    if (typeof sql === 'string' && rewrite(sql) !== sql)
      prepare(copy, 'UPDATE sqlite_schema SET sql = ? WHERE rowid = ?').run(rewrite(sql), id);
  copy.exec('PRAGMA writable_schema = RESET');
}

function withConnection(connect: Connect, path: string, body: (connection: DriverConnection) => void): void {
  const connection = connect(path) as DriverConnection & Record<string, ((on: boolean) => void) | undefined>;
  try {
    // Dumps of virtual tables write to the schema table, which the drivers forbid by default.
    connection.enableDefensive?.(false);
    connection.unsafeMode?.(true);
    // The program that owns an imported file may be writing to it.
    connection.exec('PRAGMA busy_timeout = 5000');
    body(connection);
  } finally {
    connection.close();
  }
}
