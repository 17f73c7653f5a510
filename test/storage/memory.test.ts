import { expect, it } from 'vitest';
import { memoryStorage } from '../../src/storage/index.ts';
import { commandEntry, configurationOf, firstWrite } from '../support/entries.ts';

const entries = [1, 2, 3, 4].map((index) => commandEntry(index, 1, Buffer.alloc(100, index)));

it('memoryStorage reads the entries after its compaction point, and no more than fit', async () => {
  const log = await (await memoryStorage().open({ id: 'n1' })).openLog('a');
  await log.write(firstWrite(1, entries));
  const floor = { index: 1, term: 1, configuration: configurationOf([]) };
  await log.write({ writeId: { boot: 1, sequence: 2 }, entries: [], floor });
  expect(await log.read({ from: 2, to: 4, bytesMax: 1e6 })).toEqual(entries.slice(1));
  expect(await log.read({ from: 2, to: 4, bytesMax: 1 })).toEqual([entries[1]]);
});

it('a closed memoryStorage adopts no cluster', async () => {
  const instance = await memoryStorage().open({ id: 'n1' });
  await instance.close();
  await expect(instance.adoptCluster('0123456789abcdef')).rejects.toMatchObject({ name: 'StorageFailed' });
});
