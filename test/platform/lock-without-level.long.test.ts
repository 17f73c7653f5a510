import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, expect, it, type TestContext } from 'vitest';
import { builtRelease, noHistory } from '../promises/releases.ts';
import { temporaryFolder } from '../support/folders.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const HOLDER = fileURLToPath(new URL('./lock-holder.mjs', import.meta.url));

type Build = 'without LevelDB' | 'with LevelDB' | '0.1.0-1' | '0.1.0-2';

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
  const isRelease = build === '0.1.0-1' || build === '0.1.0-2';
  const root = isRelease ? ((await builtRelease(build)) ?? context.skip(noHistory)) : ROOT;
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
  it.for([
    ['without LevelDB', /^in-use/],
    ['with LevelDB', /^in-use/],
    ['0.1.0-2', /^in-use/],
    ['0.1.0-1', /^not-writable.*CURRENT/],
  ] as const)('keeps out a process until it is killed: %s', async ([build, refusal], context) => {
    const holder = await start(context, 'without LevelDB');
    expect(holder.outcome).toBe('holds');
    expect((await start(context, build)).outcome).toMatch(refusal);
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

  it("is refused while 0.1.0-1, which has only LevelDB's lock, holds the directory", async (context) => {
    const holder = await start(context, '0.1.0-1');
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
