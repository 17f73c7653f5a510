import { join } from 'node:path';
import { RaftHost } from 'kontiki';
import { type SqliteOptions, sqliteStateMachine } from 'kontiki/sqlite';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../bench/support/sqlite-driver.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { membersOf } from '../support/replicas.ts';

type Options = Partial<SqliteOptions<string, unknown, string, unknown>>;

const IDS = ['a', 'b'];
const migrations = [
  'CREATE TABLE p (id INTEGER PRIMARY KEY); CREATE TABLE c (p REFERENCES p ON DELETE CASCADE)',
  `CREATE TABLE n (id INTEGER PRIMARY KEY, token); INSERT INTO n (id) SELECT id FROM p;
   DROP TABLE p; ALTER TABLE n RENAME TO p`,
];

/** Runs a group on two hosts. Its commands and queries are SQL text. */
async function hosted() {
  const [network, folder] = [memoryNetwork(), temporaryFolder()];
  const hosts = await Promise.all(
    IDS.map((id) =>
      RaftHost.open({
        id,
        storage: memoryStorage(),
        transport: network.transport(id),
        serveAdmin: { insecure: true },
      }),
    ),
  );
  onTestFinished(async () => void (await Promise.all(hosts.map((host) => host.close()))));
  const open = async (optionsOf: (id: string) => Options) => {
    const opening = hosts.map((host) =>
      host.open('shop', {
        bootstrap: { members: membersOf(IDS) },
        forwardProposals: true,
        stateMachine: sqliteStateMachine<string, unknown, string, unknown>({
          directory: join(folder, host.id),
          connect: connectSqlite,
          migrations,
          apply: (db, sql) => db.exec(sql),
          query: (db, sql) => db.prepare(sql).all(),
          ...optionsOf(host.id),
        }),
      }),
    );
    const nodes = await Promise.all(opening);
    await Promise.all(nodes.map((node) => node.ready()));
    return nodes;
  };
  const variables = { KONTIKI_ENDPOINTS: 'a=a,b=b', KONTIKI_GROUP: 'shop' };
  const kontiki = (...args: string[]) =>
    runCli(args, testMachine({ variables, clientPlatform: { dial: network.dial } }));
  return { open, kontiki };
}

it('kontiki upgrade --stamps switches a hosted group to the second rules', async () => {
  const { open, kontiki } = await hosted();
  const old = await open(() => ({ rules: 1 }));
  await old[0]?.propose('INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)');
  await Promise.all(old.map((node) => node.close()));

  const [a, b] = await open(() => ({}));
  await expect(a?.propose('SELECT random()')).rejects.toThrow('random() is not allowed');
  expect(await kontiki('upgrade', '2')).toMatchObject({
    code: 1,
    err: expect.stringMatching(/rows of c.*kontiki upgrade 2 --stamps/s),
  });
  expect(await kontiki('upgrade', '2', '--stamps')).toMatchObject({
    code: 0,
    out: 'Version 2 is active, with stamps.\n',
  });
  await b?.propose('UPDATE p SET token = hex(randomblob(8))');
  const query = 'SELECT token FROM c JOIN p ON p = id';
  const rows = await a?.read(query);
  expect(rows).toEqual([{ token: expect.stringMatching(/^\w{16}$/) }]);
  expect(await b?.read(query)).toEqual(rows);
  expect((await kontiki('status')).out).not.toContain('environments differ');
});

it('kontiki status notes that the builds of SQLite differ', async () => {
  const { open, kontiki } = await hosted();
  const otherBuild = (path: string) => {
    const connection = connectSqlite(path);
    connection.function('sqlite_version', {}, () => '3.1.4');
    return connection;
  };
  await open((id) => (id === 'b' ? { connect: otherBuild } : {}));
  expect((await kontiki('status')).out).toMatch(
    /environments differ: a has SQLite 3\.\d\d.*b has SQLite 3\.1\.4 /s,
  );
});
