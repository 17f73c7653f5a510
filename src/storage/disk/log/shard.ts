import type { Work } from '../../../platform/work.ts';
import type { GroupId } from '../../../raft/identity.ts';
import type { Entry, Index } from '../../../raft/log/entry.ts';
import type { LogFloor, RecoveredLog, WriteRequest } from '../../contract.ts';
import { StorageFailed } from '../../errors.ts';
import { validateRepair } from '../../validate-write.ts';
import type { Backend, BlockLocation } from '../backends/backend.ts';
import { type SealedBlock, seal, sealPlain } from '../format/block.ts';
import { Compression } from '../format/compression.ts';
import { describeHoles } from '../recovery/describe-verdict.ts';
import { recoveredLog } from '../recovery/recovered-log.ts';
import { Batch, type Draft, type PendingWrite, pack } from './batch.ts';
import type { CommitMemory } from './commit-memory.ts';
import { Compactor } from './compactor.ts';
import type { GroupLog, LogShard } from './group-log.ts';
import { lastBefore } from './live-blocks.ts';
import {
  type NextBlock,
  nextBlockPosition,
  openRecordContent,
  sealDrafts,
  termBefore,
} from './next-blocks.ts';
import type { Fill, ReclaimableShard } from './reclaim-files.ts';
import type { ShardHost } from './shard-host.ts';

/**
 * How many queued batches are encoded ahead of time. One is encoded while the previous one syncs; a second
 * keeps another thread busy when encoding takes longer than syncing.
 */
const PACKED_AHEAD = 2;

/**
 * A job in the write queue other than a batch of normal writes. It writes either the marker block of a newly
 * opened log (its open record), or repair blocks, which store entries without truncating later ones.
 */
interface PendingFill {
  /**
   * Runs this queued disk job. The result is a function that the write loop then calls to resolve the promise
   * returned to the job's submitter.
   */
  readonly run: () => Promise<() => void>;
  readonly reject: (error: Error) => void;
}

/**
 * The write queue of one shard, with a single writer and group commit. Writes that arrive while a commit is
 * syncing form the next commit. Nothing is delayed on purpose, and a busy shard shares each sync among all
 * writes that arrived in the meantime.
 *
 * A batch that can accept no more writes is encoded and compressed immediately. Its block headers depend on
 * the preceding blocks, so they are written only when the batch reaches the front of the queue.
 */
export class Shard implements LogShard, ReclaimableShard {
  readonly backend: Backend;
  readonly host: ShardHost;
  readonly compactor = new Compactor(this);
  readonly #compression: Compression;
  /**
   * The arenas that no batch is using, or null if the backend keeps the blocks that it is given. Only the batch
   * being written and those encoded ahead of time hold one, so there are at most `PACKED_AHEAD + 1`.
   */
  readonly #spareMemory: CommitMemory[] | null;
  /** The queued write batches and other jobs, in execution order. New writes may join the last batch. */
  #queue: (Batch | PendingFill)[] = [];
  /** The number of write requests in the batch that is currently being written and synced. */
  #inFlight = 0;
  #running: Promise<void> | null = null;
  isClosing = false;

  constructor(backend: Backend, host: ShardHost) {
    this.backend = backend;
    this.host = host;
    this.#spareMemory = backend.copiesBlocks ? [] : null;
    this.#compression = new Compression(host.codec, host.work);
  }

  get work(): Work {
    return this.host.work;
  }

  get pending(): number {
    return this.#queue.reduce((sum, job) => sum + requestsOf(job).length, this.#inFlight);
  }

  submit(log: GroupLog, request: WriteRequest): Promise<void> {
    const { failure } = this.host;
    if (failure !== null) return Promise.reject(failure);
    return new Promise((resolve, reject) => {
      this.#enqueue({ log, request, resolve, reject });
      this.#running ??= this.#run();
    });
  }

  async submitRepair(log: GroupLog, entries: readonly Entry[]): Promise<RecoveredLog | null> {
    const outcome = await this.submitFill(() => this.#repair(log, entries));
    if (outcome instanceof StorageFailed) throw outcome;
    return outcome;
  }

  submitFill<T>(fill: () => Promise<T>): Promise<T> {
    const { failure } = this.host;
    if (failure !== null) return Promise.reject(failure);
    return new Promise((resolve, reject) => {
      const run = async (): Promise<() => void> => {
        const result = await fill();
        return () => resolve(result);
      };
      this.#queue.push({ run, reject });
      this.#running ??= this.#run();
    });
  }

  /**
   * Writes, with one append, the open record (the marker block that comes first after opening) of each given
   * log that still lacks it. Call it only from a job in the write queue.
   */
  async writeOpenRecords(logs: readonly GroupLog[]): Promise<void> {
    const records: { readonly log: GroupLog; readonly cutFrom: Index; readonly block: SealedBlock }[] = [];
    let commitOffset = 0;
    for (const log of logs) {
      const { openRecord } = log;
      if (openRecord === null) continue;
      const block = sealPlain(openRecordContent(log, openRecord, commitOffset), this.host.seed);
      records.push({ log, cutFrom: openRecord.cutFrom, block });
      commitOffset += block.bytes.length;
    }
    if (records.length === 0) return;
    try {
      await this.backend.append(records.map(({ block }) => block));
    } catch (cause) {
      throw this.host.fail('the open record could not be written', cause, this.backend);
    }
    for (const { log, cutFrom, block } of records) {
      const { number } = block.header;
      log.openRecord = null;
      log.nextNumber = number + 1;
      log.durableNumber = number;
      log.end =
        cutFrom > log.end.index
          ? { ...log.end, number }
          : { number, index: cutFrom - 1, term: termBefore(log, cutFrom) };
      this.host.advanceWatermark(log.group, number);
    }
  }

  /**
   * Writes entries as repair blocks, which store them at their indexes without truncating the log. Each log's
   * open record (the marker block that comes first after opening) must already be written. Call it only from
   * a job in the write queue.
   */
  async fill(fills: readonly Fill[]): Promise<void> {
    const sealed: NextBlock[] = [];
    let commitOffset = 0;
    for (const { log, entries } of fills) {
      const body = await pack({ log, entries }, this.#compression);
      const blockPosition = nextBlockPosition(log, {
        firstIndex: entries[0]?.index ?? 0,
        repairs: true,
        commitOffset,
      });
      const block = seal(blockPosition, body, this.host.seed);
      log.nextNumber += 1;
      log.end = { ...log.end, number: blockPosition.number };
      sealed.push({ log, block });
      commitOffset += block.bytes.length;
    }
    if (sealed.length > 0) await this.#append(sealed);
  }

  /** Releases everything that the shard holds of a deleted log. See `Compactor.dropLog`. */
  async dropLog(group: GroupId, onGone: () => void): Promise<void> {
    await this.compactor.dropLog(group, onGone);
    this.#compression.forget(group);
  }

  /**
   * Resolves once all submitted writes are durable or rejected, and no file deletion is running. It is meant
   * for closing, so it also permanently stops the copying of live entries out of old files.
   */
  async idle(): Promise<void> {
    this.isClosing = true;
    await this.#running;
    await this.compactor.idle();
  }

  /**
   * Rejects all queued writes and other jobs after the storage has failed. The job in progress still settles
   * with the outcome of its own disk write.
   */
  rejectQueued(failure: StorageFailed): void {
    for (const job of this.#queue.splice(0)) for (const { reject } of requestsOf(job)) reject(failure);
  }

  #enqueue(write: PendingWrite): void {
    const last = this.#queue.at(-1);
    if (last instanceof Batch && last.accepts(write)) {
      last.add(write);
      if (last.isFull) this.#packAhead();
      return;
    }
    const batch = new Batch();
    batch.add(write);
    this.#queue.push(batch);
    this.#packAhead();
  }

  #packAhead(): void {
    const queue = this.#queue;
    for (let position = 0; position < PACKED_AHEAD && position < queue.length; position += 1) {
      const batch = queue[position];
      if (!(batch instanceof Batch)) continue;
      const isStillOpen = position === queue.length - 1 && !batch.isFull;
      if (!isStillOpen) batch.pack(this.#compression, this.#spareMemory);
    }
  }

  /**
   * The writer loop: runs each queued job, then resolves its callers' promises. This function and those it
   * awaits are kept small, because V8 saves all variables of an async function at each `await`, so even
   * rarely used code would slow every write.
   */
  async #run(): Promise<void> {
    // Yield once, so that all writes submitted in the same synchronous run join the first batch and share its
    // sync.
    await null;
    for (let job = this.#queue.shift(); job !== undefined; job = this.#queue.shift()) {
      try {
        const resolveJob = await this.#startJob(job);
        // The finished job's writes are durable, so they are acknowledged even if an error in another storage
        // shard has made the storage unusable in the meantime.
        this.#inFlight = 0;
        resolveJob();
      } catch (cause) {
        this.#failJob(job, cause);
      }
    }
    this.#running = null;
  }

  /**
   * Starts writing a batch or running another queued job. The promise yields a function that the writer loop
   * calls to resolve the callers waiting for that job.
   */
  #startJob(job: Batch | PendingFill): Promise<() => void> {
    this.#inFlight = requestsOf(job).length;
    if (job instanceof Batch) job.pack(this.#compression, this.#spareMemory);
    this.#packAhead();
    return job instanceof Batch ? this.#commit(job) : job.run();
  }

  #failJob(job: Batch | PendingFill, cause: unknown): void {
    const failure = this.host.fail(
      'a write or sync failed, so what reached the disk is unknown',
      cause,
      this.backend,
    );
    this.#inFlight = 0;
    for (const { reject } of requestsOf(job)) reject(failure);
  }

  async #commit(batch: Batch): Promise<() => void> {
    if (batch.drafts.some(hasPrerequisites)) await this.#writePrerequisites(batch.drafts);
    if (batch.packing !== null) await batch.packing;
    const sealed = sealDrafts(batch.drafts, this.host.seed);
    if (sealed.length > 0) await this.#append(sealed);
    if (batch.floor !== null) await this.#moveFloor(batch.floor.log, batch.floor.to);
    batch.releaseMemory(this.#spareMemory);
    this.host.written(batch.writes.length);
    return batch.resolve;
  }

  async #writePrerequisites(drafts: readonly Draft[]): Promise<void> {
    // A block is submitted only after the hard state of its term is durable. If recovery then finds a block
    // with a higher term than the hard state, it knows that the hard state was lost, so it never has to guess
    // a vote.
    await Promise.all(
      drafts.map(({ log, hardState }) => hardState && this.host.saveHardState(log.group, hardState)),
    );
    for (const { log, hardState } of drafts) log.hardState = hardState ?? log.hardState;
    await this.writeOpenRecords(drafts.map(({ log }) => log));
  }

  /** Returns a failure that concerns only this log, because throwing it would fail the whole storage. */
  async #repair(log: GroupLog, entries: readonly Entry[]): Promise<RecoveredLog | StorageFailed | null> {
    const last = entries.at(-1)?.index ?? 0;
    const hole = log.holes().find(({ from, to }) => from <= last && last <= to);
    if (hole === undefined) return null;
    const problem = validateRepair(entries, hole, log.termAt(hole.from - 1));
    if (problem !== null) return log.fail(problem, undefined);
    await this.writeOpenRecords([log]);
    await this.fill([{ log, entries }]);
    const recovered = await this.#currentStateOf(log);
    if (recovered instanceof StorageFailed) return recovered;
    log.onRepaired(recovered);
    this.host.written(1);
    return recovered;
  }

  async #currentStateOf(log: GroupLog): Promise<RecoveredLog | StorageFailed> {
    const { hardState, floor, end } = log;
    const holes = log.holes();
    const report = `${log.label}: ${describeHoles(holes, { end, missing: [] })}`;
    const damage = holes.length === 0 ? null : { holes, end: { index: end.index, term: end.term }, report };
    const lastIndex = lastBefore(holes, end);
    try {
      return await recoveredLog(this, log.blocks, { hardState, floor, lastIndex, damage });
    } catch (cause) {
      return log.fail('a configuration of the repaired log cannot be read', cause);
    }
  }

  #append(sealed: readonly NextBlock[]): Promise<void> {
    const beganAt = this.host.clock.now();
    const prepareWatermarks = (): void => {
      for (const { log, block } of sealed) this.host.prepareWatermark(log.group, block.header.number);
    };
    return this.backend
      .append(sealed.map(blockOf), prepareWatermarks)
      .then((locations) => this.#onDurable(sealed, locations, this.host.clock.now() - beganAt));
  }

  #onDurable(sealed: readonly NextBlock[], locations: readonly BlockLocation[], tookMs: number): void {
    let bytes = 0;
    let rawBytes = 0;
    let position = 0;
    for (const { log, block } of sealed) {
      const location = locations[position];
      position += 1;
      if (location === undefined) throw new Error('the backend returned no location for a block');
      const stored = { header: block.header, location };
      if (block.header.repairs) log.blocks.fill(stored);
      else log.blocks.add(stored);
      log.durableNumber = block.header.number;
      bytes += block.bytes.length;
      rawBytes += block.bytes.length - block.header.bodyLength + block.header.rawLength;
      this.host.advanceWatermark(log.group, block.header.number);
    }
    this.host.synced({ blocks: sealed.length, bytes, rawBytes, tookMs });
  }

  /**
   * Advances a log's floor (compaction point). The floor is made durable before any block is deleted; until
   * then the blocks below it are obsolete but harmless.
   */
  async #moveFloor(log: GroupLog, floor: LogFloor): Promise<void> {
    const { index, term } = floor;
    // A compaction point inside or after a range of lost entries discards the whole log. The Raft core knew
    // only of the entries before that range, so to it the compaction point lies beyond the end of the log.
    const isWithin = index <= lastBefore(log.holes(), log.end);
    const agrees = index === log.floor.index || (isWithin && log.termAt(index) === term);
    if (!agrees) log.blocks.clear();
    const needed = log.blocks.dropThrough(index, log.nextNumber);
    // If the log continues after the compaction point, keep its last block even if no entry in it is needed:
    // when the log's last entries are lost, that block is the only record of where the log ends.
    const lowestNumber = agrees && log.end.index > index ? Math.min(needed, log.end.number) : needed;
    const { durableNumber } = log;
    await this.host.saveFloor(log.group, { ...floor, lowestNumber, durableNumber });
    log.floor = floor;
    log.isFloorOnDisk = true;
    if (log.end.index <= index || !agrees) log.end = { number: log.end.number, index, term };
    this.compactor.compact(log.group, { index, lowestNumber });
  }
}

const blockOf = ({ block }: NextBlock): SealedBlock => block;

const hasPrerequisites = ({ log, hardState }: Draft): boolean =>
  hardState !== null || log.openRecord !== null;

/**
 * Returns the callers' requests that settle when a queued job finishes: the writes of a batch, or else the
 * job itself.
 */
function requestsOf(job: Batch | PendingFill): readonly { readonly reject: (error: Error) => void }[] {
  return job instanceof Batch ? job.writes : [job];
}
