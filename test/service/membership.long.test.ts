import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { testMachine } from '../lab/cli/test-machine.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { COUNTER, endpointsOf, moduleWith, started } from './support.ts';

const PATIENTLY = { timeout: 60_000 };

it('members that ran standalone grant nothing until they are one cluster, which then changes only as a whole', async () => {
  const [folder, module, endpoints] = [temporaryFolder(), moduleWith(COUNTER), await endpointsOf('a', 'b')];
  const kontiki = (...args: string[]) =>
    runCli(args, testMachine({ variables: { KONTIKI_ENDPOINTS: endpoints.join() } }));
  const member = (id: string) =>
    started({ id, directory: join(folder, id), module, endpoints, waitUntilReady: false });
  const reasonOf = (service: typeof a) => async () => (await service.readiness()).reason;
  await Promise.all(
    ['a', 'b'].map(async (id) => {
      await using alone = await started({ id, directory: join(folder, id), module, allowStandalone: true });
      await alone.kv.put('from', id);
    }),
  );

  const a = await member('a');
  let b = await member('b');
  for (const service of [a, b]) expect(await reasonOf(service)()).toContain('the data of a cluster of one');
  const early = [a, b].map(({ locks }) => locks.request('one', { timeoutMs: 1500 }, () => 'granted'));
  expect(await Promise.allSettled(early)).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }]);

  await b.close();
  rmSync(join(folder, 'b'), { recursive: true });
  b = await member('b');
  await expect.poll(reasonOf(b), PATIENTLY).toContain('runs `kontiki member add b --service`');
  const warning = expect.stringContaining('only the group default. Repeat it with --group machine.');
  expect(await kontiki('member', 'list')).toMatchObject({ err: warning });
  expect(await kontiki('member', 'add', 'b', '--group', 'default')).toMatchObject({ code: 0 });
  await b.close();
  b = await member('b');
  await expect.poll(reasonOf(b), PATIENTLY).toMatch(/^group machine: .*will admit/);

  const differs = expect.stringContaining('b is a voter in default, and no member in machine');
  expect(await kontiki('status', '--service')).toMatchObject({ code: 1, out: differs });
  expect(await kontiki('member', 'add', 'b')).toMatchObject({ code: 0 });
  for (const service of [a, b]) {
    await expect.poll(reasonOf(service), PATIENTLY).toBe('ok');
    expect((await service.kv.get('from'))?.value).toBe('a');
  }
  expect(await kontiki('snapshot')).toMatchObject({
    code: 2,
    err: expect.stringContaining('--group machine'),
  });
  expect(await kontiki('hosts', 'replicas', '1', '--shrink')).toMatchObject({
    code: 2,
    err: expect.stringContaining('`kontiki member remove ID...`'),
  });
  expect(await kontiki('member', 'remove', 'b', 'typo')).toMatchObject({ code: 1 });
  expect((await kontiki('member', 'list', '--service')).out).toMatch(/default +b .*machine +b /s);
  expect(await kontiki('member', 'remove', 'b')).toMatchObject({ code: 0 });
  await expect.poll(reasonOf(a), PATIENTLY).toBe('ok');
  expect(await a.machine().propose(5)).toBe(5);
  await expect.poll(reasonOf(b), PATIENTLY).toContain('an operator has removed this member');
});
