import { readdirSync } from 'node:fs';
import { parseScenario, runScenario } from 'kontiki/lab';
import { afterEach, expect, it, vi } from 'vitest';
import { temporaryFolder } from '../../support/folders.ts';

const parse = (rest: string) =>
  parseScenario(`duration: 2s\nworkload: {operations-per-second: 5, service: {}}\n${rest}`);
const DEPLOY = 'timeline: [{at: 1s, deploy: {on: all, migrations: [2], lose-database: true}}]';
const SQL_CHECKERS = ['sql-serializable', 'migrations-once'];

afterEach(() => void vi.unstubAllEnvs());

it('a service passes its checkers through a deploy, repeatably, and leaves no files', async () => {
  const folder = temporaryFolder();
  for (const name of ['TMPDIR', 'TEMP']) vi.stubEnv(name, folder);
  const { violation, checkers, digest } = await runScenario(parse(DEPLOY), { seed: 1 });
  expect(violation).toBeNull();
  expect(checkers.map(({ name }) => name)).toEqual(
    expect.arrayContaining([...SQL_CHECKERS, 'service-jobs', 'service-recovers']),
  );
  expect((await runScenario(parse(DEPLOY), { seed: 1 })).digest).toBe(digest);
  await runScenario(parse(DEPLOY), { seed: 1, untilMs: 1000 });
  expect(readdirSync(folder)).toEqual([]);
});

it('a deploy needs a service', () => {
  expect(() => parseScenario(`duration: 2s\n${DEPLOY}`)).toThrow('this only with `workload.service`');
});

it.each(['cluster: {groups: 2}', 'network: {tcp: {}}', 'timeline: [{at: 1s, drill: {on: n1, do: verify}}]'])(
  'a service cannot be combined with %s',
  (rest) => {
    expect(() => parse(rest)).toThrow('this only without `workload.service`');
  },
);

it('members with different versions of SQLite notice that they have diverged', async () => {
  const scenario = parseScenario(
    'duration: 2s\nworkload: {operations-per-second: 5, service: {jobs: false, other-sqlite: [n3]}}',
  );
  const { violation, checkers } = await runScenario(scenario, { seed: 1 });
  expect(violation).toBeNull();
  expect(checkers.find(({ name }) => name === 'sql-divergence-noticed').passed).toBe(true);
});
