import { describe, expect, it, vi } from 'vitest';
import { GroupClients } from '../../src/host/group-clients.ts';
import { SharedStorage } from '../../src/host/shared-storage.ts';
import { nodeRandom } from '../../src/platform/system/node-random.ts';
import type { Storage } from '../../src/storage/contract.ts';
import { memoryStorage } from '../../src/storage/index.ts';
import { ManualClock } from '../node/manual-clock.ts';
import { StoredGroups } from './storage/stored-groups.ts';

it("a group hears its client's messages and disconnection, and closes only the remaining channels", () => {
  const clients = new GroupClients();
  const owner = { receive: vi.fn(), closed: vi.fn() };
  const newChannel = () => ({ queuedBytes: 0, send: vi.fn(), close: vi.fn() });
  const [leaving, staying] = [newChannel(), newChannel()];
  clients.serve(() => owner);
  const accepted = clients.acceptor()?.(leaving);
  clients.acceptor()?.(staying);
  accepted?.receive(Uint8Array.of(1));
  accepted?.closed('gone');
  expect([owner.receive.mock.calls, owner.closed.mock.calls]).toEqual([[[Uint8Array.of(1)]], [['gone']]]);
  clients.close();
  expect([leaving, staying].map(({ close }) => close.mock.calls.length)).toEqual([0, 1]);
});

describe('the storage that the groups of a host share', () => {
  const sharedOn = (open: Storage['open']) => new SharedStorage({ open }, 'n1', new ManualClock(), () => {});

  it('reports its free space to the current listeners, and the latest report to a new one', async () => {
    const memory = memoryStorage();
    const open = vi.fn<Storage['open']>((request) => memory.open(request));
    const shared = sharedOn(open);
    await shared.open();
    const [early, late] = [vi.fn(), vi.fn()];
    const first = { directory: '/data', freeBytes: 9, reserveBytes: 5, enoughBytes: 6, nearlyFull: false };
    const second = { ...first, freeBytes: 1, nearlyFull: true };
    const report = open.mock.calls[0]?.[0].onSpace;
    shared.addSpaceListener(early);
    report?.(first);
    shared.removeSpaceListener(early);
    shared.addSpaceListener(late);
    report?.(second);
    expect([early.mock.calls, late.mock.calls]).toEqual([[[first]], [[first], [second]]]);
    await shared.close();
  });

  it('is released by a close() that is called while it is still opening', async () => {
    const memory = memoryStorage();
    let closing: Promise<void> | undefined;
    let closes = 0;
    const shared: SharedStorage = sharedOn(async (request) => {
      closing = shared.close();
      const instance = await memory.open(request);
      const close = instance.close.bind(instance);
      instance.close = () => {
        closes += 1;
        return close();
      };
      return instance;
    });
    await shared.open();
    await closing;
    expect(closes).toBe(1);
  });

  it("discards a removed group's entries if the storage cannot delete logs", async () => {
    const memory = memoryStorage();
    const groups = StoredGroups.on(
      { open: async (request) => Object.assign(await memory.open(request), { deleteLog: undefined }) },
      { clock: new ManualClock(), random: nodeRandom() },
    );
    await groups.remove('orders', await groups.create('orders'));
    const { storage } = await groups.shared.open();
    const { recovered } = await storage.openLog('orders');
    expect([recovered.floor.index, recovered.lastIndex]).toEqual([2, 2]);
    await groups.shared.close();
  });
});
