import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ClockSetter } from '../../../../../lab/worlds/world/processes/faults/clock-setter.ts';
import { temporaryFolder } from '../../../../support/folders.ts';

it("an offset of minus an hour sets a program's `Date` and `Temporal.Now` back by an hour, and its `performance.now()` by seconds", () => {
  const path = join(temporaryFolder(), 'clock');
  const setter = new ClockSetter(path, () => 0);
  setter.jump(-3_600_000);
  setter.close();
  const module = new URL(
    '../../../../../dist/lab/user-tests/commands/preload/skew-clocks.js',
    import.meta.url,
  ).href;
  const program = `
    import { skewClocks } from '${module}';
    const [date, now] = [Date.now(), performance.now()];
    skewClocks(process.argv[1]);
    const local = Temporal.Now.plainDateTimeISO().toZonedDateTime('Asia/Tokyo');
    const dates = [Date.now(), ...[Temporal.Now.instant(), Temporal.Now.zonedDateTimeISO('UTC'), local].map((one) => one.epochMilliseconds)];
    console.log(JSON.stringify([dates.map((ms) => ms - date), performance.now() - now]));`;
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', program, path], {
    env: { ...process.env, TZ: 'Asia/Tokyo' },
  });
  const [datesMs, monotonicMs] = JSON.parse(String(output));
  expect(datesMs.map((ms) => Math.round(ms / 60_000))).toEqual([-60, -60, -60, -60]);
  expect(monotonicMs).toBeGreaterThanOrEqual(-5_000);
});
