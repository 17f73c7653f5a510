import { AsyncLocalStorage } from 'node:async_hooks';
import { describe, expect, it, vi } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { RaftHost } from '../../../src/index.ts';
import { memoryStorage, type Storage } from '../../../src/storage/index.ts';
import { memoryNetwork } from '../../../src/transport/index.ts';
import { Total } from '../../node/nodes.ts';
import { stillHeld } from '../../support/garbage.ts';
import { type Node, type Options, SimulatedHosts } from '../../support/simulated-hosts.ts';

const members = [{ id: 'a', address: 'a' }];
const raft = { heartbeatIntervalMs: 5, electionTimeoutMinMs: 20, electionTimeoutMaxMs: 40 };

describe('a host that keeps running', () => {
  it.each([true, false])(
    'holds no state machine or async context of a group that has ended (transport has stopServingClients: %s)',
    async (canStopServing) => {
      const network = memoryNetwork();
      const transport = network.transport('a');
      if (!canStopServing) Object.assign(transport, { stopServingClients: undefined });
      await using host = await RaftHost.open({ id: 'a', storage: memoryStorage(), transport });
      const context = new AsyncLocalStorage<Total>();
      const held = new Map<string, WeakRef<Total>>();
      const open = (group: string, changes: Partial<Total> = {}): Promise<Node> => {
        const stateMachine = Object.assign(new Total(), changes);
        held.set(group, new WeakRef(stateMachine));
        const options: Options = { stateMachine, bootstrap: { members }, raft, serveClients: true };
        return context.run(stateMachine, () => host.open(group, options));
      };
      const fail = (): never => {
        throw new Error('a bug');
      };
      const use = async (group: string, end: (node: Node) => Promise<unknown>): Promise<void> => {
        const node = await open(group);
        await using client = connect({ members, group, platform: { dial: network.dial } });
        await client.propose(1);
        await node.snapshot();
        await client.close();
        await end(node);
      };
      await Promise.all([
        use('closed', (node) => node.close()),
        use('removed', () => host.remove('removed')),
        use('unopened', (node) => node.close()),
        use('running', async () => {}),
        open('stopped', { apply: fail }).then(async (node) => {
          const stopped = new Promise((resolve) => node.once('stopped', () => resolve(null)));
          await node.propose(1, { whenNoLeader: 'wait' }).catch(() => {});
          await stopped;
        }),
      ]);
      expect(
        await open('unopened', { restore: fail }).then(
          () => 'opened',
          () => 'refused',
        ),
      ).toBe('refused');
      expect(await stillHeld(held, 1)).toEqual(['running']);
      context.disable();
    },
  );

  it('holds no state machine of a closed group whose log stays on disk', async () => {
    const world = new SimulatedHosts();
    const host = await world.host('a');
    const openAndClose = async (): Promise<WeakRef<Total>> => {
      const stateMachine = new Total();
      const [node] = (await world.bootstrap('orders', [host], { stateMachine })) as [Node];
      await world.settle(node.propose(1));
      await world.settle(node.close());
      return new WeakRef(stateMachine);
    };
    const held = await openAndClose();
    // The simulator keeps cleared timers until they would have been due.
    await world.advance(30_000);
    expect([await stillHeld(new Map([['orders', held]]), 0), host.nodes.size]).toEqual([[], 0]);
  });

  it('serves the clients of a group only while the group is open', async () => {
    const transport = memoryNetwork().transport('a');
    const calls: string[] = [];
    Object.assign(transport, {
      serveClients: (group: string) => calls.push(`serve ${group}`),
      stopServingClients: (group: string) => calls.push(`stop ${group}`),
    });
    await using host = await RaftHost.open({ id: 'a', storage: memoryStorage(), transport });
    const opening = host.open('orders', {
      stateMachine: new Total(),
      bootstrap: { members },
      serveClients: true,
    });
    await Promise.resolve();
    expect(calls).toEqual([]);
    await (await opening).close();
    expect(calls).toEqual(['serve orders', 'stop orders']);
  });
});

it('RaftHost.open reports why the transport failed, even if the storage then fails to close', async () => {
  const storage = memoryStorage();
  const open = storage.open.bind(storage);
  const close = vi.fn(() => Promise.reject(new Error('cannot close')));
  storage.open = async (request) => Object.assign(await open(request), { close });
  const transport = memoryNetwork().transport('a');
  transport.open = () => Promise.reject(new Error('port in use'));
  await expect(RaftHost.open({ id: 'a', storage, transport })).rejects.toThrow('port in use');
  expect(close).toHaveBeenCalledOnce();
});

describe('closing a host', () => {
  const options = (): Options => ({ stateMachine: new Total(), bootstrap: { members } });

  it('starts no group that is still opening, even while the host waits for another group to close', async () => {
    const memory = memoryStorage();
    let closing: Promise<void> | undefined;
    const storage: Storage = {
      open: async (request) => {
        const instance = await memory.open(request);
        const openLog = instance.openLog.bind(instance);
        instance.openLog = (group, ...rest) => {
          if (group === 'late') closing ??= host.close();
          return openLog(group, ...rest);
        };
        return instance;
      },
    };
    const transport = Object.assign(memoryNetwork().transport('a'), { serveClients: vi.fn() });
    const host = await RaftHost.open({ id: 'a', storage, transport });
    const running = await host.open('running', options());
    const close = running.close.bind(running);
    vi.spyOn(running, 'close').mockImplementation(() => opening.then(close));
    const opening = host.open('late', { ...options(), serveClients: true }).catch((error: unknown) => error);
    expect(await opening).toMatchObject({ code: 'KONTIKI_CLOSED' });
    await closing;
    expect(transport.serveClients).not.toHaveBeenCalled();
  });

  it('makes an open in progress fail with Closed, whatever step it has reached', async () => {
    const outcomes = new Set<unknown>();
    for (let afterMs = 0; !outcomes.has('opened'); afterMs += 0.2) {
      const world = new SimulatedHosts();
      const host = await world.host('a');
      const outcome = host.open('orders', options()).then(
        () => 'opened',
        (error: { code: string }) => error.code,
      );
      await world.advance(afterMs);
      await world.settle(host.close());
      outcomes.add(await world.settle(outcome));
      expect(host.nodes.size).toBe(0);
    }
    expect([...outcomes]).toEqual(['KONTIKI_CLOSED', 'opened']);
  });

  it('lets a removal in progress delete the log', async () => {
    const storage = memoryStorage();
    const host = await RaftHost.open({ id: 'a', storage, transport: memoryNetwork().transport('a') });
    const node = await host.open('orders', { ...options(), raft });
    await node.propose(5, { whenNoLeader: 'wait' });
    await node.close();
    await Promise.all([host.remove('orders'), host.close()]);
    const instance = await storage.open({ id: 'a', isShared: true });
    expect(instance.groups).not.toContain('orders');
    await instance.close();
  });
});
