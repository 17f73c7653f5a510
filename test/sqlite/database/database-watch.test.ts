import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { DatabaseWatch } from '../../../src/sqlite/database/database-watch.ts';
import { ManualClock } from '../../node/manual-clock.ts';
import { temporaryFolder } from '../../support/folders.ts';

const SUFFIXES = ['', '-wal', '-shm'];

function watched() {
  const [path, clock, onLost] = [join(temporaryFolder(), 'state.db'), new ManualClock(), vi.fn()];
  for (const suffix of SUFFIXES) writeFileSync(path + suffix, '');
  const watch = new DatabaseWatch(path, clock, 100, onLost);
  watch.start();
  return { path, clock, onLost, watch };
}

it.each(SUFFIXES)('the loss of state.db%s is reported once, at the fourth check', async (suffix) => {
  const { path, clock, onLost } = watched();
  await clock.advance(1000);
  rmSync(path + suffix);
  await clock.advance(300);
  expect(onLost).not.toHaveBeenCalled();
  await clock.advance(1000);
  expect(onLost.mock.calls).toEqual([[`${path}${suffix} was deleted or replaced`]]);
});

it('the WAL may disappear between two writers, and the watch resumes afterwards', async () => {
  const { path, clock, onLost, watch } = watched();
  watch.pauseUntil(async () => {});
  rmSync(`${path}-wal`);
  expect(watch.findLoss()).toBeNull();
  await Promise.resolve();
  await clock.advance(1000);
  expect(onLost).not.toHaveBeenCalled();
  rmSync(path);
  expect(watch.findLoss()).toContain('state.db was deleted');
});
