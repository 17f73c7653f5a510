import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { RequestVariant } from '../../search/request-faults.ts';
import type { FaultName } from '../../search/vocabulary.ts';

export type Edge = 'before' | 'during' | 'after';

/**
 * A particular form of a fault of a request, or the direction in which a clock is set. A stall with `back` comes with that wrong date.
 * A fault of the links with `from-servers` spares the clients, and a crash that is `brief` ends before any timeout.
 * A pause that is `in-time` ends just before the timeout of a request, so that its answer is stale and yet accepted.
 */
export type Variant = RequestVariant | 'ahead' | 'back' | 'from-servers' | 'brief' | 'in-time';

/** A step of a scenario, before its details are drawn. */
export interface PlannedFault {
  /** The fault's position in the plan before shrinking. */
  readonly id: number;
  /** The fault that the round lists. */
  readonly kind: FaultName;
  /** The fault that is injected, which is `kind` or one that stands in for it. */
  readonly name: FaultName;
  readonly variant?: Variant | undefined;
  /** The fault occurs at the first call of the site that has at least this ordinal and time, or else at a time. */
  readonly trigger:
    | {
        readonly site: string;
        readonly ordinal: number;
        readonly edge: Edge;
        readonly fromMs?: number;
        /** The class of outcome that the call has. Before the call has ended, only the survey can tell: see `needsSurveySeed`. */
        readonly outcome?: string | undefined;
        /** The call must have all of these marks. */
        readonly marks?: readonly string[] | undefined;
      }
    | { readonly atMs: number };
  readonly forMs: number;
  /** Set for the wrong date that comes with a stall. That does not try the wrong date alone, so it covers no target. Nor does a repetition. */
  readonly isCompanion?: boolean;
}

/** The date at which a run starts, and the part of the run in which faults may begin. */
export interface Window {
  readonly epochMs: number;
  readonly fromMs: number;
  readonly toMs: number;
  /** The time of a rare job's second occurrence, which a run must not reach. */
  readonly limitMs?: number;
}

/** The time between the scheduling of a rare job and its occurrence, in which the instances agree on the job's record. */
export const JOB_LEAD_MS = 5000;

export interface RunPlan {
  readonly number: number;
  readonly seed: number;
  readonly window: Window;
  readonly faults: readonly PlannedFault[];
  /** The run injects this scenario's timeline, and checks its `expect`. */
  readonly scenario?: Scenario;
  /** The hosts that a process is expected to serve. See `KnownHosts`. */
  readonly hosts?: ReadonlySet<string> | undefined;
}

/** Whether a fault begins before the outcome at which it aims. It is sure to meet that only as the first fault of a run that repeats the survey. */
export function needsSurveySeed({ trigger }: Pick<PlannedFault, 'trigger'>): boolean {
  return 'site' in trigger && trigger.outcome !== undefined && trigger.edge !== 'after';
}

export const nameOf = (
  site: string,
  [kind, edge, variant]: readonly (string | undefined)[],
  outcome: string | undefined,
  marks: readonly string[] = [],
): string => [kind, edge, variant, outcome, ...marks, site].join();

/** Names the target that a fault covers. */
export function targetOf({ kind, variant, trigger, isCompanion }: PlannedFault): string {
  return 'site' in trigger && !isCompanion
    ? nameOf(trigger.site, [kind, trigger.edge, variant], trigger.outcome, trigger.marks)
    : '';
}
