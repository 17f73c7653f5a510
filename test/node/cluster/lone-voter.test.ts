import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileStorage, memoryStorage, restoreBackup } from 'kontiki/storage';
import { expect, it, onTestFinished } from 'vitest';
import { RaftHost } from '../../../src/index.ts';
import { membersOf } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { Nodes, type Options, Total } from '../nodes.ts';

const nodes = Nodes.perTest();
const members = membersOf(['n1', 'n2', 'n3']);

async function triedAlone() {
  const storage = memoryStorage();
  const node = await nodes.openAlone({ storage });
  await node.propose(7);
  await node.close();
  return storage;
}

const REFUSAL = { reason: 'isolated', message: expect.stringMatching(/without n2, n3.*kontiki member add/) };

it.each<[string, Partial<Options>]>([
  ['bootstrap', { bootstrap: { members } }],
  ['join', { join: { seeds: members } }],
])('a node that was tried alone serves no call while `%s` names others', async (_, options) => {
  const node = await nodes.open({ id: 'n1', storage: await triedAlone(), ...options });
  await node.waitForLeader();
  for (const call of [node.propose(1), node.session(), node.read('total'), node.subscribe('any').ready()])
    await expect(call).rejects.toMatchObject(REFUSAL);
  expect(node.status().notReady).toEqual(REFUSAL.message);
});

it('such a node serves its data once its members are added, and still after they have been removed', async () => {
  const storage = await triedAlone();
  const node = await nodes.open({ id: 'n1', storage, bootstrap: { members } });
  for (const id of ['n2', 'n3']) await nodes.open({ id, join: { seeds: members } });
  await node.waitForLeader();
  await node.changeMembership({ add: [{ id: 'n2' }, { id: 'n3' }] });
  expect(await node.propose(1)).toBe(8);
  await node.changeMembership({ remove: [{ id: 'n2' }, { id: 'n3' }] });
  await node.close();
  const shrunk = await nodes.open({ id: 'n1', storage, bootstrap: { members } });
  await shrunk.waitForLeader();
  expect(await shrunk.propose(1)).toBe(9);
});

it('a change of its own details does not make it serve at the next start', async () => {
  const storage = await triedAlone();
  const first = await nodes.open({ id: 'n1', storage, bootstrap: { members }, metadata: { zone: 'a' } });
  await until(() => first.status().configuration.id !== '1.1');
  await first.close();
  const second = await nodes.open({ id: 'n1', storage, bootstrap: { members } });
  await expect(second.propose(1)).rejects.toMatchObject(REFUSAL);
});

it('a sole voter serves beside its own learners', async () => {
  const storage = await triedAlone();
  await nodes.open({ id: 'n2', join: { seeds: members } });
  const alone = await nodes.open({ id: 'n1', storage, bootstrap: { members: members.slice(0, 1) } });
  await alone.waitForLeader();
  await alone.changeMembership({ add: [{ id: 'n2', role: 'learner' }] });
  await alone.close();
  const node = await nodes.open({ id: 'n1', storage, bootstrap: { members: members.slice(0, 2) } });
  await node.waitForLeader();
  expect(await node.propose(1)).toBe(8);
});

it('a cluster that was restored to one member serves', async () => {
  const [old, folder] = [await nodes.openAlone(), await mkdtemp(join(tmpdir(), 'kontiki-'))];
  onTestFinished(() => nodes.close().then(() => rm(folder, { recursive: true })));
  await old.propose(7);
  await writeFile(join(folder, 'backup'), old.backup());
  await old.close();
  await restoreBackup({
    backup: join(folder, 'backup'),
    out: join(folder, 'new'),
    members: [{ id: 'n1', address: 'n1:1' }],
  });
  const storage = fileStorage({ directory: join(folder, 'new', 'n1') });
  const node = await nodes.open({ id: 'n1', storage, bootstrap: { members } });
  await node.waitForLeader();
  expect(await node.propose(1)).toBe(8);
});

it("a host's groups serve no call either", async () => {
  const storage = memoryStorage();
  const open = (listed) =>
    RaftHost.open({
      id: 'n1',
      storage,
      transport: nodes.network.transport('n1'),
      groups: () => ({ stateMachine: new Total() }),
      initialGroups: ['one', 'two'].map((name) => ({ name, members: listed })),
    });
  const alone = await open(members.slice(0, 1));
  await Promise.all([...alone.nodes.values()].map((node) => node.ready()));
  await alone.close();
  const host = await open(members);
  for (const node of host.nodes.values()) await expect(node.propose(1)).rejects.toMatchObject(REFUSAL);
  await host.close();
});
