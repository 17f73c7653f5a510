import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { DiskFile } from '../../src/platform/disk.ts';
import { windowsDisk } from '../../src/platform/files/windows-disk.ts';
import { MemoryDisk } from '../storage/disk/memory-disk.ts';

const errno = (code: string): Error => Object.assign(new Error(code), { code });

/** A disk that treats open files as Windows does with libuv 1.46. */
function windows() {
  const memory = new MemoryDisk();
  const handles: string[] = [];
  const pendingDeletion = new Set<string>();
  const isDirectory = (path: string): Promise<boolean> => memory.list(path).then(Boolean, () => false);
  const raw = {
    async open(path: string): Promise<DiskFile> {
      if (pendingDeletion.has(path)) throw errno('EPERM');
      const file = await memory.open(path);
      handles.push(path);
      const close = async (): Promise<void> => {
        handles.splice(handles.indexOf(path), 1);
        if (!handles.includes(path) && pendingDeletion.delete(path)) await memory.remove(path);
      };
      return { ...file, close };
    },
    async remove(path: string): Promise<void> {
      if (handles.includes(path)) pendingDeletion.add(path);
      else await memory.remove(path);
    },
    async rename(from: string, to: string): Promise<void> {
      if (handles.includes(to) || (await isDirectory(to))) throw errno('EPERM');
      await memory.rename(from, to);
    },
    list: (path: string) => memory.list(path),
    makeDirectory: (path: string) => memory.makeDirectory(path),
    removeDirectory: (path: string) => memory.removeDirectory(path),
    syncDirectory: (path: string) => memory.syncDirectory(path),
    space: () => memory.space(),
    lock: (path: string) => memory.lock(path),
  };
  const system = {
    kindOf: async (path: string) =>
      memory.files.has(path) ? 'file' : (await isDirectory(path)) ? 'directory' : null,
    sleep: async (): Promise<void> => {},
  };
  memory.files.set('/old', Buffer.from('old')).set('/new', Buffer.from('new'));
  return { memory, raw, system, disk: windowsDisk(raw, system) };
}

describe.each([
  { operation: 'remove', left: ['new'], refusal: 'EBUSY' },
  { operation: 'rename', left: ['old'], refusal: 'EPERM' },
])('$operation of an open file on Windows', ({ operation, left, refusal }) => {
  const run = ({ disk }: ReturnType<typeof windows>): Promise<void> =>
    operation === 'remove' ? disk.remove('/old') : disk.rename('/new', '/old');

  it('waits until all readers of this disk have closed it, and admits new ones meanwhile', async () => {
    const machine = windows();
    const first = await machine.disk.open('/old');
    const running = run(machine);
    await nextTurn();
    const second = await machine.disk.open('/old');
    await first.close();
    await first.close();
    await nextTurn();
    expect(Buffer.from(await second.read(0, 3)).toString()).toBe('old');
    await second.close();
    await running;
    expect(await machine.disk.list('/')).toEqual(left);
  });

  it('succeeds once another program has closed it', async () => {
    const machine = windows();
    const scanner = await machine.raw.open('/old');
    machine.system.sleep = () => scanner.close();
    await run(machine);
    expect(await machine.disk.list('/')).toEqual(left);
  });

  it('fails if another program keeps it open', async () => {
    const machine = windows();
    await machine.raw.open('/old');
    await expect(run(machine)).rejects.toMatchObject({ code: refusal });
  });
});

describe('a disk on Windows', () => {
  it('does not count a failed open as a reader', async () => {
    const { disk } = windows();
    await expect(disk.open('/none')).rejects.toMatchObject({ code: 'ENOENT' });
    await disk.rename('/new', '/none');
  });

  it('renames a directory onto an empty directory only', async () => {
    const { disk } = windows();
    for (const path of ['/a/inner', '/b/inner', '/empty']) await disk.makeDirectory(path);
    await expect(disk.rename('/a', '/b')).rejects.toMatchObject({ code: 'ENOTEMPTY' });
    await disk.rename('/a', '/empty');
    expect(await disk.list('/empty')).toEqual(['inner']);
  });
});
