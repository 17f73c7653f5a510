import { GCProfiler } from 'node:v8';
import { expect, it } from 'vitest';
import { matchWithGarbage } from '../../src/transport/young-garbage.ts';

it('paceMinorGc() triggers minor GCs in proportion to buffer bytes, also after V8 has optimized it', () => {
  const matchGibibyte = () => {
    for (let piece = 0; piece < 2 ** 20; piece += 1) matchWithGarbage(1024);
  };
  matchGibibyte();
  const profiler = new GCProfiler();
  profiler.start();
  matchGibibyte();
  const young = profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge');
  // In every Node version, the young generation holds at most 64 MiB between collections.
  expect(young.length).toBeGreaterThanOrEqual(15);
});
