import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it } from 'vitest';
import type { Disk } from '../../../../src/platform/disk.ts';
import type { Entry } from '../../../../src/raft/log/entry.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';
import type {
  LogFloor,
  LogStorage,
  SnapshotMeta,
  SnapshotStorage,
} from '../../../../src/storage/contract.ts';
import type { Storage } from '../../../../src/storage/index.ts';
import { commandEntry, configurationOf } from '../../../support/entries.ts';
import { type BackendName, crashAtEveryEvent, Machine } from '../machine.ts';

const configuration: Configuration = configurationOf([]);

/** Creates an entry large enough that a few blocks fill a segment. */
const entry = (index: number, term: number): Entry =>
  commandEntry(index, term, Buffer.alloc(1500, `${index} of term ${term}. `));
const stateAt = (index: number): string => `the state after ${index}: ${'.'.repeat(300)}`;
const chunksOf = (index: number): Uint8Array[] => {
  const complete = Buffer.from(stateAt(index));
  return [complete.subarray(0, 100), complete.subarray(100)];
};
const floorAt = (index: number, term: number): LogFloor & { configuration: Configuration } => ({
  index,
  term,
  configuration,
});

/**
 * The operation to crash: a snapshot is stored, the log is compacted up to `floor`, and more entries are
 * appended.
 */
interface Compaction {
  readonly snapshot: { readonly index: number; readonly term: number };
  readonly floor: { readonly index: number; readonly term: number };
  /** The log's last index before the compaction. All those entries have term 1. */
  readonly lastIndex: number;
}

const compactions: [string, Compaction][] = [
  ['within the log', { snapshot: { index: 7, term: 1 }, floor: { index: 5, term: 1 }, lastIndex: 8 }],
  ['at the end of the log', { snapshot: { index: 8, term: 1 }, floor: { index: 8, term: 1 }, lastIndex: 8 }],
  [
    'beyond the end of the log',
    { snapshot: { index: 100, term: 3 }, floor: { index: 100, term: 3 }, lastIndex: 8 },
  ],
  [
    'with a different term than the entry at its index',
    { snapshot: { index: 5, term: 3 }, floor: { index: 5, term: 3 }, lastIndex: 8 },
  ],
];

/** The state that the storage has acknowledged as durable. */
interface Acknowledged {
  snapshotIndex: number;
  floorIndex: number;
  lastIndex: number;
  term: number;
}

class Writer {
  readonly #log: LogStorage;
  #sequence = 0;

  constructor(log: LogStorage) {
    this.#log = log;
  }

  write(request: Partial<Parameters<LogStorage['write']>[0]>): Promise<void> {
    this.#sequence += 1;
    return this.#log.write({ writeId: { boot: 1, sequence: this.#sequence }, entries: [], ...request });
  }
}

/** Writes a log with one entry per block, a snapshot at index 3 and the compaction point at index 2. */
async function prepare(storage: Storage, { lastIndex }: Compaction): Promise<void> {
  const instance = await storage.open({ id: 'n1' });
  const writer = new Writer(await instance.openLog('a'));
  await writer.write({ hardState: { term: 1, votedFor: null } });
  for (let index = 1; index <= lastIndex; index += 1) await writer.write({ entries: [entry(index, 1)] });
  await instance.snapshots('a').write(floorAt(3, 1), chunksOf(3));
  await writer.write({ floor: floorAt(2, 1) });
  await instance.close();
}

/**
 * Runs the compaction with writes queued before and after it, as the Raft core does without awaiting them.
 */
async function compact(
  storage: Storage,
  { snapshot, floor, lastIndex }: Compaction,
  acknowledged: Acknowledged,
): Promise<void> {
  const instance = await storage.open({ id: 'n1' });
  const snapshots = instance.snapshots('a');
  await snapshots.latest();
  const writer = new Writer(await instance.openLog('a'));
  const term = 3;
  await writer.write({ hardState: { term, votedFor: null } });
  acknowledged.term = term;
  await snapshots.write(floorAt(snapshot.index, snapshot.term), chunksOf(snapshot.index));
  acknowledged.snapshotIndex = snapshot.index;
  const isReset = floor.term !== 1 || floor.index > lastIndex;
  const writes: Promise<void>[] = [];
  const write = (request: Parameters<Writer['write']>[0], acknowledge: () => void): void => {
    writes.push(writer.write(request).then(acknowledge));
  };
  let last = lastIndex;
  if (!isReset) {
    last += 1;
    const entries = [entry(last, term)];
    write({ entries }, () => Object.assign(acknowledged, { lastIndex: lastIndex + 1 }));
  } else {
    last = floor.index;
  }
  const end = last;
  write({ floor: floorAt(floor.index, floor.term) }, () =>
    Object.assign(acknowledged, { floorIndex: floor.index, lastIndex: end }),
  );
  for (let index = last + 1; index <= last + 2; index += 1) {
    write({ entries: [entry(index, term)] }, () => Object.assign(acknowledged, { lastIndex: index }));
  }
  await Promise.all(writes);
  await instance.close();
}

const termAt = (index: number, { floor, lastIndex }: Compaction): number =>
  index > lastIndex || (floor.term !== 1 && index > floor.index) ? 3 : 1;

async function check(
  { log, snapshots }: { readonly log: LogStorage; readonly snapshots: SnapshotStorage },
  compaction: Compaction,
  acknowledged: Acknowledged,
): Promise<{ readonly latest: SnapshotMeta; readonly lastIndex: number }> {
  const latest = await snapshots.latest();
  if (latest === null) throw new Error('no snapshot is left');
  const content = await snapshots.read(latest, { offset: 0, length: latest.size });
  if (Buffer.from(content).toString() !== stateAt(latest.index))
    throw new Error('the snapshot content is wrong');
  const { floor, lastIndex, hardState } = log.recovered;
  const isNew = floor.index === compaction.floor.index && floor.term === compaction.floor.term;
  if (!isNew && floor.index !== 2)
    throw new Error(`unexpected compaction point ${floor.index} of term ${floor.term}`);
  if (floor.index < acknowledged.floorIndex)
    throw new Error(
      `compaction point ${acknowledged.floorIndex} was acknowledged, but ${floor.index} was found`,
    );
  if (latest.index < acknowledged.snapshotIndex)
    throw new Error(`snapshot ${acknowledged.snapshotIndex} was acknowledged, but is missing`);
  if (latest.index < floor.index)
    throw new Error(`the compaction point is ${floor.index}, but the snapshot is at ${latest.index}`);
  if (hardState.term < acknowledged.term)
    throw new Error(`found term ${hardState.term}, but ${acknowledged.term} was acknowledged`);
  // A compaction point that replaces the log discards acknowledged entries, even if it was not acknowledged
  // itself.
  const isReset = isNew && (floor.term !== 1 || floor.index > compaction.lastIndex);
  const minLastIndex =
    isReset && acknowledged.floorIndex < floor.index ? floor.index : acknowledged.lastIndex;
  if (lastIndex < minLastIndex)
    throw new Error(`entry ${minLastIndex} was acknowledged, but the last index is ${lastIndex}`);
  const found =
    lastIndex === floor.index ? [] : await log.read({ from: floor.index + 1, to: lastIndex, bytesMax: 1e9 });
  const expected = Array.from({ length: lastIndex - floor.index }, (_, i) => {
    const index = floor.index + 1 + i;
    return entry(index, isNew ? termAt(index, compaction) : index > compaction.lastIndex ? 3 : 1);
  });
  if (!isDeepStrictEqual(found, expected)) {
    throw new Error(
      `unexpected entries ${found.map(({ index, term }) => `${index}:${term}`)} after compaction point ${floor.index}`,
    );
  }
  return { latest, lastIndex };
}

async function open(storage: Storage, compaction: Compaction, acknowledged: Acknowledged): Promise<void> {
  const instance = await storage.open({ id: 'n1' });
  const log = await instance.openLog('a');
  await check({ log, snapshots: instance.snapshots('a') }, compaction, acknowledged);
}

/** Continues as the Raft core does after opening: a log that conflicts with the snapshot is reset to it. */
async function resume(storage: Storage, compaction: Compaction, acknowledged: Acknowledged): Promise<void> {
  const instance = await storage.open({ id: 'n1' });
  const log = await instance.openLog('a');
  const snapshots = instance.snapshots('a');
  const { latest, lastIndex } = await check({ log, snapshots }, compaction, acknowledged);
  const { index, term } = latest;
  const { floor, hardState } = log.recovered;
  const writer = new Writer(log);
  let last = lastIndex;
  const known =
    index === floor.index
      ? floor.term
      : index > lastIndex
        ? null
        : (await log.read({ from: index, to: index, bytesMax: 1 }))[0]?.term;
  if (index > floor.index) {
    if (known !== term) last = index;
    await writer.write({
      floor: floorAt(index, term),
      hardState: { term: Math.max(hardState.term, term), votedFor: null },
    });
  }
  await writer.write({ hardState: { term: 4, votedFor: null }, entries: [entry(last + 1, 4)] });
  expect((await log.read({ from: last + 1, to: last + 1, bytesMax: 1 }))[0]).toEqual(entry(last + 1, 4));
  expect(await snapshots.latest()).toEqual(latest);
  acknowledged.lastIndex = last + 1;
  // The storage is not closed: the acknowledged writes must be durable without that.
}

async function checkLast(storage: Storage, acknowledged: Acknowledged): Promise<void> {
  const instance = await storage.open({ id: 'n1' });
  const log = await instance.openLog('a');
  expect(log.recovered.lastIndex).toBe(acknowledged.lastIndex);
  expect(
    (await log.read({ from: acknowledged.lastIndex, to: acknowledged.lastIndex, bytesMax: 1 }))[0],
  ).toEqual(entry(acknowledged.lastIndex, 4));
}

/** Records which snapshot and temporary files are on disk between a crash and the next open. */
async function recordFilesOnDisk(disk: Disk, seen: Set<string>): Promise<void> {
  const listed = async (folder: string): Promise<string[]> => disk.list(folder).catch(() => []);
  const snapshots = await listed('/data/snapshots-a');
  if (snapshots.some((name) => name.endsWith('.new'))) seen.add('a temporary snapshot file');
  const complete = snapshots.filter((name) => name.endsWith('.snapshot'));
  seen.add(`${complete.length} snapshots`);
  if ((await listed('/data')).includes('floor-a~')) seen.add('a temporary floor file');
}

describe.each(['files', 'level'] as const)(
  'a crash during compaction of a log of the %s backend',
  (backend: BackendName) => {
    it.each(compactions)(
      'leaves the snapshot, compaction point and entries each in the old or the new state: compaction point %s',
      async (_name, compaction) => {
        const seen = new Set<string>();
        const stops = await crashAtEveryEvent(async (events) => {
          const machine = new Machine({ seed: 1000 + events, backend });
          const power = events % 3 > 0;
          const acknowledged: Acknowledged = {
            snapshotIndex: 3,
            floorIndex: 2,
            lastIndex: compaction.lastIndex,
            term: 1,
          };
          await machine.runProcess((storage) => prepare(storage, compaction), { power });
          const ended = await machine.runProcess((storage) => compact(storage, compaction, acknowledged), {
            events,
            power,
          });
          await machine.runProcess((_storage, disk) => recordFilesOnDisk(disk, seen), { power: false });
          // The next open may crash too.
          const secondStop = machine.simulation.random.stream('second stop').integer(0, 80);
          await machine.runProcess((storage) => open(storage, compaction, acknowledged), {
            events: secondStop,
            power,
          });
          await machine.runProcess((storage) => resume(storage, compaction, acknowledged), { power: true });
          await machine.runProcess((storage) => checkLast(storage, acknowledged), { power: true });
          return ended;
        });
        expect(stops).toBeGreaterThan(80);
        expect([...seen].sort()).toEqual([
          '1 snapshots',
          '2 snapshots',
          'a temporary floor file',
          'a temporary snapshot file',
        ]);
      },
    );
  },
);
