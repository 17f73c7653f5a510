import { expect, it } from 'vitest';
import { memoryStorage } from '../../../src/storage/index.ts';
import { Nodes, Total } from '../nodes.ts';

const nodes = Nodes.perTest();
const USED = 'another node has used this object';

/** Returns a storage with a snapshot of the total 7. */
async function withSnapshot() {
  const storage = memoryStorage();
  const node = await nodes.openAlone({ storage });
  await node.propose(7);
  await node.snapshot();
  await node.close();
  return storage;
}

function deafTransport() {
  return Object.assign(nodes.network.transport('n1'), {
    open: () => Promise.reject(new Error('the port is taken')),
  });
}

it('a state machine is refused while its node runs, and after that has closed', async () => {
  const [stateMachine, storage] = [new Total(), memoryStorage()];
  const node = await nodes.openAlone({ stateMachine, storage });
  await node.propose(5);
  await expect(nodes.open({ id: 'n2', stateMachine })).rejects.toThrow(USED);
  await node.close();
  await expect(nodes.openAlone({ stateMachine, storage })).rejects.toThrow(USED);
  expect(await (await nodes.openAlone({ storage })).read('total')).toBe(5);
});

it.each([
  ['an empty storage', async () => memoryStorage(), 0],
  ['a snapshot', withSnapshot, 7],
])('an open that has failed on %s can be retried with the same state machine', async (_, create, total) => {
  const options = { stateMachine: new Total(), storage: await create() };
  await expect(nodes.openAlone({ ...options, transport: deafTransport() })).rejects.toThrow(
    'the port is taken',
  );
  expect(await (await nodes.openAlone(options)).read('total')).toBe(total);
});

it('the snapshot that a failed open has restored does not reach another storage', async () => {
  const stateMachine = new Total();
  const failing = nodes.openAlone({
    stateMachine,
    storage: await withSnapshot(),
    transport: deafTransport(),
  });
  await expect(failing).rejects.toThrow('the port is taken');
  await expect(nodes.openAlone({ stateMachine })).rejects.toThrow(USED);
});

it('a state machine with snapshot() but no restore() is refused, unlike one with neither', async () => {
  const plain = () => ({ apply: () => 1, query: () => 1 });
  const opening = nodes.openAlone({ stateMachine: { ...plain(), snapshot: () => [] } });
  await expect(opening).rejects.toThrow('has snapshot(), but no restore()');
  expect(await (await nodes.openAlone({ stateMachine: plain() })).propose(1)).toBe(1);
});
