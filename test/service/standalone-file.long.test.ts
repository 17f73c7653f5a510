import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { testMachine } from '../lab/cli/test-machine.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { DIST, moduleWith, started } from './support.ts';

const MODULE = `
import { cell, defineStateMachine } from 'kontiki';
export const machine = defineStateMachine({ replicate: 'writes', tables: { total: cell(TOTAL) }, commands: {}, queries: {} });`;

const moduleOf = (total: number) => moduleWith(MODULE.replace('TOTAL', String(total)));
const commandsIn =
  (directory: string, variables = {}) =>
  (...args: string[]) =>
    runCli(args, testMachine({ variables: { KONTIKI_DIRECTORY: directory, ...variables } }));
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
    await service.close();
    expect((await run('snapshot')).err).not.toContain('standalone');
    expect(await run('status')).toMatchObject(NO_ENDPOINTS);
    expect((await run('rows')).err).toContain('No standalone member for development is running');
  }
});

it('explicit settings win, even if they are empty or misspelled', async () => {
  const directory = temporaryFolder();
  await started({ directory, module: moduleOf(1) });
  const other = await started({ temporary: true, module: moduleOf(2) });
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
  expect([production, development].map((one) => existsSync(join(one, 'connection.json')))).toEqual([
    false,
    true,
  ]);
});

it('a client instance without a module is told that it needs one', async () => {
  const member = await started({ temporary: true, module: moduleOf(1) });
  const client = await started({ role: 'client', endpoints: [`local=${member.address}`] });
  expect(() => client.machine()).toThrow('this client instance needs one that exports `machine`');
});
