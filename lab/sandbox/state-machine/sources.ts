import nodeCrypto from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import type { Use } from '../environment.ts';

/** Functions or values of one object that can differ between two servers. */
export interface Source {
  readonly owner: object;
  /** The text that precedes a name in messages. */
  readonly prefix: string;
  readonly names: readonly string[];
  /** Returns what a call with these arguments depends on, or null if the arguments settle its result. */
  readonly dependsOn: (given: readonly unknown[]) => Use['source'] | null;
}

/** Lists the sources that are observed, but keep their real values. */
export function observedSources(): Source[] {
  const units = ['FullYear', 'Year', 'Month', 'Date', 'Day', 'Hours', 'Minutes'];
  return [
    source(nodeCrypto, 'crypto.', 'time or chance', 'generateKeySync generateKeyPairSync generatePrimeSync'),
    source(process, 'process.', 'time or chance', 'memoryUsage cpuUsage resourceUsage'),
    source(os, 'os.', 'time or chance', 'uptime freemem loadavg'),
    source(WeakRef.prototype, 'WeakRef#', 'the host', 'deref'),
    source(performance, 'performance.', 'the host', 'timeOrigin'),
    source(
      process,
      'process.',
      'the host',
      'pid platform arch version versions argv execPath cwd getuid getgid',
    ),
    source(
      os,
      'os.',
      'the host',
      'hostname networkInterfaces userInfo homedir tmpdir cpus availableParallelism totalmem platform arch machine type release version endianness EOL',
    ),
    source(fs, 'fs.', 'local files', 'readFileSync readdirSync existsSync statSync lstatSync accessSync'),
    source(Date.prototype, 'Date#', 'the time zone', units.map((unit) => `get${unit} set${unit}`).join(' ')),
    source(Date.prototype, 'Date#', 'the time zone', 'getTimezoneOffset toString toDateString toTimeString'),
    source(Date, 'Date.', ([text]) => (isLocalDate([text]) ? 'the time zone' : null), 'parse'),
    source(Date.prototype, 'Date#', localeOrZone, 'toLocaleString toLocaleDateString toLocaleTimeString'),
    source(Intl, 'Intl.', localeOrZone, 'DateTimeFormat'),
    source(
      Intl.DateTimeFormat.prototype,
      'Intl.DateTimeFormat#',
      ([date]) => (date === undefined ? 'time or chance' : null),
      'format formatToParts',
    ),
    source(
      Intl,
      'Intl.',
      locale,
      'Collator NumberFormat PluralRules ListFormat RelativeTimeFormat DisplayNames Segmenter DurationFormat',
    ),
    source(Number.prototype, 'Number#', locale, 'toLocaleString'),
    source(BigInt.prototype, 'BigInt#', locale, 'toLocaleString'),
    source(String.prototype, 'String#', locale, 'toLocaleLowerCase toLocaleUpperCase'),
    source(String.prototype, 'String#', (given) => locale(given.slice(1)), 'localeCompare'),
  ];
}

/** Whether `new Date` reads these arguments as local time. An ISO date without a time is UTC. */
export function isLocalDate(given: readonly unknown[]): boolean {
  const [text] = given;
  if (given.length > 1) return true;
  return (
    typeof text === 'string' && !/^\d{4}(-\d\d){0,2}$|\dZ$|:[\d.]+ ?[+-]\d\d:?\d\d$|\b(GMT|UTC)/i.test(text)
  );
}

function source(
  owner: object,
  prefix: string,
  on: Use['source'] | Source['dependsOn'],
  names: string,
): Source {
  return { owner, prefix, names: names.split(' '), dependsOn: typeof on === 'string' ? () => on : on };
}

function locale([locales]: readonly unknown[]): Use['source'] | null {
  return ['', 'default'].includes(String(locales ?? '')) ? 'the locale' : null;
}

function localeOrZone(given: readonly unknown[]): Use['source'] | null {
  return locale(given) ?? (Object(given[1]).timeZone === undefined ? 'the time zone' : null);
}
