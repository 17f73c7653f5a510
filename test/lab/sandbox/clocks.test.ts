import { randomUUIDv7 } from 'node:crypto';
import os from 'node:os';
import zlib from 'node:zlib';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { fc, simulate } from '../../../lab/index.ts';
import { withEnvironment } from '../../../lab/user-tests/sandbox/environment.ts';
import { withSandbox } from '../../../lab/user-tests/sandbox/sandbox.ts';
import { defineStateMachine, table } from '../../../src/index.ts';
import { briefly } from '../under-faults/briefly.ts';

const DATE_MS = Date.UTC(2031, 4, 6, 23, 30, 0, 250);
const environment = {
  now: () => DATE_MS + 0.5,
  monotonicNow: () => 40.5,
  random: () => 0.5,
  seeded: { uptime: () => 7 },
};
const simulated = (read) => withSandbox([], async () => withEnvironment(environment, read));

afterEach(() => vi.unstubAllEnvs());

describe('Temporal.Now', () => {
  it('has the time and the zone of Date', async () => {
    vi.stubEnv('TZ', 'Asia/Tokyo');
    const { Now } = Temporal;
    const read = () => [
      new Date().getHours(),
      ...['instant', 'zonedDateTimeISO', 'plainDateTimeISO', 'plainDateISO', 'plainTimeISO'].map(
        (name) => `${Now[name]()}`,
      ),
      `${Now.plainDateISO('UTC')}`,
    ];
    expect(await simulated(read)).toEqual([
      8,
      '2031-05-06T23:30:00.25Z',
      '2031-05-07T08:30:00.25+09:00[Asia/Tokyo]',
      '2031-05-07T08:30:00.25',
      '2031-05-07',
      '08:30:00.25',
      '2031-05-06',
    ]);
  });

  it('refuses an unknown zone, and stays real for other code', async () => {
    await expect(simulated(() => Temporal.Now.plainDateISO('Nowhere/Town'))).rejects.toThrow(RangeError);
    const realMs = await withSandbox([], async () => Temporal.Now.instant().epochMilliseconds);
    expect(Math.abs(realMs - Date.now())).toBeLessThan(60_000);
  });

  it('follows a skip of time in a script', async () => {
    const stateMachine = () => ({ apply: () => null, query: () => null });
    await simulate({ stateMachine, seed: 1, runs: 1, faults: [] }, async (cluster) => {
      const before = Temporal.Now.instant();
      await cluster.skip(48 * 3_600_000);
      expect(Math.round(Temporal.Now.instant().since(before).total('hours'))).toBe(48);
      expect(Math.abs(Temporal.Now.instant().epochMilliseconds - Date.now())).toBeLessThanOrEqual(1);
    });
  });

  it("has a handler's simulated date", async () => {
    const stateMachine = defineStateMachine({
      tables: { visits: table((visit) => visit.id) },
      commands: {
        visit: (db, id) =>
          void db.visits.put({ id, offMs: Date.now() - Temporal.Now.instant().epochMilliseconds }),
      },
    });
    const invariant = (db) => db.visits.list().every(({ offMs }) => Math.abs(offMs) <= 1);
    const options = { stateMachine, commands: { visit: fc.nat(3) }, invariant, seed: 1, runs: 0 };
    await expect(briefly(options)).resolves.toMatchObject({ seed: 1 });
  });
});

describe('the simulated time is also that of', () => {
  const years = new Intl.DateTimeFormat('en', { timeZone: 'UTC', year: 'numeric' });

  it.each([
    ['a format without a date', () => [years.format(), years.formatToParts()[0].value], ['2031', '2031']],
    [
      'a File',
      () => [new File([], 'a').lastModified, new File([], 'a', { lastModified: 1 }).lastModified],
      [DATE_MS, 1],
    ],
    ['an event', () => new CustomEvent('a').timeStamp, 40.5],
    ['performance.timeOrigin', () => performance.timeOrigin + performance.now(), DATE_MS + 0.5],
    ['os.uptime', () => os.uptime(), 7],
    ['a UUID of version 7', () => Number.parseInt(randomUUIDv7().replace('-', '').slice(0, 12), 16), DATE_MS],
    [
      'an entry of a ZIP archive',
      () => zlib.ZipEntry.createSync('a', Buffer.of(1)).modified.getUTCFullYear(),
      2031,
    ],
  ])('%s', async (_what, read, expected) => {
    expect(await simulated(read)).toEqual(expected);
  });

  it('a mark and a measure', async () => {
    const read = () => [
      performance.mark('now').startTime,
      performance.mark('earlier', { startTime: 10 }).startTime,
      performance.measure('a', 'earlier').duration,
      performance.measure('b').duration,
      performance.measure('c', { start: 1, duration: 2 }).duration,
    ];
    expect(await simulated(read)).toEqual([40.5, 10, 30.5, 40.5, 2]);
    performance.clearMarks();
    performance.clearMeasures();
  });
});

it('a UUID of version 7 has its version and variant, and draws the rest from the environment', async () => {
  expect(await simulated(() => randomUUIDv7())).toMatch(/^[\da-f]{8}-[\da-f]{4}-7888-8888-8{12}$/);
});
