import { ChunkReader } from '../../../../src/common/chunk-reader.ts';
import { CommandRefused } from '../../../../src/common/errors.ts';
import {
  type LevelDatabase,
  type LevelReader,
  type LevelTransaction,
  levelStateMachine,
} from '../../../../src/level/index.ts';
import { decodeSnapshot } from '../../../../src/level/snapshot-format.ts';
import type { Persistence } from '../../../../src/node/base/persistence.ts';
import {
  type ApplyMeta,
  hooks,
  type Migration,
  type StateMachine,
  type StateMachineHooks,
  type TimedMeta,
} from '../../../../src/node/base/state-machine.ts';
import type { Timer } from '../../../../src/node/base/timed-hooks.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import { ContentDigest, startDigest } from '../../../worlds/workload/digest.ts';
import type { KvResult } from '../../../worlds/workload/history.ts';
import { isRefused, type KvCommand, type KvQuery, type KvStateMachine } from '../../../worlds/workload/kv.ts';
import type { KvSnapshot } from '../../../worlds/workload/kv-snapshot.ts';
import { everyHook } from '../../../worlds/world/simulated/every-hook.ts';
import {
  type Corruption,
  type VersionedHeader as Header,
  intact,
  VersionedKv,
} from '../upgrades/versioned-kv.ts';

/** The database of one replica. Its keys and values are bytes. */
export interface KvDatabase {
  readonly level: LevelDatabase<Uint8Array, Uint8Array>;
  destroy(): Promise<void>;
  /** Keeps the present content out of the reach of `destroy`, and returns its place. */
  keep?(): Promise<string>;
  /** Called when the database has taken on the state at this index, by opening, committing or restoring. */
  onStored(index: Index): void;
}

type Reader = LevelReader<Uint8Array, Uint8Array>;
type Writer = LevelTransaction<Uint8Array, Uint8Array>;
type Step = (db: Writer) => unknown;

/** The header and the marker sort before all keys of the map, which have the prefix `=`. */
const HEADER = Buffer.from('#');
/**
 * Each command deletes the marker of its predecessor, and writes one with its own index. The map has so few keys that
 * later commands would soon overwrite a lost change, or a key that a restore should have deleted. A marker stays.
 */
const MARKER = '$';
const FIRST_KEY = Buffer.from('=');
/** Only trials and refused timers write this key, which must never be stored. Every scan of the map would reach it. */
const DROPPED = Buffer.from('~dropped');
/** A snapshot begins with the id of its corruption, and whether that accepts probes. */
const CORRUPTION_BYTES = 2;
/** Every command whose index is a multiple of this number compares the whole map, instead of one key. */
const SCAN_EVERY = 4;

/**
 * The key-value map on `kontiki/level`. The checkers need the state without waiting for a disk, so a map in memory
 * (the model) follows every command. The model is loaded from the database after each start and restore, and queries
 * and snapshots read only the database. Each command also verifies that the database agrees with the model.
 */
export class LevelKv implements StateMachine<KvCommand, KvResult, KvQuery, KvResult> {
  readonly [hooks]: StateMachineHooks;
  /** If set, it is called in the next command just before a read, and may make that read fail. */
  beforeNextRead: (() => void) | null = null;
  readonly #model: KvStateMachine;
  readonly #versioned: VersionedKv | null;
  readonly #database: KvDatabase;
  readonly #level;

  constructor(model: KvStateMachine, database: KvDatabase) {
    this.#model = model;
    this.#versioned = model instanceof VersionedKv ? model : null;
    this.#database = database;
    const given = this.#versioned?.[hooks] ?? {};
    const { versions, migrate, tryMigrate, digest, timers, events } = given;
    this.#level = levelStateMachine({
      database: database.level,
      destroy: () => database.destroy(),
      apply: (db, step: Step) => step(db),
      query: (db, read: (db: Reader) => unknown) => read(db),
      migrate: (db: Writer, migration) => {
        if (migration.isTrial) return this.#tryStep(db, migration);
        void migrate?.(migration);
        return db.put(HEADER, encode(model.header));
      },
      ...(events && { events }),
      ...(timers && {
        timers: {
          fire: (db: Writer, timer: Timer, meta: TimedMeta) => {
            try {
              void timers.fire(timer, meta);
            } catch (refusal) {
              db.put(DROPPED, encode(meta.index));
              throw refusal;
            }
            db.put(HEADER, encode(model.header));
          },
        },
      }),
    });
    const level = this.#level[hooks];
    const digestOfLevel = async (): Promise<string> => `${this.#corruption.id},${await level.digest?.()}`;
    this[hooks] = everyHook<StateMachineHooks>({
      versions,
      startsAtHighestVersion: given.startsAtHighestVersion,
      stamps: given.stamps,
      environment: given.environment,
      longQueries: given.longQueries,
      digestIsConcurrent: level.digestIsConcurrent,
      querySignal: level.querySignal,
      timers: level.timers,
      events: level.events,
      timedSince: level.timedSince,
      clusterChanged: level.clusterChanged,
      persistence: this.#observed(level.persistence as Persistence),
      migrate: versions && level.migrate,
      tryMigrate: tryMigrate && level.tryMigrate,
      digest: digest && digestOfLevel,
    });
  }

  /** The model counts refused commands too, so a refusal is recorded in a second transaction. */
  async apply(command: KvCommand, meta: ApplyMeta): Promise<KvResult> {
    const key = keyOf(command.key);
    if (this.beforeNextRead !== null) await this.#level.apply((db) => this.#refuseOnError(db), meta);
    if (isRefused(command)) {
      const spoil: Step = (db) => {
        db.put(key, encode(command.value));
        throw new CommandRefused('this change must be dropped');
      };
      await Promise.resolve(this.#level.apply(spoil, meta)).catch(() => {});
    }
    const outcome = await this.#level.apply(async (db): Promise<() => KvResult> => {
      await this.#verify(db, command.key, meta.index);
      db.del(Buffer.from(MARKER + this.#model.appliedIndex));
      db.put(Buffer.from(MARKER + meta.index), encode(meta.index));
      if (meta.index % SCAN_EVERY === 2) await verifyOwnWrites(db, meta.index);
      try {
        const result = this.#model.apply(command, meta);
        return () => result;
      } catch (error) {
        return () => {
          throw error;
        };
      } finally {
        const value = this.#model.valueAt(command.key);
        if (value !== null) db.put(key, encode(value));
        db.put(HEADER, encode(this.#model.header));
      }
    }, meta);
    return (outcome as () => KvResult)();
  }

  async query(query: KvQuery): Promise<KvResult> {
    const answer = this.#model.query(query);
    const value = await this.#level.query((db) => valueIn(db, query.key));
    return { ...answer, value } as KvResult;
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const { id, acceptsProbes } = this.#corruption;
    const chunks = this.#level.snapshot();
    return (async function* () {
      yield Buffer.of(id, Number(acceptsProbes));
      yield* chunks;
    })();
  }

  async restore(...[chunks, meta]: Parameters<Required<StateMachine<0, 0, 0, 0>>['restore']>): Promise<void> {
    const reader = new ChunkReader(chunks);
    const [id = 0, acceptsProbes] = (await reader.take(CORRUPTION_BYTES)) ?? [];
    await this.#level.restore(reader.rest(), meta);
    await this.#load(meta?.position?.index ?? 0);
    if (this.#versioned !== null) this.#versioned.corruption = { id, acceptsProbes: acceptsProbes === 1 };
  }

  /** A trial leaves the model alone, so each step must find the result of the previous one in the database. */
  async #tryStep(db: Writer, migration: Migration): Promise<void> {
    const stored = await db.get(HEADER);
    const header = stored === undefined ? emptyHeader() : decode<Header>(stored);
    db.put(HEADER, encode({ ...header, version: migration.to }));
    db.put(DROPPED, encode(migration.index));
    this.#versioned?.checkStep(migration, header);
  }

  get #corruption(): Corruption {
    return this.#versioned?.corruption ?? intact;
  }

  #observed(inner: Persistence): Persistence {
    const { keep } = this.#database;
    const discard = async (): Promise<void> => {
      await inner.discard();
      await this.#load(0);
      if (this.#versioned !== null) this.#versioned.corruption = intact;
    };
    return everyHook<Persistence>({
      stage: inner.stage?.bind(inner),
      commitEveryEntry: inner.commitEveryEntry,
      open: async () => {
        const stored = await inner.open();
        await this.#load(stored?.position.index ?? 0);
        return stored;
      },
      commit: async (commit) => {
        await inner.commit(commit);
        this.#database.onStored(commit.position.index);
      },
      sync: () => inner.sync(),
      discard,
      quarantined: undefined,
      quarantine:
        keep &&
        (async () => {
          const place = await keep();
          await discard();
          return place;
        }),
      close: () => inner.close(),
    });
  }

  async #load(index: Index): Promise<void> {
    const state = (await this.#level.query((db) => stateIn(db.iterator()))) as Header & KvSnapshot;
    this.#model.load(state);
    this.#versioned?.loadHeader(state);
    this.#database.onStored(index);
  }

  /** Treats a failed read as a reason to refuse the command, as careless code does. The adapter must overrule it. */
  async #refuseOnError(db: Reader): Promise<void> {
    this.beforeNextRead?.();
    this.beforeNextRead = null;
    await db.get(Buffer.from('never written')).catch(() => {
      throw new CommandRefused('the database cannot be read');
    });
  }

  async #verify(db: Reader, key: string, index: Index): Promise<void> {
    let isEqual: boolean;
    if (index % SCAN_EVERY === 0) {
      const { values } = await stateIn(db.iterator({ gte: FIRST_KEY, reverse: index % 3 === 0 }));
      const content = new ContentDigest();
      for (const [name, value] of values) content.add(name, value);
      isEqual = content.value === this.#model.content;
    } else isEqual = (await valueIn(db, key)) === this.#model.valueAt(key);
    if (!isEqual)
      throw new Error(`at entry ${index}, the database does not show what the earlier commands wrote`);
  }
}

/** Checks that a command reads the marker that it has just written, and not the one that it has deleted. */
async function verifyOwnWrites(db: Reader, index: Index): Promise<void> {
  const seen = [await db.get(Buffer.from(MARKER + index))];
  for await (const [, value] of db.iterator({ gt: HEADER, lt: FIRST_KEY })) seen.push(value);
  if (seen.map((value) => value && decode(value)).join() !== `${index},${index}`)
    throw new Error(`at entry ${index}, the database does not show what the same command wrote`);
}

/** Decodes a snapshot of a `LevelKv`. */
export async function decodeLevelKvSnapshot(chunks: AsyncIterable<Uint8Array>): Promise<KvSnapshot> {
  const reader = new ChunkReader(chunks);
  await reader.take(CORRUPTION_BYTES);
  return stateIn(decodeSnapshot(reader.rest()));
}

async function stateIn(rows: AsyncIterable<readonly [Uint8Array, Uint8Array]>): Promise<Header & KvSnapshot> {
  let header = emptyHeader();
  const values: [string, number][] = [];
  const markers: number[] = [];
  for await (const [key, value] of rows) {
    if (HEADER.equals(key)) header = decode(value);
    else if (DROPPED.equals(key))
      throw new Error(`the state has a key that a trial or a refused timer wrote at entry ${decode(value)}`);
    else if (key[0] === MARKER.charCodeAt(0)) markers.push(decode(value));
    else values.push([Buffer.from(key).toString('utf8', FIRST_KEY.length), decode(value)]);
  }
  const stale = markers.find((index) => index !== header.appliedIndex);
  if (stale !== undefined)
    throw new Error(
      `the state after entry ${header.appliedIndex} has a key of entry ${stale}, which a command deleted`,
    );
  return { ...header, values };
}

function emptyHeader(): Header {
  return { appliedIndex: 0, ...startDigest() };
}

async function valueIn(db: Reader, key: string): Promise<number | null> {
  const value = await db.get(keyOf(key));
  return value === undefined ? null : decode(value);
}

function keyOf(name: string): Buffer {
  return Buffer.from(`${FIRST_KEY}${name}`);
}

function encode(value: Header | number): Buffer {
  return Buffer.from(JSON.stringify(value));
}

function decode<T>(bytes: Uint8Array): T {
  return JSON.parse(Buffer.from(bytes).toString());
}
