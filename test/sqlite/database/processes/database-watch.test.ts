import { cpSync, linkSync, mkdirSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { DatabaseWatch } from '../../../../src/sqlite/database/database-watch.ts';
import { ManualClock } from '../../../node/manual-clock.ts';
import { temporaryFolder } from '../../../support/folders.ts';

const SUFFIXES = ['', '-wal', '-shm'];

function watched() {
  const [path, clock, onLost] = [join(temporaryFolder(), 'sql/state.db'), new ManualClock(), vi.fn()];
  mkdirSync(dirname(path));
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

it('a backup tool may copy and link the files', () => {
  const { path, clock, onLost } = watched();
  cpSync(dirname(path), `${dirname(path)}-copy`, { recursive: true });
  for (const suffix of SUFFIXES) linkSync(path + suffix, `${path}${suffix}.link`);
  clock.advance(1000);
  expect(onLost).not.toHaveBeenCalled();
});

it.skipIf(process.platform === 'win32').each([
  ['while the watch runs', false],
  ['when the watch starts', true],
])('files that cannot be examined %s are not lost', (_, restarts) => {
  const { path, clock, onLost, watch } = watched();
  const folder = dirname(path);
  // A link to itself fails every `stat`, as a network volume does during an outage.
  renameSync(folder, `${folder}-away`);
  symlinkSync(folder, folder);
  if (restarts) {
    watch.stop();
    watch.start();
  }
  clock.advance(1000);
  rmSync(folder);
  renameSync(`${folder}-away`, folder);
  clock.advance(1000);
  expect(onLost).not.toHaveBeenCalled();
  rmSync(path);
  expect(watch.findLoss()).toContain('state.db was deleted');
});
