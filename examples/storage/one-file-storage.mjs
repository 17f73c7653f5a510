// A complete custom storage, which keeps all state in one file and replaces that file with every write. This
// is slow, but survives a crash at any point, because the rename leaves either the old file or the new one.
// It reaches the disk only through its `platform`, so `certify` can test it on simulated disks.
import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import {
  EntriesGone,
  entryBytes,
  fileSnapshots,
  Histogram,
  mistakeIn,
  nodeStoragePlatform,
  refuseBadName,
  StorageFailed,
  StorageRefused,
} from 'kontiki/storage';

const emptyFloor = { index: 0, term: 0, configuration: null };
const emptyGroup = { hardState: { term: 0, votedFor: null }, floor: emptyFloor, entries: [] };

export const oneFileStorage = (directory, platform = nodeStoragePlatform()) => ({
  async open(request) {
    const { disk, random } = platform;
    refuseBadName('id', request.id);
    await disk.makeDirectory(directory);
    await disk.syncDirectory(dirname(directory));
    const lock = await disk.lock(directory).catch((cause) => {
      throw cause.code === 'ELOCKED'
        ? new StorageRefused('in-use', `${directory} is open already`, { cause })
        : cause;
    });
    try {
      const state = stateFor(request, await load(disk, directory), random);
      await save(disk, directory, state);
      // Without this marker, a lost state would pass for a new storage, whose replica could vote a second time.
      await writeFile(disk, `${directory}/created`, new Uint8Array(0));
      await disk.syncDirectory(directory);
      return new Instance({ directory, platform, lock, state });
    } catch (error) {
      await lock.release();
      throw error;
    }
  },
});

function stateFor({ id, clusterId, forget }, found, random) {
  const known = found?.identity;
  if (known && known.id !== id) throw new StorageRefused('other-replica', `it belongs to ${known.id}`);
  if (known?.clusterId && clusterId && known.clusterId !== clusterId) {
    throw new StorageRefused('other-cluster', `it belongs to cluster ${known.clusterId}`);
  }
  if (known && known.incarnation !== forget)
    return { ...found, identity: { ...known, boot: known.boot + 1 } };
  const incarnation = Buffer.from(random.bytes(8)).toString('hex');
  return { identity: { id, incarnation, boot: 1, clusterId: null }, groups: new Map() };
}

const digestOf = (bytes) => createHash('sha256').update(bytes).digest();

const damaged = (what) => new StorageRefused('damaged', `${what}. Replace this replica.`);

async function load(disk, directory) {
  const names = await disk.list(directory);
  if (!names.includes('state')) {
    if (names.includes('created')) throw damaged(`${directory}/state is missing`);
    return null;
  }
  const file = await disk.open(`${directory}/state`);
  const bytes = await file
    .size()
    .then((size) => file.read(0, size))
    .finally(() => file.close());
  const body = bytes.subarray(32);
  if (!digestOf(body).equals(bytes.subarray(0, 32))) throw damaged(`${directory}/state is corrupt`);
  return deserialize(body);
}

/** The new file is synced before the rename, and the directory after it. */
async function save(disk, directory, state) {
  const bytes = serialize(state);
  await writeFile(disk, `${directory}/state.new`, Buffer.concat([digestOf(bytes), bytes]));
  await disk.rename(`${directory}/state.new`, `${directory}/state`);
  await disk.syncDirectory(directory);
  return bytes.length;
}

async function writeFile(disk, path, bytes) {
  const file = await disk.open(path, { create: true });
  try {
    await file.truncate(0);
    await file.append(bytes);
    await file.sync();
  } finally {
    await file.close();
  }
}

class Instance {
  failure = null;
  failed = new Promise(() => {}); // never resolves: there is no background work that could fail
  #latency = new Histogram();
  #counts = { writes: 0, blocks: 0, syncs: 0, bytesWritten: 0, pendingWrites: 0 };
  #queue = Promise.resolve();
  #logs = new Set();
  #snapshots = new Map();

  constructor({ directory, platform, lock, state }) {
    Object.assign(this, { directory, platform, lock, state }); // `state` always matches the file on disk
  }

  get identity() {
    return this.state.identity;
  }

  group = (name) => this.state.groups.get(name) ?? emptyGroup;
  // Nothing is compressed.
  stats = () => ({
    ...this.#counts,
    rawBytes: this.#counts.bytesWritten,
    syncLatency: this.#latency.value(),
  });
  fail = (why, cause) => (this.failure ??= new StorageFailed(`${this.directory}: ${why}`, { cause }));

  /** Queues a change: `next` computes the new state. An invalid write or a disk error poisons the instance. */
  change(next, afterwards = () => {}) {
    this.#counts.pendingWrites += 1;
    const done = this.#queue
      .then(() => this.#write(next))
      .then(afterwards)
      .finally(() => (this.#counts.pendingWrites -= 1));
    this.#queue = done.catch(() => {});
    return done;
  }

  async #write(next) {
    if (this.failure !== null) throw this.failure;
    const { clock, disk } = this.platform;
    const began = clock.now();
    try {
      const state = next(this.state);
      this.#counts.bytesWritten += await save(disk, this.directory, state);
      this.state = state;
    } catch (cause) {
      throw this.fail(cause.message, cause);
    }
    for (const count of ['writes', 'blocks', 'syncs']) this.#counts[count] += 1;
    this.#latency.observe(clock.now() - began);
  }

  // Lets a node avoid wiping (`forget`) another group's log, for example after a misspelled `group` option.
  get groups() {
    return [...this.state.groups.keys()];
  }

  async adoptCluster(clusterId) {
    await this.change(({ identity, groups }) => {
      if ((identity.clusterId ?? clusterId) !== clusterId)
        throw new Error(`it belongs to ${identity.clusterId}`);
      return { identity: { ...identity, clusterId }, groups };
    });
  }

  async openLog(name, { snapshot } = {}) {
    refuseBadName('group', name);
    if (this.failure !== null) throw this.failure;
    if (this.#logs.has(name)) throw new Error(`the log of group ${name} is open already`);
    const { floor } = this.group(name);
    if (snapshot !== undefined && floor.index > (snapshot?.index ?? 0))
      throw damaged(`${this.directory} has lost the snapshot of entry ${floor.index} of group ${name}`);
    this.#logs.add(name);
    await this.snapshots(name).dropBelow(floor.index);
    return new Log(this, name);
  }

  snapshots(name) {
    refuseBadName('group', name);
    const { incarnation } = this.identity;
    const options = {
      directory: `${this.directory}/snapshots-${name}`,
      incarnation,
      platform: this.platform,
      failure: () => this.failure,
    };
    if (!this.#snapshots.has(name)) this.#snapshots.set(name, fileSnapshots(options));
    return this.#snapshots.get(name);
  }

  async close() {
    await this.#queue;
    if (this.closed) return;
    this.closed = true;
    this.fail('it is closed');
    await Promise.all([...this.#snapshots.values()].map((snapshots) => snapshots.idle()));
    await this.lock.release();
  }
}

class Log {
  constructor(instance, name) {
    Object.assign(this, { instance, name });
    const { hardState, floor, entries } = instance.group(name);
    const runs = entries
      .filter(({ term }, at) => term !== entries[at - 1]?.term)
      .map(({ term, index }) => ({ term, firstIndex: index }));
    const configurations = entries.filter(({ kind }) => kind === 'configuration');
    const lastIndex = floor.index + entries.length;
    this.recovered = { hardState, floor, lastIndex, runs, configurations, damage: null };
  }

  write(request) {
    const next = ({ identity, groups }) => {
      return {
        identity,
        groups: new Map(groups).set(this.name, written(this.instance.group(this.name), request)),
      };
    };
    const dropped = () => this.instance.snapshots(this.name).dropBelow(request.floor.index);
    return this.instance.change(next, request.floor && dropped);
  }

  async read({ from, to, bytesMax }) {
    if (this.instance.failure !== null) throw this.instance.failure;
    const found = this.instance.group(this.name).entries.filter(({ index }) => index >= from && index <= to);
    if (found[0]?.index !== from) throw new EntriesGone(`there is no entry ${from}`);
    let bytes = 0;
    return found.filter((entry, at) => {
      bytes += entryBytes(entry);
      return bytes <= bytesMax || at === 0;
    });
  }

  termAt = (index) => termAt(this.instance.group(this.name), index);
  repair = async () => null;
}

const termAt = ({ floor, entries }, index) =>
  index === floor.index ? floor.term : (entries[index - floor.index - 1]?.term ?? null);

function written(group, { hardState = group.hardState, cutFrom, entries, floor, writeId }) {
  const [floorIndex, lastIndex] = [group.floor.index, group.floor.index + group.entries.length];
  const outline = {
    ownTerm: group.hardState.term,
    floorIndex,
    lastIndex,
    termAt: (index) => termAt(group, index),
  };
  const problem = mistakeIn({ writeId, hardState, cutFrom, entries, floor }, outline);
  if (problem !== null) throw new Error(problem);
  const kept = group.entries.filter(({ index }) => index < (cutFrom ?? lastIndex + 1));
  const next = { hardState, floor: group.floor, entries: [...kept, ...entries] };
  if (floor === undefined) return next;
  // If the log has the floor's term at the floor's index, keep the later entries. Otherwise discard them all.
  const agrees = termAt(next, floor.index) === floor.term;
  return { hardState, floor, entries: agrees ? next.entries.filter(({ index }) => index > floor.index) : [] };
}
