import { deepStrictEqual, match, rejects, strictEqual, throws } from 'node:assert/strict';
import { StorageFailed, StorageRefused } from '../errors.ts';
import type { InPlace } from './place.ts';
import { commands, contentOf, sameEntries, termOf, Writer } from './requests.ts';

const isRefused = (reason: string) => (error: unknown) =>
  error instanceof StorageRefused && error.reason === reason;

/** Conformance cases for opening and closing: identity, boot numbers, and which callers are refused. */
export function openingFacts(inPlace: InPlace): void {
  inPlace('creates its incarnation once, and increments the boot number on every open', async (place) => {
    const first = (await place.open()).identity;
    match(first.incarnation, /^[0-9a-f]{16}$/);
    deepStrictEqual([first.id, first.boot, first.clusterId], ['n1', 1, null]);
    deepStrictEqual((await place.reopen()).identity, { ...first, boot: 2 });
    deepStrictEqual((await place.reopen()).identity, { ...first, boot: 3 });
  });

  inPlace('persists the adopted cluster id and refuses to adopt a different one', async (place) => {
    const instance = await place.open();
    await instance.adoptCluster('00000000000000aa');
    strictEqual(instance.identity.clusterId, '00000000000000aa');
    await instance.adoptCluster('00000000000000aa');
    await rejects(instance.adoptCluster('00000000000000bb'));
    strictEqual((await place.reopen()).identity.clusterId, '00000000000000aa');
  });

  inPlace('refuses another replica, another cluster and a second concurrent open', async (place) => {
    const instance = await place.open();
    await rejects(place.storage().open({ id: 'n1' }), isRefused('in-use'));
    await instance.adoptCluster('00000000000000aa');
    await instance.close();
    await rejects(place.storage().open({ id: 'n2' }), isRefused('other-replica'));
    const elsewhere = place.storage().open({ id: 'n1', clusterId: '00000000000000bb' });
    await rejects(elsewhere, isRefused('other-cluster'));
    const same = await place.storage().open({ id: 'n1', clusterId: '00000000000000aa' });
    await same.close();
  });

  inPlace(
    'stays locked by the current instance when an earlier instance is closed a second time',
    async (place) => {
      const first = await place.open();
      await first.close();
      const second = await place.open();
      await first.close();
      await rejects(place.storage().open({ id: 'n1' }), isRefused('in-use'));
      const writer = new Writer(await second.openLog('a'));
      await writer.write(termOf(1));
    },
  );

  inPlace('refuses invalid replica ids and group names', async (place) => {
    for (const name of ['', 'a/b', '../a', 'ä', 'x'.repeat(65)]) {
      await rejects(place.storage().open({ id: name }), isRefused('wrong-options'));
    }
    const instance = await place.open();
    for (const name of ['', 'a/b', '../a', 'ä', 'x'.repeat(65)]) {
      await rejects(instance.openLog(name), isRefused('wrong-options'));
      throws(() => instance.snapshots(name), isRefused('wrong-options'));
    }
  });

  inPlace('opens a new log as empty, and refuses to open the same log twice', async (place) => {
    const instance = await place.open();
    const { recovered } = await instance.openLog('a');
    deepStrictEqual(recovered, {
      hardState: { term: 0, votedFor: null },
      floor: { index: 0, term: 0, configuration: null },
      lastIndex: 0,
      runs: [],
      configurations: [],
      damage: null,
    });
    await rejects(instance.openLog('a'));
  });

  inPlace('reopens a closed log under a higher boot number, if it implements `closeLog`', async (place) => {
    const instance = await place.open();
    if (instance.closeLog === undefined) return;
    const writer = new Writer(await instance.openLog('a'));
    const writes = [writer.write(termOf(1)), writer.write({ entries: commands(1, 3, 1) })];
    const other = new Writer(await instance.openLog('b'));
    await other.write(termOf(1));
    await instance.closeLog('a');
    await Promise.all(writes);

    const { recovered } = await instance.openLog('a');
    strictEqual(instance.identity.boot, 2);
    deepStrictEqual([recovered.hardState.term, recovered.lastIndex], [1, 3]);
    deepStrictEqual(recovered.runs, [{ term: 1, firstIndex: 1 }]);
    await other.write({ entries: commands(1, 1, 1) });
    await rejects(instance.openLog('a'));
    strictEqual((await place.reopen()).identity.boot, 3);
  });

  inPlace(
    'keeps acknowledged writes when closed with writes pending, and rejects writes afterwards',
    async (place) => {
      const instance = await place.open();
      const writer = new Writer(await instance.openLog('a'));
      const written: number[] = [];
      const writes = [writer.write(termOf(1))];
      for (let index = 1; index <= 20; index += 1) {
        const write = writer.write({ entries: commands(index, index, 1) });
        writes.push(write.then(() => void written.push(index)));
      }
      const closed = Promise.all([instance.close(), instance.close()]);
      await Promise.allSettled(writes);
      await closed;
      await rejects(writer.write({ entries: [] }), StorageFailed);
      const log = await (await place.reopen()).openLog('a');
      const { lastIndex } = log.recovered;
      const told = written.at(-1) ?? 0;
      strictEqual(lastIndex >= told, true, `${lastIndex} entries, ${told} acknowledged`);
      sameEntries(await contentOf(log, lastIndex), commands(1, lastIndex, 1));
    },
  );
}
