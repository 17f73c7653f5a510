import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { globSync } from 'tinyglobby';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openOnAnyPort } from '../../src/service/replicas/standalone-port.ts';
import { memberSettings } from '../../src/service/settings.ts';
import { TransportFailed } from '../../src/transport/errors.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { DIST, endpointsOf, moduleWith, started } from './support.ts';

const MODULE = `
import { cell, defineStateMachine } from 'kontiki';
export const machine = defineStateMachine({ replicate: 'writes', tables: { total: cell(TOTAL) }, commands: {}, queries: {} });`;

const moduleOf = (total: number) => moduleWith(MODULE.replace('TOTAL', String(total)));
const commandsIn =
  (directory: string, variables = {}) =>
  (...args: string[]) =>
    runCli(args, testMachine({ variables: { KONTIKI_DIRECTORY: directory, ...variables } }));
const sql = { migrations: ['CREATE TABLE notes (text)'] };
const NO_ENDPOINTS = { code: 2, err: expect.stringContaining('found no endpoints') };

it('`rows` and `status` find the standalone member of their folder while it runs, also after a restart', async () => {
  const cwd = temporaryFolder();
  const directory = join(cwd, 'kontiki-data');
  const run = commandsIn(directory);
  for (const total of [1, 2]) {
    const service = await started({ directory, module: moduleOf(total) });
    const { stdout } = await promisify(execFile)(
      process.execPath,
      [join(DIST, 'cli/main.js'), 'rows', 'total'],
      { cwd, env: {} },
    );
    expect(stdout).toBe(`${total}\n`);
    expect(await run('status', '--service')).toMatchObject({
      code: 0,
      err: expect.stringContaining(directory),
    });
    const preview = await run('rows', 'put', 'total', '5');
    expect(preview.out).toContain('--confirm');
    expect(preview.err).toMatch(/Using cluster \w+ \(group machine\)/);
    const refused = await run('snapshot');
    expect(refused).toMatchObject(NO_ENDPOINTS);
    const [, file] = /add --config (.*)/.exec(refused.err);
    expect(await run('snapshot', '--config', file, '--group', 'machine')).toMatchObject({ code: 0 });
    expect(service.log.join()).not.toMatch(/handshake|refused/);
    await service.close();
    expect((await run('snapshot')).err).not.toContain('standalone');
    expect(await run('status')).toMatchObject(NO_ENDPOINTS);
    expect((await run('rows')).err).toContain('No standalone member for development is running');
  }
});

it('explicit settings win, even if they are empty or misspelled', async () => {
  const directory = temporaryFolder();
  await started({ directory, module: moduleOf(1) });
  const other = await started({ temporary: true, insecure: true, module: moduleOf(2) });
  const endpoints = `local=${other.address}`;
  const config = join(temporaryFolder(), 'config.json');
  writeFileSync(config, JSON.stringify({ endpoints }));
  for (const [variables, ...flags] of [
    [{}, '--endpoints', endpoints],
    [{}, '--config', config],
    [{ KONTIKI_ENDPOINTS: endpoints }],
    [{ KONTIKI_CONFIG: config }],
  ])
    expect(await commandsIn(directory, variables)('rows', 'total', ...flags)).toEqual({
      code: 0,
      out: '2\n',
      err: '',
    });
  for (const variables of [{ KONTIKI_ENDPOINTS: '' }, { KONTIKI_ENDPOINT: endpoints }])
    expect(await commandsIn(directory, variables)('rows', 'total')).toMatchObject(NO_ENDPOINTS);
  expect((await commandsIn(directory)('rows', 'total', '--cluster-id', '0123456789abcdef')).code).toBe(2);
});

it('the file that a crash has left does not lead to another member on the same port', async () => {
  const [directory, crashed] = [temporaryFolder(), join(temporaryFolder(), 'kontiki-data')];
  await started({ directory, module: moduleOf(1) });
  const connection = JSON.parse(readFileSync(join(directory, 'connection.json'), 'utf8'));
  mkdirSync(crashed);
  writeFileSync(
    join(crashed, 'connection.json'),
    JSON.stringify({ ...connection, clusterId: '0123456789abcdef' }),
  );
  expect(await commandsIn(crashed)('rows', 'total')).toMatchObject({ code: 2, out: '' });
});

it('a standalone member for production is not found, and a second start leaves the file of the first', async () => {
  const [production, development] = [temporaryFolder(), temporaryFolder()];
  await started({ directory: production, allowStandalone: true });
  await started({ directory: development });
  await expect(started({ directory: development })).rejects.toMatchObject({ name: 'StorageRefused' });
  await expect(started({ directory: development, allowStandalone: true })).rejects.toMatchObject({
    name: 'StorageRefused',
  });
  expect([production, development].map((one) => existsSync(join(one, 'connection.json')))).toEqual([
    false,
    true,
  ]);
});

/** Returns the directory of a standalone member that has run and stopped. */
async function stoppedMember(options = {}) {
  const directory = temporaryFolder();
  const service = await started({ directory, ...options });
  await service.close();
  return { directory, address: service.address, file: join(directory, 'connection.json') };
}

it('neither a restart nor a stop changes a file that nodemon watches', async () => {
  const options = {
    module: moduleOf(1),
    sql,
  };
  const { directory, address } = await stoppedMember(options);
  const watched = () =>
    Object.fromEntries(
      globSync('**/*.{js,mjs,cjs,json}', { cwd: directory }).map((name) => [
        name,
        statSync(join(directory, name)).mtimeMs,
      ]),
    );
  const before = watched();
  expect(Object.keys(before)).toContain('connection.json');
  const service = await started({ directory, ...options });
  expect(service.address).toBe(address);
  await service.close();
  expect(watched()).toEqual(before);
});

it('if another program has taken the port, the member counts as stopped, and restarts on a free one', async () => {
  const module = moduleOf(1);
  const { directory, address } = await stoppedMember({ module, sql });
  const other = createServer().listen(Number(address.split(':')[1]), '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  expect(await commandsIn(directory)('status')).toMatchObject(NO_ENDPOINTS);
  const service = await started({ directory, module, sql });
  expect(service.log.join()).not.toContain('EADDRINUSE');
  expect(await commandsIn(directory)('rows', 'total')).toMatchObject({ code: 0, out: '1\n' });
});

it('a taken port does not run `machine` twice, which may open files of its own', async () => {
  const machine = vi.fn(() => ({ stateMachine: { apply() {}, query() {} } }));
  const { directory, address } = await stoppedMember({ module: { machine } });
  const other = createServer().listen(Number(address.split(':')[1]), '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  machine.mockClear();
  await started({ directory, module: { machine } });
  expect(machine).toHaveBeenCalledOnce();
});

it('a free port that is taken before the member listens is replaced, but not without end', async () => {
  const settings = memberSettings({ temporary: true }, {});
  const taken = new TransportFailed('the port is in use', { reason: 'cannot-listen' });
  const open = vi.fn().mockRejectedValueOnce(taken).mockResolvedValueOnce('opened').mockRejectedValue(taken);
  expect(await openOnAnyPort(settings, open)).toBe('opened');
  await expect(openOnAnyPort(settings, open)).rejects.toBe(taken);
});

it('two copies of a directory start together, and a stopped one does not lead to the other', async () => {
  const { directory, address } = await stoppedMember();
  const copies = [temporaryFolder(), temporaryFolder()];
  for (const copy of copies) cpSync(directory, copy, { recursive: true });
  const services = await Promise.all(copies.map((copy) => started({ directory: copy })));
  expect(services.filter((service) => service.address === address)).toHaveLength(1);
  expect(await commandsIn(directory)('status')).toMatchObject(NO_ENDPOINTS);
});

it('`listen` wins over the last port, and a member without a storage does not reuse it', async () => {
  const { directory, file } = await stoppedMember();
  const [endpoint] = await endpointsOf('local');
  const listen = endpoint.replace('local=', '');
  await (await started({ directory, listen })).close();
  expect(JSON.parse(readFileSync(file, 'utf8')).endpoints).toBe(endpoint);
  rmSync(join(directory, 'raft'), { recursive: true });
  expect((await started({ directory })).address).not.toBe(listen);
});

it.each(['allowStandalone', 'endpoints'])(
  "a start with `%s` deletes the file, but not an operator's own",
  async (option) => {
    const { directory, address, file } = await stoppedMember();
    const options =
      option === 'endpoints' ? { id: 'local', endpoints: `local=${address}` } : { allowStandalone: true };
    const own = readFileSync(file, 'utf8').replace('{', '{"group":"machine",');
    await (await started({ directory, ...options })).close();
    expect(existsSync(file)).toBe(false);
    writeFileSync(file, own);
    await started({ directory, ...options });
    expect(readFileSync(file, 'utf8')).toBe(own);
  },
);

it('a client instance without a module is told that it needs one', async () => {
  const member = await started({ temporary: true, insecure: true, module: moduleOf(1) });
  const client = await started({ role: 'client', endpoints: [`local=${member.address}`] });
  expect(() => client.machine()).toThrow('this client instance needs one that exports `machine`');
});
