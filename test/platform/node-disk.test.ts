import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { nodeDisk } from '../../src/platform/files/node-disk.ts';
import { temporaryFolder } from '../support/folders.ts';

const disk = nodeDisk();
let directory: string;
const children: ChildProcess[] = [];
const at = (...names: string[]): string => join(directory, ...names);

beforeEach(() => {
  directory = temporaryFolder();
});
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
});

// Linux's procfs refuses to sync a directory with the same error as some network shares.
describe.runIf(process.platform === 'linux')('a failed sync of a directory', () => {
  it('names the directory and its file system if that has no such operation, and keeps the code', async () => {
    await expect(disk.syncDirectory('/proc')).rejects.toMatchObject({
      code: 'EINVAL',
      syscall: 'fsync',
      message: expect.stringMatching(/^the file system of \/proc cannot sync a directory \(EINVAL/),
    });
  });

  it('does not blame the file system for another error', async () => {
    await expect(disk.syncDirectory(at('missing'))).rejects.toThrow(/^ENOENT/);
  });
});

describe('nodeDisk', () => {
  it('splits a large write only at sector boundaries, because a kill can fall between the parts', async () => {
    const file = await nodeDisk().open(join(directory, 'large'), { create: true });
    const writeSync = vi.spyOn(fs, 'writeSync');
    syncBuiltinESMExports();
    try {
      await file.write(100, new Uint8Array(200_000));
      const positions = writeSync.mock.calls.map((call) => (call as unknown[])[4]);
      expect(positions).toEqual([100, 65_536, 131_072, 196_608]);
    } finally {
      writeSync.mockRestore();
      syncBuiltinESMExports();
      await file.close();
    }
  });

  it('appends, overwrites, reads up to the end of the file, and truncates', async () => {
    const file = await disk.open(at('f'), { create: true });
    await file.append(Buffer.from('hello'));
    await file.append(Buffer.from(' world'));
    await file.write(0, Buffer.from('J'));
    await file.sync();
    expect(await file.size()).toBe(11);
    expect(Buffer.from(await file.read(0, 100)).toString()).toBe('Jello world');
    expect(Buffer.from(await file.read(6, 3)).toString()).toBe('wor');
    expect(await file.read(11, 5)).toHaveLength(0);
    await file.truncate(4);
    await file.append(Buffer.from('!'));
    await file.close();
    expect(await readFile(at('f'), 'utf8')).toBe('Jell!');
  });

  it('writes data that takes several system calls at the right offsets', async () => {
    const data = Buffer.alloc(200_001, 'abcdefg');
    const file = await disk.open(at('f'), { create: true });
    await file.write(3, data);
    await file.append(data);
    await file.close();
    expect((await readFile(at('f'))).equals(Buffer.concat([Buffer.alloc(3), data, data]))).toBe(true);
  });

  it("reads to the end of the file when the requested length exceeds Node's 2 GiB limit", async () => {
    await writeFile(at('f'), 'all there is');
    const file = await disk.open(at('f'));
    expect(Buffer.from(await file.read(0, 2 ** 31)).toString()).toBe('all there is');
    await file.close();
  });

  it('reports the free and total space of the file system', async () => {
    const { freeBytes, totalBytes } = await disk.space(directory);
    expect(freeBytes).toBeGreaterThan(0);
    expect(totalBytes).toBeGreaterThanOrEqual(freeBytes);
    await expect(disk.space(at('missing'))).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('appends after existing content, and after a write that left a gap', async () => {
    await writeFile(at('f'), 'abc');
    const file = await disk.open(at('f'));
    await file.append(Buffer.from('d'));
    await file.write(6, Buffer.from('g'));
    await file.append(Buffer.from('h'));
    await file.close();
    expect(await readFile(at('f'), 'utf8')).toBe('abcd\0\0gh');
  });

  it('creates a file only with `create`, and refuses an existing file with `exclusive`', async () => {
    await expect(disk.open(at('f'))).rejects.toMatchObject({ code: 'ENOENT' });
    await (await disk.open(at('f'), { create: true, exclusive: true })).close();
    const again = disk.open(at('f'), { create: true, exclusive: true });
    await expect(again).rejects.toMatchObject({ code: 'EEXIST' });
  });

  it('lists names sorted by code unit, renames over an existing file, and removes files', async () => {
    await disk.makeDirectory(at('sub', 'b', 'c'));
    await disk.makeDirectory(at('sub', 'b', 'c'));
    for (const name of ['z', 'B', 'a', '10', '9'])
      await (await disk.open(at(name), { create: true })).close();
    expect(await disk.list(directory)).toEqual(['10', '9', 'B', 'a', 'sub', 'z']);
    await writeFile(at('B'), 'new');
    await disk.rename(at('B'), at('z'));
    await disk.syncDirectory(directory);
    expect(await readFile(at('z'), 'utf8')).toBe('new');
    await disk.remove(at('z'));
    await expect(disk.remove(at('z'))).rejects.toMatchObject({ code: 'ENOENT' });
    await expect(disk.list(at('none'))).rejects.toMatchObject({ code: 'ENOENT' });
  });

  it('renames a directory only to a new name or onto an empty directory, and removes only empty directories', async () => {
    await disk.makeDirectory(at('a', 'b'));
    await writeFile(at('a', 'b', 'f'), 'content');
    await disk.makeDirectory(at('empty'));
    await disk.rename(at('a'), at('new'));
    expect(await readFile(at('new', 'b', 'f'), 'utf8')).toBe('content');
    await disk.rename(at('new'), at('empty'));
    expect(await readFile(at('empty', 'b', 'f'), 'utf8')).toBe('content');
    await disk.makeDirectory(at('a'));
    await expect(disk.rename(at('a'), at('empty'))).rejects.toMatchObject({ code: 'ENOTEMPTY' });
    await expect(disk.removeDirectory(at('empty'))).rejects.toMatchObject({ code: 'ENOTEMPTY' });
    await disk.removeDirectory(at('a'));
    await expect(disk.removeDirectory(at('a'))).rejects.toMatchObject({ code: 'ENOENT' });
    await expect(disk.list(at('empty', 'b', 'f'))).rejects.toMatchObject({ code: 'ENOTDIR' });
  });

  it('opens a read-only file with `readOnly`, and rejects writes to it', async () => {
    await writeFile(at('f'), 'kept', { mode: 0o400 });
    const file = await disk.open(at('f'), { readOnly: true });
    expect(Buffer.from(await file.read(0, 9)).toString()).toBe('kept');
    await expect(file.write(0, Buffer.from('gone'))).rejects.toMatchObject({ code: 'EBADF' });
    await file.close();
    expect(await readFile(at('f'), 'utf8')).toBe('kept');
  });

  it('rejects with ENOTDIR when a file is used as a directory', async () => {
    await writeFile(at('f'), '');
    await expect(disk.makeDirectory(at('f', 'g'))).rejects.toMatchObject({ code: 'ENOTDIR' });
    await expect(disk.lock(at('f'))).rejects.toMatchObject({ code: 'ENOTDIR' });
  });
});

describe('a directory lock', () => {
  it('has one holder at a time, even within one process', async () => {
    const lock = await disk.lock(directory);
    await expect(disk.lock(directory)).rejects.toMatchObject({ code: 'ELOCKED' });
    await expect(nodeDisk().lock(directory)).rejects.toMatchObject({ code: 'ELOCKED' });
    await lock.release();
    await (await disk.lock(directory)).release();
  });

  it('can be acquired when every file of the LevelDB database behind it, except LOCK, is damaged', async () => {
    await (await disk.lock(directory)).release();
    for (const name of await disk.list(at('lock'))) {
      if (name !== 'LOCK') await writeFile(at('lock', name), 'no database at all');
    }
    const lock = await disk.lock(directory);
    await expect(disk.lock(directory)).rejects.toMatchObject({ code: 'ELOCKED' });
    await lock.release();
  });

  it('can be acquired when the CURRENT file of the LevelDB database behind it names a missing manifest', async () => {
    await (await disk.lock(directory)).release();
    await writeFile(at('lock', 'CURRENT'), 'MANIFEST-999999\n');
    await (await disk.lock(directory)).release();
  });

  it('taken with the `unchanged` option modifies no file, and still excludes this and other processes', async () => {
    await (await disk.lock(directory)).release();
    const before = await contents(at('lock'));
    const lock = await disk.lock(directory, { unchanged: true });
    await expect(disk.lock(directory)).rejects.toMatchObject({ code: 'ELOCKED' });
    await expect(disk.lock(directory, { unchanged: true })).rejects.toMatchObject({ code: 'ELOCKED' });
    const other = await lockInChildProcess();
    expect(other.output).toBe('LEVEL_LOCKED');
    await lock.release();
    await lock.release();
    // Ignore the info log, which LevelDB rotated in the other process before it tried to take the lock.
    expect(withoutInfoLog(await contents(at('lock')))).toEqual(withoutInfoLog(before));
    await (await disk.lock(directory)).release();
  });

  it('requested with the `unchanged` option is refused, without modifying any file, while this or another process holds the lock', async () => {
    const other = await lockInChildProcess();
    expect(other.output).toBe('holds');
    const before = await contents(at('lock'));
    await expect(disk.lock(directory, { unchanged: true })).rejects.toMatchObject({ code: 'ELOCKED' });
    expect(await contents(at('lock'))).toEqual(before);
    other.process.kill('SIGKILL');
    await once(other.process, 'exit');

    const lock = await disk.lock(directory);
    const held = await contents(at('lock'));
    await expect(disk.lock(directory, { unchanged: true })).rejects.toMatchObject({ code: 'ELOCKED' });
    expect(await contents(at('lock'))).toEqual(held);
    await lock.release();
  });

  it('taken with the `unchanged` option creates no file in a never-locked directory, and release rejects if another process locked it meanwhile', async () => {
    const lock = await disk.lock(directory, { unchanged: true });
    expect(await disk.list(directory)).toEqual([]);
    await lock.release();
    const taken = await disk.lock(directory, { unchanged: true });
    const other = await lockInChildProcess();
    expect(other.output).toBe('holds');
    await expect(taken.release()).rejects.toMatchObject({ code: 'ELOCKED' });
    other.process.kill('SIGKILL');
    await once(other.process, 'exit');
  });

  /** Starts a child process that tries to take the lock and keeps running. */
  async function lockInChildProcess(): Promise<{ process: ChildProcess; output: string }> {
    const program = `
      const { Level } = require('level');
      const say = (text) => process.stdout.write(text);
      new Level(${JSON.stringify(at('lock'))}).open().then(() => say('holds'), (error) => say(error.cause.code));
      setInterval(() => {}, 1000);`;
    const child = spawn(process.execPath, ['-e', program], { stdio: ['ignore', 'pipe', 'inherit'] });
    children.push(child);
    const [output] = await once(child.stdout, 'data');
    return { process: child, output: String(output) };
  }

  async function contents(folder: string): Promise<Record<string, string>> {
    const found: Record<string, string> = {};
    // Skip the LOCK file: closing any descriptor of it would release the POSIX lock.
    for (const name of await disk.list(folder)) {
      if (name !== 'LOCK') found[name] = await readFile(join(folder, name), 'hex');
    }
    return found;
  }

  const withoutInfoLog = ({ LOG, 'LOG.old': _, ...rest }: Record<string, string>): Record<string, string> =>
    rest;
});
