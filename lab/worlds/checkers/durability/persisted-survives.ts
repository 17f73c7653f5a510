import type { Observation } from '../../../../src/node/base/observation.ts';
import type { HardState, MissingEntries } from '../../../../src/raft/effect.ts';
import { type NodeId, sameMember } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import type { LogDamage, LogPosition, RecoveredLog } from '../../../../src/storage/contract.ts';
import { holdsDurableState, isRedundant } from '../../../model/scenario/fault-traits.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { isLessUpToDate, LogTerms } from '../log-terms.ts';
import { type ShadowState, ShadowStateChecker } from '../shadow-state.ts';
import { findFalseClaim } from './damage-claim.ts';

/**
 * Compares what a storage recovers with what it acknowledged. Writes are atomic and ordered, so the recovered
 * log must equal the replay of all acknowledged writes plus some prefix of the pending writes. No
 * acknowledged entry may be missing, no truncated entry may reappear, and no entry may be invented. The hard
 * state may come from the last acknowledged write or from any pending write, because it can reach the disk
 * before the entries of the same write.
 *
 * A disk with bit rot may have lost any data, but the storage must report the loss (docs/internals/decisions/0010). The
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
export class PersistedSurvives extends ShadowStateChecker implements Checker {
  readonly name = 'persisted-survives';
  readonly property =
    'A reopened storage holds every write it acknowledged, and no state it never had (paper, figure 2).';
  readonly watches = ['opened', 'received'] as const;
  hasExamined = false;
  /**
   * The machines whose replica may discard its storage, because the cluster has notified it, since that
   * storage was last opened, that it is no longer accepted as a member.
   */
  readonly #mayWipe = new Set<NodeId>();
  readonly #rolledBack = new Set<NodeId>();
  readonly #rot = new Map<NodeId, RotState>();
  /** The floor of each machine's log when it last skipped holes that a snapshot covers. */
  readonly #skippedTo = new Map<NodeId, number>();
  readonly #incarnations = new Set<string>();

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    let message: string | null = null;
    if (world.kind === 'rolled-back') this.#rolledBack.add(replica);
    else if (world.kind === 'wiped' && !world.keepsDisk) this.#rot.delete(replica);
    else if (world.kind === 'rotted' && !isRedundant(world.what)) {
      const before = this.#rot.get(replica);
      const affectsDurableState = holdsDurableState(world.what) || before?.affectsDurableState === true;
      const affectsSnapshots = world.what === 'snapshots' || before?.affectsSnapshots === true;
      this.#rot.set(replica, { affectsDurableState, affectsSnapshots, wasOpenedIntact: false });
    } else if (world.kind === 'replica' && world.observation.kind === 'opened') {
      const { identity, recovered } = world.observation;
      message = this.#checkOpened(replica, world.observation);
      this.#incarnations.add(identity.incarnation);
      this.#mayWipe.delete(replica);
      if (recovered.covered !== undefined) this.#skippedTo.set(replica, recovered.floor.index);
      this.#rolledBack.delete(replica);
      if (recovered.damage === null) this.#recordIntactOpen(replica);
    } else if (world.kind === 'replica' && world.observation.kind === 'received') {
      if (permitsWipe(world.observation.envelope, this.shadows.of(replica))) this.#mayWipe.add(replica);
    }
    return message;
  }

  /**
   * Records that a storage opened without finding damage, although bit rot was injected on its disk. Every
   * open reads the hard state, the identity and the compaction point, so after two clean opens the rot cannot
   * be in them, and it no longer excuses losing them. One clean open is not enough, because rot injected
   * during an open shows only at the next. Rot in log entries can still show much later, when the entry is
   * read.
   */
  #recordIntactOpen(replica: NodeId): void {
    const rot = this.#rot.get(replica);
    if (rot === undefined) return;
    this.#rot.set(replica, {
      ...rot,
      wasOpenedIntact: true,
      affectsDurableState: rot.affectsDurableState && !rot.wasOpenedIntact,
    });
  }

  #checkOpened(replica: NodeId, { identity, recovered, appliedIndex }: Opened): string | null {
    const shadow = this.shadows.of(replica);
    if (!shadow || this.#rolledBack.has(replica)) return null;
    this.hasExamined = true;
    const { incarnation } = identity;
    if (shadow.identity.incarnation === incarnation) {
      const { damage, covered } = recovered;
      const lost = damage ?? covered;
      if (lost !== undefined && !this.#rot.has(replica)) {
        return `${replica} reports that its log is damaged, but its disk had no bit rot: ${lost.report}`;
      }
      const skippedTo = this.#skippedTo.get(replica);
      const { index } = recovered.floor;
      const snapshots = {
        mayBeLost: this.#rot.get(replica)?.affectsSnapshots === true,
        skippedTo,
        fillHole: index === skippedTo || (covered !== undefined && isSnapshotAt(index, shadow, appliedIndex)),
      };
      const log =
        damage === null
          ? checkLog(replica, shadow, recovered, snapshots)
          : checkDamaged(replica, shadow, { ...recovered, damage }, snapshots);
      return (
        checkHardState(replica, shadow, recovered.hardState) ??
        checkRemembered(replica, shadow, recovered) ??
        log
      );
    }
    // A host records a group's identity only with its cluster id. Until then the replica has promised nothing, and
    // gets another incarnation if the host has removed some group since (host/group-storage.ts).
    const wasUnrecorded =
      shadow.identity.clusterId === null &&
      shadow.persistedHardState.term === 0 &&
      shadow.durableEnd === 0 &&
      identity.boot > shadow.identity.boot;
    const mayBeLost =
      wasUnrecorded || this.#mayWipe.has(replica) || this.#rot.get(replica)?.affectsDurableState === true;
    if (mayBeLost && !this.#incarnations.has(incarnation)) return null;
    return `${replica} restarted as incarnation ${incarnation}, having lost the storage of ${shadow.identity.incarnation}`;
  }
}

type Opened = Extract<Observation, { readonly kind: 'opened' }>;

/**
 * The ways in which a lost or newly stored snapshot can explain why a recovered log begins at a different
 * index than expected.
 */
interface SnapshotEffects {
  readonly mayBeLost: boolean;
  /**
   * True if the log has damaged entries that a snapshot covers. The recovered log may then begin after that
   * snapshot instead of after its recorded compaction point.
   */
  readonly fillHole: boolean;
  /**
   * The floor with which an earlier open skipped such entries. Only the next compaction stores a floor.
   * Until then, the log begins at its recorded compaction point again if the entries become readable, or if
   * further damage takes the snapshot's last entry.
   */
  readonly skippedTo: number | undefined;
}

/**
 * Returns whether the replica has stored a snapshot at `index`. Normally the replica has reported that
 * snapshot to the checkers. If it crashed or its storage failed between storing and reporting it, the evidence is
 * that it has applied `index`. After a storage failure the state machine keeps running, so it may be further.
 */
function isSnapshotAt(index: Index, { snapshot }: ShadowState, appliedIndex: Index): boolean {
  return index === snapshot.index || (index > snapshot.index && index <= appliedIndex);
}

interface RotState {
  readonly affectsDurableState: boolean;
  readonly affectsSnapshots: boolean;
  /**
   * True if the storage has been opened without finding damage since bit rot was last injected on its disk.
   */
  readonly wasOpenedIntact: boolean;
}

/**
 * Returns whether the message tells the replica that the cluster no longer accepts it, which permits it to
 * wipe its storage. The message counts only if it is addressed to the current storage (incarnation) and its
 * current opening (boot number); a delayed message for an earlier one does not.
 */
function permitsWipe({ to, message }: Envelope, shadow: ShadowState | null): boolean {
  if (message.kind !== 'JoinAnswer' || message.answer !== 'boot-went-back' || shadow === null) return false;
  const { incarnation, boot } = shadow.identity;
  return to.incarnation === incarnation && message.boot === boot;
}

function checkHardState(replica: NodeId, shadow: ShadowState, recovered: HardState): string | null {
  const { persistedHardState } = shadow;
  const possible = [persistedHardState, ...shadow.pending.flatMap(({ hardState }) => hardState ?? [])];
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
  const missingText = missing
    ? `, missing up to ${missing.index ?? 'an unknown entry'} of term ${missing.term}`
    : '';
  return `term ${term} with ${votedFor ? `a vote for ${votedFor.id}` : 'no vote'}${missingText}`;
}

function checkLog(
  replica: NodeId,
  shadow: ShadowState,
  recovered: RecoveredLog,
  snapshots: SnapshotEffects,
): string | null {
  const found = new LogTerms(recovered);
  const reportsMissing = recovered.hardState.missing !== undefined;
  for (const { expected, persisted } of shadow.possible(recovered.floor)) {
    const logs = asRecovered(expected, recovered.floor, snapshots);
    // If the latest snapshot is lost, the log may begin earlier than expected: power loss may have undone the
    // removal of an older snapshot, and the entries after that one may still be on disk.
    if (snapshots.mayBeLost || expected.floorIndex === snapshots.skippedTo)
      logs.push(withLowerFloor(expected, recovered.floor));
    if (logs.some((log) => sameLog(log, found))) return null;
    if (reportsMissing && sameLog(persisted, found)) return null;
  }
  const { persisted, durableEnd, issued } = shadow;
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

function asRecovered(log: LogTerms, { index, term }: LogPosition, { fillHole }: SnapshotEffects): LogTerms[] {
  if (!fillHole) return [log];
  const later = log.copy();
  later.raiseFloor(index, term);
  return [log, later];
}

function withLowerFloor(log: LogTerms, floor: LogPosition): LogTerms {
  const earlier = log.copy();
  earlier.lowerFloor(floor);
  return earlier;
}

/**
 * Checks a recovered log for which the storage reports missing entries. Pending writes may or may not have
 * survived the crash, so the storage's claims must be accurate for at least one of the logs that the crash
 * could have left.
 */
function checkDamaged(
  replica: NodeId,
  shadow: ShadowState,
  recovered: RecoveredLog & { readonly damage: LogDamage },
  snapshots: SnapshotEffects,
): string | null {
  const past = { former: shadow.former, mayLackSnapshot: snapshots.mayBeLost };
  let claimed: string | null = null;
  const reportsMissing = recovered.hardState.missing !== undefined;
  for (const { expected, persisted } of shadow.possible(recovered.floor)) {
    const mayLackSnapshot = snapshots.mayBeLost || expected.floorIndex === snapshots.skippedTo;
    const claims = asRecovered(expected, recovered.floor, snapshots).map((log) =>
      findFalseClaim(recovered, log, { ...past, mayLackSnapshot }),
    );
    if (claims.includes(null)) return null;
    if (reportsMissing && findFalseClaim(recovered, persisted, past) === null) return null;
    claimed ??= claims[0] ?? null;
    // After losing its snapshot, the replica may have begun to refill its log from the leader without
    // reaching the snapshot's index yet. Its damage report then refers to the log from before the loss.
    const lost = snapshots.mayBeLost && reportsMissing ? shadow.lostUpTo(recovered.damage.end) : null;
    const isOfLeader = new LogTerms(recovered).firstDifference(persisted, recovered.lastIndex) === null;
    if (lost !== null && isOfLeader && findFalseClaim(recovered, lost, past) === null) return null;
  }
  return `${replica} recovered a damaged log and claims ${claimed}`;
}

/**
 * Checks that a replica still reports its missing entries after a restart, until its log has caught up with
 * the log that it lost.
 */
function checkRemembered(replica: NodeId, shadow: ShadowState, recovered: RecoveredLog): string | null {
  const { hardState, damage } = recovered;
  const found = new LogTerms(recovered);
  if (shadow.lost === null || !isLessUpToDate(found.last, shadow.lost.last)) return null;
  const reported = [
    ...(hardState.missing === undefined ? [] : [hardState.missing]),
    ...(damage === null ? [] : [damage.end ?? { term: hardState.term, index: null }]),
  ];
  const reaches = ({ term, index }: MissingEntries): LogPosition => ({
    term,
    index: index ?? Number.POSITIVE_INFINITY,
  });
  const { last } = shadow.lost;
  if (reported.some((missing) => !isLessUpToDate(reaches(missing), last))) return null;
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
