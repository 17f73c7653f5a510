import type { Clock } from '../../platform/clock.ts';
import type { NodeId, ReplicaId } from '../../raft/identity.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';
import type { Raft } from '../../raft/raft.ts';
import type { BootActions } from '../base/boot.ts';
import type { Instruments } from '../base/instruments.ts';
import type {
  Appended,
  Appender,
  Extension,
  LeaderStage,
  Proposed,
  WaitingBatch,
} from '../base/leader-stage.ts';
import { TimeKeeper } from '../time/time-keeper.ts';
import type { TimedState } from '../time/timed-state.ts';
import { LogReserves } from './log-reserves.ts';
import { ReceivedEntries } from './received-entries.ts';

interface StageParts {
  readonly timed: TimedState;
  readonly sessions: { readonly stamps: { catchUp(): void } };
  readonly instruments: Pick<Instruments, 'appended'>;
}

interface StageBoot {
  readonly core: Raft;
  readonly clock: Clock;
  readonly actions: BootActions;
  readonly agreement: {
    readonly pausesProposals: boolean;
    readonly recordsTime: boolean;
    readonly isTrying: boolean;
  };
  readonly plugin: LeaderStage | null | undefined;
  /** The `StampKeeper`, or the core if the state machine does not support stamps. */
  readonly last: Appender;
}

/**
 * The path of a leader's own and forwarded commands, once they have passed the `ProposalGate` and the `WeightLimit`. The
 * constructor lists its stages.
 */
export class LeaderStages {
  readonly time: TimeKeeper;
  readonly #stages: readonly LeaderStage[];
  readonly #first: Appender;
  readonly #parts: StageParts;
  readonly #received = new ReceivedEntries();

  constructor(parts: StageParts, { core, clock, actions, agreement, plugin, last }: StageBoot) {
    this.#parts = parts;
    this.time = new TimeKeeper(
      core.state,
      clock,
      parts.timed,
      agreement,
      actions,
      appends(plugin) ? plugin : last,
    );
    this.#first = new LogReserves(core.state, this.time);
    this.#stages = [
      // 1. All commands wait while an activation or its migration is in progress.
      {
        makeReady: () => !agreement.pausesProposals,
        offer: () => (agreement.pausesProposals ? 'paused' : 'passed'),
      },
      // 2. `LogReserves` decides whether the batch may exceed the core's limits, so that no member starves another.
      this.#first,
      // 3. `TimeKeeper` puts a time record before the batch if one is due. Its records without a batch enter the path here.
      this.time,
      // 4. SQL makes a write wait for its trial. A definition runs its handlers, and replaces each call with its writes. Those
      //    need no stamp, so it gives them straight to the core.
      plugin ?? {},
      // 5. `StampKeeper` puts a stamp record before the batch. The core then appends the entries, or refuses them all.
      last,
    ];
  }

  /** See `LeaderStage.makeReady`. Also returns false while a stage holds the leader's own commands, so that the replica can idle. */
  makeReady(): boolean {
    return this.#stages.every((stage) => (stage.makeReady?.() ?? true) && stage.holdsOwnCommands !== true);
  }

  /** See `LeaderStage.offer`. */
  offer(
    source: NodeId,
    proposals: readonly Proposed[],
    batch: WaitingBatch,
  ): 'paused' | 'waiting' | 'passed' {
    for (const stage of this.#stages) {
      const verdict = stage.offer?.(source, proposals, batch) ?? 'passed';
      if (verdict !== 'passed') return verdict;
    }
    return 'passed';
  }

  /** See `LeaderStage.extend`. */
  extend(source: NodeId, extension: Extension): void {
    for (const stage of this.#stages) stage.extend?.(source, extension);
  }

  /**
   * Brings the sessions' time in the log up to date, because forwarded session entries carry no time. Call it
   * before reading the clock for `append`, or the core sees its time go backwards.
   */
  stampBefore(forwarded: readonly CommandProposal[]): void {
    if (this.#stages.some((stage) => stage.isExtending)) return;
    if (forwarded.some(({ kind }) => kind === 'session')) this.#parts.sessions.stamps.catchUp();
  }

  /** Like `core.propose`, for proposals that have passed or were released. */
  append(
    now: number,
    proposals: readonly CommandProposal[],
    isHighPriority: boolean,
    forwardedBy?: ReplicaId,
  ): Appended {
    const kept = forwardedBy === undefined ? proposals : this.#received.detachForwarded(proposals);
    const result = this.#first.propose(now, kept, forwardedBy, isHighPriority);
    if (result.accepted) this.#parts.instruments.appended(proposals.length - (result.left ?? 0), result);
    return result;
  }
}

function appends(stage: LeaderStage | null | undefined): stage is Appender {
  return stage?.propose !== undefined;
}
