import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it, type TestContext } from 'vitest';
import { previousRelease } from '../../tools/releases.ts';
import { releaseFolder } from '../promises/libraries.ts';
import { temporaryFolder } from '../support/folders.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const HOLDER = fileURLToPath(new URL('./lock-holder.mjs', import.meta.url));

type Build = 'without LevelDB' | 'with LevelDB' | 'of the previous release';

let folder: string;
let directory: string;
const children: ChildProcess[] = [];

beforeEach(() => {
  folder = temporaryFolder();
  // The path is too long for the address of a socket.
  directory = join(folder, 'd'.repeat(120));
});
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
});

async function start(context: TestContext, build: Build, mode: 'files' | 'level' | 'reader' = 'files') {
  const root = build === 'of the previous release' ? await releaseFolder(previousRelease, context) : ROOT;
  // The loader of LevelDB's binary takes the processor type from this variable.
  const env = build === 'without LevelDB' ? { ...process.env, npm_config_arch: 'none' } : process.env;
  const child = spawn(process.execPath, [HOLDER, root, directory, mode], { env, stdio: 'pipe' });
  children.push(child);
  const exited = once(child, 'close');
  const [output] = await Promise.race([once(child.stdout, 'data'), exited]);
  return {
    outcome: String(output),
    kill: () => child.kill('SIGKILL') && exited,
    close: () => child.stdin.end() && exited,
  };
}

/** Changes the name of the abstract socket, which hides it as another network namespace would. */
const hideAbstractSocket = (): Promise<void> => utimes(join(directory, 'lock', 'LOCK'), 1, 1);

describe.runIf(process.platform === 'linux')('a process that cannot load LevelDB', () => {
  const builds = ['without LevelDB', 'with LevelDB', 'of the previous release'] as const;

  it.for(builds)('keeps out a process %s until it is killed', async (build, context) => {
    const holder = await start(context, 'without LevelDB');
    expect(holder.outcome).toBe('holds');
    expect((await start(context, build)).outcome).toMatch(/^in-use/);
    await holder.kill();
    expect((await start(context, build)).outcome).toBe('holds');
  });

  it('keeps out writers and readers in another container, and leaves no marker', async (context) => {
    await (await start(context, 'without LevelDB')).kill();
    const holder = await start(context, 'without LevelDB');
    await hideAbstractSocket();
    for (const build of ['without LevelDB', 'with LevelDB'] as const) {
      expect((await start(context, build)).outcome).toMatch(/^in-use/);
      expect((await start(context, build, 'reader')).outcome).toMatch(/^ELOCKED/);
    }
    await holder.close();
    expect(await readdir(join(directory, 'lock'))).toEqual(['LOCK']);
  });

  it('is refused while a process with LevelDB holds the directory', async (context) => {
    const holder = await start(context, 'with LevelDB');
    expect((await start(context, 'without LevelDB')).outcome).toMatch(/^in-use/);
    expect((await start(context, 'without LevelDB', 'reader')).outcome).toMatch(/^ELOCKED/);
    await holder.kill();
    expect((await start(context, 'without LevelDB')).outcome).toBe('holds');
  });

  it('refuses the level backend, and creates nothing', async (context) => {
    const { outcome } = await start(context, 'without LevelDB', 'level');
    expect(outcome).toMatch(/^wrong-options: backend "level" needs LevelDB's native binary/);
    expect(await readdir(folder)).toEqual([]);
  });
});
