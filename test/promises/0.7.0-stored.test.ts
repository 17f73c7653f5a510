import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { restoreBackup } from 'kontiki/storage';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater, current } from './0.3.0-workloads.ts';

// The data that a definition stored in 0.7.0 opens, and its log replays as it first did (docs/reference/compatibility.md).
// 0.3.0-stored.long.test.ts opens this release's other directories.

const fixtures = `${import.meta.dirname}/../fixtures/0.7.0`;
const { openWarehouse, proposals, retryRound } = await import(`${fixtures}/warehouse.mjs`);
const recorded = JSON.parse(readFileSync(join(fixtures, 'additions/recorded.json'), 'utf8'));

async function expectWarehouse(directory: string, expected: Record<string, object>): Promise<void> {
  const { node, applied, contents } = await openWarehouse(current, directory);
  closedLater(node);
  const opened = await contents();
  expect(applied).toEqual(expected.applied);
  expect(opened).toEqual(expected.contents);
  // The stored idempotency records answer these calls, so the state stays the same.
  expect([await retryRound(current, node, 1), await retryRound(current, node, 2)]).toEqual(expected.retries);
  expect(await contents()).toEqual(expected.contents);
}

it.for([
  { name: 'warehouse-log', start: 'its beginning' },
  { name: 'warehouse', start: 'a snapshot' },
])("a definition's log replays from $start with the recorded outcomes and digests", async ({ name }) => {
  const directory = temporaryFolder();
  cpSync(join(fixtures, 'additions', name), directory, { recursive: true });
  await expectWarehouse(directory, recorded[name]);
});

it("a definition's backup is restored with its rows, events, timers and idempotency records", async () => {
  const out = join(temporaryFolder(), 'restored');
  const backup = join(fixtures, 'additions/warehouse.backup');
  await restoreBackup({ backup, out, members: [{ id: 'n1', address: 'n1:1' }] });
  await expectWarehouse(join(out, 'n1'), { ...recorded.warehouse, applied: {} });
});

it('bind proposes the same commands as in 0.7.0', async () => {
  expect(await proposals(current)).toEqual(recorded.proposals);
});
