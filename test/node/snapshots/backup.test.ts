import { createWriteStream } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { beforeEach, describe, expect, it } from 'vitest';
import { BackupFailed, Closed, type StateMachine, snapshotPolicy } from '../../../src/index.ts';
import {
  fileStorage,
  memoryStorage,
  type RestoredCluster,
  restoreBackup,
  type Storage,
} from '../../../src/storage-api/index.ts';
import { bytesOf } from '../../support/chunks.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { type Node, Nodes, Total } from '../nodes.ts';
import { wrapInstance } from '../wrap-instance.ts';

const nodes = Nodes.perTest();
let directory: string;
beforeEach(() => {
  directory = temporaryFolder();
});

const rareSnapshots = snapshotPolicy({ entries: 1_000_000 });

async function readBackup(node: Pick<Node, 'backup'>): Promise<Buffer> {
  return bytesOf(node.backup());
}

/** Restores a backup into a new cluster with these members, and opens it on the same network. */
async function restored(
  backup: Buffer,
  ids: readonly string[],
): Promise<{ readonly cluster: RestoredCluster; readonly leader: Node; readonly nodes: readonly Node[] }> {
  const [file, out] = [join(directory, 'backup'), join(directory, 'new')];
  await writeFile(file, backup);
  const members = ids.map((id) => ({ id, address: id }));
  const cluster = await restoreBackup({ backup: file, out, members });
  const opened = await Promise.all(
    ids.map((id) => nodes.open({ id, storage: fileStorage({ directory: join(out, id) }) })),
  );
  const leader = await electedAmong(opened);
  return { cluster, leader, nodes: opened };
}

describe('a backup', () => {
  it('restores into a working cluster with different members and all applied state', async () => {
    const { nodes: old, leader } = await nodes.bootstrap(['n1', 'n2', 'n3']);
    for (let i = 0; i < 20; i += 1) await leader.propose(2);
    const before = leader.status();
    const backup = await readBackup(leader);
    await Promise.all(old.map((node) => node.close()));
    const { cluster, leader: next, nodes: fresh } = await restored(backup, ['m1', 'm2']);
    expect(cluster.backup).toMatchObject({ clusterId: before.clusterId, group: 'default' });
    expect(cluster.clusterId).not.toBe(before.clusterId);
    expect(await next.read('total')).toBe(40);
    expect(await next.propose(2)).toBe(42);
    for (const node of fresh) {
      await until(() => node.status().appliedIndex === next.status().appliedIndex);
      const { configuration, clusterId, term } = node.status();
      expect(clusterId).toBe(cluster.clusterId);
      expect(configuration.voters.map(({ id }) => id)).toEqual(['m1', 'm2']);
      expect(term).toBeGreaterThan(before.term);
      expect(before.configuration.voters.map((voter) => voter.incarnation)).not.toContain(
        node.status().incarnation,
      );
    }
  });

  it('contains every resolved proposal under concurrent writes, and reuses a snapshot that is up to date', async () => {
    const node = await nodes.openAlone({ snapshots: rareSnapshots });
    let resolved = 0;
    let proposing = true;
    const writer = (async () => {
      while (proposing) resolved = await node.propose(1);
    })();
    await until(() => resolved > 10);
    for (let round = 0; round < 5; round += 1) {
      const atCall = resolved;
      const backup = await readBackup(node);
      const total = Number(backup.subarray(0, -32).toString('latin1').match(/\d+$/)?.[0]);
      expect(total).toBeGreaterThanOrEqual(atCall);
    }
    proposing = false;
    await writer;
    await readBackup(node);
    const taken = node.metrics().raft_snapshots_taken_total;
    expect(await readBackup(node)).toEqual(await readBackup(node));
    expect(node.metrics().raft_snapshots_taken_total).toBe(taken);
  });

  it.each(['memory', 'files'] as const)(
    'can be read to the end while newer snapshots are taken and the log is compacted (%s)',
    async (kind) => {
      const stateMachine = new Big(3_500_000);
      const storage = kind === 'memory' ? memoryStorage() : fileStorage({ directory: join(directory, 'n1') });
      const counted = countingHolds(storage);
      const node = await nodes.openAlone({
        storage: counted.storage,
        stateMachine,
        snapshots: snapshotPolicy({ entries: 5, keepEntries: 1 }),
      });
      await node.propose(1);
      const backup = node.backup();
      const pieces = [(await backup.next()).value as Uint8Array];
      const { index } = node.status().snapshot ?? { index: 0 };
      for (let round = 0; round < 4; round += 1) {
        for (let i = 0; i < 5; i += 1) await node.propose(1);
        const next = await backup.next();
        pieces.push(next.value as Uint8Array);
        expect(counted.held).toBe(1);
      }
      await until(() => (node.status().floorIndex ?? 0) > index + 10);
      for await (const piece of backup) pieces.push(piece);
      expect(counted.held).toBe(0);
      for (const piece of pieces) expect(piece.length).toBeLessThanOrEqual(1024 * 1024);
      await node.close();
      const { cluster, leader } = await restored(Buffer.concat(pieces), ['m1']);
      expect(cluster.last.index).toBe(index);
      expect(await leader.read('total')).toBe(1);
    },
  );

  it('releases its snapshot if the consumer stops early', async () => {
    const counted = countingHolds(memoryStorage());
    const node = await nodes.openAlone({ storage: counted.storage, stateMachine: new Big(5_000_000) });
    await node.propose(1);
    for await (const _ of node.backup()) {
      expect(counted.held).toBe(1);
      break;
    }
    expect(counted.held).toBe(0);
    const interrupted = pipeline(
      Readable.from(node.backup()),
      async function* (pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
        for await (const piece of pieces) {
          yield piece;
          throw new Error('the disk is full');
        }
      },
      createWriteStream(join(directory, 'backup')),
    );
    await expect(interrupted).rejects.toThrow('the disk is full');
    await until(() => counted.held === 0);
    // A backup that was never started pins no snapshot.
    await node.backup().return(undefined);
    expect(counted.held).toBe(0);
  });

  it('fails with an Error if the state machine throws null, so that streams see the failure', async () => {
    const snapshot = () => {
      throw null;
    };
    const node = await nodes.openAlone({ stateMachine: Object.assign(new Big(1), { snapshot }) });
    await node.propose(1);
    const written = pipeline(Readable.from(node.backup()), createWriteStream(join(directory, 'backup')));
    await expect(written).rejects.toMatchObject({
      code: 'KONTIKI_BACKUP_FAILED',
      message: expect.stringMatching(/it failed with null/),
    });
  });

  it('reads the snapshot only on demand', async () => {
    const counted = countingHolds(memoryStorage());
    const node = await nodes.openAlone({ storage: counted.storage, stateMachine: new Big(5_000_000) });
    await node.propose(1);
    const backup = node.backup();
    await backup.next();
    expect(counted.reads).toBe(0);
    await backup.next();
    await new Promise((resolve) => setImmediate(resolve));
    expect(counted.reads).toBe(1);
    await backup.return(undefined);
  });
});

describe('a backup that cannot be taken', () => {
  it('is refused if the state machine has no snapshot()', async () => {
    const stateMachine: StateMachine<number, number, string, number> = {
      apply: (amount) => amount,
      query: () => 0,
    };
    const node = await nodes.openAlone({ stateMachine });
    await node.propose(1);
    const refused = readBackup(node);
    await expect(refused).rejects.toThrow(BackupFailed);
    await expect(refused).rejects.toThrow('no snapshot()');
  });

  it('fails with BackupFailed while the disk has no room for its snapshot, and succeeds afterwards', async () => {
    let full = true;
    const noRoom = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    const disk = memoryStorage();
    const storage: Storage = {
      open: async (request) =>
        wrapInstance(await disk.open(request), {
          snapshots: (snapshots) => ({
            write: (...snapshot) => (full ? Promise.reject(noRoom) : snapshots.write(...snapshot)),
          }),
        }),
    };
    const node = await nodes.openAlone({ storage, stateMachine: new Big(100) });
    await node.propose(1);
    const refused = readBackup(node);
    await expect(refused).rejects.toThrow(BackupFailed);
    await expect(refused).rejects.toMatchObject({ reason: 'snapshot-failed', cause: { code: 'ENOSPC' } });
    full = false;
    expect((await readBackup(node)).length).toBeGreaterThan(100);
  });

  it('is refused if the replica has not applied any entry', async () => {
    const members = ['n1', 'n2'].map((id) => ({ id, address: id }));
    const node = await nodes.open({ id: 'n1', bootstrap: { members } });
    await expect(readBackup(node)).rejects.toThrow('no entry has been applied yet');
  });

  it('fails with Closed if the node is closed before or during the backup', async () => {
    const node = await nodes.openAlone({ stateMachine: new Big(3_000_000) });
    await node.propose(1);
    const backup = node.backup();
    await backup.next();
    await node.close();
    await expect(backup.next()).rejects.toThrow(Closed);
    await expect(backup.next()).resolves.toMatchObject({ done: true });
    await expect(readBackup(node)).rejects.toThrow(Closed);
  });

  it('rethrows the error from the snapshot() method of the state machine', async () => {
    const stateMachine = new Total();
    stateMachine.snapshot = () => {
      throw new Error('out of memory');
    };
    const node = await nodes.openAlone({ stateMachine });
    await node.propose(1);
    await expect(readBackup(node)).rejects.toThrow('out of memory');
  });

  it.each(['short', 'failing'] as const)(
    'fails before its checksum on a %s snapshot read, and restore refuses the partial output',
    async (fault) => {
      const faults = countingHolds(memoryStorage());
      const node = await nodes.openAlone({ storage: faults.storage, stateMachine: new Big(3_000_000) });
      await node.propose(1);
      const pieces: Uint8Array[] = [];
      const reading = (async () => {
        for await (const piece of node.backup()) {
          pieces.push(piece);
          if (pieces.length === 2) faults.fault = fault;
        }
      })();
      await expect(reading).rejects.toThrow(BackupFailed);
      expect(pieces).toHaveLength(2);
      expect(faults.held).toBe(0);
      await expect(restored(Buffer.concat(pieces), ['m1'])).rejects.toThrow('it is truncated');
    },
  );
});

/** A `Total` with a large snapshot: the total and a decimal point, padded with zeros to `size` bytes. */
class Big extends Total {
  readonly #size: number;

  constructor(size: number) {
    super();
    this.#size = size;
  }

  override snapshot(): Iterable<Uint8Array> {
    return [Buffer.from(`${this.total}.`.padEnd(this.#size, '0'))];
  }
}

/** Wraps a storage to count snapshot reads and pins, and to inject the read fault set in `fault`. */
function countingHolds(storage: Storage): {
  readonly storage: Storage;
  held: number;
  reads: number;
  fault: 'none' | 'short' | 'failing';
} {
  const counted: ReturnType<typeof countingHolds> = {
    held: 0,
    reads: 0,
    fault: 'none',
    storage: {
      async open(request) {
        return wrapInstance(await storage.open(request), {
          snapshots: (snapshots) => ({
            read: async (meta, range) => {
              counted.reads += 1;
              if (counted.fault === 'short') return new Uint8Array(0);
              if (counted.fault === 'failing') throw new Error('EIO');
              return snapshots.read(meta, range);
            },
            hold: async (meta) => {
              const release = await snapshots.hold(meta);
              counted.held += 1;
              let isPaused = true;
              return () => {
                if (isPaused) counted.held -= 1;
                isPaused = false;
                release();
              };
            },
          }),
        });
      },
    },
  };
  return counted;
}
