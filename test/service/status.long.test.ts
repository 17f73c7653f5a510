import { join } from 'node:path';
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
    await expect
      .poll(() => status('--service'), PATIENTLY)
      .toMatchObject({ health: 'degraded', problems: having(kind) });
    await expect.poll(status, PATIENTLY).toMatchObject({ health: 'healthy', notes: having(kind) });
  };
  const followAdvice = async (kind: string): Promise<void> => {
    const { advice } = (await status()).notes.find((note: { kind: string }) => note.kind === kind);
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
  expect(await kontiki.ok('status', '--service')).toMatch(
    /default +a .*machine +a .*sql +b .*The service is healthy/s,
  );
  expect(await kontiki.ok('status')).toContain('Start more members, and run `kontiki member add NEW`');
  expect(await kontiki('status', '--service', '--group', 'sql')).toMatchObject({ code: 2 });

  const c = await member('c', { endpoints: all, waitUntilReady: false });
  await expect.poll(status, PATIENTLY).toMatchObject({ notes: having('newcomer') });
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
  await expectProblem('migration-differs');
});
