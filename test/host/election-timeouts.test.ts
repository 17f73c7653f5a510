import { expect, it, onTestFinished, vi } from 'vitest';
import { RaftHost } from '../../src/index.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { memoryNetwork } from '../../src/transport/index.ts';
import { Total } from '../node/nodes.ts';
import { until } from '../support/waiting.ts';

it('a host tells its transport the longest election timeout of the open groups that have a peer', async () => {
  const transport = memoryNetwork().transport('n1');
  const [open, setPeers] = [vi.spyOn(transport, 'open'), vi.spyOn(transport, 'setPeers')];
  const host = await RaftHost.open({ id: 'n1', storage: memoryStorage(), transport });
  onTestFinished(() => host.close());
  const group = (name: string, electionTimeoutMinMs: number, ...peers: string[]) =>
    host.open(name, {
      stateMachine: new Total(),
      bootstrap: { members: ['n1', ...peers].map((id) => ({ id, address: id })) },
      raft: { electionTimeoutMinMs, electionTimeoutMaxMs: 2 * electionTimeoutMinMs },
    });
  const [, distant] = [await group('near', 600, 'n2', 'n3'), await group('distant', 3000, 'n3', 'n4')];
  await until(() => setPeers.mock.lastCall?.[0].some(({ id }) => id === 'n4'), { what: 'the peers' });
  const timeouts = () => ['n2', 'n3', 'n4'].map((id) => open.mock.lastCall?.[0].electionTimeoutMinMs(id));
  expect(timeouts()).toEqual([600, 3000, 3000]);
  await distant.close();
  expect(timeouts()).toEqual([600, 600, 0]);
});
