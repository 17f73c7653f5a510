import { withCommand } from '../../common/sessions/session-record.ts';
import type { BootService } from '../base/service.ts';
import {
  type EvaluationBoot,
  type EvaluationParts,
  startEvaluation,
} from '../requests/evaluation/start-evaluation.ts';
import type { AdmissionStage } from '../requests/proposals/admission-stage.ts';
import type { Appender } from '../requests/proposals/appender.ts';
import { LeaderStages } from '../requests/proposals/leader-stages.ts';
import { LogReserves } from '../requests/proposals/log-reserves.ts';
import type { StampKeeper } from '../requests/proposals/stamp-keeper.ts';
import { TimeKeeper } from '../requests/proposals/time-keeper.ts';
import type { SessionStamps } from '../sessions/session-stamps.ts';
import { ReceivedEntries } from './received-entries.ts';

interface PathParts extends EvaluationParts {
  readonly sessions: EvaluationParts['sessions'] & { readonly stamps: SessionStamps };
}

interface PathBoot extends Omit<EvaluationBoot, 'replayed'> {
  /** Null unless the state machine supports stamps. */
  readonly stampKeeper: StampKeeper | null;
  readonly pluginAdmission: AdmissionStage | null | undefined;
}

export interface LeaderPath {
  /** The entrance, for the leader's own batches and for forwarded ones. */
  readonly stages: LeaderStages;
  readonly time: TimeKeeper;
  /** The services that run a definition's handlers, if there is one. */
  readonly evaluationServices: readonly BootService[];
}

/**
 * Builds the path that a batch of commands takes through a leader, from the `ProposalGate` to the Raft core.
 * Each step calls the next, all in one turn:
 *
 * 1. `LeaderStages` pauses the batch during an activation, and lets the *admission stage* make it wait. That stage is
 *    `MemberTurns` for a definition, and otherwise the plugin's, such as the trial of SQL writes.
 * 2. `LogReserves` decides whether the batch may exceed the core's limits, so that no member starves another.
 * 3. `TimeKeeper` puts a time record before the batch if one is due. Its records without a batch enter the path here.
 * 4. `MemberTurns`, for a definition, keeps a follower's turn free of other entries.
 * 5. `Evaluator`, with `replicate: 'writes'`, runs the handlers, and replaces each call with its writes. It then skips step 6,
 *    because those entries hold no call that needs a stamp.
 * 6. `StampKeeper`, if the state machine supports stamps, puts a stamp record before the batch. A definition's calls first
 *    pass its `loggedCall`.
 * 7. The core appends the entries, or refuses them all.
 *
 * Steps 4, 5 and 7 can answer `OFFER_AGAIN`. The function builds the steps from the last to the first.
 */
export function buildLeaderPath(parts: PathParts, boot: PathBoot): LeaderPath {
  const { core, clock, actions, agreement, stampKeeper } = boot;
  const { defined } = parts.versions;
  const replayed = defined && loggingCalls(stampKeeper ?? core, defined.loggedCall);
  const hooks = defined?.evaluation;
  const evaluation = hooks && replayed && startEvaluation(hooks, parts, { ...boot, replayed });
  const time = new TimeKeeper(
    core.state,
    clock,
    parts.timed,
    agreement,
    actions,
    evaluation?.turns ?? replayed ?? stampKeeper,
  );
  if (evaluation !== undefined)
    boot.releases.onReport(() => {
      if (core.state.role !== 'leader' || !evaluation.turns.needsRecord) return;
      actions.schedule(time);
      actions.wake();
    });
  const stages = new LeaderStages({
    agreement,
    admission: evaluation?.turns ?? boot.pluginAdmission,
    stamps: parts.sessions.stamps,
    reserves: new LogReserves(time),
    received: new ReceivedEntries(),
    instruments: parts.instruments,
  });
  return { stages, time, evaluationServices: evaluation?.services ?? [] };
}

function loggingCalls(next: Appender, loggedCall: (call: Uint8Array) => Uint8Array): Appender {
  return {
    propose(now, proposals, ...rest) {
      const logged = proposals.map((proposal) => {
        if (proposal.kind === 'noop') return proposal;
        const { kind, payload: given } = proposal;
        const payload = kind === 'command' ? loggedCall(given) : withCommand(given, loggedCall);
        return payload === given ? proposal : { kind, payload };
      });
      return next.propose(now, logged, ...rest);
    },
  };
}
