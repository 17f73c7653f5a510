import { join } from 'node:path';
import { hooks } from 'kontiki';
import type { ServiceOptions } from 'kontiki/service';
import { expect, it } from 'vitest';
import { kontiki as withoutVariables } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { commandsFor, counter, driver, expectFilled, GOLDEN, PATIENTLY, sql } from './backup/support.ts';
import { endpointsOf, started } from './support.ts';

it('status covers every group, job and migration of a service, and its advice works as printed', async () => {
  const [folder, all] = [temporaryFolder(), await endpointsOf('a', 'b', 'c')];
  const endpoints = all.slice(0, 2);
  const kontiki = commandsFor(endpoints);
  const member = (id: string, options: ServiceOptions = {}) =>
    started({
      id,
      endpoints,
      directory: join(folder, 'data', id),
      sql,
      module: counter,
      thread: 'main',
      ...options,
    });
  const status = async (...flags: string[]) =>
    JSON.parse((await withoutVariables('status', '--json', '--endpoints', all[1] as string, ...flags)).out);
  const having = (kind: string) => expect.arrayContaining([expect.objectContaining({ kind })]);
  const expectProblem = async (kind: string): Promise<void> => {
    for (const flags of [[], ['--service']])
      await expect
        .poll(() => status(...flags), PATIENTLY)
        .toMatchObject({ health: 'degraded', problems: having(kind) });
    await expect.poll(() => status('--group', 'default'), PATIENTLY).toMatchObject({ health: 'healthy' });
  };
  const followAdvice = async (kind: string): Promise<void> => {
    const { problems, notes } = await status();
    const { advice } = [...problems, ...notes].find((one: { kind: string }) => one.kind === kind);
    const [, command = ''] = /`kontiki ([^`]+)`/.exec(advice) ?? [];
    expect(await withoutVariables(...command.split(' '))).toMatchObject({ code: 0 });
  };
  await kontiki.ok(
    'restore',
    GOLDEN,
    '--no-wait-for-leases',
    '--out',
    join(folder, 'data'),
    '--token-floor',
    '100',
  );
  const [a, b] = await Promise.all([member('a'), member('b')]);
  expect(await kontiki.ok('status')).toMatch(/^The service is healthy.*default +a .*machine +a .*sql +b /s);
  expect(await kontiki.ok('status')).toContain('Start more members, and run `kontiki member add NEW`');
  expect(await kontiki('status', '--service', '--group', 'sql')).toMatchObject({ code: 2 });

  const c = await member('c', { endpoints: all, waitUntilReady: false });
  await expect.poll(() => status(), PATIENTLY).toMatchObject({ notes: having('newcomer') });
  expect(await kontiki.ok('status')).toContain('If you have just removed it');
  await followAdvice('newcomer');
  await expectFilled(c);

  let isBroken = true;
  const report = (): void => {
    if (isBroken) throw new Error('no paper');
  };
  a.jobs.schedule('report', '0 0 1 1 *', report, { retriesMax: 0 });
  await expect.poll(() => a.jobs.status(), PATIENTLY).toMatchObject([{ instances: 1 }]);
  await kontiki('jobs', 'report', '--run');
  await expectProblem('job-failing');
  isBroken = false;
  await followAdvice('job-failing');

  // The only endpoint of these commands is the member that lacks the database.
  await b.close();
  const withoutSql = await member('b', { sql: undefined });
  await expectProblem('refused');
  expect(await commandsFor(all.slice(1, 2)).ok('backup', join(folder, 'backup'))).toContain('group sql');

  await withoutSql.close();
  await member('b', { sql: { driver, migrations: [...sql.migrations, 'CREATE TABLE more (text)'] } });
  await expect
    .poll(() => status(), PATIENTLY)
    .toMatchObject({ health: 'healthy', notes: having('migration-differs') });
  expect([(await kontiki('status')).code, (await kontiki('status', '--service')).code]).toEqual([0, 1]);
});

it('check and status fail once the group machine has diverged, and pass before', async () => {
  const endpoints = await endpointsOf('a', 'b', 'c');
  const kontiki = commandsFor(endpoints);
  const totals = { a: 0, b: 0, c: 0 };
  const [a] = await Promise.all(
    (['a', 'b', 'c'] as const).map((id) => {
      const stateMachine = {
        apply: (amount: number) => (totals[id] += amount),
        query: () => totals[id],
        [hooks]: { digest: () => String(totals[id]) },
      };
      return started({ id, endpoints, module: { machine: () => ({ stateMachine }) }, thread: 'main' });
    }),
  );
  await a.machine().propose(1);
  await expect
    .poll(() => kontiki('check'), PATIENTLY)
    .toMatchObject({
      code: 0,
      out: expect.stringMatching(
        /^In group default: All members agree.*\nIn group machine: All members agree/,
      ),
    });
  await expect
    .poll(async () => JSON.parse((await kontiki('status', '--json')).out), PATIENTLY)
    .toMatchObject({
      health: 'healthy',
      members: [{}, {}, {}],
      groups: [{ group: 'default' }, { group: 'machine' }],
    });

  totals.c += 1;
  await a.machine().propose(1);
  await expect
    .poll(() => kontiki('check'), PATIENTLY)
    .toMatchObject({
      code: 1,
      out: expect.stringMatching(/In group machine: .*diverged.*`kontiki repair c .*--group machine`/s),
    });
  expect(JSON.parse((await kontiki('check', '--json')).out)).toMatchObject({
    verdict: 'diverged',
    group: 'machine',
    groups: [{ verdict: 'agreed' }, { verdict: 'diverged' }],
  });
  expect(await kontiki('status')).toMatchObject({ code: 1, out: expect.stringContaining('diverged') });
  await kontiki.ok('check', '--group', 'default');
});
