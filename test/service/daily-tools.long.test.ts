import { once } from 'node:events';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { PassThrough, pipeline, Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { RaftHost } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { expect, it, onTestFinished } from 'vitest';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { commandsFor, driver, PATIENTLY } from './backup/support.ts';
import { endpointsOf, started } from './support.ts';

const SCHEMA = `CREATE TABLE posts (id INTEGER PRIMARY KEY); CREATE TABLE links (post REFERENCES posts ON DELETE CASCADE);
  INSERT INTO posts VALUES (1); INSERT INTO links VALUES (1)`;
const sql = { driver, migrations: [SCHEMA] };

async function standalone(directory?: string) {
  const service = await started({ sql, thread: 'main', directory, insecure: true });
  const endpoint = `local=${service.address}`;
  const give = (text: string | Buffer, echo: PassThrough | null = null, words: string[] = []) =>
    runCli(
      ['sql', ...words, '--endpoints', endpoint],
      Object.assign(testMachine(), {
        openInput: () => ({ input: Readable.from([Buffer.from(text)]), echo }),
      }),
    );
  const column = async (query: string) => (await service.sql.execute(query)).rows.map((row) => row[0]);
  return { service, kontiki: commandsFor([endpoint]), give, column };
}

it("a query of the schema shows only the user's objects, unless it asks for the others", async () => {
  const { column } = await standalone();
  expect(await column('/* all */ SELECT name FROM "sqlite_master"')).toEqual(['posts', 'links']);
  expect(await column('SELECT c.name FROM sqlite_schema m, pragma_table_info(m.name) c')).toEqual([
    'id',
    'post',
  ]);
  expect(await column("; SELECT name FROM sqlite_master WHERE name <> 'my_kontiki_notes'")).toEqual([
    'posts',
    'links',
  ]);
  for (const query of [
    'SELECT sqlite_master.name FROM sqlite_schema',
    'SELECT "sqlite_schema".name FROM [sqlite_master] WHERE SQLITE_SCHEMA . type = \'table\'',
    'SELECT sqlite_master.name FROM sqlite_schema AS sqlite_master',
  ])
    expect(await column(query), query).toEqual(['posts', 'links']);
  expect(await column('SELECT sqlite_master.name FROM sqlite_schema ORDER BY sqlite_schema.name')).toContain(
    'posts',
  );
  for (const source of ['main.sqlite_master', 'sqlite_master ORDER BY rowid'])
    expect(await column(`SELECT name FROM ${source}`)).toContain('kontiki_position');
});

it('`kontiki sql` runs a piped script atomically', async () => {
  const { give, column } = await standalone();
  expect(await give(Buffer.from('\ufeffSELECT id FROM posts;\r\n'))).toMatchObject({
    code: 0,
    out: 'id\n1\n',
  });
  expect((await give('.tables\n')).out).toBe('links\nposts\n');
  expect(await give('DELETE FROM posts;\nDELETE FROM none')).toMatchObject({
    code: 1,
    err: expect.stringContaining('line 2'),
  });
  expect((await give('BEGIN; DELETE FROM posts;')).code).toBe(1);
  expect((await give('')).code).toBe(2);
  expect(await column('SELECT id FROM posts')).toEqual([1]);
});

it('`kontiki sql` takes a dash for standard input', async () => {
  const { give } = await standalone();
  for (const words of [['-'], ['--file', '-']])
    expect(await give('SELECT id FROM posts', null, words)).toMatchObject({ code: 0, out: 'id\n1\n' });
  expect((await give('SELECT 1', null, ['SELECT 2', '--file', '-'])).code).toBe(2);
});

it('a piped script prints its rows, also beside transactions and dot commands', async () => {
  const { give, column } = await standalone();
  const trial = 'BEGIN;\nDELETE FROM posts;\nSELECT count(*) n FROM links;\nROLLBACK;\n';
  expect((await give(`-- a trial\r\n.tables\r\n${trial}.schema posts\n.quit\nDELETE FROM posts;`)).out).toBe(
    'links\nposts\n1 row changed.\nn\n0\nCREATE TABLE posts (id INTEGER PRIMARY KEY);\n',
  );
  for (const [last, problem] of [
    ['SELECT none', /line 6: .*no such column/],
    ['.mode csv', /line 6: unknown command \.mode/],
    ['.tables\nSELECT 1', /line 6: .*start or end/],
    ['BEGIN;', /line 6: BEGIN has no COMMIT/],
    ['COMMIT;', /line 6: each BEGIN/],
  ] as const)
    expect((await give(`${trial}DELETE FROM posts;\n${last}`)).err).toMatch(problem);
  expect(await column('SELECT id FROM posts')).toEqual([1]);
  const rebuild = 'PRAGMA foreign_keys=OFF; BEGIN; DELETE FROM posts; PRAGMA foreign_key_check; COMMIT;';
  expect((await give(rebuild)).out).toMatch(/^'links' +1 +'posts'/m);
  expect(await column('SELECT id FROM posts')).toEqual([]);
});

it('the prompt drops no statement silently after a forgotten semicolon', async () => {
  const { give, column } = await standalone();
  const typed = [
    ['BEGIN', 'INSERT INTO posts VALUES (2);', 'DELETE FROM posts;', 'COMMIT;'],
    ['BEGIN;', 'DELETE FROM posts;', 'COMMIT', 'ROLLBACK;', 'ROLLBACK;'],
    ['PRAGMA foreign_keys=OFF', 'DELETE FROM posts;', 'exit;', 'DELETE FROM posts;'],
  ];
  const { err } = await give(typed.flat().join('\n'), new PassThrough());
  expect(err).toMatch(/in: BEGIN INSERT.*discarded.*in: COMMIT ROLLBACK.*in: PRAGMA/s);
  expect(await column('SELECT id FROM posts')).toEqual([1]);
});

it('the prompt joins lines, survives errors, and keeps to transactions and `foreign_keys`', async () => {
  const { give, column } = await standalone();
  const typed = [
    ['.schema posts', '.nothing', "SELECT 'a;", "' <> '' AS b; -- done"],
    ['SELECT none; BEGIN;', 'DELETE FROM posts;', 'ROLLBACK;'],
    ['BEGIN; INSERT INTO posts VALUES (2);', 'COMMIT;'],
    ['PRAGMA foreign_keys=OFF;', 'DELETE FROM posts WHERE id = 1;', 'PRAGMA foreign_keys=ON;'],
    ['INSERT INTO links VALUES (9);', 'DELETE FROM posts'],
  ];
  const { code, out, err } = await give(typed.flat().join('\n'), new PassThrough());
  expect([code, out]).toEqual([
    0,
    'CREATE TABLE posts (id INTEGER PRIMARY KEY);\nb\n1\n1 row changed.\n1 row changed.\n',
  ]);
  expect(err).toMatch(/only \.tables.*no such column.*FOREIGN KEY.*unfinished input was not run/s);
  expect(await column('SELECT id FROM posts UNION ALL SELECT post FROM links')).toEqual([2, 1]);
});

it('the cluster id of any group pins every command, and no other id does', async () => {
  const { kontiki } = await standalone();
  const idIn = async (...flags: string[]) =>
    /Cluster id: (\w+)/.exec((await kontiki('status', ...flags)).out)?.[1] as string;
  const ids = JSON.parse(await kontiki.ok('status', '--json')).groups.map(({ clusterId }) => clusterId);
  expect([await idIn('--service'), await idIn('--group', 'sql')]).toEqual([ids[0], ids[0]]);
  expect((await kontiki('upgrade', '1', '--group', 'sql')).err).toContain(`cluster ${ids[0]} (group sql)`);
  for (const command of [
    'upgrade 1 --group sql',
    'sql .tables --group sql',
    'sql .tables',
    'migrations',
    'kv put a b',
  ]) {
    for (const id of ids) await kontiki.ok(...command.split(' '), '--cluster-id', id);
    const refused = await kontiki(...command.split(' '), '--cluster-id', '0123456789abcdef');
    expect([refused.code > 0, refused.err]).toEqual([true, expect.stringContaining('expected cluster')]);
  }
});

it('`migrations --wait` ends with the deploy, at its timeout, or at a failed trial', async () => {
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a', 'b')];
  const running = new Map<string, { close(): Promise<void> }>();
  const deploy = async (id: string, ...steps: string[]) => {
    await running.get(id)?.close();
    const options = {
      id,
      endpoints,
      directory: join(folder, id),
      sql: { driver, migrations: [SCHEMA, ...steps] },
    };
    running.set(id, await started({ ...options, thread: 'main' }));
  };
  const wait = (timeout: string) => commandsFor(endpoints)('migrations', '--wait', '--timeout', timeout);
  await Promise.all([deploy('a'), deploy('b')]);
  const [good, bad] = ['CREATE TABLE tags (name)', 'INSERT INTO posts VALUES (1)'];
  await deploy('a', good);
  expect(await wait('2s')).toMatchObject({ code: 3, err: expect.stringMatching(/Timed out.*missing on b/) });
  const [waited] = await Promise.all([wait('1m'), deploy('b', good)]);
  expect(waited).toMatchObject({ code: 0, out: expect.stringMatching(/^2 .* applied/m) });
  await Promise.all([deploy('a', good, bad), deploy('b', good, bad)]);
  expect(await wait('1m')).toMatchObject({ code: 1, err: expect.stringContaining('upgrade 3 --group sql') });
});

it('`kontiki migrations --wait` waits for an SQL group that a deploy is adding', async () => {
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a', 'b')];
  const deploy = (id: string, more = {}) =>
    started({ id, endpoints, directory: join(folder, id), thread: 'main', ...more });
  const [a, b] = await Promise.all([deploy('a'), deploy('b')]);
  await a.close();
  await deploy('a', { sql });
  const misspelt = await commandsFor(endpoints)('migrations', '--wait', '--group', 'sqll');
  expect(misspelt.code).not.toBe(0);
  const waited = commandsFor(endpoints)('migrations', '--wait', '--timeout', '1m');
  await Promise.race([waited, sleep(3000)]);
  await b.close();
  await deploy('b', { sql });
  expect(await waited).toMatchObject({ code: 0, out: expect.stringMatching(/^1 .* applied/m) });
});

it('`kontiki backup` does not save only one group of a member that was still opening its groups', async () => {
  const { service } = await standalone();
  const [early, relayed] = await freePorts(2);
  const opening = await RaftHost.open({
    id: 'local',
    serveAdmin: { insecure: true },
    storage: memoryStorage(),
    transport: tcpTransport({ listen: `127.0.0.1:${early}` }),
    groups: () => ({ stateMachine: { apply() {} } }),
  });
  onTestFinished(() => opening.close());
  // The first connection reaches a host without groups, and all later ones reach the service.
  const ports = [early];
  const relay = createServer((socket) => {
    const port = ports.shift() ?? Number(service.address.split(':')[1]);
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => {});
  });
  onTestFinished(() => void relay.close());
  await once(relay.listen(relayed, '127.0.0.1'), 'listening');
  const file = join(temporaryFolder(), 'all.backup');
  const kontiki = commandsFor([`local=127.0.0.1:${relayed}`]);
  expect(await kontiki('backup', file)).toMatchObject({ code: 3, err: expect.stringContaining('default') });
  expect(existsSync(file)).toBe(false);
  expect(await kontiki.ok('backup', file)).toContain('sql');
});

it('a member waits for its predecessor, up to a limit or an abort', async () => {
  const directory = temporaryFolder();
  const first = await started({ directory, waitForDirectoryMs: 60_000 });
  await first.kv.put('key', 1);
  await expect(started({ directory, waitForDirectoryMs: 50 })).rejects.toMatchObject({ reason: 'in-use' });
  const waiting = (onWait: () => unknown, signal?: AbortSignal) => {
    const warn = (_: unknown, text = '') => text.includes('is in use') && onWait();
    return started({
      directory,
      waitForDirectoryMs: 60_000,
      signal,
      logger: { info() {}, warn, error() {} },
    });
  };
  const abort = new AbortController();
  await expect(waiting(() => abort.abort(new Error('enough')), abort.signal)).rejects.toThrow('enough');
  const second = await waiting(() => first.close());
  expect((await second.kv.get('key'))?.value).toBe(1);
});

it('`recover --omit` on a copy brings deleted rows back, with the later writes', async () => {
  const folder = temporaryFolder();
  const [directory, copy, out] = ['live', 'copy', 'out'].map((name) => join(folder, name));
  const { service, kontiki } = await standalone(directory);
  await service.sql.execute('DELETE FROM posts');
  await service.sql.execute('INSERT INTO posts VALUES (2)');
  await service.close();
  cpSync(directory, copy, { recursive: true });
  const entries = await kontiki.ok('inspect', copy, '--group', 'sql', '--entries', '1..100');
  const [, index] = /^\s*(\d+).*DELETE FROM posts/m.exec(entries) ?? expect.fail(entries);
  const recover = [
    'recover',
    copy,
    '--omit',
    `sql:${index}`,
    '--out',
    out,
    '--member',
    ...(await endpointsOf('local')),
  ];
  await kontiki.ok(...recover, ...(await kontiki(...recover)).out.trim().split(/\s+/).slice(-2));
  expect(await (await standalone(join(out, 'local'))).column('SELECT id FROM posts')).toEqual([1, 2]);
});

it('a running member follows the replacement of its authority', async () => {
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a')];
  const [former, next, certs] = ['former', 'next', 'certs'].map((name) => join(folder, name));
  const kontiki = commandsFor(endpoints);
  for (const path of [former, next]) await kontiki.ok('certs', path, '--members', 'a');
  cpSync(former, certs, { recursive: true });
  await started({ id: 'a', endpoints, certs, thread: 'main' });
  const [formerCa, nextCa] = [former, next].map((path) => readFileSync(join(path, 'ca.pem'), 'utf8'));
  const isServed = async (KONTIKI_CERTS: string) => {
    const variables = { KONTIKI_CERTS, KONTIKI_ENDPOINTS: endpoints.join() };
    return (await runCli(['member', 'list', '--timeout', '2s'], testMachine({ variables }))).code === 0;
  };
  const served = () => expect.poll(() => Promise.all([former, next].map(isServed)), PATIENTLY);
  for (const path of [former, next, certs]) writeFileSync(join(path, 'ca.pem'), formerCa + nextCa);
  await served().toEqual([true, true]);
  for (const name of ['a.pem', 'a.key']) cpSync(join(next, name), join(certs, name));
  await served().toEqual([true, true]);
  for (const path of [next, certs]) writeFileSync(join(path, 'ca.pem'), nextCa);
  await served().toEqual([false, true]);
});
