import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { loseUnsynced, UndoLog } from '../../../../../lab/worlds/world/processes/faults/undo-log.ts';
import type { Disk } from '../../../../../src/platform/disk.ts';
import { nodeDisk } from '../../../../../src/platform/files/node-disk.ts';
import { temporaryFolder } from '../../../../support/folders.ts';

const text = (written: string) => new TextEncoder().encode(written);

function machine() {
  const folder = temporaryFolder();
  const [directory, undo] = [join(folder, 'disk'), join(folder, 'undo')];
  mkdirSync(directory);
  const opened: { close(): void | Promise<void> }[] = [];
  return {
    at: (name: string) => join(directory, name),
    /** Returns the disk as a newly started process sees it. */
    disk(): Disk {
      const log = new UndoLog(undo);
      const disk = log.wrap(nodeDisk());
      opened.push(log);
      return {
        ...disk,
        async open(path, options) {
          const file = await disk.open(path, options);
          opened.push(file);
          return file;
        },
      };
    },
    /** Closes all files first, as the death of a process does. */
    async losePower(): Promise<void> {
      for (const one of opened.splice(0)) await one.close();
      loseUnsynced(directory, undo);
    },
    contents: () =>
      Object.fromEntries(
        readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]),
      ),
    sync: (disk: Disk) => disk.syncDirectory(directory),
  };
}

it('a power loss keeps synced writes and undoes all later ones', async () => {
  const { at, disk, losePower, contents, sync } = machine();
  const wrapped = disk();
  const log = await wrapped.open(at('log'), { create: true });
  await sync(wrapped);
  await log.append(text('one '));
  await log.sync();
  await log.append(text('two '));
  await log.write(0, text('ONE'));
  expect(contents()).toEqual({ log: 'ONE two ' });
  await losePower();
  expect(contents()).toEqual({ log: 'one ' });
});

it('a power loss removes a new file whose directory was not synced, even if its contents were', async () => {
  const { at, disk, losePower, contents, sync } = machine();
  const wrapped = disk();
  for (const name of ['kept', 'lost']) {
    const file = await wrapped.open(at(name), { create: true });
    await file.append(text(name));
    await file.sync();
    if (name === 'kept') await sync(wrapped);
  }
  await losePower();
  expect(contents()).toEqual({ kept: 'kept' });
});

it('a power loss restores a file that was replaced or removed without a directory sync', async () => {
  const { at, disk, losePower, contents } = machine();
  writeFileSync(at('state'), 'old');
  writeFileSync(at('gone'), 'still here');
  const wrapped = disk();
  const next = await wrapped.open(at('next'), { create: true });
  await next.append(text('new'));
  await next.sync();
  await wrapped.rename(at('next'), at('state'));
  await wrapped.remove(at('gone'));
  expect(contents()).toEqual({ state: 'new' });
  await losePower();
  expect(contents()).toEqual({ state: 'old', gone: 'still here' });
});

it('a simulated power loss also undoes the unsynced writes of an earlier process, and a second power loss undoes only the unsynced writes made since', async () => {
  const { at, disk, losePower, contents } = machine();
  writeFileSync(at('log'), '');
  await (await disk().open(at('log'))).append(text('before the crash '));
  const file = await disk().open(at('log'));
  await file.append(text('after it '));
  await losePower();
  expect(contents()).toEqual({ log: '' });
  const again = await disk().open(at('log'));
  await again.append(text('synced '));
  await again.sync();
  await again.truncate(2);
  await losePower();
  expect(contents()).toEqual({ log: 'synced ' });
});
