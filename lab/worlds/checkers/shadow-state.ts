import type { HardState, WriteEffect } from '../../../src/raft/effect.ts';
import {
  type Incarnation,
  type MemberId,
  type NodeId,
  type RequestId,
  sameMember,
} from '../../../src/raft/identity.ts';
import type { Index, Term } from '../../../src/raft/log/entry.ts';
import type { LogPosition, RecoveredLog, StorageIdentity } from '../../../src/storage/contract.ts';
import type { WorldObservation } from './checker.ts';
import { isLessUpToDate, LogTerms } from './log-terms.ts';
import { type PendingWrite, replay, replayBoth, truncates } from './pending-write.ts';

/**
 * The shadow state of one replica: the lab's own record of the writes issued to the replica's storage, and of
 * which ones are durable. It is built from observed writes and acknowledgements, never from the core's
 * internal state, so that checkers can use it as an independent reference.
 */
export class ShadowState {
  /**
   * The machine on which the replica runs. It equals the replica's id, except for a duplicate replica started
   * from a copied disk.
   */
  readonly machine: NodeId;
  readonly identity: StorageIdentity;
  /**
   * The replica's log as it will be after all writes submitted to its storage so far, including those that
   * are not durable yet.
   */
  issued: LogTerms;
  /**
   * The log after the last durable write. For a damaged log, only the entries before the first missing one.
   */
  persisted: LogTerms;
  /**
   * The log that the replica acknowledged, including any missing entries and those after them. The same
   * object as `persisted` while the log is intact.
   */
  expected: LogTerms;
  /**
   * The log that the replica had acknowledged when damage was detected. Reset to null once the durable log is
   * at least as up to date, by (term, index). Until then the replica votes as if it still held this log
   * (docs/internals/decisions/0010), so its entries count as held.
   */
  lost: LogTerms | null = null;
  /**
   * The log's former compaction point, set only while the snapshot for that point is lost to disk damage and
   * the log therefore begins earlier. The former point is still recorded on disk, so the log begins there
   * again as soon as a newer snapshot is stored, even before it is compacted to that snapshot.
   */
  lostFloor: LogPosition | null = null;
  /**
   * Earlier durable versions of the log, from before each truncation. The storage may recover one of them if
   * disk corruption destroys the write that truncated it.
   */
  former: LogTerms[] = [];
  persistedHardState: HardState;
  /** The vote in each term that was ever durable on this disk. */
  readonly persistedVotes = new Map<Term, MemberId | null>();
  readonly pending: PendingWrite[] = [];
  /**
   * The last entry covered by the latest durable snapshot, or (0, 0) if no snapshot was observed being
   * stored.
   */
  snapshot: { readonly index: Index; readonly term: Term } = { index: 0, term: 0 };

  constructor(machine: NodeId, identity: StorageIdentity, recovered: RecoveredLog) {
    this.machine = machine;
    this.identity = identity;
    this.issued = new LogTerms(recovered);
    this.persisted = new LogTerms(recovered);
    this.expected = this.persisted;
    this.persistedHardState = recovered.hardState;
    this.persistedVotes.set(recovered.hardState.term, recovered.hardState.votedFor);
  }

  /**
   * The highest log index that is certain to survive a crash now, given that pending truncations may already
   * have reached the disk. It comes from the log, or from a stored snapshot if that reaches further.
   */
  get durableEnd(): Index {
    let end = this.persisted.lastIndex;
    for (const { cutFrom, floor } of this.pending) {
      if (cutFrom !== null && cutFrom <= end) end = cutFrom - 1;
      // A pending write that moves the floor (compaction point) to an entry that conflicts with the log
      // discards all later entries. The entries up to the floor survive in a snapshot.
      if (floor !== null && floor.index < end && !this.persisted.mayHold(floor.index, floor.term)) {
        end = floor.index;
      }
    }
    return Math.max(end, this.snapshot.index);
  }

  /**
   * Returns the term of the durable entry at `index`, or null if there is none or it has been compacted into
   * a snapshot.
   */
  durableTermAt(index: Index): Term | null {
    if (index === this.snapshot.index) return this.snapshot.term;
    return index <= this.durableEnd ? this.persisted.termAt(index) : null;
  }

  /**
   * Returns whether the replica would still hold this entry after a crash now. An entry covered by a snapshot
   * counts as held.
   */
  holds(index: Index, term: Term): boolean {
    if (index < Math.max(this.snapshot.index, this.persisted.floorIndex)) return true;
    if (this.durableTermAt(index) === term || this.lost?.mayHold(index, term) === true) return true;
    return index <= this.durableEnd && this.persisted.mayHold(index, term);
  }

  /**
   * Copies what is known about this disk's past (votes, snapshot, lost entries and earlier logs) to `next`,
   * the record that tracks the same storage after it was reopened.
   */
  carryOverTo(next: ShadowState, { damage, floor }: Pick<RecoveredLog, 'damage' | 'floor'>): void {
    // If the recovered log begins before its previous compaction point, the snapshot for that point is lost,
    // and all later entries count as missing.
    const isLost = floor.index < this.expected.floorIndex;
    next.snapshot = isLost ? { index: floor.index, term: floor.term } : this.snapshot;
    if (isLost) next.lostFloor = { index: this.expected.floorIndex, term: this.expected.floorTerm };
    else if (this.lostFloor !== null && floor.index < this.lostFloor.index) next.lostFloor = this.lostFloor;
    for (const [term, vote] of this.persistedVotes) {
      if (!next.persistedVotes.has(term)) next.persistedVotes.set(term, vote);
    }
    next.former = [...this.former, ...this.#truncatedByPending()].filter((log) =>
      reachesPastFloor(log, next.persisted),
    );
    next.lost = this.lost;
    if (damage !== null) {
      next.expected = this.#expectedLogEndingAt(damage.end, floor).copy();
      next.expected.lowerFloor(floor);
      if (next.lost === null || isLessUpToDate(next.lost.last, next.expected.last))
        next.lost = next.expected.copy();
    }
    next.#clearLostIfCaughtUp();
  }

  /**
   * Records that the entries that this replica lost to disk damage have been restored from peers, up to and
   * including `through`.
   */
  repaired(through: Index): void {
    this.expected.truncate(through + 1);
    this.persisted = this.expected;
    this.issued = this.persisted.copy();
    for (const write of this.pending) replay(write, this.issued);
    this.#clearLostIfCaughtUp();
  }

  write(write: WriteEffect): void {
    const { writeId, hardState = null, cutFrom = null, floor = null, entries } = write;
    const pending = { writeId, hardState, cutFrom, floor, terms: entries.map((entry) => entry.term) };
    this.pending.push(pending);
    replay(pending, this.issued);
  }

  /** Marks a write as durable. Storages acknowledge writes in order, so all earlier writes are marked too. */
  persist(writeId: RequestId): void {
    let next = this.pending[0];
    while (next && next.writeId.boot === writeId.boot && next.writeId.sequence <= writeId.sequence) {
      this.#persist(next);
      if (next.hardState) {
        this.persistedHardState = next.hardState;
        this.persistedVotes.set(next.hardState.term, next.hardState.votedFor);
      }
      this.pending.shift();
      next = this.pending[0];
    }
    this.#clearLostIfCaughtUp();
  }

  /**
   * Yields each log that a crash could leave: the log after the last acknowledged write, and after each
   * prefix of the pending writes.
   *
   * @param floor - The compaction point of the recovered log. If it equals `lostFloor` (the compaction point
   *   of a lost snapshot), each log is also yielded compacted to that point.
   */
  *possible(floor: { readonly index: Index }): Generator<PossibleLog> {
    const restoredFloor = this.lostFloor?.index === floor.index ? this.lostFloor : null;
    const persisted = this.persisted.copy();
    let expected = this.expected === this.persisted ? persisted : this.expected.copy();
    yield { persisted, expected };
    if (restoredFloor !== null) yield afterFloor(restoredFloor, { persisted, expected });
    for (const write of this.pending) {
      expected = replayBoth(write, persisted, expected);
      yield { persisted, expected };
      if (restoredFloor !== null) yield afterFloor(restoredFloor, { persisted, expected });
    }
  }

  #persist(write: PendingWrite): void {
    if (truncates(write, this.persisted)) this.former.push(this.persisted.copy());
    this.expected = replayBoth(write, this.persisted, this.expected);
    if (write.floor !== null) {
      this.lostFloor = null;
      this.former = this.former.filter((log) => reachesPastFloor(log, this.persisted));
    }
  }

  #clearLostIfCaughtUp(): void {
    if (this.lost !== null && !isLessUpToDate(this.persisted.last, this.lost.last)) this.lost = null;
  }

  /**
   * Returns the log that the replica had acknowledged before disk damage was detected, cut off after `end`.
   * Returns null if `end` is not an entry of that log. This is needed for a replica that lost its snapshot
   * and is refilling its log from the leader: its storage still reports the old compaction point as the `end`
   * of what is missing.
   */
  lostUpTo(end: LogPosition | null): LogTerms | null {
    if (end === null || this.lost === null || this.lost.termAt(end.index) !== end.term) return null;
    const lost = this.lost.copy();
    lost.truncate(end.index + 1);
    return lost;
  }

  #expectedLogEndingAt(end: LogPosition | null, floor: { readonly index: Index }): LogTerms {
    const candidates: LogTerms[] = [];
    for (const possible of this.possible(floor)) {
      for (const log of [possible.expected, possible.persisted]) {
        if (log.lastIndex === end?.index && log.lastTerm === end.term) candidates.push(log.copy());
      }
    }
    // A pending compaction leaves the end as it is, so only the floor shows whether it has reached the disk.
    const sameFloor = candidates.find(({ floorIndex }) => floorIndex === floor.index);
    return sameFloor ?? candidates[0] ?? this.lostUpTo(end) ?? this.expected;
  }

  /**
   * Returns the versions of the log that pending writes are about to truncate, one for each truncating write.
   * If such a write reaches the disk and is later destroyed by corruption, the storage may recover that
   * earlier version.
   */
  #truncatedByPending(): LogTerms[] {
    const log = this.expected.copy();
    return this.pending.flatMap((write) => {
      const before = truncates(write, log) ? [log.copy()] : [];
      replay(write, log);
      return before;
    });
  }
}

/**
 * One log that a disk may hold after a crash. `ShadowState.possible` mutates the logs that it yields, so each
 * is valid only until the next one is requested.
 */
interface PossibleLog {
  /** The entries before the first missing one. */
  readonly persisted: LogTerms;
  /**
   * All acknowledged entries, including missing ones. The same object as `persisted` if the log is intact.
   */
  readonly expected: LogTerms;
}

/**
 * Returns a copy of `possible` that is compacted up to this entry. A log whose snapshot was lost returns to
 * its old compaction point in this way once a newer snapshot has been stored.
 */
function afterFloor({ index, term }: LogPosition, possible: PossibleLog): PossibleLog {
  const persisted = possible.persisted.copy();
  const isIntact = possible.expected === possible.persisted;
  const expected = isIntact ? persisted : possible.expected.copy();
  for (const log of new Set([persisted, expected])) log.raiseFloor(index, term);
  return { persisted, expected };
}

/**
 * Returns whether an earlier version of a log (the first argument) extends past the floor (compaction point)
 * of the current log (the second). If it does not, none of its entries can reappear after disk damage, so it
 * need not be remembered.
 */
function reachesPastFloor({ lastIndex }: LogTerms, { floorIndex }: LogTerms): boolean {
  return lastIndex > floorIndex;
}

/**
 * The shadow states (the lab's records of issued and durable writes) of all disks in a run. A reopened
 * storage gets a new shadow state, based on what it recovered and on the previous one. A wiped disk belongs
 * to a new server and starts from scratch, while the old shadow state permanently records what the old server
 * had acknowledged. A rolled-back disk also starts from scratch, so its later snapshots and votes are not
 * carried over.
 */
export class ShadowStates {
  readonly #byMachine = new Map<NodeId, ShadowState>();
  /**
   * The records of issued and durable writes (shadow states), by incarnation (storage id). An incarnation has
   * several if a copy of its data directory runs on another machine under the same id.
   */
  readonly #byIncarnation = new Map<Incarnation, readonly ShadowState[]>();

  /**
   * Returns the record of issued and durable writes (shadow state) for the replica that runs, or last ran, on
   * this machine.
   */
  of(machine: NodeId): ShadowState | null {
    return this.#byMachine.get(machine) ?? null;
  }

  /**
   * Returns the records of issued and durable writes (shadow states) for this member: normally one, several
   * if its disk was copied, and none before it first opens its storage.
   */
  ofMember({ id, incarnation }: MemberId): readonly ShadowState[] {
    const shadows = this.#byIncarnation.get(incarnation) ?? [];
    return shadows.filter(({ identity }) => identity.id === id);
  }

  observe(world: WorldObservation): void {
    if (world.kind === 'wiped' || world.kind === 'rolled-back') this.#byMachine.delete(world.replica);
    if (world.kind !== 'replica') return;
    const { observation, replica } = world;
    switch (observation.kind) {
      case 'opened':
        this.#open(replica, observation.identity, observation.recovered);
        // A snapshot that becomes durable just as the storage fails is not reported as stored.
        if (observation.snapshot) this.#noteSnapshot(replica, observation.snapshot);
        break;
      case 'write':
        this.#byMachine.get(replica)?.write(observation.write);
        break;
      case 'persisted':
        this.#byMachine.get(replica)?.persist(observation.writeId);
        break;
      case 'raft-event': {
        const { event } = observation;
        if (event.kind === 'log-repaired') this.#byMachine.get(replica)?.repaired(event.to);
        break;
      }
      // Restoring a snapshot also proves that it is stored. This matters if the process that stored it
      // crashed before it could emit `snapshot-stored`.
      case 'restored':
      case 'snapshot-stored':
        this.#noteSnapshot(replica, observation.meta);
        break;
    }
  }

  #noteSnapshot(machine: NodeId, { index, term }: LogPosition): void {
    const shadow = this.#byMachine.get(machine);
    if (shadow && index > shadow.snapshot.index) shadow.snapshot = { index, term };
  }

  #open(machine: NodeId, identity: StorageIdentity, recovered: RecoveredLog): void {
    const shadow = new ShadowState(machine, identity, recovered);
    const earlier = this.#byMachine.get(machine);
    if (earlier && sameMember(earlier.identity, identity)) earlier.carryOverTo(shadow, recovered);
    this.#byMachine.set(machine, shadow);
    const { id, incarnation } = identity;
    const shadows = this.#byIncarnation.get(incarnation) ?? [];
    const others = shadows.filter((other) => other.machine !== machine || other.identity.id !== id);
    this.#byIncarnation.set(incarnation, [...others, shadow]);
  }
}

/**
 * The base class of checkers that compare a replica's actions with its shadow state: the lab's own record of
 * the writes issued to the replica's storage.
 */
export abstract class ShadowStateChecker {
  /**
   * The records of every replica's issued and durable writes (shadow states), as they were before the event
   * being checked. The `CheckerSet` updates them and shares one instance among all of its checkers.
   */
  shadows = new ShadowStates();
}
