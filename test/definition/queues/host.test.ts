import { expect, it } from 'vitest';
import { RaftHost } from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/memory.ts';
import { memoryNetwork } from '../../../src/transport/memory.ts';
import { office } from './office.ts';

it('each group of a host has its own tasks, and the workers end with the host', async () => {
  const machine = office();
  const host = await RaftHost.open({
    id: 'a',
    storage: memoryStorage(),
    transport: memoryNetwork().transport('a'),
  });
  const [seen, workers] = [[], []];
  for (const group of ['east', 'west']) {
    const bootstrap = { members: [{ id: 'a', address: 'a' }] };
    const node = await host.open(group, { bootstrap, stateMachine: machine.create() });
    await node.waitForLeader();
    const api = machine.bind(node);
    await api.add([group, { id: 'same' }]);
    workers.push(api.mail.work((task) => machine.bind(task).finish()));
    await expect.poll(() => api.tasks(), { timeout: 30_000 }).toEqual([]);
    seen.push(await api.sent());
  }
  await host.close();
  await Promise.all(workers);
  expect(seen).toEqual([[{ id: 'same', payload: 'east' }], [{ id: 'same', payload: 'west' }]]);
});
