import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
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

it('a storage keeps the log of one group while a node uses it for another group, which warns', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const alone = { storage: fileStorage({ directory }), bootstrap: { members: members.slice(0, 1) } };
  const totals = [];
  for (const group of ['counters', 'others', 'counters']) {
    const node = await open('n1', group, alone);
    await node.waitForLeader();
    totals.push(await node.propose(7));
    await node.close();
  }
  expect(totals).toEqual([7, 7, 14]);
  expect(warn.mock.calls).toMatchObject([
    [expect.stringMatching(/group others empty.* data of counters\./), { code: 'KONTIKI_OTHER_GROUP' }],
  ]);
});

it.each([
  ['folders', (id: string) => fileStorage({ directory: join(directory, id) })],
  ['memory', () => memoryStorage()],
])('a cluster that is started once with a misspelled group loses no data: %s', async (_where, storageOf) => {
  const all = members.map(({ id }) => ({ id, storage: storageOf(id) }));
  const start = (group: string, some = all) =>
    Promise.all(some.map(({ id, storage }) => open(id, group, { storage, forwardProposals: true })));
  const first = await start('counters');
  await first[0]?.propose(7);
  await Promise.all(first.map((node) => node.read('total')));
  await nodes.close();

  const wrong = await start('countres');
  const errors: unknown[] = [];
  for (const node of wrong) node.on('stopped', ({ error }) => errors.push(error));
  await until(() => errors.length > 0);
  expect(errors[0]).toMatchObject({
    code: 'KONTIKI_STORAGE_REFUSED',
    reason: 'wrong-options',
    message: expect.stringMatching(/serves group countres and .* also contains the log of counters/),
  });
  await nodes.close();

  // Restart without the bootstrap node, which would be the last to wipe its data.
  const others = await start('counters', all.slice(1));
  expect(await Promise.all(others.map((node) => node.read('total')))).toEqual([7, 7]);
});
