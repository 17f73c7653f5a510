import type { StorageIdentity, StorageInstance } from '../../../../src/storage/contract.ts';
import type { Storage } from '../../../../src/storage/index.ts';
import { configurationOf } from '../../../support/entries.ts';

const configuration = configurationOf([]);

/**
 * Fills a storage with votes, entries in several segments, a compaction point, a snapshot and a cluster id.
 */
export async function fill(storage: Storage, groups: readonly string[]): Promise<StorageIdentity> {
  const instance = await storage.open({ id: 'n1' });
  await instance.adoptCluster('00000000000000aa');
  for (const group of groups) {
    const log = await instance.openLog(group);
    const votedFor = { id: 'n2', incarnation: '0123456789abcdef' };
    const writeId = { boot: 1, sequence: 1 };
    await log.write({ writeId, hardState: { term: 5, votedFor }, entries: [] });
    for (let index = 1; index <= 3; index += 1) {
      const payload = Buffer.alloc(1500, index);
      await log.write({ writeId, entries: [{ kind: 'command', index, term: 5, payload }] });
    }
    await instance.snapshots(group).write({ index: 2, term: 5, configuration }, [Buffer.from('state')]);
    await log.write({ writeId, entries: [], floor: { index: 1, term: 5, configuration } });
  }
  await instance.close();
  return instance.identity;
}

/** Whether the groups have no term, vote, entries or snapshot. */
export async function areEmpty(instance: StorageInstance, groups: readonly string[]): Promise<boolean> {
  for (const group of groups) {
    const { recovered } = await instance.openLog(group);
    const { hardState, floor, lastIndex } = recovered;
    const found = [hardState.term, hardState.votedFor, floor.index, lastIndex];
    if (JSON.stringify(found) !== '[0,null,0,0]') return false;
    if ((await instance.snapshots(group).latest()) !== null) return false;
  }
  return true;
}
