import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { endpointsOf, started } from '../service/support.ts';
import { temporaryFolder } from '../support/folders.ts';
import { SECRET } from '../transport/secrets.ts';
import { adminOf, clientOf, credential, notes } from './support.ts';

const PATIENTLY = { timeout: 60_000 };
const NOT_ALLOWED = { reason: 'not-allowed' };

afterEach(() => void vi.unstubAllEnvs());

async function service(options = {}) {
  const program = { endpoints: await endpointsOf('a'), module: { machine: notes }, thread: 'main' };
  const member = await started({ ...program, id: 'a', secret: SECRET, ...options });
  const instance = async (name, allow) =>
    started({ ...program, role: 'client', secret: await credential(name, allow) });
  return { member, instance, endpoints: program.endpoints };
}

it('an instance with a credential uses its keys, locks, elections and jobs, and each refusal names the missing grant', async () => {
  const { member, instance } = await service();
  const worker = await instance('worker', ['write:a/*', 'lock:a/*', 'job:nightly']);
  await using lease = await worker.leases.grant();
  await worker.locks.request('a/lock', (lock) => worker.kv.put('a/1', 1, { ifLock: lock, lease }));
  expect(await worker.kv.update('a/1', (value) => value + 1)).toBe(2);
  expect([...(await worker.kv.mirror('a/')).keys()]).toHaveLength(1);
  const leadership = await worker.elections.campaign('a/leader', 'first');
  await leadership.proclaim('second');
  expect((await worker.elections.leader('a/leader')).value).toBe('second');
  const runs = [];
  worker.jobs.schedule('nightly', '0 0 1 1 *', () => void runs.push(1));
  await expect.poll(() => member.jobs.status(), PATIENTLY).toMatchObject([{ name: 'nightly', instances: 1 }]);
  await member.jobs.run('nightly');
  expect(runs).toEqual([1]);

  await expect(worker.kv.put('b', 1)).rejects.toMatchObject({
    ...NOT_ALLOWED,
    message: expect.stringContaining('"write:b"'),
  });
  await expect(worker.locks.request('b', () => {})).rejects.toThrow(
    'the caller worker lacks the grant "lock:b"',
  );
  await expect(worker.kv.mirror('b/')).rejects.toThrow('"read:b/*"');
  await expect(worker.jobs.run('other')).rejects.toThrow('"job:other"');
  await expect(worker.backup(join(temporaryFolder(), 'backup'))).rejects.toThrow('"admin:');
  expect(member.log.join('\n')).toContain('refused a call: the caller worker lacks the grant "write:b"');
});

it('a forbidden put fails alone, and a watch gets only the readable keys of a transaction', async () => {
  const { member, instance } = await service();
  const worker = await instance('worker', ['write:a/*']);
  await worker.kv.put('a/0', 0);
  const keys = Array.from({ length: 40 }, (_, at) => (at === 30 ? 'secret' : `a/${at}`));
  const outcomes = await Promise.allSettled(keys.map((key) => worker.kv.put(key, 1)));
  expect(keys.filter((_, at) => outcomes[at].status === 'rejected')).toEqual(['secret']);

  const raw = clientOf([`a=${member.address}`], await credential('reader', ['read:a/*']));
  const events = raw.subscribe('coordination.keys', { keys: { from: 'a/', to: 'a0' } });
  await events.ready();
  const steps = [
    ['put', 'secret', 'hidden', 0, false],
    ['delete', 'a/1', 'a/1\0', false],
    ['put', 'a/x', 'shown', 0, false],
  ];
  await clientOf([`a=${member.address}`], SECRET).propose(['transaction', [], steps, []]);
  const text = JSON.stringify((await events.next()).value);
  expect([/secret|hidden/.test(text), text.includes('"a/1",null'), text.includes('shown')]).toEqual([
    false,
    true,
    true,
  ]);
});

it("a caller can neither use nor see another's lease, but waits for its lock", async () => {
  const { member, instance, endpoints } = await service();
  const [one, other] = [
    await instance('one', ['write:*', 'lock:*']),
    await instance('other', ['write:*', 'lock:*']),
  ];
  const lease = await one.leases.grant();
  await expect(other.leases.revoke(lease.id)).rejects.toMatchObject(NOT_ALLOWED);
  await expect(other.kv.put('key', 1, { lease: lease.id })).rejects.toMatchObject(NOT_ALLOWED);
  expect(await other.leases.get(lease.id)).toBeNull();
  expect(await one.leases.get(lease.id)).not.toBeNull();

  const leadership = await one.elections.campaign('leader', 'first');
  const raw = clientOf(endpoints, await credential('other', ['lock:*']));
  await expect(raw.propose(['proclaim', 'leader', leadership.token, 'forged'])).rejects.toThrow(
    'only its own leases',
  );
  const waiting = other.elections.campaign('leader', 'second');
  await expect.poll(async () => (await member.locks.query('leader')).pending, PATIENTLY).toHaveLength(1);
  const [{ lease: followed }] = (await member.locks.query('leader')).pending;
  const spy = clientOf(endpoints, await credential('spy', ['lock:elsewhere']));
  const events = spy.subscribe('coordination.locks', {
    keys: { from: `l${followed}`, to: `l${followed}\0` },
  });
  await events.ready();
  await leadership.resign();
  await waiting;
  expect((await events.next()).value.event).toEqual([[], null]);
  await member.leases.revoke(lease.id);
  expect(await one.leases.get(lease.id)).toBeNull();
});

it('a revocation in the file ends the connections of that caller, and an unreadable file keeps the last list', async () => {
  const file = join(temporaryFolder(), 'revoked');
  vi.stubEnv('KONTIKI_REVOKED_FILE', file);
  await expect(service()).rejects.toThrow('KONTIKI_REVOKED_FILE: cannot read');
  writeFileSync(file, '\ufeff# Former workers\r\n');
  const { member, endpoints } = await service({ revoked: ['gone'] });
  const callers = async () => (await adminOf(endpoints, SECRET).status()).members[0].status.callers;
  const use = async (name) =>
    notes.bind(clientOf(endpoints, await credential(name, ['call:*']), { group: 'machine' }));
  const [early, other] = [await use('worker'), await use('other')];
  const watch = early.who.watch();
  await Promise.all([watch.next(), other.who()]);
  expect(await callers()).toEqual({
    connected: ['other', 'worker'],
    expiries: [],
    revoked: ['gone'],
    revokedProblem: null,
  });
  await expect((await use('gone')).who()).rejects.toThrow('the credential of gone was revoked');

  writeFileSync(file, `worker@${new Date().toISOString()} # a lost laptop\r\n`);
  await expect(watch.next()).rejects.toThrow('the credential of worker was revoked');
  expect(await (await use('worker')).who()).toEqual(['worker', null, 0]);

  rmSync(file);
  await expect.poll(async () => (await callers()).revokedProblem, PATIENTLY).toContain('cannot read');
  await expect(early.who()).rejects.toMatchObject({ reason: 'not-trusted' });
  expect(await other.who()).toEqual(['other', null, 0]);
  expect(member.log.join('\n')).toContain('keeping the previous list of revoked callers');
  const [node] = await member.metrics.nodes();
  expect(node.metrics().transport_revoked_list_invalid).toBe(1);
});

it('a member does not start with a credential, and no message shows one', async () => {
  const secret = await credential('worker', ['call:*']);
  await expect(started({ secret })).rejects.toThrow('KONTIKI_ROLE=client');
  for (const options of [{ revoked: [secret] }, { secret: secret.slice(0, 300) }, { zone: secret }]) {
    const { message } = await started(options).catch((error) => error);
    expect([typeof message, message.includes(secret.slice(22, 40))]).toEqual(['string', false]);
  }
});
