import { expect, it } from 'vitest';
import { SnapshotSizes } from '../../../../src/storage/disk/snapshots/snapshot-sizes.ts';

it('the total size of the snapshots follows renames and deletions', () => {
  const sizes = new SnapshotSizes();
  sizes.set('old', 100);
  sizes.set('temporary', 20);
  sizes.noteRenamed('temporary', 'new');
  expect(sizes.totalBytes).toBe(120);
  sizes.delete('old');
  expect(sizes.totalBytes).toBe(20);
});
