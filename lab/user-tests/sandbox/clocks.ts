import os from 'node:os';
import { TEMPORAL_CLOCKS, temporalNow } from '../../support/temporal-now.ts';
import { type Environment, monotonicNowOf, reportUse, type SeededSources } from './environment.ts';
import type { Patches } from './patches.ts';
import { isLocalDate } from './state-machine/sources.ts';

/** Makes `Date`, `Temporal.Now`, `performance.now`, `process.hrtime` and the uptimes read the clocks of the environment. */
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
  for (const name of TEMPORAL_CLOCKS) {
    patches.substitute<[Temporal.TimeZoneLike?]>(
      Temporal.Now,
      name,
      (environment, { given: [zone], callee }) => {
        const what = `Temporal.Now.${name}()`;
        // A constructor may read the time, but not the zone. Elsewhere the second report replaces the first.
        if (name !== 'instant' && zone === undefined) reportUse(environment, what, 'the time zone', callee);
        reportUse(environment, what, 'time or chance', callee);
        return temporalNow(name, environment.now(), zone);
      },
    );
  }
  patches.substitute(performance, 'now', (environment, { callee }) => {
    reportUse(environment, 'performance.now()', 'time or chance', callee);
    return monotonicNowOf(environment);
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
  simulate(os, 'os.uptime', ({ uptime }) => uptime());
  simulate(process.hrtime, 'process.hrtime.bigint', ({ uptimeNs }) => BigInt(uptimeNs()));
  simulate(process, 'process.hrtime', ({ uptimeNs }, [seconds, nanoseconds] = [0, 0]) => {
    const elapsed = uptimeNs() - seconds * 1e9 - nanoseconds;
    return [Math.floor(elapsed / 1e9), elapsed % 1e9];
  });
}
