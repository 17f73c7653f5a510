import { expect, it, onTestFinished, vi } from 'vitest';
import { RaftHost } from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { membersOf } from '../../support/replicas.ts';
import { Nodes, type Options, Total } from '../nodes.ts';

const nodes = Nodes.perTest();
const members = membersOf(['n1', 'n2', 'n3']);

function processWarnings() {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  return warn.mock.calls;
}

async function triedAlone() {
  const storage = memoryStorage();
  const node = await nodes.openAlone({ storage });
  await node.propose(7);
  await node.close();
  return storage;
}

it.each<[string, Partial<Options>]>([
  ['bootstrap', { bootstrap: { members } }],
  ['join', { join: { seeds: members } }],
])('a node that was tried alone warns if `%s` names others, and keeps working', async (_, options) => {
  const warnings = processWarnings();
  const node = await nodes.open({ id: 'n1', storage: await triedAlone(), ...options });
  expect(warnings).toMatchObject([
    [expect.stringMatching(/without n2, n3.*kontiki member add/), { code: 'KONTIKI_LONE_VOTER' }],
  ]);
  await node.waitForLeader();
  expect(await node.propose(1)).toBe(8);
});

it('a logger gets the warning in place of the process', async () => {
  const [warnings, warn] = [processWarnings(), vi.fn()];
  const logger = { child: () => logger, info() {}, warn } as never;
  await nodes.open({ id: 'n1', storage: await triedAlone(), bootstrap: { members }, logger });
  expect(warn.mock.calls).toEqual([[{ code: 'KONTIKI_LONE_VOTER' }, expect.stringContaining('only voter')]]);
  expect(warnings).toEqual([]);
});

it('a sole voter does not warn of its own learners, nor does a voter among several warn of removed ones', async () => {
  const [warnings, storage] = [processWarnings(), await triedAlone()];
  const restart = (listed: typeof members) =>
    nodes.open({ id: 'n1', storage, bootstrap: { members: listed } });
  await nodes.open({ id: 'n2', join: { seeds: members } });
  const alone = await restart(members.slice(0, 1));
  await alone.waitForLeader();
  await alone.changeMembership({ add: [{ id: 'n2', role: 'learner' }] });
  await alone.close();
  const withLearner = await restart(members.slice(0, 2));
  await withLearner.waitForLeader();
  await withLearner.changeMembership({ promote: [{ id: 'n2' }] });
  await withLearner.close();
  await restart(members);
  expect(warnings).toEqual([]);
});

it('a host warns once for all its groups', async () => {
  const [warnings, storage] = [processWarnings(), memoryStorage()];
  for (const listed of [members.slice(0, 1), members]) {
    const host = await RaftHost.open({
      id: 'n1',
      storage,
      transport: nodes.network.transport('n1'),
      groups: () => ({ stateMachine: new Total() }),
      initialGroups: ['one', 'two'].map((name) => ({ name, members: listed })),
    });
    await Promise.all([...host.nodes.values()].map((node) => node.ready()));
    await host.close();
  }
  expect(warnings).toMatchObject([[expect.stringMatching(/^in group .* without n2, n3/), {}]]);
});
