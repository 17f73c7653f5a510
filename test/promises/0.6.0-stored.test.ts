import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeItems, encodeItems } from 'kontiki';
import { restoreBackup } from 'kontiki/storage';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater, current } from './0.3.0-workloads.ts';

// The snapshots of items that 0.6.0 added are still understood (docs/reference/compatibility.md). 0.3.0-stored.long.test.ts
// opens this release's directories.

const fixtures = `${import.meta.dirname}/../fixtures/0.6.0`;
const { booksOf, linkCodec, links, openCatalogue } = await import(`${fixtures}/catalogue.mjs`);

async function expectCatalogue(directory: string, restoredCount: number): Promise<void> {
  const { node, stateMachine } = await openCatalogue(current, directory);
  expect(await closedLater(node).read(null)).toBe(710);
  expect(stateMachine.restoredCount).toBe(restoredCount);
  expect([...stateMachine.books]).toStrictEqual([...booksOf(0, 710)]);
}

it('a node restores its snapshot of items, and replays the log after it', async () => {
  const directory = temporaryFolder();
  cpSync(join(fixtures, 'additions/catalogue'), directory, { recursive: true });
  await expectCatalogue(directory, 700);
});

it('a backup of items is restored', async () => {
  const out = join(temporaryFolder(), 'restored');
  const backup = join(fixtures, 'additions/catalogue.backup');
  await restoreBackup({ backup, out, members: [{ id: 'n1', address: 'n1:1' }] });
  await expectCatalogue(join(out, 'n1'), 710);
});

it('items with a codec are read and written byte for byte', async () => {
  const bytes = readFileSync(join(fixtures, 'additions/links.items'));
  expect(await decodeItems([bytes], { codec: linkCodec })).toStrictEqual(links);
  expect(Buffer.concat([...encodeItems(links, { codec: linkCodec })])).toEqual(bytes);
});
