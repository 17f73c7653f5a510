import { hostname } from 'node:os';
import { expect, it } from 'vitest';
import { StoreInspector } from '../../cli/operate/inspection/store-inspector.ts';
import { aborted, office } from '../definition/queues/office.ts';
import { testMachine } from '../lab/cli/test-machine.ts';
import { endpointsOf, started } from '../service/support.ts';
import { runCli } from '../support/cli.ts';
import { SECRET } from '../transport/secrets.ts';
import { credential } from './support.ts';

const PATIENTLY = { timeout: 60_000 };
const machine = office({ attemptsMax: 1 });

/** Resolves once the lock is held, which it then is until its lease ends. */
const hold = ({ locks }, name) =>
  new Promise((resolve) => {
    const keep = (lock) => {
      resolve();
      return aborted(lock.signal);
    };
    locks.request(name, keep).catch(() => {});
  });

async function service() {
  const program = { endpoints: await endpointsOf('a'), module: { machine }, thread: 'main' };
  const member = await started({ ...program, id: 'a', secret: SECRET });
  const kontiki = async (grant, words) => {
    const variables = {
      KONTIKI_ENDPOINTS: program.endpoints[0],
      KONTIKI_SECRET: await credential('ada', [grant]),
    };
    return runCli(words.split(' '), testMachine({ variables }));
  };
  const clientAs = async (name, options) =>
    started({ ...program, role: 'client', secret: await credential(name, ['call:*', 'lock:*'], options) });
  return { program, member, api: machine.bind(member.machine()), kontiki, clientAs };
}

it('each grant sees and changes only its part of the tasks of a service', async () => {
  const { api, kontiki, clientAs } = await service();
  for (const id of ['ada@example.com', 'zoe@example.com'])
    await api.add(['code=714285', { id, group: 'acme' }]);
  const worker = machine.bind((await clientAs('mailer', { validForMs: 3.5 * 86_400_000 })).machine());
  void worker.mail.work(({ signal }) => aborted(signal), { group: 'acme', graceMs: 0 });
  await expect.poll(async () => (await api.tasks())[0].state, PATIENTLY).toBe('running');
  const holder = `${hostname().slice(0, 64)}:${process.pid}`;

  const status = (await kontiki('admin:status', 'status')).out;
  expect(status).toMatch(/Connected callers: mailer \(expires in 3d, at .*Z\), ada\n/);
  const overview = await kontiki('admin:status', 'tasks --json');
  expect(JSON.parse(overview.out).queues).toMatchObject([
    {
      workerList: { workers: [{ caller: 'mailer', process: holder }] },
      groups: { busiest: [{ waiting: 1 }] },
    },
  ]);
  expect(overview.out).not.toMatch(/acme|example|714285/);
  expect((await kontiki('admin:status', 'tasks list mail')).err).toContain('lacks the grant "admin:read"');

  expect((await kontiki('admin:read', 'tasks')).out).toContain('acme');
  expect((await kontiki('admin:read', 'tasks show mail ada@example.com')).out).toContain(
    `on ${holder} (caller mailer)`,
  );
  expect((await kontiki('admin:read', 'tasks stop mail ada@example.com')).err).toContain(
    'lacks the grant "admin:*"',
  );
  const stopped = await kontiki('admin:*', 'tasks stop mail ada@example.com');
  expect(stopped.code).toBe(0);
  expect(stopped.err).toContain(`cluster ${/Cluster id: (\w+)/.exec(status)[1]} (group machine)`);
});

it("end-leases ends a caller's leases in both groups, but no later one and none of another caller", async () => {
  const { member, api, kontiki, clientAs } = await service();
  const [gone, other] = [await clientAs('gone'), await clientAs('other')];
  const take = async (client, id) =>
    machine.bind(await machine.lease(client.machine(), { ttlMs: 86_400_000 })).take(id);
  await Promise.all(Array.from({ length: 120 }, (_, at) => take(gone, `s${at}`)));
  await take(other, 'other');
  await Promise.all([hold(gone, 'gone'), hold(other, 'other')]);

  const preview = await kontiki('admin:*', 'tasks end-leases gone');
  expect(preview).toMatchObject({
    code: 1,
    out: expect.stringMatching(/120 leases of the state.*1 lease of keys/s),
  });
  const confirm = /--confirm \S+/.exec(preview.out)[0];
  expect((await kontiki('admin:*', `tasks end-leases other ${confirm}`)).out).toContain('does not match');
  expect((await kontiki('admin:read', `tasks end-leases gone ${confirm}`)).err).toContain('lacks the grant');
  await take(gone, 'later');
  expect(await kontiki('admin:*', `tasks end-leases gone ${confirm}`)).toMatchObject({
    code: 0,
    out: 'Ended 121 leases of the caller gone.\n',
  });
  await expect
    .poll(async () => (await api.shards()).map(({ id }) => id), PATIENTLY)
    .toEqual(['later', 'other']);
  expect((await member.locks.list()).map(({ name }) => name)).toEqual(['other']);
  expect((await kontiki('admin:*', 'tasks end-leases nobody')).out).toContain('has no lease');
});

it('keys and locks come in pages, and a monitor gets only the sizes and the jobs', async () => {
  const { program, member } = await service();
  for (const name of ['a/1', 'a/2', 'a/3', 'b'])
    await Promise.all([member.kv.put(name, 1), hold(member, name)]);
  const storeFor = async (grant) =>
    new StoreInspector({
      connection: { members: program.endpoints, secret: await credential('ada', [grant]) },
      signal: new AbortController().signal,
    });
  await using reader = await storeFor('admin:read');
  expect(await reader.keys({ prefix: 'a/', limit: 2 })).toMatchObject({ left: 3, next: 'a/2' });
  expect(await reader.keys({ prefix: 'a/', after: 'a/2' })).toMatchObject({
    keys: [{ key: 'a/3' }],
    next: null,
  });
  expect(await reader.locks({ limit: 2 })).toMatchObject({ left: 4, next: 'a/2' });
  expect(await reader.locks({ prefix: 'a/', after: 'a/2' })).toMatchObject({
    locks: [{ name: 'a/3' }],
    next: null,
  });
  await using monitor = await storeFor('admin:status');
  expect([await monitor.sizes(), await monitor.jobs()]).toMatchObject([{ keys: 4 }, []]);
  await expect(monitor.keys()).rejects.toMatchObject({ reason: 'not-allowed' });
});
