import { emptyConfiguration } from '../raft/membership/configuration.ts';
import type { LogRecord } from '../storage/log-records.ts';
import type { SharedInstance } from './shared-instance.ts';

/**
 * Frees the space of a log that is no longer needed, by replacing all its contents with an empty snapshot.
 * This uses only operations that every storage has. If it is interrupted, it starts over the next time the
 * storage is opened.
 */
export async function clearLog(
  { storage, registry, opened }: SharedInstance,
  record: LogRecord,
): Promise<void> {
  const { log: name } = record;
  // This storage cannot close a single log, so one that was already opened in this instance cannot be opened
  // again.
  if (storage.closeLog === undefined && opened.has(name)) return;
  const snapshots = storage.snapshots(name);
  const snapshot = await snapshots.latest();
  opened.add(name);
  const log = await storage.openLog(name, { snapshot });
  const { hardState, floor, lastIndex, damage } = log.recovered;
  // A log whose term is still 0 has no entries to clear.
  if (hardState.term > 0) {
    const ends = [lastIndex, floor.index, damage?.end?.index ?? 0, snapshot?.index ?? 0];
    const at = { index: Math.max(...ends) + 1, term: hardState.term, configuration: emptyConfiguration };
    await snapshots.write(at, []);
    const { boot } = storage.identity;
    const missing = { term: hardState.term, index: null };
    await log.write({
      writeId: { boot, sequence: 1 },
      // A damaged log may be overwritten only if the hard state durably records that entries are missing.
      ...(damage === null ? {} : { hardState: { ...hardState, missing } }),
      entries: [],
      floor: at,
    });
  }
  await storage.closeLog?.(name);
  await registry.append([{ ...record, use: 'cleared' }]);
}
