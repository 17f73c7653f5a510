import { type Environment, reportUse, type SeededSources } from './environment.ts';
import type { Patches } from './patches.ts';
import { isLocalDate } from './state-machine/sources.ts';

/** Makes `Date`, `performance.now`, `process.hrtime` and `process.uptime` read the clocks of the environment. */
export function simulateClocks(patches: Patches<Environment>): void {
  const RealDate = Date;
  patches.substitute(Date, 'now', (environment, { self, real, callee }) => {
    if (self === RealDate && environment.reachesSavedDate !== true) return real();
    reportUse(environment, 'Date.now()', 'time or chance', callee);
    return Math.floor(environment.now());
  });
  patches.substitute(globalThis, 'Date', (environment, { given, real, callee, hasNew }) => {
    if (hasNew && given.length > 0) {
      if (isLocalDate(given)) reportUse(environment, 'new Date(...)', 'the time zone', callee);
      return real();
    }
    reportUse(environment, hasNew ? 'new Date()' : 'Date()', 'time or chance', callee);
    const dateMs = Math.floor(environment.now());
    return hasNew ? real([dateMs]) : new RealDate(dateMs).toString();
  });
  patches.set(Date.prototype, 'constructor', Date);
  patches.substitute(performance, 'now', (environment, { callee }) => {
    reportUse(environment, 'performance.now()', 'time or chance', callee);
    return (environment.monotonicNow ?? environment.now)();
  });

  function simulate(
    object: object,
    path: string,
    read: (seeded: SeededSources, since?: [number, number]) => unknown,
  ): void {
    patches.substitute<[[number, number]?]>(
      object,
      path.replace(/.*\./, ''),
      (environment, { given, real, callee }) => {
        reportUse(environment, `${path}()`, 'time or chance', callee);
        const { seeded } = environment;
        if (seeded === undefined) return real();
        if (seeded.checksArguments) real();
        return read(seeded, given[0]);
      },
    );
  }

  simulate(process, 'process.uptime', ({ uptime }) => uptime());
  simulate(process.hrtime, 'process.hrtime.bigint', ({ uptimeNs }) => BigInt(uptimeNs()));
  simulate(process, 'process.hrtime', ({ uptimeNs }, [seconds, nanoseconds] = [0, 0]) => {
    const elapsed = uptimeNs() - seconds * 1e9 - nanoseconds;
    return [Math.floor(elapsed / 1e9), elapsed % 1e9];
  });
}
