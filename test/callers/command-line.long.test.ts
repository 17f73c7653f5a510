import { once } from 'node:events';
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { differingLists } from '../../cli/operate/cluster/diagnosis/caller-findings.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { endpointsOf, started } from '../service/support.ts';
import { runCli } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { SECRET } from '../transport/secrets.ts';
import { GRANTS } from './requests.ts';
import { clientOf, notes } from './support.ts';

const PATIENTLY = { timeout: 60_000 };
const kontiki = (variables, ...words) => runCli(words, testMachine({ variables }));
const program = {
  thread: 'main',
  secret: SECRET,
  sql: { migrations: ['CREATE TABLE t (v)'] },
  module: { machine: notes },
};

afterEach(() => void vi.unstubAllEnvs());

async function credential(name, ...flags) {
  const made = await kontiki({ KONTIKI_SECRET: SECRET }, 'credential', name, ...flags);
  expect(made).toEqual({ code: 0, out: expect.stringMatching(/^kontiki-caller\.[\w.-]+\n$/), err: '' });
  return made.out.trim();
}

it.each([
  [{}, ['--allow', 'call:*'], 'KONTIKI_SECRET: it is not set'],
  [{}, ['--allow', 'call:*'], 'KONTIKI_SECRET_FILE to standalone/secret'],
  [{ KONTIKI_SECRET: SECRET }, ['--allow', 'claim'], '--allow: expected call:NAME'],
  [{ KONTIKI_SECRET: SECRET }, ['--allow', 'call:*', '--valid-for', '90'], '--valid-for'],
])('`kontiki credential` refuses bad input (%#)', async (variables, flags, message) =>
  expect(await kontiki(variables, 'credential', 'worker', ...flags)).toEqual({
    code: 2,
    out: '',
    err: expect.stringContaining(message),
  }),
);

it('each grant allows its own commands, and a refusal names the missing one', async () => {
  const [endpoints, folder] = [await endpointsOf('a'), temporaryFolder()];
  const member = await started({ ...program, endpoints, id: 'a' });
  await member.kv.put('a/1', 1);
  const admins = ['admin:read', 'admin:*'];
  const commands = [
    [['status'], ['admin:status', ...admins]],
    [
      ['member', 'list'],
      ['admin:status', ...admins],
    ],
    [['jobs'], ['admin:status', ...admins]],
    [['backup', join(folder, 'backup'), '--service'], admins],
    [['rows', 'notes'], admins],
    [['snapshot', '--group', 'default'], ['admin:*']],
    [
      ['kv', 'get', 'a/1'],
      ['read:a/*', 'write:a/*', ...admins],
    ],
    [['kv', 'put', 'a/1', '2'], ['write:a/*']],
    [
      ['locks', 'a/'],
      ['lock:a/*', ...admins],
    ],
    [
      ['sql', 'SELECT * FROM t'],
      ['sql:read', 'sql:write', 'sql:*'],
    ],
    [
      ['sql', 'DELETE FROM t'],
      ['sql:write', 'sql:*'],
    ],
    [['sql', 'CREATE TABLE u (v)'], ['sql:*']],
  ];
  const wrong = [];
  for (const grant of GRANTS) {
    const variables = {
      KONTIKI_ENDPOINTS: endpoints[0],
      KONTIKI_SECRET: await credential('ada', '--allow', grant, '--valid-for', '90d'),
    };
    for (const [words, allowing] of commands) {
      const { code, out, err } = await kontiki(variables, ...words);
      const isRight = allowing.includes(grant)
        ? code === 0
        : code !== 0 && /the caller ada lacks the grant/.test(out + err);
      if (!isRight) wrong.push(`${grant}: ${words.join(' ')}: ${code} ${out}${err}`);
    }
    rmSync(join(folder, 'backup'), { force: true });
  }
  expect(wrong).toEqual([]);
  expect(member.log.join('\n')).toContain('admin call backup from ada at');
});

it('an operator with admin:* takes a lock from another caller, and no other caller can', async () => {
  const endpoints = await endpointsOf('a');
  const common = { thread: 'main', endpoints };
  const member = await started({ ...common, id: 'a', secret: SECRET });
  const secret = await credential('worker', '--allow', 'lock:stuck', '--allow', 'write:owned');
  const worker = await started({ ...common, role: 'client', secret });
  const held = Promise.withResolvers();
  const hold = ({ signal }) => {
    held.resolve();
    return once(signal, 'abort');
  };
  worker.locks.request('stuck', hold).catch(() => {});
  await held.promise;
  const release = async (grant) => {
    const KONTIKI_SECRET = await credential('ada', '--allow', grant);
    return kontiki({ KONTIKI_ENDPOINTS: endpoints[0], KONTIKI_SECRET }, 'locks', 'stuck', '--release');
  };
  expect(await release('lock:*')).toMatchObject({
    code: 1,
    err: expect.stringContaining('only its own leases'),
  });
  expect((await member.locks.query('stuck')).held).toHaveLength(1);
  expect(await release('admin:*')).toMatchObject({ code: 0 });
  expect((await member.locks.query('stuck')).held).toEqual([]);

  const lease = await worker.leases.grant();
  await worker.kv.put('owned', 1, { lease });
  const operator = await started({
    ...common,
    role: 'client',
    secret: await credential('ada', '--allow', 'admin:*'),
  });
  expect(await operator.leases.get(lease.id)).toMatchObject({ keys: ['owned'] });
});

it('status names the callers, notes lists that differ, and fails for one that cannot be read', async () => {
  const [endpoints, file] = [await endpointsOf('a', 'b'), join(temporaryFolder(), 'revoked')];
  const variables = { KONTIKI_ENDPOINTS: endpoints.join(), KONTIKI_SECRET: SECRET };
  writeFileSync(file, '');
  vi.stubEnv('KONTIKI_REVOKED_FILE', file);
  const common = { thread: 'main', secret: SECRET, endpoints };
  await Promise.all([started({ ...common, id: 'a', revoked: ['gone'] }), started({ ...common, id: 'b' })]);
  await clientOf(endpoints, await credential('worker', '--allow', 'read:*')).read(['revision']);
  await expect
    .poll(() => kontiki(variables, 'status'), PATIENTLY)
    .toMatchObject({
      code: 0,
      out: expect.stringMatching(/b still accepts callers .*: gone\..*Connected callers: worker\n/s),
    });
  writeFileSync(file, 'worker@yesterday');
  await expect
    .poll(() => kontiki(variables, 'status'), PATIENTLY)
    .toMatchObject({ code: 1, out: expect.stringContaining('a keeps its previous list of revoked callers') });
});

it('status does not blame a member whose wider entry covers that of another', () => {
  const lists = { a: ['worker'], b: ['worker@2027-01-08'], c: ['worker@2027-01-08T12:00Z'] };
  const members = Object.entries(lists).map(([id, revoked]) => ({ id, status: { callers: { revoked } } }));
  expect(differingLists(members).map(({ message }) => message)).toEqual([
    'b still accepts callers that other members have revoked: worker.',
    'c still accepts callers that other members have revoked: worker, worker@2027-01-08.',
  ]);
});

it('the log names the caller of a command, and a restore revives no revoked credential', async () => {
  const [endpoints, folder] = [await endpointsOf('a'), temporaryFolder()];
  const [backup, restored, directory] = ['backup', 'restored', 'a'].map((name) => join(folder, name));
  const secret = await credential('worker', '--allow', 'call:save');
  const save = () => notes.bind(clientOf(endpoints, secret, { group: 'machine' })).save('1');
  const first = await started({ ...program, endpoints, id: 'a', directory });
  await save();
  await first.backup(backup);
  await first.close();
  expect(
    (await kontiki({}, 'inspect', directory, '--group', 'machine', '--entries', '1..100')).out,
  ).toContain('save by worker');
  const flags = ['--out', restored, '--member', endpoints[0], '--no-wait-for-leases'];
  expect(await kontiki({}, 'restore', backup, ...flags)).toMatchObject({ code: 0 });
  await started({ ...program, endpoints, id: 'a', directory: join(restored, 'a'), revoked: ['worker'] });
  await expect(save()).rejects.toThrow('the credential of worker was revoked');
});

it("without the admin's files, the command line uses the client's certificate", async () => {
  const [endpoints, certs, own] = [await endpointsOf('a'), temporaryFolder(), temporaryFolder()];
  await kontiki({}, 'certs', certs, '--members', 'a');
  for (const name of ['ca.pem', 'client.pem', 'client.key']) copyFileSync(join(certs, name), join(own, name));
  await started({ thread: 'main', endpoints, id: 'a', certs });
  const codeOf = async (folder, ...words) =>
    (await kontiki({ KONTIKI_ENDPOINTS: endpoints[0], KONTIKI_CERTS: folder }, ...words)).code;
  expect([
    await codeOf(own, 'kv', 'put', 'a', '1'),
    await codeOf(own, 'snapshot'),
    await codeOf(certs, 'status'),
  ]).toEqual([0, 3, 0]);
});
