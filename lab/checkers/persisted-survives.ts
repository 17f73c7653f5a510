import type { Observation } from '../../src/node/observing/observation.ts';
import type { HardState, MissingEntries } from '../../src/raft/effect.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import { sameMember } from '../../src/raft/identity.ts';
import type { Index } from '../../src/raft/log/entry.ts';
import type { Envelope } from '../../src/raft/message.ts';
import type { LogDamage, LogPosition, RecoveredLog } from '../../src/storage/contract.ts';
import { holdPromises } from '../scenario/fault-traits.ts';
import { BookedChecker } from './booked-checker.ts';
import type { Checker, Violation, WorldObservation } from './checker.ts';
import { falseClaim } from './damage-claim.ts';
import { isBefore, LogTerms } from './log-terms.ts';
import type { ReplicaBook } from './replica-book.ts';

/**
 * Compares what a storage recovers with what it acknowledged. Writes are atomic and ordered, so the recovered
 * log must equal the replay of all acknowledged writes plus some prefix of the pending writes. No
 * acknowledged entry may be missing, no truncated entry may reappear, and no entry may be invented. The hard
 * state may come from the last acknowledged write or from any pending write, because it can reach the disk
 * before the entries of the same write.
 *
 * A disk with bit rot may have lost any data, but the storage must report the loss (docs/decisions/0010). The
 * entries that it reports as held must be correct. Every acknowledged entry that it no longer holds must be
 * within the range that it reports as missing, each time it is opened, until the log has caught up again. The
 * term and vote must still be preserved. Without bit rot, nothing may be missing.
 *
 * A wiped disk yields a new server with a previously unseen incarnation. So does a replica that discards its
 * own storage, which it may do in only two cases: the cluster has notified it that it is no longer accepted,
 * or bit rot hit its hard state, its identity or the floor (compaction point) of its log.
 *
 * Does not check: the content of entries (log-matching and state-machine-safety compare their digests once
 * they are applied), or disks that were deliberately rolled back.
 */
export class PersistedSurvives extends BookedChecker implements Checker {
  readonly name = 'persisted-survives';
  readonly property =
    'A reopened storage holds every write it acknowledged, and no state it never had (paper, figure 2).';
  readonly watches = ['opened', 'received'] as const;
  /**
   * The machines whose replica was notified, in its current boot, that the cluster no longer accepts its
   * member identity.
   */
  readonly #mayForget = new Set<NodeId>();
  readonly #setBack = new Set<NodeId>();
  readonly #rotten = new Map<NodeId, Rotten>();
  readonly #incarnations = new Set<string>();

  observe(world: WorldObservation): Violation | null {
    const { replica } = world;
    let sentence: string | null = null;
    if (world.kind === 'rolled-back') this.#setBack.add(replica);
    else if (world.kind === 'wiped') this.#rotten.delete(replica);
    else if (world.kind === 'rotted') {
      const before = this.#rotten.get(replica);
      const ofPromises = holdPromises(world.what) || before?.ofPromises === true;
      const isSnapshot = world.what === 'snapshots' || before?.isSnapshot === true;
      this.#rotten.set(replica, { ofPromises, isSnapshot, isOver: false });
    } else if (world.kind === 'replica' && world.observation.kind === 'opened') {
      const { identity, recovered } = world.observation;
      sentence = this.#checkOpened(replica, world.observation);
      this.#incarnations.add(identity.incarnation);
      this.#mayForget.delete(replica);
      this.#setBack.delete(replica);
      if (recovered.damage === null) this.#noteWhole(replica);
    } else if (world.kind === 'replica' && world.observation.kind === 'received') {
      if (tellsToForget(world.observation.envelope, this.books.of(replica))) this.#mayForget.add(replica);
    }
    return sentence === null ? null : { checker: this.name, sentence, atMs: world.atMs };
  }

  finish(): Violation | null {
    return null;
  }

  /**
   * Records that the storage opened without damage. The hard state, identity and compaction point are read on
   * every open, so after two such opens bit rot no longer excuses their loss. Two are needed because rot that
   * occurs during one open shows only at the next. Rot in the log can still show much later, when the entry
   * is read.
   */
  #noteWhole(replica: NodeId): void {
    const rotten = this.#rotten.get(replica);
    if (rotten === undefined) return;
    this.#rotten.set(replica, { ...rotten, isOver: true, ofPromises: rotten.ofPromises && !rotten.isOver });
  }

  #checkOpened(replica: NodeId, { identity, recovered, appliedIndex }: Opened): string | null {
    const book = this.books.of(replica);
    if (!book || this.#setBack.has(replica)) return null;
    const { incarnation } = identity;
    if (book.identity.incarnation === incarnation) {
      const { damage, covered } = recovered;
      const lost = damage ?? covered;
      if (lost !== undefined && !this.#rotten.has(replica)) {
        return `${replica} reports that its log is damaged, but its disk had no bit rot: ${lost.report}`;
      }
      const snapshots = {
        mayBeLost: this.#rotten.get(replica)?.isSnapshot === true,
        fillHole: covered !== undefined && isSnapshotAt(recovered.floor.index, book, appliedIndex),
      };
      const log =
        damage === null
          ? checkLog(replica, book, recovered, snapshots)
          : checkDamaged(replica, book, { ...recovered, damage }, snapshots);
      return (
        checkHardState(replica, book, recovered.hardState) ?? checkRemembered(replica, book, recovered) ?? log
      );
    }
    const mayBeLost = this.#mayForget.has(replica) || this.#rotten.get(replica)?.ofPromises === true;
    if (mayBeLost && !this.#incarnations.has(incarnation)) return null;
    return `${replica} restarted as incarnation ${incarnation}, having lost the storage of ${book.identity.incarnation}`;
  }
}

type Opened = Extract<Observation, { readonly kind: 'opened' }>;

/** The ways in which snapshots may have changed where a recovered log begins. */
interface Snapshots {
  readonly mayBeLost: boolean;
  /**
   * True if a snapshot covers the damaged entries, so that the log begins after that snapshot instead of
   * after its floor (compaction point).
   */
  readonly fillHole: boolean;
}

/**
 * Returns whether the replica has a snapshot at `index`. A replica that crashed before it could report a
 * stored snapshot restarts with that snapshot's index as its applied index.
 */
function isSnapshotAt(index: Index, { snapshot }: ReplicaBook, appliedIndex: Index): boolean {
  return index === snapshot.index || (index > snapshot.index && index === appliedIndex);
}

interface Rotten {
  readonly ofPromises: boolean;
  readonly isSnapshot: boolean;
  /** True if the storage has been opened without damage since the bit rot. */
  readonly isOver: boolean;
}

/**
 * Returns whether the message permits the replica to wipe its storage. A message addressed to a different
 * incarnation or boot number does not, even if it arrives now.
 */
function tellsToForget({ to, message }: Envelope, book: ReplicaBook | null): boolean {
  if (message.kind !== 'JoinAnswer' || message.answer !== 'boot-went-back' || book === null) return false;
  const { incarnation, boot } = book.identity;
  return to.incarnation === incarnation && message.boot === boot;
}

function checkHardState(replica: NodeId, book: ReplicaBook, recovered: HardState): string | null {
  const { persistedHardState } = book;
  const possible = [persistedHardState, ...book.pending.flatMap(({ hardState }) => hardState ?? [])];
  if (possible.some((hardState) => sameHardState(hardState, recovered))) return null;
  return `${replica} recovered ${describeHardState(recovered)}, having persisted ${describeHardState(persistedHardState)}`;
}

function sameHardState(a: HardState, b: HardState): boolean {
  if (a.term !== b.term) return false;
  if (a.missing?.term !== b.missing?.term || a.missing?.index !== b.missing?.index) return false;
  if (a.votedFor === null || b.votedFor === null) return a.votedFor === b.votedFor;
  return sameMember(a.votedFor, b.votedFor);
}

function describeHardState({ term, votedFor, missing }: HardState): string {
  const lacks = missing
    ? `, missing up to ${missing.index ?? 'an unknown entry'} of term ${missing.term}`
    : '';
  return `term ${term} with ${votedFor ? `a vote for ${votedFor.id}` : 'no vote'}${lacks}`;
}

function checkLog(
  replica: NodeId,
  book: ReplicaBook,
  recovered: RecoveredLog,
  snapshots: Snapshots,
): string | null {
  const found = new LogTerms(recovered);
  const saysMissing = recovered.hardState.missing !== undefined;
  for (const { promised, persisted } of book.possible(recovered.floor)) {
    const logs = asRecovered(promised, recovered.floor, snapshots);
    // Power loss may have undone the removal of an older snapshot, while the entries after that snapshot are
    // still on disk.
    if (snapshots.mayBeLost) logs.push(beginningEarlier(promised, recovered.floor));
    if (logs.some((log) => sameLog(log, found))) return null;
    if (saysMissing && sameLog(persisted, found)) return null;
  }
  const { persisted, durableEnd, issued } = book;
  const lost = persisted.firstDifference(found, durableEnd);
  if (lost !== null) {
    const had = `${replica} persisted entry ${lost} of term ${persisted.termAt(lost)}`;
    const instead = found.termAt(lost);
    return instead === null
      ? `${had}, never truncated it, but recovered a log that ends at ${found.lastIndex}`
      : `${had}, never truncated it, but recovered an entry of term ${instead} at that index`;
  }
  return `${replica} recovered a log it never had: ${describeLog(found)}; the persisted log was ${describeLog(persisted)}, and with all pending writes it would be ${describeLog(issued)}`;
}

function asRecovered(log: LogTerms, { index, term }: LogPosition, { fillHole }: Snapshots): LogTerms[] {
  if (!fillHole) return [log];
  const later = log.copy();
  later.beginAfter(index, term);
  return [log, later];
}

function beginningEarlier(log: LogTerms, floor: LogPosition): LogTerms {
  const earlier = log.copy();
  earlier.beginEarlier(floor);
  return earlier;
}

/**
 * Checks the damage report of a recovered log. The report must be accurate for at least one of the logs that
 * the crash could have left.
 */
function checkDamaged(
  replica: NodeId,
  book: ReplicaBook,
  recovered: RecoveredLog & { readonly damage: LogDamage },
  snapshots: Snapshots,
): string | null {
  const past = { former: book.former, mayLackSnapshot: snapshots.mayBeLost };
  let claimed: string | null = null;
  const saysMissing = recovered.hardState.missing !== undefined;
  for (const { promised, persisted } of book.possible(recovered.floor)) {
    const claims = asRecovered(promised, recovered.floor, snapshots).map((log) =>
      falseClaim(recovered, log, past),
    );
    if (claims.includes(null)) return null;
    if (saysMissing && falseClaim(recovered, persisted, past) === null) return null;
    claimed ??= claims[0] ?? null;
    // The leader's entries are replacing those that a lost snapshot covered, but do not reach the snapshot's
    // index yet.
    const lost = snapshots.mayBeLost && saysMissing ? book.lostUpTo(recovered.damage.end) : null;
    const isOfLeader = new LogTerms(recovered).firstDifference(persisted, recovered.lastIndex) === null;
    if (lost !== null && isOfLeader && falseClaim(recovered, lost, past) === null) return null;
  }
  return `${replica} recovered a damaged log and claims ${claimed}`;
}

/**
 * Checks that a replica still reports its missing entries after a restart, until its log has caught up with
 * the log that it lost.
 */
function checkRemembered(replica: NodeId, book: ReplicaBook, recovered: RecoveredLog): string | null {
  const { hardState, damage } = recovered;
  const found = new LogTerms(recovered);
  if (book.lost === null || !isBefore(found.last, book.lost.last)) return null;
  const said = [
    ...(hardState.missing === undefined ? [] : [hardState.missing]),
    ...(damage === null ? [] : [damage.end ?? { term: hardState.term, index: null }]),
  ];
  const reaches = ({ term, index }: MissingEntries): LogPosition => ({
    term,
    index: index ?? Number.POSITIVE_INFINITY,
  });
  const { last } = book.lost;
  if (said.some((missing) => !isBefore(reaches(missing), last))) return null;
  return (
    `${replica} lost entries that it held up to entry ${last.index} of term ${last.term}, recovered a log that ends at ` +
    `${found.lastIndex}, and does not report all of them as missing`
  );
}

function sameLog(a: LogTerms, b: LogTerms): boolean {
  return (
    a.lastIndex === b.lastIndex &&
    a.floorIndex === b.floorIndex &&
    a.floorTerm === b.floorTerm &&
    a.firstDifference(b, a.lastIndex) === null
  );
}

function describeLog(log: LogTerms): string {
  return log.lastIndex === log.floorIndex
    ? `empty after ${log.floorIndex}`
    : `after ${log.floorIndex} up to entry ${log.lastIndex} of term ${log.lastTerm}`;
}
