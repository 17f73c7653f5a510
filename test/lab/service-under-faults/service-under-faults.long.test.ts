import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ApplicationAtFault, type ServiceUnderFaultsOptions, serviceUnderFaults } from 'kontiki/lab';
import { Service } from 'kontiki/service';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';
import { applications } from './applications.ts';
import { SHORT_LEASES } from './small-runs.ts';

type Options = ServiceUnderFaultsOptions<undefined>;

const SMALL: Options = {
  seed: 1,
  runs: 1,
  instances: 1,
  durationMs: 1000,
  faults: [],
  html: false,
  app: ({ kv }) => kv.put('key', 1),
};

it('a failure is shrunk, names the line of the call, has a report, and can be replayed', async () => {
  const html = join(temporaryFolder(), 'reports', 'failure.html');
  const options = {
    ...applications['a payment is retried with a new idempotency key'](false),
    ...SHORT_LEASES,
    faults: ['crash', 'lost-answer'] as const,
    durationMs: 5000,
    html,
  };
  const error = await serviceUnderFaults({ ...options, seed: 1, runs: 10 }).catch((thrown) => thrown);
  const source = readFileSync(new URL('applications.ts', import.meta.url), 'utf8').split('\n');
  const line = source.findIndex((text) => text.includes("outside('pay'")) + 1;
  expect(error).toBeInstanceOf(ApplicationAtFault);
  expect(error.faults).toEqual([
    expect.stringContaining(`lost the answer to outside('pay') at applications.ts:${line}`),
  ]);
  expect(error.cause.name).toBe('AssertionError');
  expect(readFileSync(html, 'utf8')).toContain('lost the answer to outside');
  await expect(serviceUnderFaults({ ...options, replay: error.replay })).rejects.toHaveProperty(
    'message',
    error.message,
  );
});

it('the application gets a real Service', async () => {
  await serviceUnderFaults({
    ...SMALL,
    async app(cluster) {
      expect(cluster).toBeInstanceOf(Service);
      expect(await cluster.readiness()).toMatchObject({ ok: true });
      await cluster.coordinator.kv.put('key', 1);
    },
  });
});

it('each rare job gets runs that start just before it is due', async () => {
  const dates = new Set<string>();
  const handler = ({ scheduledFor }: { scheduledFor: Date }) => dates.add(scheduledFor.toISOString());
  await serviceUnderFaults({
    ...SMALL,
    app({ jobs }) {
      jobs.schedule('daily', '0 3 * * *', handler, { timeZone: 'Europe/Berlin' });
      jobs.schedule('monthly', '0 0 15 * *', handler);
    },
  });
  expect([...dates]).toEqual(['2026-01-01T02:00:00.000Z', '2026-01-15T00:00:00.000Z']);
});

it.each<[string, Partial<Options>]>([
  ['The application did nothing', { app() {} }],
  ['The check failed: it returned false', { check: () => false }],
  ['The check failed: it did not return', { check: () => new Promise(() => {}) }],
  ['An error was not caught', { app: () => void Promise.reject(new Error('forgotten')) }],
  ['expected 1 to be 2', { app: (_, { outside }) => outside('x', () => expect(1).toBe(2)).catch(() => {}) }],
  [
    'The application threw',
    { app: ({ jobs }) => jobs.schedule('x', 500, (run) => Object(run).misspelled()) },
  ],
  [
    "was aborted, in locks.request('a')",
    { app: ({ locks }) => locks.request('a', () => locks.request('a', () => {})) },
  ],
  [
    'A member failed',
    {
      module: { machine: () => ({ stateMachine: { apply: () => JSON.parse('{'), query() {} } }) },
      app: (cluster) =>
        cluster
          .machine()
          .propose(1)
          .catch(() => new Promise(() => {})),
    },
  ],
])('a test fails with "%s"', async (message, options) => {
  await expect(serviceUnderFaults({ ...SMALL, ...options })).rejects.toThrow(message);
});

it('a test that has no time for a full round is undecided, unless it has `runs`', async () => {
  const options = {
    ...SMALL,
    ...SHORT_LEASES,
    faults: undefined,
    runs: undefined,
    timeMs: 1,
    durationMs: 3000,
  };
  await expect(serviceUnderFaults(options)).rejects.toMatchObject({ name: 'TestUndecided' });
  expect(await serviceUnderFaults({ ...options, runs: 2 })).toMatchObject({ runs: 2 });
});

it.each([
  [{ app: undefined }, 'app: expected a function'],
  [{ app: 'missing.mjs' }, 'app: cannot load missing.mjs'],
  [{ app: new URL('modules/counter.mjs', import.meta.url) }, 'app: expected the module to export a function'],
  [{ faults: ['flood'] }, 'faults: expected a list of crash'],
  [{ replay: 'cluster:1' }, 'replay: expected the string'],
  [{ previous: { world() {} } }, 'previous.world: no such option'],
  [{ coordinator: { ttlMs: 1 } }, 'ttlMs: expected an integer'],
  [{ sql: { driver: 'missing' } }, 'driver: cannot load missing'],
])('the options %o are refused', async (options, problem) => {
  const refusal = { name: 'InvalidOptions', message: expect.stringContaining(problem) };
  await expect(serviceUnderFaults({ ...SMALL, ...options } as never)).rejects.toMatchObject(refusal);
});

it.each<[string, (cluster: Service, signal: AbortSignal) => unknown]>([
  ['its service at once', (cluster) => cluster.close()],
  ['its service at the end', (cluster, signal) => signal.addEventListener('abort', () => cluster.close())],
  ['a client', ({ coordinator }) => coordinator.close()],
])('an application that closes %s can still be checked', async (_what, close) => {
  await serviceUnderFaults({
    ...SMALL,
    async app(cluster, { signal }) {
      await cluster.kv.update('starts', (starts = 0) => Number(starts) + 1);
      await close(cluster, signal);
    },
    check: async ({ kv }) => expect((await kv.get('starts'))?.value).toBe(1),
  });
});

it('a job that always throws leaves the test undecided, unless `gaps` names it', async () => {
  const options = {
    ...SMALL,
    durationMs: 8000,
    app: ({ jobs, kv }) =>
      jobs.schedule('report', 1000, async () => {
        await kv.get('key');
        throw new Error('no such template');
      }),
  };
  await expect(serviceUnderFaults(options)).rejects.toMatchObject({
    name: 'TestUndecided',
    message: expect.stringMatching(
      /never succeeded.*'report'.*no such template.*\n.*gaps: \['callback jobs.schedule report'\]/,
    ),
  });
  const report = await serviceUnderFaults({ ...options, gaps: ['callback jobs.schedule report'] });
  expect(report.warnings).toBeUndefined();
});

it('the check waits for the calls that a listener of the signal makes', async () => {
  await serviceUnderFaults({
    ...SMALL,
    app: ({ kv }, { signal }) => signal.addEventListener('abort', () => kv.put('flushed', true)),
    check: async ({ kv }) => (await kv.get('flushed'))?.value === true,
  });
});
