import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { commandsFor, PATIENTLY } from '../../service/backup/support.ts';
import { endpointsOf } from '../../service/support.ts';
import { runCli } from '../../support/cli.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { SECRET } from '../../transport/secrets.ts';
import { closedLater, current } from '../libraries.ts';
import { fixtures, Recording } from '../recordings.ts';
import { readService, startService } from '../workloads.ts';

// applications.long.test.ts opens a service with a hand-written state machine from every release that has services.

const { startReadingRoom, turnRound } = await import(`${fixtures}/0.11.0/bookmarks.mjs`);
const { startPostOffice } = await import(`${fixtures}/0.13.0/post-office.mjs`);

/** Restores the backup of a service for one member, and returns the options that start that member. */
async function restore(backup: string) {
  const [out, endpoints] = [join(temporaryFolder(), 'out'), await endpointsOf('a')];
  await commandsFor(endpoints).ok('restore', backup, '--out', out);
  return { id: 'a', endpoints, directory: join(out, 'a') };
}

it('a backup of 0.4.0 restores its keys, rows, stamps and the outcomes of its jobs', async () => {
  const recorded = JSON.parse(readFileSync(join(fixtures, '0.4.0/additions.json'), 'utf8'));
  const options = { ...(await restore(join(fixtures, '0.4.0/service.backup'))), driver, migrations: 1 };
  const service = closedLater(await startService(current, temporaryFolder(), options));
  expect(await readService(service)).toEqual(recorded.contents);
  const outcomes = Object.fromEntries((await service.jobs.status()).map(({ name, last }) => [name, last]));
  expect(outcomes).toMatchObject({ invoice: { result: 'failed' }, report: { result: 'succeeded' } });
  expect(JSON.parse(JSON.stringify(outcomes))).toMatchObject(recorded.outcomes);
});

describe.for(Recording.since('0.11.0', 'bookmarks'))(
  'a service of $release with a definition',
  (recording) => {
    it.for(['directory', 'backup'])('has its keys, jobs, rows and records in its %s', async (source) => {
      const recorded = recording.recorded.service;
      const restored = source === 'backup' && (await restore(join(recording.folder, 'service.backup')));
      const folder = restored ? temporaryFolder() : recording.copyOf('service');
      const { service, desk, contents } = await startReadingRoom(current, folder, { driver, ...restored });
      closedLater(service);
      expect([await turnRound(desk, 1)]).toEqual(recorded.pages);
      expect(await contents()).toEqual(recorded.contents);
      const token = await service.locks.request('door', (lock: { token: number }) => lock.token);
      expect(token).toBeGreaterThan(recorded.token);
    });
  },
);

describe.for(Recording.since('0.13.0', 'post-office'))(
  'a service of $release with named callers',
  (recording) => {
    const { recorded } = recording;

    it('takes their credential, and has their records, leases and tasks', async () => {
      const opened = await startPostOffice(current, recording.copyOf('data'), recorded.credential);
      const { machine, member, web, office, postAll, contents } = opened;
      closedLater(member);
      closedLater(web);
      expect(await postAll()).toEqual(recorded.letters);
      expect(await contents()).toEqual(recorded.contents);
      expect(await office.token()).toBeGreaterThan(recorded.token);
      expect(await web.leases.get(recorded.lease)).toMatchObject({ keys: ['web/open'] });

      const payloads: unknown[] = [];
      void machine
        .bind(web.machine())
        .mail.work(({ payload }: { payload: unknown }) => void payloads.push(payload));
      const left = async () => (await office.all()).mail.map(({ id }: { id: string }) => id);
      await expect.poll(left, PATIENTLY).toEqual(['dead', 'delayed', 'running']);
      expect(payloads).toEqual([{ to: 'Zoë', sent: new Date(0) }, [1, 2]]);
    });
  },
);

it('a service of 0.12.0 says which activation the locks of a named caller need, and grants them after it', async () => {
  const [endpoint = ''] = await endpointsOf('a');
  const folder = new Recording('0.12.0', 'bookmarks').copyOf('service');
  const options = { driver, secret: SECRET, listen: endpoint.slice(2) };
  const { service } = await startReadingRoom(current, folder, options);
  closedLater(service);
  const endpoints = [`${service.id}=${options.listen}`];
  const secret = await current.createCredential({ secret: SECRET, name: 'web', allow: ['lock:*'] });
  const worker = closedLater(await current.start({ role: 'client', endpoints, secret }));
  const lock = () => worker.locks.request('door', () => 'held');
  const variables = { KONTIKI_ENDPOINTS: endpoints.join(), KONTIKI_SECRET: SECRET };
  const kontiki = async (...args: string[]) => (await runCli(args, testMachine({ variables }))).out;

  await expect(lock()).rejects.toThrow('`kontiki upgrade 3 --group default`');
  expect((await kontiki('status')).replace(/\s+/g, ' ')).toMatch(/version 2 is active.*cannot be undone/);
  await kontiki('upgrade', '3', '--group', 'default');
  expect(await lock()).toBe('held');
});
