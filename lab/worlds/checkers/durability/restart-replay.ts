import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { LogPosition, RecoveredLog } from '../../../../src/storage/contract.ts';
import { type Checker, endsProcess, type WorldObservation } from '../checker.ts';
import { LogTerms } from '../log-terms.ts';
import { ShadowStateChecker } from '../shadow-state.ts';

/**
 * Makes a local read on a machine, and resolves with the replica's applied index when the read is answered.
 * Returns null if the replica takes no calls yet.
 */
export type LocalRead = (machine: NodeId) => Promise<Index> | null;

/** A replica that has restarted with a committed position. */
interface Restart {
  readonly position: LogPosition;
  readonly isInLog: boolean;
  isRead: boolean;
}

/**
 * Checks what a restarted replica does with the committed position that its storage recovered. The position
 * must be within the durable log unless the disk was damaged. If the log holds it, the replica must commit up
 * to it without waiting for a leader. The checker then makes one local read, which must not be answered from
 * an earlier state.
 *
 * Does not check: that the replayed entries are the committed ones (commit-quorum and state-machine-safety
 * do), or how recent the position is.
 */
export class RestartReplay extends ShadowStateChecker implements Checker {
  readonly name = 'restart-replay';
  readonly property =
    'A restarted replica replays its log to the saved committed position before it answers a local read.';
  readonly watches = ['opened', 'step', 'stopped'] as const;
  hasExamined = false;
  readonly #readLocally: LocalRead;
  /** The replicas whose state machine is running. One that only reopens its storage does not replay. */
  readonly #running = new Set<NodeId>();
  readonly #restarts = new Map<NodeId, Restart>();
  readonly #rotted = new Set<NodeId>();
  #earlyAnswer: string | null = null;

  constructor(readLocally: LocalRead) {
    super();
    this.#readLocally = readLocally;
  }

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (this.#earlyAnswer !== null) return this.#earlyAnswer;
    if (world.kind === 'rotted') this.#rotted.add(replica);
    const observation = world.kind === 'replica' ? world.observation : null;
    if (endsProcess(world) || observation?.kind === 'stopped') {
      this.#running.delete(replica);
      this.#restarts.delete(replica);
    }
    if (observation?.kind === 'opened')
      return this.#checkOpened(replica, observation.recovered, observation.snapshot?.index ?? 0);
    return observation?.kind === 'step' ? this.#checkStep(replica, observation.state.commitIndex) : null;
  }

  finish(): string | null {
    return this.#earlyAnswer;
  }

  #checkOpened(replica: NodeId, recovered: RecoveredLog, snapshotIndex: Index): string | null {
    const { committed: position, damage, hardState, lastIndex } = recovered;
    const isRestart = !this.#running.has(replica);
    this.#running.add(replica);
    this.#restarts.delete(replica);
    if (position === undefined) return null;
    this.hasExamined = true;
    const { index, term } = position;
    const isInLog = new LogTerms(recovered).termAt(index) === term;
    if (isRestart) this.#restarts.set(replica, { position, isInLog, isRead: false });
    // A directory that has come back has no shadow state, so only the replica knows of its snapshot.
    const isCovered =
      index <= Math.max(recovered.floor.index, snapshotIndex, this.shadows.of(replica)?.snapshot.index ?? 0);
    const isDamaged = damage !== null || hardState.missing !== undefined || this.#rotted.has(replica);
    if (isInLog || isCovered || isDamaged) return null;
    return `${replica} saved entry ${index} of term ${term} as committed, but that entry is not in its durable log, which ends at ${lastIndex}`;
  }

  #checkStep(replica: NodeId, commitIndex: Index): string | null {
    const restart = this.#restarts.get(replica);
    if (restart === undefined || restart.isRead) return null;
    const { index } = restart.position;
    if (restart.isInLog && commitIndex < index) {
      return `${replica} restarted with entry ${index} saved as committed, but its commit index is ${commitIndex}`;
    }
    const answer = this.#readLocally(replica);
    restart.isRead = answer !== null;
    answer?.then(
      (appliedIndex) => {
        if (appliedIndex >= index || this.#restarts.get(replica) !== restart) return;
        this.#earlyAnswer = `${replica} restarted with entry ${index} saved as committed, but answered a local read when it had applied only ${appliedIndex} entries`;
      },
      // A refused read shows no state.
      () => {},
    );
    return null;
  }
}
