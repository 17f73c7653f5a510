import { withCommand } from '../../../common/sessions/session-record.ts';
import type { Appender } from '../../../node/base/leader-stage.ts';
import type { PluginBoot, PluginNode, RunningPlugin } from '../../../node/runtime/plugin.ts';
import { loggedCall } from '../../base/envelope.ts';
import type { CallCounts } from '../handlers/call-counts.ts';
import type { EvaluationHooks } from '../writes/evaluation.ts';
import { DefinitionWarnings } from './definition-warnings.ts';
import type { DefinedHooks } from './internals.ts';
import { Evaluator } from './leader/evaluator.ts';
import { HandlerReports } from './leader/handler-reports.ts';
import { MemberShares } from './leader/member-shares.ts';
import type { SlowHandlerNotices } from './leader/slow-handler-notices.ts';
import type { SlowRuns } from './slow-runs.ts';
import { CommitAnnouncer } from './watches/commit-announcer.ts';

/** A call needs two shares of handlers (`MemberShares`) to be committed and answered. This is an estimate, and is not fitted. */
const MARGINS_PER_ELECTION_TIMEOUT = 3;

/** Builds the components that a definition runs for one boot. */
export function startBoot(
  defined: DefinedHooks,
  node: PluginNode,
  boot: PluginBoot,
  notices: SlowHandlerNotices,
  slowRuns: SlowRuns,
): RunningPlugin {
  const { core, clock, actions } = boot;
  const { counts } = defined;
  const replayed = loggingCalls(boot.stamps ?? core, () => counts.onLeading(core.state.hardState.term));
  const { stage, services } = defined.evaluation
    ? startHandlers(defined.evaluation, node, boot, { replayed, notices, slowRuns, counts })
    : { stage: replayed, services: [notices] };
  const announcer = new CommitAnnouncer(core.state, clock, actions.input);
  return {
    stage,
    services: [...services, new DefinitionWarnings(defined, node, boot), announcer],
    onSent: (envelope) => announcer.onSent(envelope),
  };
}

/** Builds the components that run the handlers on the leader. `MemberShares` passes a batch to the `Evaluator`. */
function startHandlers(
  hooks: EvaluationHooks,
  node: PluginNode,
  boot: PluginBoot,
  {
    replayed,
    notices,
    slowRuns,
    counts,
  }: {
    readonly replayed: Appender;
    readonly notices: SlowHandlerNotices;
    readonly slowRuns: SlowRuns;
    readonly counts: CallCounts;
  },
): RunningPlugin & { stage: Appender } {
  const { core, agreement } = boot;
  const { instruments, timed, queue } = node;
  const { state } = core;
  const reports = new HandlerReports({ instruments, timed, notices, slowRuns, counts }, boot);
  const evaluator = new Evaluator(hooks, node, { ...boot, reports, replayed });
  const shares = new MemberShares({ evaluator, agreement, queue }, boot);
  // The leader's handlers delay every step of a commit. Without a margin, the calls that are served under overload time out too.
  queue.batcher.marginMs = () =>
    hooks.isActive() ? state.options.electionTimeoutMaxMs / MARGINS_PER_ELECTION_TIMEOUT : 0;
  hooks.limitMigrations(() => boot.memory?.migrationBytesMax() ?? Number.POSITIVE_INFINITY);
  return { stage: shares, services: [notices, shares, reports] };
}

/** Returns the stage that the calls pass while the cluster replays commands. */
function loggingCalls(next: Appender, onAppended: () => void): Appender {
  return {
    propose(now, proposals, ...rest) {
      const logged = proposals.map((proposal) => {
        if (proposal.kind === 'noop') return proposal;
        const { kind, payload: given } = proposal;
        const payload = kind === 'command' ? loggedCall(given) : withCommand(given, loggedCall);
        return payload === given ? proposal : { kind, payload };
      });
      const result = next.propose(now, logged, ...rest);
      if (result.accepted) onAppended();
      return result;
    },
  };
}
