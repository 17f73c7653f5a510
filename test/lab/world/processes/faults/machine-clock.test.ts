import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ClockSetter } from '../../../../../lab/worlds/world/processes/faults/clock-setter.ts';
import { MachineClock } from '../../../../../lab/worlds/world/processes/faults/machine-clock.ts';
import { temporaryFolder } from '../../../../support/folders.ts';

function machine() {
  const path = join(temporaryFolder(), 'clock');
  const time = { ms: 0 };
  const setter = new ClockSetter(path, () => time.ms);
  const clock = new MachineClock(path, () => time.ms);
  onTestFinished(() => {
    setter.close();
    clock.close();
  });
  return { setter, clock, pass: (ms: number) => (time.ms += ms) };
}

it("a machine's clock runs at an overridden rate, and at the true rate once the override ends", () => {
  const { setter, clock, pass } = machine();
  pass(1_000);
  const end = setter.overrideRate(0.5);
  pass(1_000);
  expect([clock.now(), setter.runsAtTrueRate]).toEqual([1_500, false]);
  end();
  pass(1_000);
  expect([clock.now(), setter.runsAtTrueRate]).toEqual([2_500, true]);
});

it("a clock jump in either direction moves a machine's monotonic clock and wall clock together", () => {
  const { setter, clock, pass } = machine();
  const wallOffset = clock.wall() - clock.now();
  setter.jump(5_000);
  pass(1_000);
  expect(clock.now()).toBe(6_000);
  setter.jump(-2_000);
  pass(1_000);
  expect([clock.now(), clock.wall() - clock.now()]).toEqual([5_000, wallOffset]);
});

it('a long jump back moves the wall clock all the way, and the monotonic clock by 5 s', () => {
  const { setter, clock } = machine();
  const wall = clock.wall();
  setter.jump(3_600_000);
  clock.changed();
  expect([clock.now(), clock.wall() - wall]).toEqual([3_600_000, 3_600_000]);
  setter.jump(-7_200_000);
  clock.changed();
  expect([clock.now(), clock.wall() - wall]).toEqual([3_595_000, -3_600_000]);
});

it('suspending a machine stops its monotonic clock, and the first read after it resumes shows the correct wall-clock time', () => {
  const { setter, clock, pass } = machine();
  pass(1_000);
  const wall = clock.wall();
  const wake = setter.suspend();
  pass(60_000);
  wake();
  expect(clock.now()).toBe(1_000);
  expect(clock.wall() - wall).toBe(60_000);
});

it("a pending timer fires earlier when the machine's clock jumps forwards", async () => {
  const path = join(temporaryFolder(), 'clock');
  const setter = new ClockSetter(path, () => performance.now());
  const clock = new MachineClock(path, () => performance.now());
  const beganAt = performance.now();
  const fired = new Promise((resolve) => clock.setTimer(60_000, () => resolve(performance.now() - beganAt)));
  clock.clearTimer(clock.setTimer(1, () => expect.unreachable('a cleared timer fired')));
  setter.jump(59_990);
  clock.changed();
  expect(await fired).toBeLessThan(50_000);
  setter.close();
  clock.close();
});
