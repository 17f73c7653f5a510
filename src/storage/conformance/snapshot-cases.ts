import { ok, rejects } from 'node:assert/strict';
import type { SnapshotMeta } from '../contract.ts';
import { SnapshotMismatch, StorageFailed } from '../errors.ts';
import { sameData, sameValue } from './assertions.ts';
import type { InPlace } from './case-context.ts';
import { bytesOf, commands, configuration, hardStateWithTerm, openGroup, positionAt } from './requests.ts';

/** Conformance cases for snapshot storage: a snapshot is either complete or not visible at all. */
export function snapshotCases(it: InPlace): void {
  it('reads back byte ranges of a snapshot, before and after reopening', async (context) => {
    const content = Buffer.from(Array.from({ length: 5000 }, (_, i) => i % 251));
    const snapshots = (await context.open()).snapshots('a');
    sameValue('`latest()`', await snapshots.latest(), null);
    const at = positionAt(7, 2);
    const meta = await snapshots.write(at, [content.subarray(0, 1), content.subarray(1)]);
    sameData([meta.index, meta.term, meta.size], [7, 2, 5000]);
    sameData(meta.configuration, configuration);
    for (const open of [async () => snapshots, async () => (await context.reopen()).snapshots('a')]) {
      const found = await open();
      sameData(await found.latest(), meta);
      ok((await bytesOf(found, meta)).equals(content), 'the content of the snapshot has changed');
      sameValue(
        'the content of the snapshot',
        Buffer.from(await found.read(meta, { offset: 250, length: 3 })).toString('hex'),
        'fa0001',
      );
    }
  });

  it('returns the newest snapshot of each group from `latest`', async (context) => {
    const instance = await context.open();
    const [a, b] = [instance.snapshots('a'), instance.snapshots('b')];
    await a.write(positionAt(9), [Buffer.from('old')]);
    const newest = await a.write(positionAt(10, 3), [Buffer.from('new')]);
    const other = await b.write(positionAt(2), []);
    const reopened = await context.reopen();
    sameData(await reopened.snapshots('a').latest(), newest);
    sameData(await reopened.snapshots('b').latest(), other);
    sameValue('the `size` of an empty snapshot', other.size, 0);
  });

  it('keeps the previous snapshot when writing the next one fails', async (context) => {
    const snapshots = (await context.open()).snapshots('a');
    const meta = await snapshots.write(positionAt(1), [Buffer.from('whole')]);
    const broken = snapshots.write(positionAt(2), interrupted());
    await rejects(broken, /the state machine went away/);
    sameData(await snapshots.latest(), meta);
    const reopened = (await context.reopen()).snapshots('a');
    sameData(await reopened.latest(), meta);
    const next = await reopened.write(positionAt(2), [Buffer.from('next')]);
    sameValue('the content of the snapshot', (await bytesOf(reopened, next)).toString(), 'next');
  });

  it('keeps the newest snapshot when several are written concurrently or out of order', async (context) => {
    const snapshots = (await context.open()).snapshots('a');
    const written = [3, 5, 4].map((index) =>
      snapshots.write(positionAt(index), [Buffer.from(`state at ${index}`)]),
    );
    const newest = (await Promise.all(written))[1];
    await snapshots.write(positionAt(2), [Buffer.from('late')]);
    for (const open of [async () => snapshots, async () => (await context.reopen()).snapshots('a')]) {
      const found = await open();
      const latest = await found.latest();
      sameData(latest, newest);
      if (latest !== null)
        sameValue('the content of the snapshot', (await bytesOf(found, latest)).toString(), 'state at 5');
    }
  });

  it('clamps snapshot reads to the end of the content, and rejects invalid ranges', async (context) => {
    const snapshots = (await context.open()).snapshots('a');
    const meta = await snapshots.write(positionAt(1), [Buffer.from('state')]);
    const text = async (offset: number, length: number): Promise<string> =>
      Buffer.from(await snapshots.read(meta, { offset, length })).toString();
    sameData([await text(3, 100), await text(5, 1), await text(9, 9)], ['te', '', '']);
    for (const [offset, length] of [
      [-1, 2],
      [0, -1],
      [0.5, 1],
      [0, Number.NaN],
    ] as const) {
      await rejects(text(offset, length), RangeError);
    }
    const unknown = { ...meta, index: 2, digest: '0'.repeat(64) };
    await rejects(snapshots.read(unknown, { offset: 0, length: 1 }), SnapshotMismatch);
    sameValue('the content of the snapshot', (await bytesOf(snapshots, meta)).toString(), 'state');
  });

  it('keeps a snapshot when the log is compacted up to it, and rejects snapshot writes once closed', async (context) => {
    const { instance, snapshots, writer } = await openGroup(context);
    await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 6, 1) });
    const stateBytes = Buffer.from('state');
    await snapshots.write(positionAt(2), [stateBytes]);
    const meta = await snapshots.write(positionAt(4), [stateBytes]);
    await writer.write({ floor: positionAt(4) });
    sameData(await snapshots.latest(), meta);
    const { promise: latch, resolve: openLatch } = Promise.withResolvers<void>();
    const pendingWrite = snapshots.write(positionAt(6), halves(latch));
    const failed = rejects(pendingWrite, StorageFailed);
    await instance.close();
    openLatch();
    await failed;
    await rejects(snapshots.write(positionAt(5), [stateBytes]), StorageFailed);
    await rejects(snapshots.latest(), StorageFailed);
    const reopened = (await context.reopen()).snapshots('a');
    sameData(await reopened.latest(), meta);
    sameValue('the content of the snapshot', (await bytesOf(reopened, meta)).toString(), 'state');
  });

  it('keeps a snapshot pinned with `hold` through newer snapshots and compactions until it is released', async (context) => {
    const { instance, snapshots, writer } = await openGroup(context);
    await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 9, 1) });
    const writeSnapshot = (index: number): Promise<SnapshotMeta> =>
      snapshots.write(positionAt(index), [Buffer.from(`state at ${index}`)]);
    const floorAt = (index: number): Promise<void> => writer.write({ floor: positionAt(index) });
    const held = await writeSnapshot(2);
    const [release, releaseToo] = [await snapshots.hold(held), await snapshots.hold(held)];
    const middle = await writeSnapshot(4);
    await bytesOf(snapshots, middle);
    for (const index of [5, 6]) await writeSnapshot(index);
    // The storage retains the most recently read snapshot, which here is `middle`. Reading `held` must not
    // displace it, because `held` is pinned with `hold` and so is retained anyway.
    await bytesOf(snapshots, held);
    sameValue('the content of the snapshot', (await bytesOf(snapshots, middle)).toString(), 'state at 4');
    await floorAt(6);
    release();
    release();
    await writeSnapshot(7);
    await floorAt(7);
    sameValue('the content of the snapshot', (await bytesOf(snapshots, held)).toString(), 'state at 2');
    releaseToo();
    await writeSnapshot(8);
    await floorAt(8);
    await rejects(snapshots.read(held, { offset: 0, length: 1 }), SnapshotMismatch);
    await rejects(snapshots.hold(held), SnapshotMismatch);
    const latest = await writeSnapshot(9);
    const releaseLast = await snapshots.hold(latest);
    await instance.close();
    releaseLast();
    const reopened = (await context.reopen()).snapshots('a');
    sameData(await reopened.latest(), latest);
  });
}

async function* halves(latch: Promise<void>): AsyncGenerator<Uint8Array> {
  yield Buffer.from('half');
  await latch;
  yield Buffer.from('half');
}

async function* interrupted(): AsyncGenerator<Uint8Array> {
  yield Buffer.from('half');
  throw new Error('the state machine went away');
}
