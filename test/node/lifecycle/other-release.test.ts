import { cell, defineStateMachine, hooks, RaftNode } from 'kontiki';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { expect, it } from 'vitest';
import { definitionMark, pluginHook } from '../../../src/node/runtime/plugin.ts';
import { RELEASE } from '../../../src/platform/release.ts';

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
  ['a state machine of a later release', { [pluginHook]: { release: '9.0.0' } }, '9.0.0'],
  ['a definition that names no release', { [definitionMark]: {} }, '0.11.0 or earlier'],
  ['SQL that names no release', { [pluginHook]: {} }, '0.11.0 or earlier'],
])('%s is refused with both versions', async (_, given, release) => {
  await expect(open(withHooks(given))).rejects.toThrow(
    `comes from Kontiki ${release}, but the node from ${RELEASE}`,
  );
});

it('a definition of this release opens', async () => {
  const node = await open(create());
  expect(node.status().definition?.warnings).toEqual([]);
  await node.close();
});
