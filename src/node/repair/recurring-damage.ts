import type { Clock } from '../../platform/clock.ts';
import type { Index } from '../../raft/log/entry.ts';
import { isDamage } from '../../storage/block-damaged.ts';
import type { RecoveredLog } from '../../storage/contract.ts';
import { StorageRefused } from '../../storage/errors.ts';
import type { Boot, BootActions } from '../base/boot.ts';
import type { BootService } from '../base/service.ts';

const FAILED_REPAIRS_MAX = 3;
/** A repair that has lasted this long has worked. The time spans two passes of the default scrub. */
const LASTING_MS = 3 * 3_600_000;

interface Repairs {
  /** How many of the repairs were followed by more damage. */
  failed: number;
  readonly latestAt: number;
}

/**
 * Stops a replica whose storage loses the same entries after each repair. It would otherwise fail, reopen and repair without
 * end, and neither its supervisor nor an operator would learn that no repair can help.
 *
 * Damage counts as the same if a missing range begins at the same index. A repair counts as failed only if the storage next
 * fails on bad data. A full disk and I/O errors may pass, so they are retried without limit.
 *
 * **Why stopping loses nothing.** To the cluster, the stop is a crash: the storage stays as it is. Only the state machine's
 * memory is given up, which could be the last copy of the missing entries. So the replica stops only while it follows a
 * leader, which has every committed entry (Leader Completeness, paper 5.4). That leader can stop in this way only as the
 * follower of a later one. Even if all members are affected at once, the leader of the latest term thus keeps running.
 */
export class RecurringDamage {
  readonly #clock: Clock;
  /** The recent repairs, by the first index of their missing range. */
  readonly #repairs = new Map<Index, Repairs>();
  /** The repairs since the storage last failed. */
  #latest: Repairs[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the service that stops the replica, or null unless this boot has found damage that keeps recurring. */
  serviceFor({ log, core }: Boot, actions: Pick<BootActions, 'stopAfterDrain'>): BootService | null {
    const foundAt = this.#clock.now();
    for (const [from, { latestAt }] of this.#repairs)
      if (foundAt - latestAt >= LASTING_MS) this.#repairs.delete(from);
    if (!gapsOf(log.recovered).some((from) => this.#failedRepairsOf(from) >= FAILED_REPAIRS_MAX)) return null;
    return {
      afterDrain: () => {
        // The replica may have led for hours since this repair, which has then worked.
        if (this.#clock.now() - foundAt >= LASTING_MS) return false;
        if (core.state.role !== 'follower' || core.state.leader === null) return true;
        actions.stopAfterDrain(refusalOf(log.recovered));
        return false;
      },
    };
  }

  /** Call it once other replicas have supplied all that a log lacked when it was opened. */
  onSupplied(recovered: RecoveredLog): void {
    this.#latest = gapsOf(recovered).map((from) => {
      const repairs = { failed: this.#failedRepairsOf(from), latestAt: this.#clock.now() };
      this.#repairs.set(from, repairs);
      return repairs;
    });
  }

  onStorageFailed(error: unknown): void {
    if (isDamage(error)) for (const repairs of this.#latest) repairs.failed += 1;
    this.#latest = [];
  }

  #failedRepairsOf(from: Index): number {
    return this.#repairs.get(from)?.failed ?? 0;
  }
}

/** Returns the first index of each missing range. A lost tail is one range. */
function gapsOf({ damage, lastIndex }: RecoveredLog): Index[] {
  if (damage === null) return [];
  return damage.holes.length === 0 ? [lastIndex + 1] : damage.holes.map(({ from }) => from);
}

function refusalOf({ damage }: RecoveredLog): StorageRefused {
  return new StorageRefused(
    'damaged',
    `${damage?.report}. The same entries were lost again after each of ${FAILED_REPAIRS_MAX} repairs, so this replica has ` +
      'stopped. Its leader has the data. Restart the process. If the damage returns, the disk does not keep what is written ' +
      'to it: replace the disk, and start the member with an empty directory while the others have a leader.',
  );
}
