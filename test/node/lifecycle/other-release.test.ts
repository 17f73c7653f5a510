import { cell, defineStateMachine, hooks, RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { definitionMark, pluginHook } from '../../../src/node/runtime/plugin.ts';
import { PREVIOUS_RELEASE, RELEASE } from '../../../src/platform/release.ts';

const create = () => defineStateMachine({ tables: { total: cell(0) }, commands: {}, queries: {} }).create();
const open = (stateMachine) =>
  RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: memoryStorage(),
    transport: memoryNetwork().transport('a'),
    stateMachine,
  });
const withHooks = (given: object) => ({ apply() {}, query() {}, [hooks]: given });

it.each([
  ['a later release', { [pluginHook]: { release: '9.0.0' } }, '9.0.0'],
  ['a definition of the previous release', { [definitionMark]: {} }, `${PREVIOUS_RELEASE} or earlier`],
  ['SQL of the previous release', { [pluginHook]: {} }, `${PREVIOUS_RELEASE} or earlier`],
])('a state machine of %s is refused with both versions', async (_, given, release) => {
  await expect(open(withHooks(given))).rejects.toThrow(
    `comes from Kontiki ${release}, but the node from ${RELEASE}`,
  );
});

it('a definition tells a node of the previous release both versions, in the first hook that it calls', () => {
  expect(create()[hooks][definitionMark].claim).toThrow(
    `comes from Kontiki ${RELEASE}, but the node from ${PREVIOUS_RELEASE} or earlier`,
  );
});

it('a definition of this release opens', async () => {
  const node = await open(create());
  expect(node.status().definition?.warnings).toEqual([]);
  await node.close();
});
