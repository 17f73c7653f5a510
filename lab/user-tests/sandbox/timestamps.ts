// Some functions of JavaScript and Node.js read the real clock internally, for a time that their caller has left out.
import buffer from 'node:buffer';
import zlib from 'node:zlib';
import type { Callee } from './call-site.ts';
import { type Environment, monotonicNowOf, reportUse } from './environment.ts';
import type { Patches, Substitute } from './patches.ts';

/** The simulated time of each environment at which `performance.now` was zero, and that of each event. */
const fixedTimes = new WeakMap<object, number>();

/** Gives those functions the time of the environment. */
export function simulateTimestamps(patches: Patches<Environment>): void {
  simulateFormats(patches);
  simulateTimeline(patches);
  for (const owner of [globalThis, buffer]) {
    patches.substitute(owner, 'File', (environment, { given: [bits, name, options], real, callee }) => {
      if (name === undefined || Object(options).lastModified !== undefined) return real();
      return real([
        bits,
        name,
        { ...Object(options), lastModified: dateFor(environment, 'new File()', callee) },
      ]);
    });
  }
  simulateZipEntries(patches);
  // An event has no constructor that could be replaced for all of its subclasses, so its time is that of the first read.
  patches.substituteGetter(Event.prototype, 'timeStamp', (environment, { self, callee }) => {
    reportUse(environment, 'Event#timeStamp', 'time or chance', callee);
    return fixedTimes.getOrInsertComputed(self as object, () => monotonicNowOf(environment));
  });
}

function simulateZipEntries(patches: Patches<Environment>): void {
  const exported: object = Object(Reflect.get(zlib, 'ZipEntry'));
  // The archives call the class from which the exported one inherits.
  for (const owner of [exported, Object.getPrototypeOf(exported)]) {
    for (const name of ['create', 'createSync', 'createStream', 'createSymlink']) {
      patches.substitute(owner, name, (environment, { given: [path, content, options], real, callee }) => {
        if (Object(options).modified !== undefined) return real();
        const modified = new Date(dateFor(environment, `zlib.ZipEntry.${name}()`, callee));
        return real([path, content, { ...Object(options), modified }]);
      });
    }
  }
}

function simulateFormats(patches: Patches<Environment>): void {
  const { prototype } = Intl.DateTimeFormat;
  const withDate =
    (name: string): Substitute<Environment, unknown[]> =>
    (environment, { given: [date], real, callee }) =>
      date === undefined ? real([dateFor(environment, `Intl.DateTimeFormat#${name}()`, callee)]) : real();
  patches.substitute(prototype, 'formatToParts', withDate('formatToParts'));
  // This getter returns a function that is bound to its instance.
  patches.substituteGetter(prototype, 'format', (_environment, { real }) =>
    patches.wrap(real() as Callee, withDate('format')),
  );
}

function simulateTimeline(patches: Patches<Environment>): void {
  const timeFor = (environment: Environment, what: string, callee: Callee): number => {
    reportUse(environment, what, 'time or chance', callee);
    return monotonicNowOf(environment);
  };
  patches.substituteGetter(performance, 'timeOrigin', (environment, { callee }) => {
    reportUse(environment, 'performance.timeOrigin', 'the host', callee);
    const { now, monotonicNow } = environment;
    return fixedTimes.getOrInsertComputed(environment, () =>
      monotonicNow ? Math.round(now() - monotonicNow()) : 0,
    );
  });
  patches.substitute(performance, 'mark', (environment, { given: [name, options], real, callee }) => {
    if (name === undefined || Object(options).startTime !== undefined) return real();
    return real([
      name,
      { ...Object(options), startTime: timeFor(environment, 'performance.mark()', callee) },
    ]);
  });
  patches.substitute(
    performance,
    'measure',
    (environment, { given: [name, from, endMark], real, callee }) => {
      const options = typeof from === 'string' ? { start: from } : Object(from);
      const hasEnd =
        (endMark ?? options.end) !== undefined ||
        (options.start !== undefined && options.duration !== undefined);
      if (name === undefined || hasEnd) return real();
      return real([name, { ...options, end: timeFor(environment, 'performance.measure()', callee) }]);
    },
  );
}

function dateFor(environment: Environment, what: string, callee: Callee): number {
  reportUse(environment, what, 'time or chance', callee);
  return Math.floor(environment.now());
}
