import type { Clock } from '../../../src/platform/clock.ts';
import type { SimulatedThread } from '../../world/simulated/service/thread.ts';
import { throwIfBusy } from './busy-loops.ts';
import { type Patches, threadContext } from './context.ts';

/** Makes `Date`, `performance.now`, `process.hrtime` and `process.uptime` read the clock of the simulated machine. */
export function simulateClocks(patches: Patches): void {
  const clockOf = (thread: SimulatedThread): Clock => {
    throwIfBusy(
      'a loop that waits for the clock',
      'Simulated time passes only while a timer or a call is awaited',
    );
    return thread.clock;
  };
  const nanoseconds = (thread: SimulatedThread): number => Math.round(clockOf(thread).now() * 1000) * 1000;

  patches.substitute(performance, 'now', (thread) => clockOf(thread).now());
  patches.substitute(process, 'uptime', (thread) => clockOf(thread).now() / 1000);
  patches.substitute(process.hrtime, 'bigint', (thread) => BigInt(nanoseconds(thread)));
  patches.substitute<[[number, number]?]>(process, 'hrtime', (thread, [since = [0, 0]]) => {
    const elapsed = nanoseconds(thread) - since[0] * 1e9 - since[1];
    return [Math.floor(elapsed / 1e9), elapsed % 1e9];
  });
  patches.substitute(Date, 'now', (thread) => Math.floor(clockOf(thread).wall()));
  const SimulatedDate: DateConstructor = new Proxy(Date, {
    construct(RealDate, given, subclass) {
      const isNow = given.length === 0 && threadContext.getStore() !== undefined;
      return Reflect.construct(
        RealDate,
        isNow ? [RealDate.now()] : given,
        subclass === SimulatedDate ? RealDate : subclass,
      );
    },
    apply: (RealDate) => new RealDate(RealDate.now()).toString(),
  });
  patches.set(Date.prototype, 'constructor', SimulatedDate);
  patches.set(globalThis, 'Date', SimulatedDate);
}
