import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { hooks } from 'kontiki';
import { describe, expect, it } from 'vitest';
import { goldenFile } from '../golden-file.ts';
import { temporaryFolder } from '../support/folders.ts';
import { DrivenMachine } from './driven-machine.ts';
import { stamp, stamped } from './stamped-machine.ts';

async function fileOf({ directory, persistence }: DrivenMachine): Promise<Buffer> {
  await persistence.close();
  return gzipSync(readFileSync(join(directory, 'state.db')));
}

function folderWith(golden: Buffer): string {
  const directory = temporaryFolder();
  writeFileSync(join(directory, 'state.db'), gunzipSync(golden));
  return directory;
}

describe('the golden database', () => {
  // The digest also fixes how random numbers follow from a stamp, which every replay depends on.
  it('of the second rules opens, and has the digest of a new one', async () => {
    const script = `CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT, at DEFAULT CURRENT_TIMESTAMP, v UNIQUE ON CONFLICT ROLLBACK);
INSERT INTO a (v) VALUES (random()), (randomblob(4));
CREATE VIRTUAL TABLE f USING fts5 (body); INSERT INTO f VALUES ('a raft of logs');
CREATE VIRTUAL TABLE r USING rtree (id, low, high); INSERT INTO r VALUES (1, 0, 2)`;
    const golden = await goldenFile('sqlite/state-2.db.gz', async () => fileOf(await stamped(script)));
    const [opened, current] = [
      await DrivenMachine.open({ directory: folderWith(golden) }),
      await stamped(script),
    ];
    expect(opened.rows("SELECT version, body FROM kontiki_format, f('raft')")).toEqual([
      { version: 2, body: 'a raft of logs' },
    ]);
    const digest = await goldenFile('sqlite/digest-2.txt', async () => String(await current.digest()));
    expect([await opened.digest(), await current.digest()]).toEqual([`${digest}`, `${digest}`]);
  });

  it('that waits for stamps runs its first step again when they are activated', async () => {
    const migrations = ["CREATE TABLE t (id INTEGER PRIMARY KEY, v); INSERT INTO t (v) VALUES (date('now'))"];
    const golden = await goldenFile('sqlite/state-3.db.gz', async () => {
      const driven = await DrivenMachine.open({ migrations });
      driven.index = 2;
      await driven.commit();
      return fileOf(driven);
    });
    const opened = await DrivenMachine.open({ migrations, directory: folderWith(golden) });
    const { stamps } = opened.machine[hooks];
    expect([opened.index, stamps?.mode, opened.values()]).toEqual([2, 'required', ['1970-01-01']]);
    await stamps?.activated?.({ from: 1, to: 1, index: 3, term: 1, stamp });
    await opened.commit();
    expect(opened.values()).toEqual(['2030-02-03']);
  });
});
