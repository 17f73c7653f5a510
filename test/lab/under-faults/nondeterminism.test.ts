import { generateKeyPairSync, randomInt, randomUUIDv7, sign } from 'node:crypto';
import { existsSync, globSync } from 'node:fs';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { inspect, throttle } from 'node:util';
import { expect, it } from 'vitest';
import { fc } from '../../../lab/index.ts';
import { briefly } from './briefly.ts';

const brief = { commands: fc.constant(null as never), seed: 1, runs: 0 };
const calling = (use: () => unknown) => () => ({ apply: () => void use(), query: () => null });

function usesOf(
  stateMachine: () => { apply(): void; query(): unknown },
  gaps: string[] = [],
): Promise<string[]> {
  return briefly({ ...brief, stateMachine, gaps }).then(
    () => [],
    ({ message }) => message.match(/\S+( \S+)? depends on .*?:\d+/g) ?? [message],
  );
}

const utc = new Intl.DateTimeFormat('en', { timeZone: 'UTC' });
const day = new Temporal.PlainDate(2026, 1, 2);
const ecdsa = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
const eddsa = generateKeyPairSync('ed25519').privateKey;

it.each<[string, () => unknown]>([
  ['Math.random()', () => Math.random()],
  ['new Date()', () => new Date()],
  ['Date()', () => Date()],
  ['crypto.randomInt()', () => randomInt(9)],
  ['crypto.getRandomValues()', () => crypto.getRandomValues(new Uint8Array(1))],
  ['process.hrtime.bigint()', () => process.hrtime.bigint()],
  ['Intl.DateTimeFormat#format()', () => utc.format()],
  ['Temporal.Now.instant()', () => Temporal.Now.instant()],
  ['Temporal.Now.plainDateISO()', () => Temporal.Now.plainDateISO('UTC')],
  ['Temporal.Now.timeZoneId()', () => Temporal.Now.timeZoneId()],
  ['Temporal.PlainDate#toLocaleString()', () => day.toLocaleString()],
  ['Temporal.Instant#toLocaleString()', () => new Temporal.Instant(0n).toLocaleString('en')],
  ['crypto.randomUUIDv7()', () => randomUUIDv7()],
  ['crypto.sign()', () => sign('sha256', Buffer.of(1), ecdsa)],
  ['util.throttle()', () => throttle(() => {}, 1, 1)()],
  ['new File()', () => new File([], 'a')],
  ['navigator.language', () => navigator.language],
  ['sessionStorage', () => sessionStorage.getItem('a')],
  ['performance.timeOrigin', () => performance.timeOrigin],
  ['path.resolve()', () => resolve('rates.json')],
  ['fs.globSync()', () => globSync('rates.json')],
  ['new Date(...)', () => new Date(2026, 1)],
  ['Date.parse()', () => Date.parse('2026-01-01T10:00')],
  ['Date#toString()', () => `${new Date(0)}`],
  ['Date#toLocaleDateString()', () => new Date(0).toLocaleDateString('en')],
  ['Intl.Collator()', () => new Intl.Collator()],
  ['String#localeCompare()', () => 'a'.localeCompare('b')],
  ['process.env.SHOP_FEE', () => process.env.SHOP_FEE],
  ['process.pid', () => process.pid],
  ['os.hostname()', () => hostname()],
  ['fs.existsSync()', () => existsSync('rates.json')],
])(
  'a use of %s that changes no result fails the test with its line, unless it is a declared gap',
  async (name, use) => {
    const uses = await usesOf(calling(use));
    expect(uses).toEqual([expect.stringMatching(/nondeterminism.test.ts:\d+/)]);
    expect(uses[0]).toContain(`${name} depends on`);
    expect(await usesOf(calling(use), [name])).toEqual([]);
  },
);

it('explicit locales and time zones, calls inside Node, and queries pass', async () => {
  const use = (): unknown => [
    new Date('2026-01-01'),
    new Date('2026-01-01T10:00:00.5+02:00'),
    new Date('2026-01-01T10:00Z').getUTCDate(),
    'a'.localeCompare('b', 'en'),
    utc.format(0),
    day.add({ days: 1 }).toZonedDateTime('Europe/Paris').toLocaleString('en'),
    sign(null, Buffer.of(1), eddsa),
    new File([], 'a', { lastModified: 0 }),
    resolve(import.meta.dirname, 'rates.json'),
    inspect(new Error('any')),
  ];
  expect(await usesOf(() => ({ ...calling(use)(), query: () => Date.now() }))).toEqual([]);
});

it('a constructor may read the time from Temporal, but not the time zone', async () => {
  const reading = (read: () => unknown) => () => ({ ...calling(() => null)(), startedAt: read() });
  expect(await usesOf(reading(() => Temporal.Now.plainDateTimeISO('UTC')))).toEqual([]);
  expect(await usesOf(reading(() => Temporal.Now.plainDateTimeISO()))).toEqual([
    expect.stringContaining('Temporal.Now.plainDateTimeISO() depends on the time zone'),
  ]);
});

it('the failure names every use that is not declared', async () => {
  const stateMachine = calling(() => [Math.random(), hostname()]);
  await expect(briefly({ ...brief, stateMachine })).rejects.toThrow(
    /gaps: \['Math.random\(\)', 'os.hostname\(\)'\]/,
  );
  expect(await usesOf(stateMachine, ['Math.random()'])).toEqual([expect.stringContaining('os.hostname')]);
});

it('the observed globals are restored', async () => {
  const globals = (): unknown[] => [
    process.env,
    hostname,
    Date.parse,
    Temporal.Now.instant,
    throttle,
    Intl.Collator,
    process.hrtime.bigint,
    ''.localeCompare,
  ];
  const before = globals();
  await usesOf(calling(() => null));
  for (const [at, value] of globals().entries()) expect(value === before[at]).toBe(true);
});
