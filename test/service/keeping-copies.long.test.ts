import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { connectAdmin } from '../../src/client/index.ts';
import { clientSettings } from '../../src/client/options.ts';
import { BACKUP_CHANNEL } from '../../src/transport/channels/member-channel.ts';
import { kontiki } from '../support/cli.ts';
import { temporaryFolder } from '../support/folders.ts';
import { DIST, endpointsOf, started } from './support.ts';

const soon = (check) => vi.waitFor(check, { timeout: 60_000, interval: 100 });
const reasonOf = (service, pattern) =>
  soon(async () => expect((await service.readiness()).reason).toMatch(pattern));
const sql = {
  driver: process.env.KONTIKI_SQLITE,
  migrations: ['CREATE TABLE t (v); INSERT INTO t VALUES (7)'],
};

async function three(common = {}) {
  const root = temporaryFolder();
  const [n1, n2, n3, moved] = await endpointsOf('n1', 'n2', 'n3', 'n3');
  const endpoints = [n1, n2, n3];
  const start = (id, options = {}) =>
    started({ id, endpoints, directory: join(root, id), ...common, ...options });
  const members = await Promise.all(['n1', 'n2', 'n3'].map((id) => start(id)));
  await members[2].kv.put('key', 'old');
  return { root, endpoints, elsewhere: [n1, n2, moved], start, members };
}

/** Connects with the certificate of `id`, on the channel `group` if it is given. */
function connectAs(certs, members, id, group) {
  const [ca, cert, key] = ['ca.pem', `${id}.pem`, `${id}.key`].map((name) => readFileSync(join(certs, name)));
  const { dial } = clientSettings({ members, tls: { ca, cert, key } });
  return connectAdmin({
    members,
    platform: { dial: (to, asked, owner) => dial(to, group ? { group } : asked, owner) },
  });
}

it('a former machine keeps its data and waits, but an old volume at the current address rejoins', async () => {
  const { root, elsewhere, start, members } = await three();
  const onNewMachine = { directory: join(root, 'new'), endpoints: elsewhere };
  await members[2].close();
  await (await start('n3', onNewMachine)).close();
  const former = await start('n3', { waitUntilReady: false });
  await reasonOf(former, `another server at ${elsewhere[2].slice(3)} has replaced this copy of n3`);
  const successor = await start('n3', onNewMachine);
  await successor.kv.put('key', 'new');
  expect(await former.liveness()).toMatchObject({ ok: true });
  await Promise.all([former.close(), successor.close()]);
  expect((await kontiki('quarantine', join(root, 'n3'))).out).toContain('has no quarantined copies');

  const [error] = await once(await start('n3', { endpoints: elsewhere, waitUntilReady: false }), 'error');
  expect(error.cause).toMatchObject({ name: 'Retired', reason: 'rolled-back' });
  const early = await kontiki('quarantine', join(root, 'n3'), '--delete', 'default');
  expect(early).toMatchObject({ code: 2, err: expect.stringContaining('has not rejoined') });
  expect((await (await start('n3', { endpoints: elsewhere })).kv.get('key')).value).toBe('new');
});

it('a rolled-back member keeps its logs and its database, which can be listed, recovered and deleted', async () => {
  const { root, endpoints, start, members } = await three({ sql, onGroupFailure: 'isolate' });
  const [directory, copy, out] = ['n3', 'copy', 'out'].map((name) => join(root, name));
  await members[2].sql.execute('INSERT INTO t VALUES (8)');
  await members[2].close();
  cpSync(directory, copy, { recursive: true });
  await members[0].kv.put('key', 'new');
  await members[0].sql.execute('DELETE FROM t');
  await (await start('n3')).close();
  rmSync(directory, { recursive: true });
  renameSync(copy, directory);
  await expect(start('n3')).rejects.toThrow('quarantined in the log default');
  const rejoined = await start('n3');
  await soon(async () => {
    const { code, out: text } = await kontiki('status', '--service', '--endpoints', endpoints.join());
    expect([code, text.match(/n3 keeps a quarantined copy of [1-9]/g)?.length]).toEqual([0, 3]);
  });
  expect((await kontiki('quarantine', directory)).code).toBe(2);
  await Promise.all([...members, rejoined].map((one) => one.close()));

  const listed = async () =>
    JSON.parse((await kontiki('quarantine', directory, '--json')).out).copies.map(({ name }) => name);
  const names = await listed();
  expect(names).toEqual([join('sql', 'quarantined-1'), 'default', 'sql']);
  const recover = (...words) =>
    kontiki('recover', directory, '--out', out, '--member', endpoints[0], '--json', ...words);
  expect(await recover('--quarantined', 'typo')).toMatchObject({ code: 2 });
  const chosen = ['--quarantined', 'default', '--quarantined', 'sql'];
  const { phrase } = JSON.parse((await recover(...chosen)).out);
  expect(await recover(...chosen, '--confirm', phrase)).toMatchObject({ code: 0 });
  const recovered = await start('n1', { endpoints: [endpoints[0]], directory: join(out, 'n1') });
  expect((await recovered.kv.get('key')).value).toBe('old');
  expect((await recovered.sql.execute('SELECT v FROM t')).rows).toHaveLength(2);
  await recovered.close();

  expect((await kontiki('quarantine', directory, '--delete', 'default', '--delete', 'raft')).code).toBe(2);
  expect((await kontiki('quarantine', directory, ...names.flatMap((name) => ['--delete', name]))).code).toBe(
    0,
  );
  expect(await listed()).toEqual([]);
  const [last] = await Promise.all([start('n3'), start('n2')]);
  expect((await last.kv.get('key')).value).toBe('new');
});

it('a member that has lost its shard rejoins, and if all have, none bootstraps', async () => {
  const { root, endpoints, start, members } = await three();
  const loseShard = async (member) => {
    await member.close();
    const shard = join(root, member.id, 'raft/shard-0');
    for (const name of readdirSync(shard)) truncateSync(join(shard, name));
  };
  await loseShard(members[0]);
  members[0] = await start('n1');
  expect((await members[0].kv.get('key')).value).toBe('old');
  expect(existsSync(join(root, 'n1/raft/damaged-1/identity'))).toBe(true);

  await Promise.all(members.map(loseShard));
  const [first] = await Promise.all(members.map(({ id }) => start(id, { waitUntilReady: false })));
  await expect(first.kv.get('key', { timeoutMs: 7000 })).rejects.toThrow('7000 ms');
  await reasonOf(first, 'has quarantined its files');
  const { out } = await kontiki('status', '--endpoints', endpoints.join());
  expect(out.match(/`kontiki \w+/g), out).toEqual(['`kontiki recover']);
});

it.skipIf(process.platform === 'win32')(
  "with TLS, a member without its directory saves the others' later writes",
  async () => {
    const certs = temporaryFolder();
    execFileSync(process.execPath, [join(DIST, 'cli/main.js'), 'certs', certs, '--members', 'n1,n2,n3,n4']);
    const { root, endpoints, members } = await three({ certs });
    for (const [id, group, reason] of [
      ['n1', BACKUP_CHANNEL, 'not-admin'],
      ['n1', null, 'not-trusted'],
      ['n4', BACKUP_CHANNEL, 'not-trusted'],
    ]) {
      await using admin = connectAs(certs, endpoints, id, group);
      await expect(admin.snapshot()).rejects.toMatchObject({ reason });
    }
    const client = await started({ endpoints, certs, role: 'client' });

    rmSync(join(root, 'n3'), { recursive: true });
    await reasonOf(members[2], 'has lost its data directory');
    await members[0].kv.put('key', 'the very last write');
    for (const id of ['n1', 'n2']) rmSync(join(root, id), { recursive: true });
    for (const member of members) await reasonOf(member, 'has lost its data directory');
    for (const instance of [members[2], client]) {
      await instance.backup(join(root, 'backup'), { timeoutMs: 3000 });
      expect(readFileSync(join(root, 'backup')).includes('the very last write')).toBe(true);
    }
  },
);

it.skipIf(process.platform === 'win32')(
  'with isolate, a group whose files fail is not ready, and reopens by itself once it can',
  async () => {
    const directory = temporaryFolder();
    const options = { directory, sql, allowStandalone: true, onGroupFailure: 'isolate' };
    const first = await started(options);
    writeFileSync(join(directory, 'old'), 'an earlier database');
    for (const number of [1, 2, 3])
      cpSync(join(directory, 'old'), join(directory, `sql/quarantined-${number}/state.db`));
    rmSync(join(directory, 'sql/state.db-wal'));
    await reasonOf(first, /3 earlier ones are still kept.*kontiki quarantine/);
    expect(await first.liveness()).toMatchObject({ ok: true });
    await first.close();

    const second = await started(options);
    await second.kv.put('key', 1);
    expect(await second.readiness()).toMatchObject({ ok: false });
    rmSync(join(directory, 'sql/quarantined-1'), { recursive: true });
    await reasonOf(second, /^ok$/);
    expect((await second.sql.execute('SELECT v FROM t')).rows[0].v).toBe(7);
  },
);

it('with TLS, a removed member gets no backup on a connection that it opened earlier', async () => {
  const certs = temporaryFolder();
  execFileSync(process.execPath, [join(DIST, 'cli/main.js'), 'certs', certs, '--members', 'n1,n2,n3']);
  const { endpoints, members } = await three({ certs });
  await using former = connectAs(certs, endpoints.slice(0, 1), 'n3', BACKUP_CHANNEL);
  const backUp = async () => {
    for await (const _ of former.backup({ member: 'n1', timeoutMs: 10_000 }));
  };
  await backUp();
  await using admin = connectAs(certs, endpoints, 'admin', null);
  await admin.changeMembership({ remove: ['n3'] });
  await members[0].kv.get('key');
  await expect(backUp()).rejects.toThrow('not a client certificate');
});

it('with isolate, a state machine in memory is never given its log twice', async () => {
  const [directory, applied] = [temporaryFolder(), []];
  const module = {
    machine: () => ({ stateMachine: { apply: (command) => applied.push(command), query() {} } }),
  };
  const options = {
    directory,
    module,
    thread: 'main',
    onGroupFailure: 'isolate',
    storage: { scrubIntervalMs: 100 },
  };
  const service = await started(options);
  for (const command of ['precious', 'later']) await service.machine().propose(command);
  const segment = join(directory, 'raft/shard-0/000000000001.blocks');
  const bytes = readFileSync(segment);
  writeFileSync(segment, Buffer.concat([bytes.subarray(0, bytes.indexOf('precious')), Buffer.from('X')]), {
    flag: 'r+',
  });
  expect(await once(service, 'error')).toMatchObject([{ reason: 'replica-stopped' }]);
  // The restart does not fail, so the keys and locks come back.
  await (await started(options)).kv.put('key', 1);
  expect(applied).toEqual(['precious', 'later']);
});
