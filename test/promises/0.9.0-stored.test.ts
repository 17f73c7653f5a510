import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { restoreBackup } from 'kontiki/storage';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater, current } from './0.3.0-workloads.ts';

// The imports and the timers of migrations that 0.9.0 stored replay as they first did (docs/reference/compatibility.md).
// 0.3.0-stored.long.test.ts opens this release's other directories.

const fixtures = `${import.meta.dirname}/../fixtures/0.9.0`;
const { openCatalogue } = await import(`${fixtures}/catalogue.mjs`);
const recorded = JSON.parse(readFileSync(join(fixtures, 'additions/recorded.json'), 'utf8'));

it("a log with imports and a migration's timers replays with the recorded digests", async () => {
  const directory = temporaryFolder();
  cpSync(join(fixtures, 'additions/catalogue-log'), directory, { recursive: true });
  const { node, digests, contents } = await openCatalogue(current, directory);
  closedLater(node);
  expect(await contents()).toEqual(recorded.contents);
  expect(digests).toEqual(recorded.digests);
});

it("a migration's timer finishes its conversion in a cluster that is restored from a backup", async () => {
  const out = join(temporaryFolder(), 'restored');
  const backup = join(fixtures, 'additions/catalogue.backup');
  await restoreBackup({ backup, out, members: [{ id: 'n1', address: 'n1:1' }] });
  const { node, digests, contents } = await openCatalogue(current, join(out, 'n1'));
  closedLater(node);
  expect(await contents()).toEqual(recorded.contents);
  expect(Object.values(digests)).toEqual(Object.values(recorded.digests).slice(-2));
});
