import nodeCrypto from 'node:crypto';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import perfHooks from 'node:perf_hooks';
import url from 'node:url';
import { types } from 'node:util';
import v8 from 'node:v8';
import workerThreads from 'node:worker_threads';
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
  return [...generatedSecrets(), ...measurements(), ...hostProperties(), ...zonesAndLocales()];
}

/** OpenSSL draws these values from a generator of its own, which no seed reaches. */
function generatedSecrets(): Source[] {
  const subtle: object = Object.getPrototypeOf(crypto.subtle);
  const generators = ['Key', 'KeyPair', 'Prime']
    .map((what) => `generate${what} generate${what}Sync`)
    .join(' ');
  return [
    source(nodeCrypto, 'crypto.', 'time or chance', `${generators} encapsulate publicEncrypt`),
    source(nodeCrypto, 'crypto.', ([prime]) => chanceIf(typeof prime === 'number'), 'createDiffieHellman'),
    source(nodeCrypto, 'crypto.', ([, , key]) => chanceIf(signsRandomly(key)), 'sign'),
    source(nodeCrypto.Sign.prototype, 'Sign#', ([key]) => chanceIf(signsRandomly(key)), 'sign'),
    ...[nodeCrypto.ECDH, nodeCrypto.DiffieHellman, nodeCrypto.DiffieHellmanGroup].map(({ name, prototype }) =>
      source(prototype, `${name}#`, 'time or chance', 'generateKeys'),
    ),
    source(subtle, 'crypto.subtle.', 'time or chance', 'generateKey encapsulateBits encapsulateKey'),
    source(
      subtle,
      'crypto.subtle.',
      (given) => chanceIf(given.some(isRandomAlgorithm)),
      'sign encrypt wrapKey',
    ),
    source(URL, 'URL.', 'time or chance', 'createObjectURL'),
  ];
}

function measurements(): Source[] {
  const of = (owner: object, prefix: string, names: string): Source =>
    source(owner, prefix, 'time or chance', names);
  return [
    of(
      process,
      'process.',
      'memoryUsage cpuUsage threadCpuUsage resourceUsage availableMemory getActiveResourcesInfo',
    ),
    of(process.memoryUsage, 'process.memoryUsage.', 'rss'),
    of(os, 'os.', 'freemem loadavg'),
    of(v8, 'v8.', 'getHeapStatistics getHeapSpaceStatistics getHeapCodeStatistics getCppHeapStatistics'),
    of(
      performance,
      'performance.',
      'eventLoopUtilization timerify toJSON getEntries getEntriesByName getEntriesByType',
    ),
    of(
      perfHooks,
      'perf_hooks.',
      'eventLoopUtilization timerify monitorEventLoopDelay createSlidingWindowHistogram',
    ),
  ];
}

function hostProperties(): Source[] {
  const reads =
    'readFile readdir exists stat lstat fstat statfs access open opendir glob readlink realpath openAsBlob';
  // The names of temporary files are random.
  const creations = 'mkdtemp mkdtempDisposable mkstemp';
  return [
    source(WeakRef.prototype, 'WeakRef#', 'the host', 'deref'),
    source(FinalizationRegistry.prototype, 'FinalizationRegistry#', 'the host', 'register'),
    source(
      process,
      'process.',
      'the host',
      'pid platform arch version versions argv execArgv execPath cwd constrainedMemory getuid getgid geteuid getegid getgroups',
    ),
    source(
      os,
      'os.',
      'the host',
      'hostname networkInterfaces userInfo homedir tmpdir cpus availableParallelism totalmem platform arch machine type release version endianness EOL devNull getPriority',
    ),
    source(
      workerThreads,
      'worker_threads.',
      'the host',
      'threadId threadName isMainThread getEnvironmentData',
    ),
    source(
      Object(Reflect.get(globalThis, 'navigator')),
      'navigator.',
      'the host',
      'hardwareConcurrency platform userAgent',
    ),
    source(fs, 'fs.', 'local files', `${reads} ${creations}`.replace(/\w+/g, '$&Sync')),
    source(path, 'path.', workingFolder, 'resolve'),
    source(url, 'url.', workingFolder, 'pathToFileURL'),
    source(fs.realpathSync, 'fs.realpathSync.', 'local files', 'native'),
    source(process, 'process.', 'local files', 'loadEnvFile'),
    source(globalThis, '', 'local files', 'localStorage'),
  ];
}

function zonesAndLocales(): Source[] {
  const units = ['FullYear', 'Year', 'Month', 'Date', 'Day', 'Hours', 'Minutes'];
  const {
    Instant,
    ZonedDateTime,
    PlainDate,
    PlainTime,
    PlainDateTime,
    PlainYearMonth,
    PlainMonthDay,
    Duration,
  } = Temporal;
  return [
    source(Temporal.Now, 'Temporal.Now.', 'the time zone', 'timeZoneId'),
    source(Instant.prototype, 'Temporal.Instant#', localeOrZone, 'toLocaleString'),
    ...[ZonedDateTime, PlainDate, PlainTime, PlainDateTime, PlainYearMonth, PlainMonthDay, Duration].map(
      ({ name, prototype }) => source(prototype, `Temporal.${name}#`, locale, 'toLocaleString'),
    ),
    source(Object(Reflect.get(globalThis, 'navigator')), 'navigator.', 'the locale', 'language languages'),
    source(Date.prototype, 'Date#', 'the time zone', units.map((unit) => `get${unit} set${unit}`).join(' ')),
    source(Date.prototype, 'Date#', 'the time zone', 'getTimezoneOffset toString toDateString toTimeString'),
    source(Date, 'Date.', ([text]) => (isLocalDate([text]) ? 'the time zone' : null), 'parse'),
    source(Date.prototype, 'Date#', localeOrZone, 'toLocaleString toLocaleDateString toLocaleTimeString'),
    source(Intl, 'Intl.', localeOrZone, 'DateTimeFormat'),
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

/** A relative path is resolved against the working directory. */
function workingFolder(parts: readonly unknown[]): Use['source'] | null {
  return parts.some((part) => typeof part === 'string' && path.isAbsolute(part)) ? null : 'the host';
}

function chanceIf(isRandom: boolean): Use['source'] | null {
  return isRandom ? 'time or chance' : null;
}

/** Only EdDSA, and RSA with its default padding, give the same signature each time. */
function signsRandomly(given: unknown): boolean {
  try {
    const { key = given, padding } = Object(given);
    const { asymmetricKeyType: type } = types.isKeyObject(key)
      ? key
      : nodeCrypto.createPrivateKey(given as string);
    return type === 'rsa' ? padding === nodeCrypto.constants.RSA_PKCS1_PSS_PADDING : !type?.startsWith('ed');
  } catch {
    // The real function reports the invalid key.
    return false;
  }
}

function isRandomAlgorithm(algorithm: unknown): boolean {
  const name: unknown = Object(algorithm).name ?? algorithm;
  return typeof name === 'string' && /^(ECDSA|RSA-PSS|RSA-OAEP|ML-DSA)/i.test(name);
}
