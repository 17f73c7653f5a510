import fs from 'node:fs';
import { expect, it } from 'vitest';
import { withEnvironment } from '../../../lab/user-tests/sandbox/environment.ts';
import { type Layer, withSandbox } from '../../../lab/user-tests/sandbox/sandbox.ts';

const environment = { now: () => 5, random: () => 0.5 };
const appending =
  (word: string): Layer =>
  (patches) =>
    patches.substitute(fs, 'existsSync', (_environment, { real }) => `${real()} ${word}`);

it('only the code in an environment gets its time and randomness', () =>
  withSandbox([], async () => {
    const read = (): number[] => [
      Date.now(),
      new Date().getUTCMilliseconds(),
      performance.now(),
      Math.random(),
    ];
    expect(withEnvironment(environment, read)).toEqual([5, 5, 5, 0.5]);
    expect(read()[0]).toBeGreaterThan(5);
  }));

it('a `Date` class that was saved before the test stays real, unless the environment reaches it', () => {
  const SavedDate = Date;
  return withSandbox([], async () => {
    expect(withEnvironment(environment, () => SavedDate.now())).toBeGreaterThan(5);
    expect(withEnvironment({ ...environment, reachesSavedDate: true }, () => SavedDate.now())).toBe(5);
  });
});

it('tests that replace the same function can end in the order in which they began', async () => {
  const globals = (): unknown[] => [fs.existsSync, Date, Date.now, setTimeout, Math.random];
  const before = globals();
  const ask = (): unknown => withEnvironment(environment, () => [fs.existsSync(''), Date.now()]);
  const first = withSandbox([appending('first')], async () => {});
  await withSandbox([appending('second')], async () => {
    expect(ask()).toEqual(['false first second', 5]);
    await first;
    expect(ask()).toEqual(['false second', 5]);
  });
  expect(globals().filter((value, at) => value !== before[at])).toEqual([]);
});
