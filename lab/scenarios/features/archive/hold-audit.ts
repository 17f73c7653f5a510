import { HOLD_MS } from '../../../../src/node/snapshots/log-holds.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import { nodeSettings } from '../../../worlds/world/node-settings.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { CheckedArchive } from './checked-archive.ts';
import { GROUP } from './shop.ts';

/** A member reviews its holds once a second. */
const REVIEWED_US = 1_100_000;

/** Checks what the members of the shop keep for the archive. */
export class HoldAudit {
  /** By how much the clocks of the hosts have jumped. */
  skippedMs = 0;
  readonly #run: SimulatedRun;
  readonly #archive: CheckedArchive;
  readonly #keptFrom = new Map<NodeId, Index>();

  constructor(run: SimulatedRun, archive: CheckedArchive) {
    this.#run = run;
    this.#archive = archive;
  }

  /** Every member must hold the log, not only the one that the archive calls. */
  onStep(id: NodeId, { keepFrom }: RaftState): void {
    const { verdicts, logs, moments, heldFrom, losesReports } = this.#archive.world;
    const hasRisen = keepFrom > (this.#keptFrom.get(id) ?? Infinity);
    this.#keptFrom.set(id, keepFrom);
    if (!hasRisen || moments.length === 0 || losesReports || logs.mayLackEntries || this.skippedMs > 0)
      return;
    const needed = heldFrom.get(GROUP) ?? 0;
    verdicts.require(
      'gaps-explained',
      keepFrom <= needed,
      () => `${id} drops the entries before ${keepFrom}, but the archive needs those from ${needed} on`,
    );
  }

  async checkReleased(when: string): Promise<void> {
    const { verdicts, logs, ids } = this.#archive.world;
    // The hold of a former id can only expire.
    if (ids.size > 1 && this.skippedMs === 0) return;
    const keepEntries = nodeSettings(this.#run.scenario.cluster).snapshots?.keepEntries ?? 1000;
    const holding = (): string[] =>
      [...logs.states].flatMap(([replica, { keepFrom, snapshot }]) =>
        keepFrom <= (snapshot?.index ?? 0) - keepEntries
          ? `${replica} (from ${keepFrom}, with a snapshot at ${snapshot?.index})`
          : [],
      );
    if (holding().length > 0) await this.#run.simulation.sleep(REVIEWED_US);
    verdicts.require(
      'holds-released',
      holding().length === 0,
      () => `${holding()} still holds the log, although ${when}`,
    );
  }

  /** The members' clocks jump over the time of a hold, because simulating it would cost more than the rest of the run. */
  async checkExpiry(writeAndSnapshot: () => Promise<void>): Promise<void> {
    await writeAndSnapshot();
    this.skippedMs = HOLD_MS;
    await this.checkReleased('the archive has been gone for the time of a hold');
  }
}
