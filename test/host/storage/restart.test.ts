import { expect, it } from 'vitest';
import { RaftHost } from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { memoryNetwork } from '../../../src/transport/index.ts';
import { Total } from '../../node/nodes.ts';
import { Machine } from '../../storage/disk/machine.ts';

it('the idle groups of a killed host replay their own logs without a quorum', async () => {
  const machine = new Machine({ seed: 1, backend: 'files' });
  const totals = { a: 42, b: 7 };
  const members = ['n2', 'n1'].map((id) => ({ id, address: id }));
  const options = () => ({ stateMachine: new Total(), bootstrap: { members }, forwardProposals: true });
  await machine.runProcess(
    async (storage, _disk, platform) => {
      const network = memoryNetwork({ clock: platform.clock });
      const open = (id: string, own = storage) =>
        RaftHost.open({ id, storage: own, transport: network.transport(id), platform });
      const [host, peer] = [await open('n1'), await open('n2', memoryStorage())];
      for (const [group, total] of Object.entries(totals)) {
        await peer.open(group, options());
        const node = await host.open(group, options());
        await node.ready();
        await node.propose(total);
      }
      await machine.simulation.sleep(100_000);
    },
    { power: false },
  );
  const found: Record<string, number> = {};
  await machine.runProcess(
    async (storage, _disk, platform) => {
      const transport = memoryNetwork({ clock: platform.clock }).transport('n1');
      const host = await RaftHost.open({ id: 'n1', storage, transport, platform });
      for (const group of Object.keys(totals)) {
        found[group] = await (await host.open(group, options())).read('', { consistency: 'local' });
      }
    },
    { power: false },
  );
  expect(found).toEqual(totals);
});
