import { existsSync, mkdirSync, readdirSync, symlinkSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileStorage } from 'kontiki/storage';
import { describe, expect, it } from 'vitest';
import { sqliteDriverName } from '../../bench/support/sqlite-driver.ts';
import { levelStateMachine } from '../../src/level/index.ts';
import { hooks } from '../../src/node/base/state-machine.ts';
import { localFilesOf } from '../../src/storage/local-files.ts';
import { temporaryFolder } from '../support/folders.ts';
import { started } from './support.ts';

/** Makes a volume, and a link to it in an application's folder. */
function linkedVolume() {
  const root = temporaryFolder();
  const [volume, link] = [join(root, 'volume'), join(root, 'data')];
  mkdirSync(volume);
  symlinkSync(volume, link);
  return { root, volume, link };
}

describe.skipIf(process.platform === 'win32')('a data directory behind a symbolic link', () => {
  it.each([
    { backend: 'files', below: '' },
    { backend: 'level', below: 'raft' },
  ] as const)(
    'is no loss, and reopens, while the link is missing ($backend, "$below")',
    async ({ backend, below }) => {
      const { link } = linkedVolume();
      const storage = fileStorage({ directory: join(link, below), backend });
      const first = await storage.open({ id: 'n1', onSpace() {} });
      unlinkSync(link);
      expect(await localFilesOf(first).findLoss()).toBeNull();
      await first.close();
      const second = await storage.open({ id: 'n1', onSpace() {} });
      await second.close();
      expect(second.identity).toMatchObject({ incarnation: first.identity.incarnation, boot: 2 });
      expect(existsSync(link)).toBe(false);
    },
  );

  it('is lost once the link leads elsewhere, and then only the new place is marked', async () => {
    const { root, volume, link } = linkedVolume();
    const directory = join(link, 'raft');
    const instance = await fileStorage({ directory }).open({ id: 'n1', onSpace() {} });
    const before = readdirSync(join(volume, 'raft'));
    mkdirSync(join(root, 'other'));
    unlinkSync(link);
    symlinkSync(join(root, 'other'), link);
    const loss = await localFilesOf(instance).findLoss();
    expect(loss).toMatchObject({ directory, what: 'its path now leads to another directory' });
    await loss.abandon(true);
    await instance.close().catch(() => {});
    expect(readdirSync(join(root, 'other', 'raft'))).toContain('identity');
    expect(readdirSync(join(volume, 'raft'))).toEqual(before);
  });

  it('lets a state machine open beside its storage while the link is missing', async () => {
    const { volume, link } = linkedVolume();
    const instance = await fileStorage({ directory: join(link, 'raft') }).open({ id: 'n1', onSpace() {} });
    unlinkSync(link);
    const { persistence } = levelStateMachine({ directory: join(link, 'machine'), apply() {}, query() {} })[
      hooks
    ];
    await persistence.open();
    await Promise.all([persistence.close(), instance.close()]);
    expect([existsSync(link), readdirSync(volume)]).toEqual([false, ['machine', 'raft']]);
  });

  it('keeps a service with SQL working while the link is missing, also through new child processes', async () => {
    const { volume, link } = linkedVolume();
    const sql = { driver: sqliteDriverName, migrations: ['CREATE TABLE notes (body)'], writeTimeoutMs: 300 };
    const service = await started({ directory: link, sql });
    unlinkSync(link);
    // The limit ends the writer, and the first query starts a process.
    const endless =
      'WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n FROM s) INSERT INTO notes SELECT max(n) FROM s';
    await expect(service.sql.execute(endless)).rejects.toThrow('writeTimeoutMs');
    await service.sql.execute("INSERT INTO notes VALUES ('kept')");
    // The watch of the database reports a loss at its fourth check.
    await sleep(4500);
    expect((await service.sql.execute('SELECT body FROM notes')).rows).toMatchObject([{ body: 'kept' }]);
    expect(await service.readiness()).toMatchObject({ ok: true });
    expect(existsSync(link)).toBe(false);
    await service.close();
    symlinkSync(volume, link);
    const again = await started({ directory: link, sql });
    expect((await again.sql.execute('SELECT body FROM notes')).rows).toHaveLength(1);
  });
});
