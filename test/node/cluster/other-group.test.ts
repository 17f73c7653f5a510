import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { fileStorage, memoryStorage } from '../../../src/storage/index.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { until } from '../../support/waiting.ts';
import { Nodes } from '../nodes.ts';

const nodes = Nodes.perTest();
let directory = '';
beforeEach(() => {
  directory = temporaryFolder();
});

const members = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }));
const open = (id: string, group: string, more = {}) =>
  nodes.open({ id, group, bootstrap: { members }, ...more });

it('a replica with a misspelled `group` option reports which group its peers serve, and joins them with the same directory once the option is corrected', async () => {
  const storage = fileStorage({ directory });
  const [wrong] = await Promise.all([
    open('n3', 'countres', { storage }),
    open('n1', 'counters'),
    open('n2', 'counters'),
  ]);
  await until(() =>
    /n\d serves group counters, but this replica serves countres/.test(wrong.status().notReady ?? ''),
  );
  await wrong.close();
  const right = await open('n3', 'counters', { storage });
  await right.ready();
});

it('the first initial member can create the cluster with the same directory once its misspelled `group` option is corrected, and its peer stops reporting the mismatch', async () => {
  const storage = fileStorage({ directory });
  const [wrong, second] = await Promise.all([open('n1', 'countres', { storage }), open('n2', 'counters')]);
  const isBlamed = () => /n1 serves group countres/.test(second.status().notReady ?? '');
  await until(() => isBlamed());
  await wrong.close();
  const right = await open('n1', 'counters', { storage });
  await until(() => !isBlamed());
  await open('n3', 'counters');
  await right.ready();
});

it.each([
  ['folders', (id: string) => fileStorage({ directory: join(directory, id) })],
  ['memory', () => memoryStorage()],
])('a misspelled group is refused at every start, and loses no data: %s', async (_where, storageOf) => {
  const all = members.map(({ id }) => ({ id, storage: storageOf(id) }));
  const start = (group: string, some = all) =>
    Promise.all(some.map(({ id, storage }) => open(id, group, { storage, forwardProposals: true })));
  const first = await start('counters');
  await first[0]?.propose(7);
  await Promise.all(first.map((node) => node.read('total')));
  await nodes.close();

  for (const { id, storage } of [...all, ...all])
    await expect(open(id, 'countres', { storage })).rejects.toThrow(
      'has the data of counters, and none of countres',
    );

  // Restart without the bootstrap node, which would be the last to wipe its data.
  const others = await start('counters', all.slice(1));
  expect(await Promise.all(others.map((node) => node.read('total')))).toEqual([7, 7]);
});
