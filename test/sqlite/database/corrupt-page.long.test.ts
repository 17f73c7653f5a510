import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { connectSqlite } from '../../../bench/support/sqlite-driver.ts';
import { sqlCluster, valuesOf } from './sql-cluster.ts';

// The digest does not read a partial index, so the write is the first to meet its page.
const SCHEMA = "CREATE TABLE notes (text); CREATE INDEX texts ON notes (text) WHERE text > ''";
const WRITE = "INSERT INTO notes VALUES ('tea')";

describe.for([
  ["on the replica's thread", (sql) => (db) => db.exec(sql)],
  ['in the writer process', (sql) => sql],
])('a corrupt page %s', ([, migrationOf]) => {
  it.for(['a write', 'a migration'])('is blamed on the local file if %s meets it', async (writer) => {
    const migrations = [SCHEMA, ...(writer === 'a migration' ? [WRITE] : [])].map(migrationOf);
    const { nodes, client, restart, folder } = await sqlCluster({
      size: 3,
      migrations: migrations.slice(0, 1),
    });
    const db = client('remote');
    await db.execute("INSERT INTO notes VALUES ('milk')");
    const at = nodes.findIndex((node) => node.status().role === 'follower');
    const [[page]] = await valuesOf(client(at), "SELECT rootpage FROM sqlite_schema WHERE name = 'texts'");
    await nodes[at].close();
    const file = join(folder, nodes[at].id, 'state.db');
    const bytes = readFileSync(file);
    const pageBytes = bytes.readUInt16BE(16);
    writeFileSync(file, bytes.fill(0, (page - 1) * pageBytes, page * pageBytes));

    await restart(at, { migrations });
    const stopped = once(nodes[at], 'stopped');
    if (writer === 'a write') await db.execute(WRITE);
    else {
      for (const other of nodes.keys()) if (other !== at) await restart(other, { migrations });
      // The damaged replica must not lead, because the trial would then meet the page.
      const healthy = nodes.find((_, other) => other !== at);
      await vi.waitFor(async () => {
        const leader = nodes.find((node) => node.status().role === 'leader');
        if (leader !== healthy) await leader.transferLeadership(healthy.id);
        await healthy.activateVersion(2);
      }, 60_000);
    }
    const [{ error }] = await stopped;
    expect(error.message).toMatch(/state\.db is corrupt.* rebuilds the database when it restarts\.$/);
    await restart(at, { migrations });
    expect(await valuesOf(client(at), 'SELECT text FROM notes')).toEqual([['milk'], ['tea']]);
  });
});

// A truncated file can end within a page. SQLite reads the rest as zeros, and finds rows of NULLs there without an error.
it.for(['kontiki_migrations', 'kontiki_records', 'kontiki_position', 'kontiki_format'])(
  'a database is rebuilt if the rows of %s have turned to zeros',
  async (table) => {
    const { nodes, client, restart, folder } = await sqlCluster({ size: 3, migrations: [SCHEMA] });
    await client('remote').execute(WRITE);
    const at = nodes.findIndex((node) => node.status().role === 'follower');
    const file = join(folder, nodes[at].id, 'state.db');
    const page = await vi.waitFor(() => {
      const connection = connectSqlite(file);
      try {
        return Number(
          connection.prepare('SELECT rootpage FROM sqlite_schema WHERE name = ?').get(table).rootpage,
        );
      } finally {
        connection.close();
      }
    }, 30_000);
    await nodes[at].close();
    const bytes = readFileSync(file);
    const pageBytes = bytes.readUInt16BE(16);
    const start = (page - 1) * pageBytes;
    const cellsAt = bytes.readUInt16BE(start + 5);
    writeFileSync(file, bytes.fill(0, start + cellsAt, start + pageBytes));

    await restart(at);
    expect(await valuesOf(client(at), 'SELECT text FROM notes')).toEqual([['tea']]);
    expect(readdirSync(join(folder, nodes[at].id))).toContainEqual(expect.stringContaining('quarantine'));
  },
);
