import { ok, rejects } from 'node:assert/strict';
import { types } from 'node:util';
import { sha256Of } from '../../platform/bytes/digest.ts';
import type { SnapshotMeta } from '../contract.ts';
import { SnapshotMismatch } from '../errors.ts';
import { sameData, sameValue } from './assertions.ts';
import type { InPlace } from './case-context.ts';
import { bytesOf, commands, hardStateWithTerm, openGroup, positionAt, Writer } from './requests.ts';

function contentOfText(text: string): { readonly size: number; readonly digest: string } {
  return { size: Buffer.byteLength(text), digest: sha256Of(text) };
}

/**
 * Conformance cases for snapshots that are received from a leader, or sent to a follower while newer ones are
 * written.
 */
export function transferCases(it: InPlace): void {
  it('accepts a snapshot that has the expected size and digest', async (context) => {
    const snapshots = (await context.open()).snapshots('a');
    const expected = contentOfText('the state');
    const meta = await snapshots.write(positionAt(3), [Buffer.from('the '), Buffer.from('state')], expected);
    sameData(meta, { ...positionAt(3), ...expected });
    sameData(await (await context.reopen()).snapshots('a').latest(), meta);
  });

  for (const [what, text, expected] of [
    ['shorter than expected', 'the stat', contentOfText('the state')],
    ['longer than expected', 'the state!', contentOfText('the state')],
    ['of the expected size but has different bytes', 'the stale', contentOfText('the state')],
    ['expected to be empty but is not', 'x', contentOfText('')],
    ['unexpectedly empty', '', contentOfText('x')],
  ] as const) {
    it(`discards a snapshot that is ${what}, and stays usable`, async (context) => {
      const { snapshots, writer } = await openGroup(context);
      const before = await snapshots.write(positionAt(2), [Buffer.from('before')]);
      const chunks = [Buffer.from(text.slice(0, 4)), Buffer.from(text.slice(4))];
      await rejects(snapshots.write(positionAt(3), chunks, expected), SnapshotMismatch);
      // Content that fails the size or digest check must also not replace a good snapshot at the same index.
      await rejects(snapshots.write(positionAt(2), chunks, expected), SnapshotMismatch);
      sameData(await snapshots.latest(), before);
      await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 2, 1) });
      const reopened = (await context.reopen()).snapshots('a');
      sameData(await reopened.latest(), before);
      sameValue('the content of the snapshot', (await bytesOf(reopened, before)).toString(), 'before');
    });
  }

  it('stops reading snapshot chunks once they exceed the expected size', async (context) => {
    const snapshots = (await context.open()).snapshots('a');
    let chunksPulled = 0;
    let ended = false;
    function* endless(): Generator<Uint8Array> {
      try {
        for (;;) {
          chunksPulled += 1;
          yield Buffer.alloc(10);
        }
      } finally {
        ended = true;
      }
    }
    await rejects(
      snapshots.write(positionAt(3), endless(), { ...contentOfText('x'), size: 95 }),
      SnapshotMismatch,
    );
    sameData([chunksPulled, ended], [10, true]);
  });

  it('still accepts log writes and snapshots after a source of snapshot chunks throws', async (context) => {
    const { snapshots, writer } = await openGroup(context);
    const abandoned = new Error('the leader is gone');
    async function* broken(): AsyncGenerator<Uint8Array> {
      yield Buffer.from('half');
      throw abandoned;
    }
    for (let times = 0; times < 3; times += 1) {
      await rejects(
        snapshots.write(positionAt(3), broken(), contentOfText('half a state')),
        (e) => e === abandoned,
      );
      sameValue('`latest()`', await snapshots.latest(), null);
    }
    await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 2, 1) });
    const meta = await snapshots.write(positionAt(3), [Buffer.from('state')]);
    sameData(await snapshots.latest(), meta);
  });

  it('keeps the oldest snapshot at or above the durable compaction point readable', async (context) => {
    const { snapshots, writer } = await openGroup(context);
    await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 20, 1) });
    const older = await snapshots.write(positionAt(10), [Buffer.from('older')]);
    const newer = await snapshots.write(positionAt(20), [Buffer.from('newer')]);
    sameValue('the content of the snapshot', (await bytesOf(snapshots, older)).toString(), 'older');
    await writer.write({ floor: positionAt(10) });
    sameValue('the content of the snapshot', (await bytesOf(snapshots, older)).toString(), 'older');
    const reopened = await context.reopen();
    sameData(await reopened.snapshots('a').latest(), newer);
    sameValue(
      'the content of the snapshot',
      (await bytesOf(reopened.snapshots('a'), older)).toString(),
      'older',
    );

    await new Writer(await reopened.openLog('a')).write({ floor: positionAt(11) });
    await eventually(() => rejects(bytesOf(reopened.snapshots('a'), older), SnapshotMismatch));
    sameValue(
      'the content of the snapshot',
      (await bytesOf(reopened.snapshots('a'), newer)).toString(),
      'newer',
    );
    // Check that the storage still accepts writes: a read that rejects with SnapshotMismatch must not make it
    // unusable.
    await reopened.snapshots('a').write(positionAt(21), [Buffer.from('newest')]);
  });

  it('retains only the oldest, the newest and the most recently read of many snapshots', async (context) => {
    const { snapshots, writer } = await openGroup(context);
    await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 20, 1) });
    const written: SnapshotMeta[] = [];
    const kept = async (): Promise<number[]> => {
      const indexes: number[] = [];
      for (const meta of written) {
        const found = await bytesOf(snapshots, meta).catch((error: unknown) => error);
        if (types.isUint8Array(found)) indexes.push(meta.index);
        else
          ok(found instanceof SnapshotMismatch, `the read of a deleted snapshot has rejected with ${found}`);
      }
      return indexes;
    };
    const write = async (index: number): Promise<SnapshotMeta> => {
      const meta = await snapshots.write(positionAt(index), [Buffer.from(`state at ${index}`)]);
      written.push(meta);
      return meta;
    };
    for (const index of [2, 4, 6, 8]) await write(index);
    sameData(await kept(), [2, 8]);
    const transferred = await write(10);
    await snapshots.read(transferred, { offset: 0, length: 5 });
    for (const index of [12, 14, 16]) {
      await write(index);
      sameValue(
        'the content of the snapshot',
        (await bytesOf(snapshots, transferred)).toString(),
        'state at 10',
      );
    }
    await writer.write({ floor: positionAt(3) });
    await eventually(async () => sameData(await kept(), [10, 16]));
    await writer.write({ floor: positionAt(11) });
    await eventually(async () => sameData(await kept(), [16]));
    sameData((await (await context.reopen()).snapshots('a').latest())?.index, 16);
  });

  it('rejects reads of a snapshot that was replaced by another with the same index and term', async (context) => {
    const snapshots = (await context.open()).snapshots('a');
    const local = await snapshots.write(positionAt(10), [Buffer.from('own')]);
    const received = await snapshots.write(
      positionAt(10),
      [Buffer.from('received')],
      contentOfText('received'),
    );
    await rejects(snapshots.read(local, { offset: 0, length: 3 }), SnapshotMismatch);
    sameValue('the content of the snapshot', (await bytesOf(snapshots, received)).toString(), 'received');
    const reopened = (await context.reopen()).snapshots('a');
    await rejects(reopened.read(local, { offset: 0, length: 3 }), SnapshotMismatch);
    sameData(await reopened.latest(), received);
  });

  for (const [what, index, term] of [
    ['lies beyond the end of the log', 9, 2],
    ['has a different term than the entry at its index', 2, 2],
    ['lies at the end of the log', 3, 1],
  ] as const) {
    it(`recovers a snapshot that ${what}, and can compact up to it`, async (context) => {
      const instance = await context.open();
      const writer = new Writer(await instance.openLog('a'));
      await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 3, 1) });
      const meta = await instance.snapshots('a').write(positionAt(index, term), [Buffer.from('state')]);

      const reopened = await context.reopen();
      sameData(await reopened.snapshots('a').latest(), meta);
      const next = new Writer(await reopened.openLog('a'));
      sameValue('`recovered.lastIndex`', next.log.recovered.lastIndex, 3);
      // The write includes a hard state, because the snapshot's term may be higher than the durable term.
      await next.write({ ...hardStateWithTerm(2), floor: positionAt(index, term) });
      await next.write({ entries: commands(index + 1, index + 1, 2) });
      const third = await context.reopen();
      sameData(await third.snapshots('a').latest(), meta);
      const { recovered } = await third.openLog('a');
      sameData([recovered.floor.index, recovered.lastIndex], [index, index + 1]);
    });
  }
}

const TRIES = 10_000;

/**
 * Retries `check` until it passes, because a storage may delete compacted data some time after the compaction
 * point is durable. No sleep is needed: each attempt awaits a read of the storage, which lets that deletion
 * make progress.
 */
async function eventually(check: () => Promise<void>): Promise<void> {
  for (let tries = 1; ; tries += 1) {
    try {
      await check();
      return;
    } catch (error) {
      if (tries === TRIES) throw error;
    }
  }
}
