import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeItems, encodeItems } from 'kontiki';
import { expect, it } from 'vitest';
import { closedLater, current } from '../libraries.ts';
import { fixtures, Recording } from '../recordings.ts';

// 0.6.0 recorded the snapshots of `encodeItems`.

const recording = new Recording('0.6.0', 'additions');
const { booksOf, linkCodec, links, openCatalogue } = await import(`${fixtures}/0.6.0/catalogue.mjs`);

async function expectCatalogue(directory: string, restoredCount: number): Promise<void> {
  const { node, stateMachine } = await openCatalogue(current, directory);
  expect(await closedLater(node).read(null)).toBe(710);
  expect(stateMachine.restoredCount).toBe(restoredCount);
  expect([...stateMachine.books]).toStrictEqual([...booksOf(0, 710)]);
}

it('a node restores its snapshot of items, and replays the log after it', async () => {
  await expectCatalogue(recording.copyOf('catalogue'), 700);
});

it('a backup of items is restored', async () => {
  await expectCatalogue(await recording.restore('catalogue.backup'), 710);
});

it('items with a codec are read and written byte for byte', async () => {
  const bytes = readFileSync(join(recording.folder, 'links.items'));
  expect(await decodeItems([bytes], { codec: linkCodec })).toStrictEqual(links);
  expect(Buffer.concat([...encodeItems(links, { codec: linkCodec })])).toEqual(bytes);
});
