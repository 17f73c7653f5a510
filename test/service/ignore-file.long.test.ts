import { execFile } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { testMachine } from '../lab/cli/test-machine.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { DIST } from './support.ts';

const run = promisify(execFile);
const PROGRAM = `const { start } = require('node:module').createRequire(process.argv[1])('kontiki/service');
  start().then(async (cluster) => {
    console.log(await cluster.kv.update('starts', (count = 0) => count + 1));
    await cluster.backup(process.pid + '.backup');
    await cluster.close();
  });`;

function project() {
  const cwd = temporaryFolder();
  const directory = join(cwd, 'kontiki-data');
  /** Runs a standalone member, and returns how many have run on its data. */
  async function countStart(env = {}): Promise<number> {
    const args = ['--eval', PROGRAM, join(DIST, '../package.json')];
    return Number((await run(process.execPath, args, { cwd, env })).stdout);
  }
  return { cwd, directory, file: join(directory, '.gitignore'), countStart };
}

it('git ignores all of the default directory', async () => {
  const { cwd, countStart } = project();
  await run('git', ['init'], { cwd });
  await countStart();
  const { stdout } = await run('git', ['ls-files', '--others', '--exclude-per-directory=.gitignore'], {
    cwd,
  });
  expect(stdout).toMatch(/^\d+\.backup\n$/);
});

it('a directory that a setting names gets no .gitignore', async () => {
  const { file, countStart } = project();
  await countStart({ KONTIKI_DIRECTORY: 'kontiki-data' });
  expect(existsSync(file)).toBe(false);
});

it('an existing .gitignore is kept, even if it is empty', async () => {
  const { directory, file, countStart } = project();
  mkdirSync(directory);
  writeFileSync(file, '');
  expect(await countStart()).toBe(1);
  expect(readFileSync(file, 'utf8')).toBe('');
});

it.skipIf(process.platform === 'win32')('a member starts if its .gitignore cannot be written', async () => {
  const { directory, file, countStart } = project();
  mkdirSync(directory);
  symlinkSync('absent/file', file);
  expect(await countStart()).toBe(1);
});

it('`inspect` and `restore` treat a folder with only the .gitignore as empty', async () => {
  const { cwd, directory, file, countStart } = project();
  await countStart();
  const text = readFileSync(file, 'utf8');
  for (const name of ['raft', 'standalone', 'connection.json'])
    rmSync(join(directory, name), { recursive: true });
  expect((await runCli(['inspect', directory], testMachine())).err).toContain('is empty');
  const backup = join(
    cwd,
    readdirSync(cwd).find((name) => name.endsWith('.backup')),
  );
  const args = ['restore', backup, '--out', directory, '--member', 'local=127.0.0.1:7001'];
  expect(await runCli(args, testMachine())).toMatchObject({ code: 0 });
  expect(readdirSync(directory).sort()).toEqual(['.gitignore', 'local']);
  expect(readFileSync(file, 'utf8')).toBe(text);
});
