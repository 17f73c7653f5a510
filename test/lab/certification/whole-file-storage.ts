import { deserialize, serialize } from 'node:v8';
import { sha256 } from '../../../src/platform/bytes/digest.ts';
import type { Disk } from '../../../src/platform/disk.ts';
import {
  type LogStorage,
  memoryStorage,
  type SnapshotStorage,
  type Storage,
  type StorageInstance,
  type StoragePlatform,
  StorageRefused,
  type WriteRequest,
} from '../../../src/storage/index.ts';
import { bytesOf } from '../../support/chunks.ts';

type SnapshotPosition = Parameters<SnapshotStorage['write']>[0];
type Event =
  | { readonly kind: 'adopt'; readonly clusterId: string }
  | { readonly kind: 'write'; readonly group: string; readonly request: WriteRequest }
  | {
      readonly kind: 'snapshot';
      readonly group: string;
      readonly at: SnapshotPosition;
      readonly content: Uint8Array;
    };

interface State {
  readonly incarnation: string;
  readonly boot: number;
  readonly events: readonly Event[];
}

/**
 * A simple, slow, durable wrapper around the memory storage, used as an example of a third-party storage. It
 * keeps its entire event history in one file, and rewrites that file for each event.
 */
export function wholeFileStorage({ disk, random }: Pick<StoragePlatform, 'disk' | 'random'>): Storage {
  return {
    open: async (request) => {
      await disk.makeDirectory('/data');
      await disk.syncDirectory('/');
      await disk.lock('/data');
      const names = await disk.list('/data');
      const isUsed = names.includes('used');
      if (isUsed && !names.includes('state')) throw new StorageRefused('damaged', 'the state is missing');
      const incarnation = Buffer.from(random.bytes(8)).toString('hex');
      const found = names.includes('state') ? await load(disk) : { incarnation, boot: 0, events: [] };
      const file = new StateFile(disk, { ...found, boot: found.boot + 1 });
      await file.save();
      if (!isUsed) await (await disk.open('/data/used', { create: true })).close();
      await disk.syncDirectory('/data');
      return new WholeFileInstance(file, await replayed(file.state, request.id));
    },
  };
}

class StateFile {
  state: State;
  readonly #disk: Disk;
  #queue: Promise<void> = Promise.resolve();

  constructor(disk: Disk, state: State) {
    this.#disk = disk;
    this.state = state;
  }

  /** Appends an event and saves the file. Calls are processed one at a time, in order. */
  add(event: Event): Promise<void> {
    this.#queue = this.#queue.then(() => {
      this.state = { ...this.state, events: [...this.state.events, event] };
      return this.save();
    });
    return this.#queue;
  }

  async save(): Promise<void> {
    const bytes = serialize(this.state);
    const file = await this.#disk.open('/data/state~', { create: true });
    await file.truncate(0);
    await file.write(0, Buffer.concat([Buffer.from(digestOf(bytes)), bytes]));
    await file.sync();
    await file.close();
    await this.#disk.rename('/data/state~', '/data/state');
    await this.#disk.syncDirectory('/data');
  }
}

async function load(disk: Disk): Promise<State> {
  const file = await disk.open('/data/state');
  const bytes = Buffer.from(await file.read(0, await file.size()));
  await file.close();
  const content = bytes.subarray(64);
  if (bytes.toString('latin1', 0, 64) === digestOf(content)) return deserialize(content);
  throw new StorageRefused('damaged', 'the state file does not match its digest');
}

/** Creates a memory storage and replays all recorded events on it. */
async function replayed({ incarnation, events }: State, id: string): Promise<StorageInstance> {
  const bytes = (): Uint8Array => Buffer.from(incarnation, 'hex');
  const storage = memoryStorage({ random: { bytes, integer: (from) => from } });
  const instance = await storage.open({ id });
  const logs = new Map<string, LogStorage>();
  for (const event of events) {
    if (event.kind === 'adopt') await instance.adoptCluster(event.clusterId);
    else if (event.kind === 'snapshot')
      await instance.snapshots(event.group).write(event.at, [event.content]);
    else {
      const log = logs.get(event.group) ?? (await instance.openLog(event.group));
      logs.set(event.group, log);
      await log.write(event.request);
    }
  }
  await instance.close();
  return storage.open({ id });
}

class WholeFileInstance implements StorageInstance {
  readonly failed = new Promise<never>(() => {});
  readonly #file: StateFile;
  readonly #memory: StorageInstance;

  constructor(file: StateFile, memory: StorageInstance) {
    this.#file = file;
    this.#memory = memory;
  }

  get identity() {
    return { ...this.#memory.identity, boot: this.#file.state.boot };
  }

  async adoptCluster(clusterId: string): Promise<void> {
    await this.#file.add({ kind: 'adopt', clusterId });
    await this.#memory.adoptCluster(clusterId);
  }

  async openLog(group: string): Promise<LogStorage> {
    const log = await this.#memory.openLog(group);
    return {
      recovered: log.recovered,
      read: (range) => log.read(range),
      termAt: (index) => log.termAt(index),
      repair: (entries) => log.repair(entries),
      write: async (request) => {
        await this.#file.add({ kind: 'write', group, request });
        await log.write(request);
      },
    };
  }

  snapshots(group: string): SnapshotStorage {
    const memory = this.#memory.snapshots(group);
    return {
      ...memory,
      write: async (at, chunks, expected) => {
        const content = await bytesOf(chunks);
        await this.#file.add({ kind: 'snapshot', group, at, content });
        return memory.write(at, [content], expected);
      },
    };
  }

  stats() {
    return this.#memory.stats();
  }

  close(): Promise<void> {
    return this.#memory.close();
  }
}

function digestOf(bytes: Uint8Array): string {
  const digest = sha256();
  digest.update(bytes);
  return digest.finish();
}
