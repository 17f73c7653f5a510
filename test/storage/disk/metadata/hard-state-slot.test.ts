import { expect, it } from 'vitest';
import { HardStateFiles } from '../../../../src/storage/disk/metadata/hard-state-file.ts';
import { MemoryDisk } from '../memory-disk.ts';

it('the largest possible hard state fits its fixed-size slot on disk, and reads back with its record of lost entries (`missing`)', async () => {
  const disk = new MemoryDisk();
  await disk.makeDirectory('/data');
  const max = Number.MAX_SAFE_INTEGER;
  const group = 'g'.repeat(64);
  const hardState = {
    term: max,
    votedFor: { id: 'n'.repeat(64), incarnation: 'f'.repeat(16) },
    missing: { term: max, index: max },
  };
  const files = await HardStateFiles.open(disk, '/data', 1);
  await files.write(group, hardState);
  await files.close();
  const reopened = await HardStateFiles.open(disk, '/data', 1);
  expect(reopened.find(group)).toEqual({ kind: 'found', hardState });
  await reopened.write(group, { term: max, votedFor: null });
  await reopened.close();
  const third = await HardStateFiles.open(disk, '/data', 1);
  expect(third.find(group)).toEqual({ kind: 'found', hardState: { term: max, votedFor: null } });
});
