import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { connectAdmin } from '../../../src/client/index.ts';
import { clientSettings } from '../../../src/client/options.ts';
import { BACKUP_CHANNEL } from '../../../src/service/backup/backup-channel.ts';
import type { Dial } from '../../../src/transport/client-channel.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { DIST, endpointsOf, started } from '../support.ts';
import { commandsFor, counter, GOLDEN, PATIENTLY, sql } from './support.ts';

it('a client certificate takes backups of all groups, if the module allows it, and nothing else', async () => {
  const [folder, certs, endpoints] = [temporaryFolder(), temporaryFolder(), await endpointsOf('a')];
  const [kontiki, file] = [commandsFor(endpoints), join(folder, 'backup')];
  execFileSync(process.execPath, [join(DIST, 'cli/main.js'), 'certs', certs, '--members', 'a']);
  await kontiki.ok(
    'restore',
    GOLDEN,
    '--no-wait-for-leases',
    '--out',
    join(folder, 'data'),
    '--token-floor',
    '100',
  );
  const options = {
    endpoints,
    certs,
    sql,
    id: 'a',
    directory: join(folder, 'data/a'),
    thread: 'main',
  } as const;
  const member = await started({ ...options, module: counter });
  await member.backup(join(folder, 'own'));
  // This script knows neither the database nor the state machine.
  const client = await started({ endpoints, certs, role: 'client' });
  await expect(client.backup(file)).rejects.toThrow('allowClientBackups');

  await member.close();
  await started({ ...options, module: { ...counter, allowClientBackups: true } });
  await expect.poll(() => client.readiness(), PATIENTLY).toMatchObject({ ok: true });
  await client.backup(file);
  expect(await kontiki.ok('verify', file)).toContain('the groups default, machine, sql');

  const read = (name: string): Buffer => readFileSync(join(certs, name));
  const tls = { ca: read('ca.pem'), cert: read('client.pem'), key: read('client.key') };
  const { dial: tcp } = clientSettings({ members: endpoints, tls });
  const dial: Dial = (to, _, owner) => tcp(to, { group: BACKUP_CHANNEL }, owner);
  await using admin = connectAdmin({ members: endpoints, platform: { dial } });
  await expect(admin.status()).rejects.toMatchObject({ reason: 'not-admin' });
});
