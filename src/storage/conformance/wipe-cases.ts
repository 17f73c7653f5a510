import { match, notStrictEqual, rejects } from 'node:assert/strict';
import type { StorageIdentity } from '../contract.ts';
import { StorageRefused } from '../errors.ts';
import { sameData, sameValue } from './assertions.ts';
import type { InPlace, Place } from './case-context.ts';
import {
  bytesOf,
  commands,
  contentOf,
  emptyLog,
  hardStateWithTerm,
  positionAt,
  sameEntries,
  Writer,
} from './requests.ts';

const groups = ['a', 'b', '.'];

/** Adopts a cluster id, and writes a log, a compaction point and a snapshot for each of several groups. */
async function fill(context: Place): Promise<StorageIdentity> {
  const instance = await context.open();
  await instance.adoptCluster('00000000000000aa');
  for (const group of groups) {
    const writer = new Writer(await instance.openLog(group));
    await writer.write({ ...hardStateWithTerm(2), entries: commands(1, 6, 2) });
    await instance.snapshots(group).write(positionAt(4, 2), [Buffer.from('state')]);
    await writer.write({ floor: positionAt(3, 2) });
  }
  return instance.identity;
}

/**
 * Conformance cases for the `forget` option of `open`, which wipes a storage only if it has the given
 * incarnation (the id that a storage gets when it is created).
 */
export function wipeCases(it: InPlace): void {
  it('lists every group that has data, if it implements `groups`', async (context) => {
    await fill(context);
    const listed = (await context.reopen()).groups;
    if (listed !== undefined) sameData(listed.toSorted(), groups.toSorted());
  });

  it('is wiped and gets a new incarnation when `forget` names its incarnation', async (context) => {
    const old = await fill(context);
    const instance = await context.reopen({ forget: old.incarnation });
    const { identity } = instance;
    match(identity.incarnation, /^[0-9a-f]{16}$/);
    notStrictEqual(identity.incarnation, old.incarnation);
    sameData([identity.id, identity.boot, identity.clusterId], ['n1', 1, null]);
    for (const group of groups) {
      const writer = new Writer(await instance.openLog(group));
      sameData(writer.log.recovered, emptyLog);
      sameValue('`latest()`', await instance.snapshots(group).latest(), null);
      await writer.write({ ...hardStateWithTerm(1), entries: commands(1, 2, 1) });
      await instance.snapshots(group).write(positionAt(1), [Buffer.from('new')]);
    }
    await instance.adoptCluster('00000000000000bb');

    // `forget` wipes a storage only if it has the given id (incarnation), so the old id must now do nothing.
    const reopened = await context.reopen({ forget: old.incarnation });
    sameData(reopened.identity, { ...identity, boot: 2, clusterId: '00000000000000bb' });
    for (const group of groups) {
      const log = await reopened.openLog(group);
      sameEntries(await contentOf(log, log.recovered.lastIndex), commands(1, 2, 1));
      const meta = await reopened.snapshots(group).latest();
      sameValue(
        'the content of the snapshot',
        meta === null ? '' : (await bytesOf(reopened.snapshots(group), meta)).toString(),
        'new',
      );
    }
  });

  it('keeps its data when `forget` names a different incarnation', async (context) => {
    const old = await fill(context);
    const instance = await context.reopen({ forget: '0000000000000000' });
    sameData(instance.identity, { ...old, boot: 2 });
    const log = await instance.openLog('a');
    sameEntries(await contentOf(log, log.recovered.lastIndex), commands(4, 6, 2));
  });

  it('accepts `forget` before it exists and before it holds any data', async (context) => {
    const first = (await context.open({ forget: '0000000000000000' })).identity;
    sameData([first.boot, first.clusterId], [1, null]);
    const second = (await context.reopen({ forget: first.incarnation })).identity;
    notStrictEqual(second.incarnation, first.incarnation);
    sameData([second.boot, second.clusterId], [1, null]);
    sameData((await context.reopen()).identity, { ...second, boot: 2 });
  });

  it('refuses to open for another replica or cluster, and is not wiped by their `forget`', async (context) => {
    const old = await fill(context);
    await (await context.reopen()).close();
    const forget = old.incarnation;
    const isRefused = (error: unknown): boolean => error instanceof StorageRefused;
    await rejects(context.storage().open({ id: 'n2', forget }), isRefused);
    await rejects(context.storage().open({ id: 'n1', forget, clusterId: '00000000000000bb' }), isRefused);
    sameData((await context.open()).identity, { ...old, boot: 3 });
  });
}
