import type { Clock } from '../../platform/clock.ts';
import type { SnapshotMeta } from '../../raft/log/snapshot.ts';
import type { RaftState } from '../../raft/state.ts';
import type { BootActions } from '../base/boot.ts';
import type { AppliedVersions } from './applied-versions.ts';

export interface OldEntriesParts {
  readonly versions: AppliedVersions;
  readonly taker: { takeFresh(): Promise<SnapshotMeta | null> };
  readonly membership: { reconsider(): void };
}

/**
 * Compacts a leader's log for a new server whose code has dropped an old version. That server would stop at the first command
 * of the version. Once the log begins after the latest activation, it is sent a snapshot instead.
 */
export class OldEntries {
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #parts: OldEntriesParts;
  readonly #input: BootActions['input'];
  #isCompacting = false;
  #lacksSnapshots = false;

  /** @param clock - The clock of the boot. */
  constructor(state: RaftState, clock: Clock, parts: OldEntriesParts, input: BootActions['input']) {
    this.#state = state;
    this.#clock = clock;
    this.#parts = parts;
    this.#input = input;
  }

  /** Starts to remove the commands of versions below `min`, if the log may have any, and returns how far that is. */
  dropBelow(min: number): 'done' | 'pending' | 'impossible' {
    const { active, isNew, firstCommandVersion, manifests } = this.#parts.versions;
    // The new server may have changed handlers, so it must not replay the commands from before `replicate: 'writes'`.
    const hasReplayedCommands = this.#state.log.floorIndex < (manifests?.changeoverIndex() ?? 0);
    if (isNew || (min <= firstCommandVersion && !hasReplayedCommands)) return 'done';
    if (min <= active.stateMachine && this.#state.log.floorIndex >= active.index) return 'done';
    if (this.#lacksSnapshots) return 'impossible';
    if (!this.#isCompacting) void this.#compact();
    return 'pending';
  }

  async #compact(): Promise<void> {
    const { versions, taker, membership } = this.#parts;
    const keepFrom = versions.active.index + 1;
    this.#isCompacting = true;
    // The core may already have been asked, and be keeping the entries for a peer that is catching up.
    if (this.#state.keepFrom < keepFrom) {
      // An earlier snapshot may not have been verified yet. The taker itself reports a failure.
      const meta = await taker.takeFresh().catch(() => undefined);
      this.#lacksSnapshots = meta === null;
      if (meta) this.#input((now, core) => core.snapshotTaken(now, meta, keepFrom));
    }
    this.#clock.setTimer(this.#state.options.electionTimeoutMinMs, () => {
      this.#isCompacting = false;
      membership.reconsider();
    });
  }
}
