import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { sqliteDriverName as driver } from '../../../bench/support/sqlite-driver.ts';
import { commandsFor } from '../../service/backup/support.ts';
import { endpointsOf } from '../../service/support.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { closedLater, current } from '../libraries.ts';
import { fixtures, Recording } from '../recordings.ts';
import { readService, startService } from '../workloads.ts';

// applications.long.test.ts opens a service with a hand-written state machine from every release that has services.

const { startReadingRoom, turnRound } = await import(`${fixtures}/0.11.0/bookmarks.mjs`);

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
