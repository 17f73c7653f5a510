import { ChunkReader } from '../../common/chunk-reader.ts';
import { State } from '../../coordination/machine/state.ts';
import { LOCK_STREAM } from '../../coordination/protocol.ts';
import { readSnapshotHead } from '../../node/snapshots/snapshot-head.ts';
import type { Entry } from '../../raft/log/entry.ts';
import {
  configurationOf,
  type InitialSnapshot,
  type InitialState,
} from '../../storage/offline/new-cluster.ts';
import { parseTimeRecord } from '../../storage/time-record.ts';

/** The first frame of a coordination snapshot holds only counters and settings. */
const FIRST_FRAME_BYTES_MAX = 4096;

/**
 * Returns whether a group's state machine is that of `kontiki/coordination`. A replay would not show it, because that
 * state machine only refuses the commands of another.
 */
export async function holdsCoordination({ snapshot, entries }: InitialState): Promise<boolean> {
  if (snapshot !== null) return loadsFirstFrame(snapshot).catch(() => false);
  for await (const batch of entries({ clusterId: '', configuration: configurationOf([], null) }))
    if (batch.some(declaresLocks)) return true;
  return false;
}

async function loadsFirstFrame({ chunks, meta }: InitialSnapshot): Promise<boolean> {
  const reader = new ChunkReader(chunks());
  await readSnapshotHead(reader, meta.size);
  async function* firstFrame(): AsyncGenerator<Uint8Array> {
    const length = await reader.take(4);
    if (length === null || length.readUInt32BE() > FIRST_FRAME_BYTES_MAX) return;
    const frame = await reader.take(length.readUInt32BE());
    if (frame !== null) yield* [length, frame];
  }
  await new State({ historyEvents: 1, historyBytes: 1 }).load(firstFrame());
  return true;
}

/** The first time record of each term lists the state machine's streams of events. */
function declaresLocks(entry: Entry): boolean {
  const record = entry.kind === 'session' ? parseTimeRecord(entry.payload) : null;
  return record?.settings?.streams.some(([name]) => name === LOCK_STREAM) ?? false;
}
