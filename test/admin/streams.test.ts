import { describe, expect, it } from 'vitest';
import { resultOf } from '../../src/client/admin/admin-servers.ts';
import { connectAdmin } from '../../src/client/index.ts';
import { RaftHost } from '../../src/index.ts';
import { ACK_WITHIN_MS } from '../../src/node/admin/admin-call.ts';
import { CALLS_MAX, PINNING_CALLS_MAX } from '../../src/node/admin/admin-service.ts';
import { memoryStorage, type SnapshotStorage, type Storage } from '../../src/storage/index.ts';
import { memoryNetwork } from '../../src/transport/index.ts';
import { DigestedLedger } from '../node/consistency/ledgers.ts';
import { type Node, Total } from '../node/nodes.ts';
import { wrapInstance } from '../node/wrap-instance.ts';
import { bytesOf } from '../support/chunks.ts';
import { AdminWorld, INSECURE } from './admin-world.ts';
import { RawCalls } from './raw-calls.ts';

/** A storage that counts the pins on its snapshots, and reads them one byte at a time. */
function watchedStorage(): Storage & { pins: number; reads: number } {
  const inner = memoryStorage();
  const watched = { pins: 0, reads: 0 };
  const snapshots = (stored: SnapshotStorage): Partial<SnapshotStorage> => ({
    hold: async (meta) => {
      const release = await stored.hold(meta);
      watched.pins += 1;
      return () => {
        watched.pins -= 1;
        release();
      };
    },
    read: (meta, { offset }) => {
      watched.reads += 1;
      return stored.read(meta, { offset, length: 1 });
    },
  });
  const open: Storage['open'] = async (...parameters) =>
    wrapInstance(await inner.open(...parameters), { snapshots });
  return Object.assign(watched, { open });
}

async function startAlone(world: AdminWorld) {
  const storage = watchedStorage();
  const { admin, leader } = await world.start(['n1'], () => ({ storage }));
  await leader.propose(123_456_789_012);
  return { admin, leader, storage };
}

describe('a backup', () => {
  it('from a lagging follower holds every acknowledged write, unless it is local', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader, followers } = await world.start();
      const member = followers[0].id;
      const heal = world.cluster.partition([followers[0]]);
      await leader.propose(424_242);
      expect(String(await bytesOf(admin.backup({ member, consistency: 'local' })))).not.toContain('424242');
      await expect(bytesOf(admin.backup({ member, timeoutMs: 200 }))).rejects.toMatchObject({
        message: expect.stringContaining('needs a quorum'),
      });
      const backup = bytesOf(admin.backup({ member }));
      await world.cluster.sleep(100);
      heal();
      expect(String(await backup)).toContain('424242');
    }));

  it('is read from disk only a few chunks ahead of the reader, which may outlast the timeout', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader, storage } = await startAlone(world);
      const stream = admin.backup({ timeoutMs: 100 });
      const head = (await stream.next()).value;
      await world.cluster.sleep(1000);
      expect(storage).toMatchObject({ reads: 3, pins: 1 });
      expect(Buffer.concat([head, await bytesOf(stream)])).toEqual(await bytesOf(leader.backup()));
      expect(storage.pins).toBe(0);
    }));

  it('is not ended for a reader that is slow, but keeps reading', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader } = await startAlone(world);
      const stream = admin.backup();
      const chunks = [];
      for (let read = 0; read < 2; read += 1) {
        chunks.push((await stream.next()).value);
        await world.cluster.sleep(100_000);
      }
      expect(Buffer.concat([...chunks, await bytesOf(stream)])).toEqual(await bytesOf(leader.backup()));
    }));

  type Context = { world: AdminWorld; stream: AsyncGenerator<Uint8Array>; abort: AbortController } & Awaited<
    ReturnType<typeof startAlone>
  >;
  it.each<[string, (context: Context) => unknown, object | null]>([
    ['the reader stops', ({ stream }) => stream.return(undefined), null],
    ['the signal is aborted', ({ abort }) => abort.abort(), { name: 'AdminFailed', reason: 'aborted' }],
    ['the client closes', ({ admin }) => admin.close(), { name: 'Closed' }],
    [
      'the connection breaks',
      ({ world }) => [...world.channels][0]?.close('cut'),
      { name: 'BackupFailed', reason: 'interrupted' },
    ],
    ['the node closes', ({ leader }) => leader.close(), { name: 'BackupFailed', reason: 'interrupted' }],
    [
      'the reader pauses for too long',
      ({ world }) => world.cluster.sleep(ACK_WITHIN_MS),
      { message: expect.stringContaining('has read nothing') },
    ],
  ])('releases its snapshot when %s', (_, end, error) =>
    AdminWorld.play(async (world) => {
      const started = await startAlone(world);
      const abort = new AbortController();
      const stream = started.admin.backup({ signal: abort.signal });
      await stream.next();
      await end({ ...started, world, stream, abort });
      await world.cluster.sleep(20);
      expect(started.storage.pins).toBe(0);
      expect(world.audited.at(-1)).toMatchObject({ phase: 'failed' });
      if (error !== null) await expect(bytesOf(stream)).rejects.toMatchObject(error);
      expect(world.callsOf('backup')).toBe(1);
    }),
  );

  it('waits for its turn if too many are running', () =>
    AdminWorld.play(async (world) => {
      const { admin, storage } = await startAlone(world);
      const streams = Array.from({ length: PINNING_CALLS_MAX }, () => admin.backup());
      for (const stream of streams) await stream.next();
      const late = bytesOf(admin.backup());
      await world.cluster.sleep(500);
      expect([storage.pins, world.audited.length]).toEqual([PINNING_CALLS_MAX, PINNING_CALLS_MAX]);
      await streams[0]?.return(undefined);
      expect(String(await late)).toContain('123456789012');
    }));

  it("reports the state machine's own error", () =>
    AdminWorld.play(async (world) => {
      const stateMachine = new Total();
      stateMachine.snapshot = () => {
        throw new Error('out of ink');
      };
      const { admin } = await world.start(['n1'], () => ({ stateMachine }));
      await expect(bytesOf(admin.backup())).rejects.toMatchObject({
        reason: 'operation-failed',
        message: expect.stringContaining('out of ink'),
      });
    }));
});

describe('a server', () => {
  it('runs a bounded number of calls, and ends them when their client disconnects', () =>
    AdminWorld.play(async (world) => {
      const { admin } = await world.start(['n1']);
      const options = { members: ['n1=n1'], platform: world.cluster.clientPlatform };
      {
        using raw = new RawCalls(options);
        for (let call = 0; call < CALLS_MAX; call += 1)
          raw.call('changeMembership', { change: { add: [{ id: 'n4' }] } }).catch(() => {});
        await expect(raw.call('status')).rejects.toMatchObject({ name: 'Overloaded' });
      }
      await admin.snapshot();
      expect(world.audited.filter(({ phase }) => phase === 'failed')).toHaveLength(CALLS_MAX);
    }));

  it('refuses unknown operations and arguments', () =>
    AdminWorld.play(async (world) => {
      await world.start(['n1']);
      using raw = new RawCalls({ members: ['n1=n1'], platform: world.cluster.clientPlatform });
      await expect(raw.call('constructor')).rejects.toMatchObject({ reason: 'unknown-operation' });
      for (const [operation, values] of [
        ['status', []],
        ['backup', { consistancy: 'local' }],
        ['abortMembershipChange', { retryOf: { configuration: { voters: [1] } } }],
      ] as const)
        await expect(raw.call(operation, values)).rejects.toMatchObject({ name: 'InvalidOptions' });
    }));

  it('counts every refusal of a flood, but reports few', () =>
    AdminWorld.play(async (world) => {
      const { leader } = await world.start(['n1'], () => ({ serveAdmin: true }));
      let events = 0;
      leader.on('admin-refused', () => (events += 1));
      using raw = new RawCalls({ members: ['n1=n1'], platform: world.cluster.clientPlatform });
      await Promise.allSettled(Array.from({ length: 30 }, () => raw.call('status')));
      expect([leader.metrics().transport_admin_refused_total, events]).toEqual([30, 10]);
    }));
});

describe('an isolated replica', () => {
  it('reports its status, and is repaired only after its state was saved', () =>
    AdminWorld.play(async (world) => {
      const machines = new Map<string, DigestedLedger>();
      const { admin, leader, followers } = await world.start(undefined, (id) => {
        machines.set(id, new DigestedLedger());
        return { stateMachine: machines.get(id) as DigestedLedger, serveClients: true };
      });
      const member = followers[0].id;
      const machine = machines.get(member) as DigestedLedger;
      await leader.propose(5);
      await world.cluster.sleep(200);
      machine.total = 424_242;
      expect(await admin.checkConsistency()).toMatchObject({ verdict: 'diverged', minority: [member] });
      await world.cluster.until(() => followers[0].status().consistency.isolated);
      const { members } = await admin.status();
      expect(members.filter(({ status }) => status?.consistency.isolated).map(({ id }) => id)).toEqual([
        member,
      ]);
      await expect(bytesOf(admin.backup({ member }))).rejects.toMatchObject({ reason: 'isolated' });

      const repair = (save: (backup: AsyncIterable<Uint8Array>) => Promise<unknown>): Promise<unknown> =>
        admin.repairState({ member, from: leader.id, save });
      const failLate = async (backup: AsyncIterable<Uint8Array>): Promise<void> => {
        await bytesOf(backup);
        await world.cluster.sleep(1000);
        throw new Error('fsync failed');
      };
      for (const save of [failLate, async () => {}])
        await expect(repair(save)).rejects.toMatchObject({ name: 'RepairFailed', reason: 'not-saved' });
      await world.cluster.sleep(500);
      expect(machine.total).toBe(424_242);

      let saved = '';
      await repair(async (backup) => (saved = String(await bytesOf(backup))));
      expect([saved, machine.total]).toEqual([expect.stringContaining('424242'), 5]);
    }));
});

describe('a host', () => {
  it('serves all its groups on one channel, and ends the backup of a group that closes', () =>
    AdminWorld.play(async (world) => {
      const { clock, random } = world.cluster.clientPlatform;
      const network = memoryNetwork({ clock, latencyMs: 1 });
      const storage = watchedStorage();
      await using host = await RaftHost.open({
        id: 'h1',
        storage,
        transport: network.transport('h1'),
        platform: { clock, random },
        ...INSECURE,
      });
      const groups: string[] = [];
      host.on('admin-call', ({ group, phase }) => phase === 'started' && groups.push(group));
      const members = [{ id: 'h1', address: 'h1' }];
      const nodes: Node[] = [];
      for (const name of ['a', 'b']) {
        const node: Node = await host.open(name, { stateMachine: new Total(), bootstrap: { members } });
        await node.propose(123_456_789_012, { whenNoLeader: 'wait' });
        nodes.push(node);
      }
      let dials = 0;
      const dial: typeof network.dial = (...parameters) => {
        dials += 1;
        return network.dial(...parameters);
      };
      const admin = connectAdmin({ members, group: 'a', platform: { clock, random, dial } });
      const child = admin.group('b');
      const stream = child.backup();
      await stream.next();
      // The host's registry pins a snapshot of its own.
      const { pins } = storage;
      await nodes[1]?.close();
      await world.cluster.sleep(20);
      expect(storage.pins).toBe(pins - 1);
      await expect(bytesOf(stream)).rejects.toMatchObject({ name: 'Closed' });
      await expect(child.status()).rejects.toMatchObject({ reason: 'unknown-group' });
      await child.close();
      await admin.snapshot();
      expect([dials, groups]).toEqual([1, ['b', 'a']]);
      const sibling = admin.group('a');
      await admin.close();
      await expect(sibling.status()).rejects.toMatchObject({ name: 'Closed' });
    }));
});

it('a call is released if the function that receives its data throws', async () => {
  async function* call() {
    yield* [1, 2];
  }
  const values = call();
  await expect(resultOf(values, () => JSON.parse(''))).rejects.toThrow(SyntaxError);
  expect(await values.next()).toMatchObject({ done: true });
});
