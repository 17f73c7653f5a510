import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { restoreBackup } from 'kontiki/storage';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater, current } from './0.3.0-workloads.ts';

// The data that a definition with `replicate: 'writes'` stored in 0.8.0 opens, and its log replays as it first did
// (docs/reference/compatibility.md). 0.3.0-stored.long.test.ts opens this release's other directories.

const fixtures = `${import.meta.dirname}/../fixtures/0.8.0`;
const { openClinic, retryRound } = await import(`${fixtures}/clinic.mjs`);
const recorded = JSON.parse(readFileSync(join(fixtures, 'additions/recorded.json'), 'utf8'));

async function expectClinic(directory: string, expected: Record<string, object>): Promise<void> {
  const { node, applied, contents } = await openClinic(current, directory);
  closedLater(node);
  const opened = await contents();
  expect(applied).toEqual(expected.applied);
  expect(opened).toEqual(expected.contents);
  // The stored idempotency records answer these calls, so the state stays the same.
  const retries = [];
  for (const round of [1, 2, 3]) retries.push(await retryRound(current, node, round));
  expect(retries).toEqual(expected.retries);
  expect(await contents()).toEqual(expected.contents);
}

it.for([
  { name: 'clinic-log', start: 'before its changeover' },
  { name: 'clinic', start: "a snapshot that has a migration's parts" },
])('a log of writes replays from $start with the recorded outcomes and digests', async ({ name }) => {
  const directory = temporaryFolder();
  cpSync(join(fixtures, 'additions', name), directory, { recursive: true });
  await expectClinic(directory, recorded[name]);
});

it('a backup of writes is restored with its rows, dated timers, retries and idempotency records', async () => {
  const out = join(temporaryFolder(), 'restored');
  const backup = join(fixtures, 'additions/clinic.backup');
  await restoreBackup({ backup, out, members: [{ id: 'n1', address: 'n1:1' }] });
  await expectClinic(join(out, 'n1'), { ...recorded.clinic, applied: {} });
});
