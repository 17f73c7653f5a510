import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { releaseFolder } from '../../promises/libraries.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { endpointsOf, started } from '../support.ts';
import {
  commandsFor,
  counter,
  driver,
  expectFilled,
  fill,
  GOLDEN,
  PATIENTLY,
  sql,
  tokenOf,
} from './support.ts';

const program = { sql, module: counter, thread: 'main' } as const;

it('a standalone service takes a backup that restores, without the lock that was held', async () => {
  const folder = temporaryFolder();
  const file = process.env.MAKE_GOLDEN && !existsSync(GOLDEN) ? GOLDEN : join(folder, 'backup');
  const service = await started({ ...program, coordinator: { ttlMs: 600_000, owner: 'golden' } });
  await fill(service);
  await service.locks.request('one', () => service.backup(file));
  if (process.platform !== 'win32') expect(statSync(file).mode & 0o777).toBe(0o600);
  await expect(service.backup(async () => {})).rejects.toThrow('before it had read the backup');
  await expect(service.backup('')).rejects.toThrow('expected the path of a file');
  await service.close();
  await expect(service.backup(file)).rejects.toMatchObject({ code: 'KONTIKI_CLOSED' });

  await commandsFor(await endpointsOf('local')).ok(
    'restore',
    file,
    '--out',
    join(folder, 'data'),
    '--no-wait-for-leases',
  );
  const restored = await started({ ...program, directory: join(folder, 'data/local') });
  await expectFilled(restored);
  expect(await tokenOf(restored)).toBeGreaterThan(1e15);
  expect((await restored.coordinator.status()).settings.restoreJump).toBe(1e12);
});

it('a restored service keeps a backup from before the restore, warns, and replaces its own', async () => {
  const [folder, out] = [temporaryFolder(), join(temporaryFolder(), 'data')];
  const [file, former] = [join(folder, 'backup'), readFileSync(GOLDEN)];
  writeFileSync(file, former);
  await commandsFor(await endpointsOf('local')).ok('restore', file, '--out', out, '--no-wait-for-leases');
  const restored = await started({ ...program, directory: join(out, 'local') });
  await restored.backup(file);
  await restored.backup(file);
  const kept = readdirSync(folder).filter((name) => name !== 'backup');
  expect(kept.map((name) => readFileSync(join(folder, name)))).toEqual([former]);
  expect(restored.log.find((line) => line.includes('backup of another cluster'))).toContain(kept[0]);
});

it('a failed backup leaves no file', async () => {
  const folder = temporaryFolder();
  const module = { machine: () => ({ stateMachine: { apply() {}, query() {} } }) };
  const service = await started({ module, thread: 'main' });
  await expect(service.backup(join(folder, 'backup'))).rejects.toMatchObject({
    reason: 'no-snapshot-method',
  });
  expect(readdirSync(folder)).toEqual([]);
});

it('the golden backup restores, and one survivor then recovers all groups under a running client', async () => {
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a', 'b')];
  const kontiki = commandsFor(endpoints);
  const startIn = (out: string) =>
    Promise.all(
      ['a', 'b'].map((id) => started({ ...program, endpoints, id, directory: join(folder, out, id) })),
    );
  await kontiki.ok(
    'restore',
    GOLDEN,
    '--no-wait-for-leases',
    '--out',
    join(folder, 'restored'),
    '--token-floor',
    '5000',
  );
  const members = await startIn('restored');
  const client = await started({ ...program, endpoints, role: 'client' });
  await expectFilled(client);
  expect(await tokenOf(client)).toBe(5002);
  await client.kv.put('later', 1);
  expect(await kontiki.ok('sql', 'SELECT text FROM notes')).toContain('milk');
  expect(await kontiki.ok('backup', join(folder, 'backup'))).toMatch(/default.*machine.*sql/);
  await kontiki.ok('sql-export', join(folder, 'live.db'), '--driver', driver);
  await kontiki.ok('migrations');
  const survivor = join(folder, 'restored/b');
  const recover = ['recover', survivor, '--no-wait-for-leases', '--out', join(folder, 'recovered')];
  expect(await kontiki(...recover)).toMatchObject({ code: 2, err: expect.stringContaining('is in use') });
  await Promise.all(members.map((member) => member.close()));

  await kontiki.ok('verify', survivor);
  expect(await kontiki.ok('inspect', survivor)).toContain('machine');
  expect((await kontiki(...recover, '--omit', '5')).err).toContain('machine:5 or sql:5');
  const { code, out } = await kontiki(...recover);
  expect([code, out]).toEqual([4, expect.stringContaining('A job may be recorded as done')]);
  await kontiki.ok(...recover, ...out.trim().split(/\s+/).slice(-2));
  await startIn('recovered');
  await expect.poll(() => client.readiness(), PATIENTLY).toMatchObject({ ok: true });
  await expectFilled(client);
  expect((await client.kv.get('later'))?.value).toBe(1);
  expect(await tokenOf(client)).toBeGreaterThan(1e15);
});

it('tokens rise through repeated restores and recoveries, also in directories that 0.3.0 restored', async (context) => {
  const release = await releaseFolder('0.3.0', context);
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a')];
  const kontiki = commandsFor(endpoints);
  const at = (name: string): string => join(folder, name);
  let highest = 0;
  /** Starts a directory with a new coordinator, takes both kinds of backup, and then a token that they do not know. */
  const run = async (name: string): Promise<void> => {
    await using service = await started({ endpoints, id: 'a', directory: at(`${name}/a`), thread: 'main' });
    expect(await tokenOf(service), name).toBeGreaterThan(highest);
    await kontiki.ok('backup', at(`${name}.whole`), '--service');
    await kontiki.ok('backup', at(`${name}.group`));
    highest = await tokenOf(service);
  };
  const restore = async (name: string, backup: string): Promise<void> => {
    await kontiki.ok('restore', at(backup), '--out', at(name), '--service', '--no-wait-for-leases');
    await run(name);
  };
  const restoreByRelease = async (name: string, backup: string): Promise<void> => {
    const args = ['restore', at(backup), '--out', at(`${name}.raft`), '--member', ...endpoints];
    execFileSync(process.execPath, [join(release, 'dist/cli/main.js'), ...args], { stdio: 'pipe' });
    mkdirSync(at(`${name}/a`), { recursive: true });
    renameSync(at(`${name}.raft/a`), at(`${name}/a/raft`));
    await run(name);
  };
  await run('first');
  await restoreByRelease('old', 'first.group');
  await restore('once', 'first.whole');
  await restore('twice', 'first.whole');
  await restore('of-a-restore', 'twice.whole');
  await restore('of-a-restore-again', 'twice.whole');

  // This survivor has the jumps of its restore in its log, and not in its snapshot.
  await kontiki.ok('restore', at('first.whole'), '--out', at('survivor'), '--no-wait-for-leases');
  const recover = ['recover', at('survivor/a'), '--out', at('recovered'), '--json', '--no-wait-for-leases'];
  await kontiki.ok(...recover, '--confirm', JSON.parse((await kontiki(...recover)).out).phrase);
  await run('recovered');
  await restore('of-a-group', 'first.group');

  await restoreByRelease('ahead', 'of-a-group.group');
  await restore('ahead-once', 'ahead.whole');
  await restore('ahead-twice', 'ahead.whole');
});

it('a service starts on an imported database', async () => {
  const [folder, endpoints] = [temporaryFolder(), await endpointsOf('a')];
  const kontiki = commandsFor(endpoints);
  const exportTo = (file: string, ...flags: string[]) =>
    kontiki('sql-export', file, '--backup', GOLDEN, '--driver', driver, ...flags);
  expect(await exportTo('-')).toMatchObject({ code: 2, err: expect.stringContaining('standard output') });
  const refused = await exportTo(join(folder, 'notes.db'), '--cluster-id', '0123456789abcdef');
  const [, clusterId = ''] = /has the group sql of cluster (\w+)/.exec(refused.err) ?? [];
  expect([refused.code, (await exportTo(join(folder, 'notes.db'), '--group', 'machine')).code]).toEqual([
    2, 2,
  ]);
  expect(await exportTo(join(folder, 'notes.db'), '--group', 'sql', '--cluster-id', clusterId)).toMatchObject(
    { code: 0 },
  );
  const printed = await kontiki.ok(
    'sql-import',
    join(folder, 'notes.db'),
    '--service',
    '--out',
    join(folder, 'data'),
    '--driver',
    driver,
  );
  expect(printed).toMatch(/fencing tokens begin at 1.*Move any former data away/s);
  const service = await started({ sql, endpoints, id: 'a', directory: join(folder, 'data/a') });
  expect((await service.sql.execute('SELECT text FROM notes')).rows).toEqual([{ text: 'milk' }]);
  await service.kv.put('key', 1);
  writeFileSync(join(folder, 'backup'), 'an older backup');
  await service.backup(join(folder, 'backup'));
  expect(await kontiki.ok('verify', join(folder, 'backup'))).toContain('the groups default, sql');
});
