import { expect, it } from 'vitest';
import { commandEntry, firstWrite } from '../../../support/entries.ts';
import { MemoryDisk, storageOn } from '../memory-disk.ts';

/** Returns a disk whose hard-state files have gone back to term 1, after a block was written in term 5. */
async function withOldHardState(): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const instance = await storageOn(disk).open({ id: 'n1' });
  const log = await instance.openLog('a');
  await log.write(firstWrite(1, [commandEntry(1, 1, Buffer.from('first'))]));
  const old = new MemoryDisk(disk);
  await log.write({
    writeId: { boot: 1, sequence: 2 },
    hardState: { term: 5, votedFor: null },
    entries: [commandEntry(2, 1, Buffer.from('second'))],
  });
  await instance.close();
  for (const [path, bytes] of old.files) if (path.includes('hard-state')) disk.files.set(path, bytes);
  return disk;
}

it('a hard state that has gone back is noticed, even if the entries are all of its term', async () => {
  const opening = storageOn(await withOldHardState()).open({ id: 'n1' });
  await expect(opening.then((instance) => instance.openLog('a'))).rejects.toThrow(
    'a block was written in term 5',
  );
});

it("a quarantine replaces the zeros that a power loss has left of the identity's copy", async () => {
  const disk = await withOldHardState();
  const identity = disk.files.get('/data/identity');
  await disk.makeDirectory('/data/damaged-1');
  disk.files.set('/data/damaged-1/identity', Buffer.alloc(4096));
  await (await storageOn(disk).open({ id: 'n1', putAside: true })).close();
  expect(disk.files.get('/data/damaged-1/identity')).toEqual(identity);
});
