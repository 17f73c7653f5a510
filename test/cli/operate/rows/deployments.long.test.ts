import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { open, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { clientSettings } from '../../../../src/client/options.ts';
import { RaftHost, RaftNode } from '../../../../src/index.ts';
import { BACKUP_CHANNEL } from '../../../../src/service/backup/backup-channel.ts';
import { memoryStorage } from '../../../../src/storage/index.ts';
import { tcpTransport } from '../../../../src/transport/index.ts';
import { RawCalls } from '../../../admin/raw-calls.ts';
import { shop } from '../../../definition/writes/shop.ts';
import { testMachine } from '../../../lab/cli/test-machine.ts';
import { Total } from '../../../node/nodes.ts';
import { DIST, endpointsOf, moduleWith, started } from '../../../service/support.ts';
import { kontiki, runCli } from '../../../support/cli.ts';
import { temporaryFolder } from '../../../support/folders.ts';
import { served } from '../cluster/operator.ts';
import { definition, items, phraseIn, textOf } from './shop-operator.ts';

const MAIN = join(DIST, 'cli/main.js');
const ROW = '{"id":["oslo",7],"at":{"$date":"2027-01-31T12:00:00.000Z"},"photo":{"$buffer":"/w=="}}';
const MODULE = `
import { cell, defineStateMachine, table } from 'kontiki';
export const allowClientBackups = true;
export const machine = defineStateMachine({
  replicate: 'writes',
  tables: { items: table((item) => item.id), total: cell(0) },
  commands: {},
  queries: {},
});`;

const commandsWith =
  (variables) =>
  (...args) =>
    runCli(args, testMachine({ variables }));

async function serve(stateMachine, { group } = {}) {
  const [endpoint] = await endpointsOf('a');
  const address = endpoint.slice(2);
  const shared = {
    id: 'a',
    storage: memoryStorage(),
    transport: tcpTransport({ listen: address }),
    ...served,
  };
  const own = { stateMachine, bootstrap: { members: [{ id: 'a', address }] } };
  const host = group && (await RaftHost.open(shared));
  const node = await (host ? host.open(group, own) : RaftNode.open({ ...shared, ...own }));
  onTestFinished(() => (host ?? node).close());
  await node.ready();
  return { node, endpoint, run: commandsWith({ KONTIKI_ENDPOINTS: endpoint, KONTIKI_GROUP: group }) };
}

async function backupOf(node) {
  const file = join(temporaryFolder(), 'backup');
  await writeFile(file, node.backup());
  return file;
}

/** The last row is written after the first backup's snapshot, so only the log has it when the second backup begins. */
async function expectRowsAndBackup(run) {
  const file = join(temporaryFolder(), 'backup');
  const put = async (...words) => {
    const confirm = phraseIn(await run('rows', 'put', ...words));
    expect(await run('rows', 'put', ...words, '--confirm', confirm)).toMatchObject({ code: 0 });
  };
  await put('total', '-5');
  await put('items', '{"id":1}');
  await run('backup', file);
  await put('items', ROW);
  await run('backup', file, '--overwrite');
  for (const [words, out] of [
    [['items'], `{"id":1}\n${ROW}\n`],
    [['items', '1'], '{"id":1}\n'],
    [['items', '--prefix', 'oslo'], `${ROW}\n`],
    [['total'], '-5\n'],
  ]) {
    expect(await run('rows', ...words)).toEqual({ code: 0, out, err: '' });
    expect(await kontiki('rows', ...words, '--backup', file)).toEqual({ code: 0, out, err: '' });
  }
  expect(await kontiki('rows', '--backup', file, '--json')).toEqual(await run('rows', '--json'));
  expect(await kontiki('rows', '#manifest', '--backup', file)).toMatchObject({ code: 2, out: '' });
}

it.each([['a node'], ['a host', { group: 'shop' }]])(
  '%s and its backup show the same rows',
  async (_, options) => expectRowsAndBackup((await serve(shop().create(), options)).run),
);

it('a service needs no --group, and gives no row to a client without the admin right', async () => {
  const certs = temporaryFolder();
  const endpoints = await endpointsOf('a');
  await promisify(execFile)(process.execPath, [MAIN, 'certs', certs, '--members', 'a']);
  const { log } = await started({ id: 'a', endpoints, certs, module: moduleWith(MODULE) });
  const run = commandsWith({ KONTIKI_ENDPOINTS: endpoints[0], KONTIKI_CERTS: certs });
  await expectRowsAndBackup(run);
  expect(log.join('\n')).toMatch(/admin call correctState from .*kontiki-admin.* succeeded/);

  const deletion = ['delete', 'items', '1'];
  const confirm = phraseIn(await run('rows', ...deletion));
  const [ca, cert, key] = ['ca.pem', 'client.pem', 'client.key'].map((name) => join(certs, name));
  const file = join(certs, 'items.jsonl');
  writeFileSync(file, '{"id":2}');
  for (const words of [[], ['items'], [...deletion, '--confirm', confirm], ['import', 'items', file]])
    expect(await run('rows', ...words, '--cert', cert, '--key', key)).toMatchObject({
      code: 3,
      out: '',
      err: expect.stringContaining('admin certificate'),
    });

  // The channel for backups lets clients make some admin calls.
  const tls = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
  const { dial, members } = clientSettings({ members: endpoints, tls });
  using client = new RawCalls({
    members,
    platform: { dial: (to, _, owner) => dial(to, { group: BACKUP_CHANNEL }, owner) },
  });
  for (const [operation, action] of [
    ['readState', 'list'],
    ['correctState', 'import'],
  ])
    await expect(client.call(operation, { request: { action } }, 'machine')).rejects.toMatchObject({
      reason: 'not-admin',
    });
  expect((await run('rows', 'items', '1')).code).toBe(0);
  expect((await run('rows', 'import', 'items', file)).out).toContain('Added 1 row');
});

it("a service's status names dead tasks, and only an admin can retry them", async () => {
  const certs = temporaryFolder();
  const endpoints = await endpointsOf('a');
  await promisify(execFile)(process.execPath, [MAIN, 'certs', certs, '--members', 'a']);
  const module = moduleWith(`
import { defineStateMachine, queue } from 'kontiki';
export const machine = defineStateMachine({ tables: { mail: queue({ attemptsMax: 1 }) }, commands: { add: (db) => db.mail.add(0, { id: 'b1' }) } });`);
  const service = await started({ id: 'a', endpoints, certs, module });
  const logged = () => service.log.join('\n');
  const api = (await import(pathToFileURL(module).href)).machine.bind(service.machine());
  const run = commandsWith({ KONTIKI_ENDPOINTS: endpoints[0], KONTIKI_CERTS: certs });
  let attempts = 0;
  void api.mail.work(() => ++attempts === 1 && Promise.reject(new Error('no mailbox')));
  await api.add();
  await expect.poll(logged, { timeout: 10_000 }).toContain('the task "b1" of the queue mail is dead');

  const { notes } = JSON.parse((await run('status', '--service', '--json')).out);
  expect(notes).toContainEqual(expect.objectContaining({ kind: 'tasks-dead' }));
  const status = await run('status', '--service');
  expect(status).toMatchObject({ code: 0, out: expect.stringContaining('The queue mail has 1 dead task.') });
  const advised = /`kontiki (tasks retry [^`]*)`/.exec(status.out)[1].split(' ');
  const retry = ['tasks', 'retry', 'mail', '--confirm', phraseIn(await run(...advised))];
  const [cert, key] = ['client.pem', 'client.key'].map((name) => join(certs, name));
  expect(await run(...retry, '--cert', cert, '--key', key)).toMatchObject({ code: 3, out: '' });
  expect(attempts).toBe(1);
  expect(await run(...retry)).toMatchObject({ code: 0, out: 'Retried 1 dead task of the queue mail.\n' });
  await expect.poll(() => attempts, { timeout: 10_000 }).toBe(2);
  expect(logged()).toMatch(/kontiki-admin.* retries dead tasks of the queue "mail"/);
});

it('a closed pipe ends the export on the member, and a damaged backup prints no row', async () => {
  const { node, endpoint } = await serve(definition.create());
  await definition.bind(node).fill([1000, 'x'.repeat(4000)]);
  const ended = new Promise((resolve) =>
    node.on('admin-call', ({ phase }) => phase === 'started' || resolve(phase)),
  );
  const child = spawn(process.execPath, [MAIN, 'rows', 'items', '--endpoints', endpoint]);
  child.stdout.once('data', () => child.stdout.destroy());
  expect(await once(child, 'exit')).toEqual([141, null]);
  expect(await ended).toBe('failed');

  const file = await backupOf(node);
  const bytes = readFileSync(file);
  for (const damaged of [bytes.subarray(0, -100), bytes.with(-100, 0)]) {
    writeFileSync(file, damaged);
    expect(await kontiki('rows', 'items', '--backup', file)).toMatchObject({
      code: 2,
      out: '',
      err: expect.stringContaining('is damaged'),
    });
  }
});

it.skipIf(process.platform !== 'linux').each([
  ['Ctrl-C', '', 130],
  ['a bad line', 'oops\n', 1],
])('%s ends an import from a named pipe that stays open', async (_, last, code) => {
  const { node, endpoint } = await serve(definition.create());
  const path = join(temporaryFolder(), 'pipe');
  await promisify(execFile)('mkfifo', [path]);
  const child = spawn(process.execPath, [MAIN, 'rows', 'import', 'items', path, '--endpoints', endpoint]);
  const exited = once(child, 'exit');
  const pipe = await open(path, 'w');
  onTestFinished(() => pipe.close());
  await pipe.write(textOf(items(500)) + last);
  await expect.poll(() => definition.bind(node).items(), { timeout: 10_000 }).toHaveLength(500);
  await sleep(200);
  if (last === '') child.kill('SIGINT');
  expect(await exited).toEqual([code, null]);
});

it('a backup is refused with the id of another cluster, or with --key for the key of a row', async () => {
  const { node } = await serve(shop().create());
  await shop().bind(node).put({ id: 1 });
  const file = await backupOf(node);
  const read = (...flags) => kontiki('rows', 'items', '--backup', file, ...flags);
  const { clusterId } = node.status();
  const refused = (text) => ({ code: 2, out: '', err: expect.stringContaining(text) });
  expect(await read('--cluster-id', '0123456789abcdef')).toEqual(refused(clusterId));
  expect(await read('--key', '2')).toEqual(refused('after its table'));
  expect((await read('--cluster-id', clusterId, '--cert', 'a.pem', '--key', 'a.key')).out).toBe('{"id":1}\n');
});

it('the backup of another state machine is refused', async () => {
  const { node } = await serve(new Total());
  expect((await kontiki('rows', '--backup', await backupOf(node))).err).toContain(
    'not written by a state machine from defineStateMachine',
  );
});

it('a backup in format 1 of definitions, which names no tables, is refused with the reason', async () => {
  const backup = join(import.meta.dirname, '../../../fixtures/0.7.0/additions/warehouse.backup');
  expect((await kontiki('rows', '--backup', backup)).err).toContain('not active when the backup was taken');
});
