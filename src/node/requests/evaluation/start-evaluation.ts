import type { EvaluationHooks } from '../../base/evaluation.ts';
import type { Instruments } from '../../base/instruments.ts';
import type { BootService } from '../../base/service.ts';
import type { VersionAgreement } from '../../peers/versions/version-agreement.ts';
import type { ProposalQueue } from '../proposals/proposal-queue.ts';
import { Evaluator, type EvaluatorBoot, type EvaluatorParts } from './evaluator.ts';
import { HandlerReports } from './handler-reports.ts';
import { MemberTurns } from './member-turns.ts';
import { SlowHandlerNotices } from './slow-handler-notices.ts';

export interface EvaluationParts extends EvaluatorParts {
  readonly instruments: Instruments;
  readonly queue: ProposalQueue<unknown, unknown>;
}

export interface EvaluationBoot extends Omit<EvaluatorBoot, 'reports'> {
  readonly agreement: VersionAgreement;
}

/** A call needs two turns of handlers (`MemberTurns`) to be committed and answered. This is an estimate, and is not fitted. */
const MARGINS_PER_ELECTION_TIMEOUT = 3;

/** Builds the components that run a definition's handlers on the leader, for one boot. */
export function startEvaluation(
  hooks: EvaluationHooks,
  parts: EvaluationParts,
  boot: EvaluationBoot,
): { readonly turns: MemberTurns; readonly services: readonly BootService[] } {
  const { core, clock, agreement, actions } = boot;
  const { instruments, timed, queue } = parts;
  const { state } = core;
  const notices = new SlowHandlerNotices(state, clock, boot, actions);
  const reports = new HandlerReports(state.options, clock, { instruments, timed, notices }, actions);
  const evaluator = new Evaluator(hooks, parts, { ...boot, reports });
  const turns = new MemberTurns(state, clock, { evaluator, agreement, queue }, actions);
  // The leader's handlers delay every step of a commit. Without a margin, the calls that are served under overload time out too.
  queue.batcher.marginMs = () =>
    hooks.isActive() ? state.options.electionTimeoutMaxMs / MARGINS_PER_ELECTION_TIMEOUT : 0;
  hooks.limitMigrations(() => boot.memory?.migrationBytesMax() ?? Number.POSITIVE_INFINITY);
  return { turns, services: [notices, turns, reports] };
}
