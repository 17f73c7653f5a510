import { GCProfiler } from 'node:v8';
import { expect, it } from 'vitest';
import { paceMinorGc } from '../../../src/transport/tcp/gc-pacing.ts';

it('paceMinorGc() triggers minor GCs in proportion to buffer bytes, also after V8 has optimized it', () => {
  const paceGibibyte = () => {
    for (let piece = 0; piece < 2 ** 20; piece += 1) paceMinorGc(1024);
  };
  paceGibibyte();
  const profiler = new GCProfiler();
  profiler.start();
  paceGibibyte();
  const minorGcs = profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge');
  // In every Node version, the young generation holds at most 64 MiB between collections.
  expect(minorGcs.length).toBeGreaterThanOrEqual(15);
});
