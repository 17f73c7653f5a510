import { ok, rejects } from 'node:assert/strict';
import type { Entry } from '../../raft/log/entry.ts';
import { entryBytes } from '../../raft/log/entry-size.ts';
import { EntriesGone, StorageFailed } from '../errors.ts';
import { sameData, sameValue } from './assertions.ts';
import type { InPlace } from './case-context.ts';
import {
  command,
  commands,
  configuration,
  contentOf,
  hardStateWithTerm,
  positionAt,
  sameEntries,
  Writer,
} from './requests.ts';

/** Conformance cases for the log: written data reads back unchanged, before and after reopening. */
export function logCases(it: InPlace): void {
  it('reads back every kind of entry', async (context) => {
    const entries: Entry[] = [
      { kind: 'configuration', index: 1, term: 1, clusterId: '00000000000000aa', configuration },
      { kind: 'noop', index: 2, term: 1 },
      command(3, 1, new Uint8Array(0)),
      command(
        4,
        2,
        Uint8Array.from({ length: 256 }, (_, i) => i),
      ),
      command(5, 2, new Uint8Array(1024 * 1024).fill(7)),
      { kind: 'configuration', index: 6, term: 4, clusterId: '00000000000000aa', configuration },
      { kind: 'session', index: 7, term: 4, payload: Uint8Array.from([0, 255, 7]) },
    ];
    const log = await (await context.open()).openLog('a');
    await new Writer(log).write({ ...hardStateWithTerm(4), entries });
    sameEntries(await contentOf(log, 7), entries);

    const reopened = await (await context.reopen()).openLog('a');
    sameEntries(await contentOf(reopened, 7), entries);
    sameValue('`recovered.lastIndex`', reopened.recovered.lastIndex, 7);
    sameData(reopened.recovered.runs, [
      { term: 1, firstIndex: 1 },
      { term: 2, firstIndex: 4 },
      { term: 4, firstIndex: 6 },
    ]);
    sameData(reopened.recovered.configurations, [entries[0], entries[5]]);
  });

  it('persists term and vote, written alone or together with entries', async (context) => {
    const writer = new Writer(await (await context.open()).openLog('a'));
    const votedFor = { id: 'n2', incarnation: '0123456789abcdef' };
    await writer.write({ hardState: { term: 3, votedFor } });
    const second = new Writer(await (await context.reopen()).openLog('a'));
    sameData(second.log.recovered.hardState, { term: 3, votedFor });
    sameValue('`recovered.lastIndex`', second.log.recovered.lastIndex, 0);
    await second.write({ hardState: { term: 7, votedFor: null }, entries: commands(1, 2, 7) });
    const third = await (await context.reopen()).openLog('a');
    sameData(third.recovered.hardState, { term: 7, votedFor: null });
    sameEntries(await contentOf(third, 2), commands(1, 2, 7));
  });

  it("persists the hard state's record of lost entries (`missing`) until a hard state without it is written", async (context) => {
    const states = [
      { term: 3, votedFor: null, missing: { term: 3, index: 17 } },
      { term: 4, votedFor: null, missing: { term: 4, index: null } },
      { term: 4, votedFor: null },
    ];
    for (const hardState of states) {
      const writer = new Writer(await (await context.reopen()).openLog('a'));
      await writer.write({ hardState });
      await writer.write({ entries: [command(writer.log.recovered.lastIndex + 1, hardState.term)] });
      for (let opening = 0; opening < 2; opening += 1) {
        const { recovered } = await (await context.reopen()).openLog('a');
        sameData(recovered.hardState, hardState);
        sameValue('`recovered.damage`', recovered.damage, null);
      }
    }
  });

  it('returns the terms of durable entries and of the compaction point from `termAt`, and null otherwise', async (context) => {
    const writer = new Writer(await (await context.open()).openLog('a'));
    sameValue('`termAt(0)` of an empty log', writer.log.termAt(0), 0);
    await writer.write({ ...hardStateWithTerm(5), entries: [...commands(1, 4, 1), ...commands(5, 7, 3)] });
    await writer.write({ floor: positionAt(2) });
    await writer.write({ cutFrom: 7, entries: commands(7, 8, 5) });
    const terms = [null, 1, 1, 1, 3, 3, 5, 5, null];
    const termsOf = (log: Writer['log']) => terms.map((_, i) => log.termAt(i + 1));
    sameData(termsOf(writer.log), terms);
    sameData(termsOf(await (await context.reopen()).openLog('a')), terms);
  });

  it('ignores `repair` while no entry is missing', async (context) => {
    const writer = new Writer(await (await context.open()).openLog('a'));
    sameValue('the result of `repair`', await writer.log.repair(commands(1, 2, 1)), null);
    await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 3, 1) });
    for (const entries of [commands(2, 3, 1), commands(3, 3, 9), commands(4, 5, 1)]) {
      sameValue('the result of `repair`', await writer.log.repair(entries), null);
    }
    await writer.write({ entries: commands(4, 4, 1) });
    const reopened = new Writer(await (await context.reopen()).openLog('a'));
    sameValue('the result of `repair`', await reopened.log.repair(commands(2, 3, 1)), null);
    sameEntries(await contentOf(reopened.log, 4), commands(1, 4, 1));
  });

  it('truncates the log, with or without appending replacement entries', async (context) => {
    const writer = new Writer(await (await context.open()).openLog('a'));
    const expectContent = async (to: number, expected: readonly Entry[]): Promise<void> => {
      sameEntries(await contentOf(writer.log, to), expected);
    };
    await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 9, 1) });
    await writer.write({ cutFrom: 8 });
    await expectContent(7, commands(1, 7, 1));
    await writer.write({ ...hardStateWithTerm(2), cutFrom: 4, entries: commands(4, 5, 2) });
    await expectContent(5, [...commands(1, 3, 1), ...commands(4, 5, 2)]);
    await rejects(writer.log.read({ from: 6, to: 6, bytesMax: 100 }), EntriesGone);
    await writer.write({ ...hardStateWithTerm(3), cutFrom: 1, entries: commands(1, 1, 3) });

    const reopened = new Writer(await (await context.reopen()).openLog('a'));
    sameEntries(await contentOf(reopened.log, 1), commands(1, 1, 3));
    await reopened.write({ cutFrom: 1 });
    const empty = (await (await context.reopen()).openLog('a')).recovered;
    sameData([empty.lastIndex, empty.runs], [0, []]);
  });

  it('resolves writes in call order while many appends and truncations are in flight', async (context) => {
    const writer = new Writer(await (await context.open()).openLog('a'));
    const order: number[] = [];
    const writes: Promise<void>[] = [];
    const write = (change: Parameters<Writer['write']>[0]): void => {
      const number = writes.length;
      writes.push(writer.write(change).then(() => void order.push(number)));
    };
    write(hardStateWithTerm(1));
    for (let index = 1; index <= 30; index += 1) write({ entries: commands(index, index, 1) });
    write({ ...hardStateWithTerm(2), cutFrom: 11, entries: commands(11, 12, 2) });
    write({ entries: commands(13, 13, 2) });
    write({ cutFrom: 13 });
    write({ ...hardStateWithTerm(3) });
    write({ entries: commands(13, 14, 3) });
    await Promise.all(writes);
    sameData(
      order,
      writes.map((_, i) => i),
    );
    const expected = [...commands(1, 10, 1), ...commands(11, 12, 2), ...commands(13, 14, 3)];
    sameEntries(await contentOf(writer.log, 14), expected);
    sameEntries(await contentOf(await (await context.reopen()).openLog('a'), 14), expected);
  });

  it('reads any range up to a byte limit, and always returns at least one entry', async (context) => {
    const writer = new Writer(await (await context.open()).openLog('a'));
    await writer.write(hardStateWithTerm(1));
    for (let index = 1; index <= 12; index += 3)
      await writer.write({ entries: commands(index, index + 2, 1) });
    for (let from = 1; from <= 12; from += 1) {
      for (let to = from; to <= 12; to += 1) {
        sameEntries(await writer.log.read({ from, to, bytesMax: 1e6 }), commands(from, to, 1));
      }
    }
    const bytesPerEntry = entryBytes(command(1, 1));
    sameEntries(await writer.log.read({ from: 2, to: 9, bytesMax: 3 * bytesPerEntry }), commands(2, 4, 1));
    sameEntries(await writer.log.read({ from: 2, to: 9, bytesMax: 0 }), commands(2, 2, 1));
    await rejects(writer.log.read({ from: 13, to: 13, bytesMax: 100 }), EntriesGone);
    // Check that the storage still accepts writes: a read that rejects with EntriesGone must not make it
    // unusable.
    await writer.write({ entries: commands(13, 13, 1) });
  });

  it('reads durable entries while more are being written', async (context) => {
    const writer = new Writer(await (await context.open()).openLog('a'));
    await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 5, 1) });
    const writes = [6, 7, 8].map((index) => writer.write({ entries: commands(index, index, 1) }));
    sameEntries(await writer.log.read({ from: 1, to: 5, bytesMax: 1e6 }), commands(1, 5, 1));
    await Promise.all(writes);
    sameEntries(await contentOf(writer.log, 8), commands(1, 8, 1));
  });

  it('keeps the logs of different groups separate', async (context) => {
    const groups = ['a', 'b', '.', '..', 'A', 'x'.repeat(64)];
    const instance = await context.open();
    const writers: Writer[] = [];
    for (const group of groups) writers.push(new Writer(await instance.openLog(group)));
    const written = writers.flatMap((writer, i) => [
      writer.write({ ...hardStateWithTerm(i + 1), entries: commands(1, i + 1, i + 1) }),
      writer.write({ entries: commands(i + 2, i + 3, i + 1) }),
    ]);
    await Promise.all(written);
    const reopened = await context.reopen();
    for (const [i, group] of groups.entries()) {
      const log = await reopened.openLog(group);
      sameValue('`recovered.hardState.term`', log.recovered.hardState.term, i + 1);
      sameEntries(await contentOf(log, log.recovered.lastIndex), commands(1, i + 3, i + 1));
    }
  });

  it('rejects an invalid write, and every later write of any group', async (context) => {
    const instance = await context.open();
    const writer = new Writer(await instance.openLog('a'));
    const other = new Writer(await instance.openLog('b'));
    await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 3, 1) });
    await rejects(writer.write({ entries: commands(5, 5, 1) }), StorageFailed);
    await rejects(writer.write({ entries: commands(4, 4, 1) }), StorageFailed);
    await rejects(other.write(hardStateWithTerm(1)), StorageFailed);
    const log = await (await context.reopen()).openLog('a');
    sameEntries(await contentOf(log, log.recovered.lastIndex), commands(1, 3, 1));
  });

  for (const [what, change] of [
    ['leaves a gap in the log', { entries: commands(7, 7, 2) }],
    ['appends at an index that is already taken', { entries: commands(5, 5, 2) }],
    ['truncates beyond the end of the log', { cutFrom: 7 }],
    ['truncates at the compaction point', { cutFrom: 2 }],
    ['appends an entry with a lower term than the previous entry', { entries: commands(6, 6, 1) }],
    ['appends an entry with a higher term than the hard state', { entries: commands(6, 6, 3) }],
    ['lowers the term of the hard state', hardStateWithTerm(1)],
    ['moves the compaction point backwards', { floor: positionAt(1) }],
    ['changes the term of the current compaction point', { floor: positionAt(2, 2) }],
    ['sets a compaction point with a higher term than the hard state', { floor: positionAt(9, 3) }],
  ] as const) {
    it(`fails, and keeps its data, on a write that ${what}`, async (context) => {
      const writer = new Writer(await (await context.open()).openLog('a'));
      await writer.write({ ...hardStateWithTerm(2), entries: [...commands(1, 3, 1), ...commands(4, 5, 2)] });
      await writer.write({ floor: positionAt(2) });
      await rejects(writer.write(change), StorageFailed);
      await rejects(writer.write({ entries: commands(6, 6, 2) }), StorageFailed);

      const reopened = new Writer(await (await context.reopen()).openLog('a'));
      sameData(reopened.log.recovered.hardState, { term: 2, votedFor: null });
      sameData(reopened.log.recovered.floor, positionAt(2));
      const expected = [...commands(3, 3, 1), ...commands(4, 5, 2)];
      sameEntries(await contentOf(reopened.log, reopened.log.recovered.lastIndex), expected);
      await reopened.write({ entries: commands(6, 6, 2) });
    });
  }

  it('counts writes, syncs, blocks and bytes in `stats`', async (context) => {
    const instance = await context.open();
    const writer = new Writer(await instance.openLog('a'));
    const before = { ...instance.stats() };
    const writes = [writer.write(hardStateWithTerm(1)), writer.write({ entries: commands(1, 2, 1) })];
    // On a synchronous medium, a write is durable when its call returns.
    const { pendingWrites } = instance.stats();
    ok(pendingWrites >= 0 && pendingWrites <= 2, `\`pendingWrites\` is ${pendingWrites} after two writes`);
    await Promise.all(writes);
    const after = { ...instance.stats() };
    sameValue('`pendingWrites` once all writes are durable', after.pendingWrites, 0);
    sameValue('the growth of `writes` through two writes', after.writes - before.writes, 2);
    for (const name of ['syncs', 'blocks', 'bytesWritten', 'rawBytes'] as const)
      ok(after[name] > before[name], `\`${name}\` has not grown through a write of entries`);
    sameValue('`syncLatency.count`, which counts `syncs`,', after.syncLatency.count, after.syncs);
    await instance.close();
    sameValue('`writes` after `close`', instance.stats().writes, after.writes);
  });
}
