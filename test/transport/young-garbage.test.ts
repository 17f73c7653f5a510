import { GCProfiler } from 'node:v8';
import { expect, it } from 'vitest';
import { matchWithGarbage } from '../../src/transport/young-garbage.ts';

it('the bytes of buffers bring about collections of young garbage, also once that is compiled', () => {
  const matchGibibyte = () => {
    for (let piece = 0; piece < 2 ** 20; piece += 1) matchWithGarbage(1024);
  };
  matchGibibyte();
  const profiler = new GCProfiler();
  profiler.start();
  matchGibibyte();
  const young = profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge');
  // No Node's young heap takes more than 64 MiB at a time.
  expect(young.length).toBeGreaterThanOrEqual(15);
});
