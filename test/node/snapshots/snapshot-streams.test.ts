import { describe, expect, it } from 'vitest';
import { SnapshotContent } from '../../../src/node/snapshots/snapshot-content.ts';
import { SnapshotReceiver } from '../../../src/node/snapshots/snapshot-receiver.ts';
import { SnapshotSource } from '../../../src/node/snapshots/snapshot-source.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import type { SnapshotStorage } from '../../../src/storage/index.ts';
import { memoryStorage, StorageRefused } from '../../../src/storage/index.ts';
import { nextTurn } from '../../support/waiting.ts';

const at = { index: 7, term: 2, configuration: emptyConfiguration };

async function storageWith(content: string): Promise<{ snapshots: SnapshotStorage; meta: SnapshotMeta }> {
  const snapshots = (await memoryStorage().open({ id: 'n1' })).snapshots('default');
  const meta = await snapshots.write(at, [Buffer.from(content)]);
  return { snapshots, meta };
}

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string[]> {
  const found: string[] = [];
  for await (const chunk of chunks) found.push(Buffer.from(chunk).toString());
  return found;
}

describe('reading a stored snapshot for the state machine', () => {
  it('yields chunks of the requested size, with a shorter last one', async () => {
    const { snapshots, meta } = await storageWith('abcdefgh');
    const content = new SnapshotContent(snapshots, meta, 3);
    expect(await textOf(content.chunks())).toEqual(['abc', 'def', 'gh']);
    await content.finish();
    expect(content.failure).toBeNull();
  });

  it('verifies the digest of the entire snapshot, even if the reader stopped early', async () => {
    const { snapshots, meta } = await storageWith('abcdefgh');
    const damaged: Pick<SnapshotStorage, 'read'> = {
      read: async (which, range) => {
        const bytes = Uint8Array.from(await snapshots.read(which, range));
        if (range.offset === 6) bytes[0] = 0;
        return bytes;
      },
    };
    const read = new SnapshotContent(damaged, meta, 3);
    await expect(textOf(read.chunks())).rejects.toThrow(/snapshot of entry 7 is damaged: .* its digest is/);
    const skimmed = new SnapshotContent(damaged, meta, 3);
    for await (const _ of skimmed.chunks()) break;
    await expect(skimmed.finish()).rejects.toBeInstanceOf(StorageRefused);
    for (const { failure } of [read, skimmed]) expect(failure?.error).toBeInstanceOf(StorageRefused);
    const intact = new SnapshotContent(snapshots, meta, 3);
    for await (const _ of intact.chunks()) break;
    await intact.finish();
    expect(intact.failure).toBeNull();
  });

  it('reports a truncated snapshot and a read error as different failures', async () => {
    const { snapshots, meta } = await storageWith('abcdefgh');
    const read = (_: SnapshotMeta, range: { offset: number; length: number }) => snapshots.read(meta, range);
    const short = new SnapshotContent({ read }, { ...meta, size: 9 }, 5);
    await expect(textOf(short.chunks())).rejects.toThrow(/but it ends at byte 8/);
    expect(short.failure?.error).toBeInstanceOf(StorageRefused);
    const unreadable = new SnapshotContent({ read: () => Promise.reject(new Error('EIO')) }, meta, 5);
    await expect(textOf(unreadable.chunks())).rejects.toThrow('EIO');
    expect(unreadable.failure).toMatchObject({ error: { message: 'EIO' } });
  });
});

describe('streaming a snapshot from the state machine to the storage', () => {
  it('passes on the chunks of a synchronous or an asynchronous iterator', async () => {
    expect(await textOf(new SnapshotSource([Buffer.from('a'), Buffer.from('b')]))).toEqual(['a', 'b']);
    async function* slowly() {
      yield Buffer.from('a');
      await nextTurn();
      yield Buffer.from('b');
    }
    expect(await textOf(new SnapshotSource(slowly()))).toEqual(['a', 'b']);
  });

  it('records a failure when the iterator throws, but not when the reader stops early', async () => {
    const failing = new SnapshotSource(
      (function* () {
        yield Buffer.from('a');
        throw new Error('no more');
      })(),
    );
    await expect(textOf(failing)).rejects.toThrow('no more');
    expect(failing.failure).toMatchObject({ error: { message: 'no more' } });
    let ended = false;
    const abandoned = new SnapshotSource(
      (function* () {
        try {
          yield Buffer.from('a');
          yield Buffer.from('b');
        } finally {
          ended = true;
        }
      })(),
    );
    for await (const _ of abandoned) break;
    expect([abandoned.failure, ended]).toEqual([null, true]);
  });

  it.each([Symbol.iterator, Symbol.asyncIterator])('records a failure when %s throws', async (method) => {
    const error = new Error('no iterator');
    const throwing = (): never => {
      throw error;
    };
    const source = new SnapshotSource({ [method]: throwing } as unknown as Iterable<Uint8Array>);
    await expect(textOf(source)).rejects.toBe(error);
    expect(source.failure?.error).toBe(error);
  });

  it('ends when it is cancelled, even if the next chunk never arrives', async () => {
    const source = new SnapshotSource({
      [Symbol.asyncIterator]: () => ({ next: () => new Promise<IteratorResult<Uint8Array>>(() => {}) }),
    });
    const reading = expect(textOf(source)).rejects.toThrow(/the snapshot was cancelled/);
    await nextTurn();
    source.cancel();
    await reading;
    expect(source.failure).toBeNull();
  });
});

describe('a snapshot received from the leader', () => {
  const transferId = { boot: 1, sequence: 4 };

  async function receiving() {
    const { meta } = await storageWith('abcdefgh');
    const snapshots = (await memoryStorage().open({ id: 'n2' })).snapshots('default');
    const calls: string[] = [];
    const receiver = new SnapshotReceiver(snapshots, nodeClock(), {
      written: (_id, offset) => calls.push(`written ${offset}`),
      stored: (_id, stored) => calls.push(`stored ${stored.index}`),
      failed: (_snapshot, error) => calls.push(`failed: ${(error as Error).name}`),
      discarded: () => calls.push('discarded'),
      storageFailed: (error) => calls.push(`storage failed: ${(error as Error).message}`),
    });
    const send = (offset: number, text: string, id = transferId, snapshot = meta): void =>
      receiver.receive({
        kind: 'receive-snapshot',
        transferId: id,
        snapshot,
        offset,
        data: Buffer.from(text),
      });
    return { meta, snapshots, calls, receiver, send };
  }

  it('is written chunk by chunk with progress reports, and becomes visible only when complete', async () => {
    const { meta, snapshots, calls, send } = await receiving();
    send(0, 'abc');
    await nextTurn();
    expect(calls).toEqual(['written 3']);
    expect(await snapshots.latest()).toBeNull();
    send(3, 'def');
    await nextTurn();
    send(6, 'gh');
    await nextTurn();
    expect(calls).toEqual(['written 3', 'written 6', 'written 8', 'stored 7']);
    expect(await snapshots.latest()).toEqual(meta);
  });

  it('may be empty', async () => {
    const { meta, snapshots, calls, send } = await receiving();
    const empty = {
      ...meta,
      size: 0,
      digest: 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855',
    };
    send(0, '', transferId, empty);
    await nextTurn();
    expect(calls.at(-1)).toBe('stored 7');
    expect(await snapshots.latest()).toEqual(empty);
  });

  it('is refused if its content does not match the announced digest', async () => {
    const { snapshots, calls, send } = await receiving();
    send(0, 'abcdefgX');
    await nextTurn();
    expect(calls.slice(-2)).toEqual(['failed: SnapshotMismatch', 'discarded']);
    expect(await snapshots.latest()).toBeNull();
  });

  it('is discarded when its transfer is abandoned, and a new transfer can start', async () => {
    const { meta, snapshots, calls, receiver, send } = await receiving();
    send(0, 'abc');
    await nextTurn();
    receiver.abandon({ boot: 1, sequence: 3 });
    send(3, 'de');
    await nextTurn();
    expect(calls).toEqual(['written 3', 'written 5']);
    receiver.abandon(transferId);
    send(5, 'fgh');
    await nextTurn();
    expect(calls).toEqual(['written 3', 'written 5']);
    send(0, 'abcdefgh', { boot: 1, sequence: 5 });
    await nextTurn();
    expect(calls.slice(2)).toEqual(['written 8', 'stored 7']);
    expect(await snapshots.latest()).toEqual(meta);
  });

  it('reports a disk error as a storage failure, not as a failed transfer', async () => {
    const calls: string[] = [];
    const { meta } = await receiving();
    const receiver = new SnapshotReceiver({ write: () => Promise.reject(new Error('EIO')) }, nodeClock(), {
      written: () => calls.push('written'),
      stored: () => calls.push('stored'),
      failed: () => calls.push('failed'),
      discarded: () => calls.push('discarded'),
      storageFailed: (error) => calls.push((error as Error).message),
    });
    receiver.receive({
      kind: 'receive-snapshot',
      transferId,
      snapshot: meta,
      offset: 0,
      data: Buffer.from('abc'),
    });
    await nextTurn();
    expect(calls).toEqual(['EIO']);
  });
});
