import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { sqlCluster, valuesOf } from './sql-cluster.ts';

// The digest does not read a partial index, so the write is the first to meet its page.
const SCHEMA = "CREATE TABLE notes (text); CREATE INDEX texts ON notes (text) WHERE text > ''";

it.for([
  ["on the replica's thread", (db) => db.exec(SCHEMA)],
  ['in the writer process', SCHEMA],
])('a write that meets a corrupt page %s blames the local file', async ([, migration]) => {
  const { nodes, client, restart, folder } = await sqlCluster({ size: 3, migrations: [migration] });
  const db = client('remote');
  await db.execute("INSERT INTO notes VALUES ('milk')");
  const at = nodes.findIndex((node) => node.status().role === 'follower');
  const [[page]] = await valuesOf(client(at), "SELECT rootpage FROM sqlite_schema WHERE name = 'texts'");
  await nodes[at].close();
  const file = join(folder, nodes[at].id, 'state.db');
  const bytes = readFileSync(file);
  const pageBytes = bytes.readUInt16BE(16);
  writeFileSync(file, bytes.fill(0, (page - 1) * pageBytes, page * pageBytes));

  await restart(at);
  const stopped = once(nodes[at], 'stopped');
  await db.execute("INSERT INTO notes VALUES ('tea')");
  const [{ error }] = await stopped;
  expect(error.message).toMatch(/state\.db is corrupt.* rebuilds the database when it restarts\.$/);
  await restart(at);
  expect(await valuesOf(client(at), 'SELECT text FROM notes')).toEqual([['milk'], ['tea']]);
});
