import { describe, expect, it } from 'vitest';
import { Overloaded, ReadFailed } from '../../../src/index.ts';
import { spareBytesOf } from '../../../src/node/disk/disk-space.ts';
import { memoryStorage, type Storage, type StorageSpace } from '../../../src/storage/index.ts';
import { electedAmong } from '../../support/replicas.ts';
import { eventually, until } from '../../support/waiting.ts';
import { type Node, Nodes } from '../nodes.ts';
import { wrapInstance } from '../wrap-instance.ts';

const spaceOf = (freeBytes: number): StorageSpace => ({
  directory: '/disk',
  freeBytes,
  reserveBytes: 1_000,
  enoughBytes: 1_500,
  nearlyFull: freeBytes < 1_000,
});

const outcome = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);

/** An in-memory storage that reports the free space set by the test, and fails writes on demand. */
class BoundedStorage implements Storage {
  freeBytes = 10_000;
  /** The free space to report while the storage is being closed, or null for no report. */
  freeBytesAtClose: number | null = null;
  fails = false;
  /** The number of command entries written. */
  commands = 0;
  readonly #storage = memoryStorage();
  #report: (space: StorageSpace) => void = () => {};

  setFreeBytes(freeBytes: number): void {
    this.freeBytes = freeBytes;
    this.#report(spaceOf(freeBytes));
  }

  async open(request: Parameters<Storage['open']>[0]): ReturnType<Storage['open']> {
    const instance = await this.#storage.open(request);
    this.#report = (space) => request.onSpace?.(space);
    this.setFreeBytes(this.freeBytes);
    return wrapInstance(instance, {
      onClose: () => {
        if (this.freeBytesAtClose !== null) this.setFreeBytes(this.freeBytesAtClose);
        this.#report = () => {};
      },
      log: (log) => ({
        write: async (write) => {
          if (this.fails) throw new Error('ENOSPC');
          this.commands += write.entries.filter(({ kind }) => kind === 'command').length;
          await log.write(write);
        },
      }),
    });
  }
}

const nodes = Nodes.perTest();

const diskOf = (disks: ReadonlyMap<string, BoundedStorage>, id: string): BoundedStorage => {
  const disk = disks.get(id);
  if (disk === undefined) throw new Error(`no disk of ${id}`);
  return disk;
};

async function three(): Promise<{
  readonly disks: ReadonlyMap<string, BoundedStorage>;
  readonly leader: Node;
  readonly followers: Node[];
}> {
  const disks = new Map(['a', 'b', 'c'].map((id) => [id, new BoundedStorage()]));
  const { leader, followers } = await nodes.bootstrap([...disks.keys()], (id) => ({
    storage: diskOf(disks, id),
  }));
  return { disks, leader, followers };
}

describe('a node that is closing', () => {
  it('emits no more disk space events', async () => {
    const disk = new BoundedStorage();
    const { leader: node } = await nodes.bootstrap(['a'], () => ({ storage: disk }));
    const events: string[] = [];
    node.on('disk-nearly-full', () => events.push('nearly full'));
    disk.freeBytesAtClose = 500;
    await node.close();
    expect(disk.freeBytes).toBe(500);
    expect(events).toEqual([]);
  });
});

describe('a sole voter on a nearly full disk', () => {
  it('refuses proposals with a reason, still answers reads, and resumes once there is space', async () => {
    const disk = new BoundedStorage();
    const { leader: node } = await nodes.bootstrap(['a'], () => ({ storage: disk }));
    await node.propose(1);
    const events: unknown[] = [];
    node.on('disk-nearly-full', (event) => events.push(event));
    node.on('disk-has-space', (event) => events.push(event));
    disk.setFreeBytes(999);
    disk.setFreeBytes(998);
    expect(events).toEqual([
      { ...spaceOf(999), report: expect.stringMatching(/\/disk is nearly full: 999 bytes/) },
    ]);
    expect(node.status().disk).toEqual(spaceOf(998));
    expect(node.metrics()).toMatchObject({
      storage_nearly_full: 1,
      storage_free_bytes: 998,
      storage_reserve_bytes: 1_000,
    });
    const refused = await outcome(node.propose(1));
    expect(refused).toBeInstanceOf(Overloaded);
    expect(refused).toMatchObject({ reason: 'disk-nearly-full', outcomeKnown: true });
    expect((refused as Error).message).toMatch(/nearly full/);
    expect([disk.commands, await node.read('')]).toEqual([1, 1]);
    disk.setFreeBytes(1_500);
    expect(events.at(-1)).toEqual(spaceOf(1_500));
    expect(await node.propose(1)).toBe(2);
    expect(node.metrics()).toMatchObject({ storage_nearly_full: 0 });
  });

  it('becomes leader but refuses proposals if the disk was nearly full at startup', async () => {
    const disk = new BoundedStorage();
    disk.freeBytes = 10;
    const { leader: node } = await nodes.bootstrap(['a'], () => ({ storage: disk }));
    expect(await outcome(node.propose(1))).toMatchObject({ reason: 'disk-nearly-full' });
  });

  it('emits disk-nearly-full once after open() if the disk was nearly full at startup', async () => {
    const disk = new BoundedStorage();
    disk.freeBytes = 10;
    const node = await nodes.open({ id: 'a', storage: disk });
    const events: unknown[] = [];
    node.on('disk-nearly-full', ({ freeBytes }) => events.push(freeBytes));
    node.on('disk-has-space', ({ freeBytes }) => events.push(freeBytes));
    await eventually(() => events[0]);
    disk.setFreeBytes(9);
    disk.setFreeBytes(2_000);
    expect(events).toEqual([10, 2_000]);
  });

  it('reopens its storage after a failed write, and emits disk-nearly-full only once', async () => {
    const disk = new BoundedStorage();
    const { leader: node } = await nodes.bootstrap(['a'], () => ({ storage: disk }));
    await node.propose(1);
    let events = 0;
    node.on('disk-nearly-full', () => {
      events += 1;
    });
    disk.fails = true;
    const reopened = new Promise((resolve) => node.once('storage-reopened', resolve));
    await outcome(node.propose(1, { timeoutMs: 500 }));
    disk.fails = false;
    disk.setFreeBytes(50);
    await reopened;
    disk.setFreeBytes(49);
    await node.waitForLeader();
    expect(await outcome(node.propose(1))).toMatchObject({ reason: 'disk-nearly-full' });
    expect(events).toBe(1);
  });
});

describe('a leader on a nearly full disk', () => {
  it('transfers leadership, accepts no entries as a follower, and catches up once there is space', async () => {
    const { disks, leader, followers } = await three();
    expect(await leader.propose(1)).toBe(1);
    const disk = diskOf(disks, leader.id);
    const written = disk.commands;
    disk.setFreeBytes(0);
    const next = await electedAmong(followers);
    expect(await next.propose(1)).toBe(2);
    expect(await next.propose(1)).toBe(3);
    expect(disk.commands).toBe(written);
    expect(leader.status()).toMatchObject({ role: 'follower', state: 'running' });
    disk.setFreeBytes(10_000);
    await until(() => leader.status().appliedIndex === next.status().appliedIndex);
  });
});

describe('the bytes of entries that a replica with a nearly full disk may still write so that a new leader can commit', () => {
  it.each([
    [999, 249],
    [400, 100],
    [0, 0],
    [1_499, 250],
  ])(
    'is a quarter of the free space, and at most a quarter of the 1000-byte reserve (%i bytes free: %i)',
    (freeBytes, spare) => {
      expect(spareBytesOf(spaceOf(freeBytes))).toBe(spare);
    },
  );
});

describe('a follower on a nearly full disk', () => {
  it('fails a read that needs entries which it does not accept, and answers it once there is space', async () => {
    const { disks, leader, followers } = await three();
    const [follower] = followers;
    if (follower === undefined) throw new Error('no follower');
    diskOf(disks, follower.id).setFreeBytes(0);
    // Propose more entries than the follower accepts before its leader learns of the full disk.
    for (let count = 0; count < 30; count += 1) await leader.propose(1);
    const read = await outcome(follower.read(''));
    expect(read).toBeInstanceOf(ReadFailed);
    expect((read as Error).message).toMatch(/nearly full, so it accepts no entries/);
    diskOf(disks, follower.id).setFreeBytes(10_000);
    expect(await follower.read('')).toBe(30);
  });
});

describe('a snapshot on a nearly full disk', () => {
  it('is taken only if it fits and frees more space than it uses', async () => {
    const disk = new BoundedStorage();
    const { leader: node } = await nodes.bootstrap(['a'], () => ({
      storage: disk,
      snapshots: { keepEntries: 0, due: ({ index }) => index === 3 },
    }));
    for (let count = 0; count < 20; count += 1) await node.propose(1);
    disk.setFreeBytes(0);
    expect(node.status().snapshot?.index).toBe(3);
    disk.setFreeBytes(10_000);
    const taken = new Promise((resolve) => node.once('snapshot-taken', resolve));
    disk.setFreeBytes(999);
    expect(await taken).toMatchObject({ index: node.status().appliedIndex });
  });
});
