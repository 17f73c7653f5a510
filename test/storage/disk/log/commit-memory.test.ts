import { expect, it } from 'vitest';
import { CommitMemory } from '../../../../src/storage/disk/log/commit-memory.ts';

it('`CommitMemory` hands out non-overlapping buffers even beyond its capacity, and reuses its memory for the next batch', () => {
  const memory = new CommitMemory();
  const commit = (lengths: number[]) => {
    const blocks = lengths.map((length, at) => memory.allocate(length).fill(at + 1));
    expect(blocks).toEqual(lengths.map((length, at) => Buffer.alloc(length, at + 1)));
    memory.release();
    return blocks[0]?.buffer;
  };
  commit([100]);
  commit([100, 100, 1, 9000]);
  expect(commit([9000, 10])).toBe(commit([9000]));
});
