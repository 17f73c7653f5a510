import { match, ok, rejects, throws } from 'node:assert/strict';
import { emptyConfiguration } from '../../raft/membership/configuration.ts';
import { StorageFailed, StorageRefused } from '../errors.ts';
import { sameData, sameValue } from './assertions.ts';
import type { InPlace } from './case-context.ts';
import { commands, contentOf, emptyLog, hardStateWithTerm, sameEntries, Writer } from './requests.ts';

const isRefused = (reason: string) => (error: unknown) =>
  error instanceof StorageRefused && error.reason === reason;

/**
 * Conformance cases for opening and closing a storage: its identity, its boot number (a count of how often it
 * was opened), and which attempts to open it are refused.
 */
export function openingCases(it: InPlace): void {
  it('keeps the same incarnation id across reopenings, and increments the boot number on every open', async (context) => {
    const first = { ...(await context.open()).identity };
    match(first.incarnation, /^[0-9a-f]{16}$/);
    sameData([first.id, first.boot, first.clusterId], ['n1', 1, null]);
    sameData((await context.reopen()).identity, { ...first, boot: 2 });
    sameData((await context.reopen()).identity, { ...first, boot: 3 });
  });

  it('persists the adopted cluster id and refuses to adopt a different one', async (context) => {
    const instance = await context.open();
    await instance.adoptCluster('00000000000000aa');
    sameValue('`identity.clusterId`', instance.identity.clusterId, '00000000000000aa');
    await instance.adoptCluster('00000000000000aa');
    await rejects(instance.adoptCluster('00000000000000bb'));
    sameValue('`identity.clusterId`', (await context.reopen()).identity.clusterId, '00000000000000aa');
  });

  it('refuses another replica, another cluster and a second concurrent open', async (context) => {
    const instance = await context.open();
    await rejects(context.storage().open({ id: 'n1' }), isRefused('in-use'));
    await instance.adoptCluster('00000000000000aa');
    await instance.close();
    await rejects(context.storage().open({ id: 'n2' }), isRefused('other-replica'));
    const otherCluster = context.storage().open({ id: 'n1', clusterId: '00000000000000bb' });
    await rejects(otherCluster, isRefused('other-cluster'));
    const same = await context.storage().open({ id: 'n1', clusterId: '00000000000000aa' });
    await same.close();
  });

  it('stays locked by the current instance when an earlier instance is closed a second time', async (context) => {
    const first = await context.open();
    await first.close();
    const second = await context.open();
    await first.close();
    await rejects(context.storage().open({ id: 'n1' }), isRefused('in-use'));
    const writer = new Writer(await second.openLog('a'));
    await writer.write(hardStateWithTerm(1));
  });

  it('refuses invalid replica ids and group names', async (context) => {
    for (const name of ['', 'a/b', '../a', 'ä', 'x'.repeat(65)]) {
      await rejects(context.storage().open({ id: name }), isRefused('wrong-options'));
    }
    const instance = await context.open();
    for (const name of ['', 'a/b', '../a', 'ä', 'x'.repeat(65)]) {
      await rejects(instance.openLog(name), isRefused('wrong-options'));
      throws(() => instance.snapshots(name), isRefused('wrong-options'));
    }
  });

  it('opens a new log as empty', async (context) => {
    const instance = await context.open();
    const { recovered } = await instance.openLog('a');
    sameData(recovered, emptyLog);
  });

  it('reopens a closed log under a higher boot number, if it implements `closeLog`', async (context) => {
    const instance = await context.open();
    if (instance.closeLog === undefined) return;
    const writer = new Writer(await instance.openLog('a'));
    const writes = [writer.write(hardStateWithTerm(1)), writer.write({ entries: commands(1, 3, 1) })];
    const other = new Writer(await instance.openLog('b'));
    await other.write(hardStateWithTerm(1));
    await instance.closeLog('a');
    await Promise.all(writes);

    const { recovered } = await instance.openLog('a');
    const { boot } = instance.identity;
    ok(boot > 1, '`identity.boot` has not grown since the log was closed');
    sameData([recovered.hardState.term, recovered.lastIndex], [1, 3]);
    sameData(recovered.runs, [{ term: 1, firstIndex: 1 }]);
    await other.write({ entries: commands(1, 1, 1) });
    ok(
      (await context.reopen()).identity.boot > boot,
      'the next `open` has not raised `identity.boot` further',
    );
  });

  it('deletes one log and keeps the others, if it implements `deleteLog`', async (context) => {
    const instance = await context.open({ isShared: true });
    if (instance.deleteLog === undefined) return;
    for (const group of ['a', 'b']) {
      const writer = new Writer(await instance.openLog(group));
      await writer.write(hardStateWithTerm(1));
      await writer.write({ entries: commands(1, 3, 1) });
      await instance.snapshots(group).write({ index: 1, term: 1, configuration: emptyConfiguration }, []);
    }
    const erased = new Set<string>();
    await instance.openLog('unwritten');
    for (const group of ['a', 'unwritten']) await instance.deleteLog(group, () => erased.add(group));
    ok(erased.has('unwritten'), 'a log that was never written must be erased at once');
    sameData((await instance.openLog('unwritten')).recovered, emptyLog);

    await instance.close();
    const reopened = await context.open({ isShared: true });
    if (!erased.has('a'))
      ok(reopened.groups?.includes('a') ?? true, '`groups` lacks a log that is not erased yet');
    else ok(!reopened.groups?.includes('a'), '`groups` has a log that was reported as erased');
    sameValue('`latest()`', await reopened.snapshots('a').latest(), null);
    sameValue('the index of `latest()`', (await reopened.snapshots('b').latest())?.index, 1);
    sameEntries(await contentOf(await reopened.openLog('b'), 3), commands(1, 3, 1));
  });

  it('keeps acknowledged writes when closed with writes pending, and rejects writes afterwards', async (context) => {
    const instance = await context.open();
    const writer = new Writer(await instance.openLog('a'));
    const written: number[] = [];
    const writes = [writer.write(hardStateWithTerm(1))];
    for (let index = 1; index <= 20; index += 1) {
      const write = writer.write({ entries: commands(index, index, 1) });
      writes.push(write.then(() => void written.push(index)));
    }
    const closed = Promise.all([instance.close(), instance.close()]);
    await Promise.allSettled(writes);
    await closed;
    await rejects(writer.write({ entries: [] }), StorageFailed);
    const log = await (await context.reopen()).openLog('a');
    const { lastIndex } = log.recovered;
    const acknowledged = written.at(-1) ?? 0;
    ok(
      lastIndex >= acknowledged,
      `the reopened log ends at index ${lastIndex}, but entries up to ${acknowledged} were acknowledged`,
    );
    sameEntries(await contentOf(log, lastIndex), commands(1, lastIndex, 1));
  });
}
