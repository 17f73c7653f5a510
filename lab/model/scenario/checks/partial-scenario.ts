import type { Expectations, LimitSpec, OverloadSpec, TimelineStep, WorkloadSpec } from '../scenario.ts';
import type { DurationRange } from '../values/duration-range.ts';
import type { Path } from '../yaml-document.ts';

/**
 * A timeline step before its repetitions are expanded. The fault is injected `times` times, `everyMs` apart.
 */
export type RepeatedStep = TimelineStep & { readonly everyMs: number; readonly times: number };

/**
 * The settings of a scenario that are individually valid; an invalid setting is null. The checks for
 * conflicts between settings use this type, so that one invalid setting does not hide conflicts between the
 * others.
 */
export interface PartialScenario {
  /** The sections as they are written in the file. A feature reads its own settings from them. */
  readonly written: Readonly<Record<'cluster' | 'network' | 'workload', Readonly<Record<string, unknown>>>>;
  /**
   * Whether the scenario will run a user's program, which has its own timeouts, and whose groups are known only once it
   * has started. Undefined if the parser's caller does not know.
   */
  readonly isForProgram?: boolean | undefined;
  readonly replicas: number | null;
  readonly spares: number | null;
  readonly groups: number | null;
  readonly electionTimeout: DurationRange | null;
  readonly heartbeatMs: number | null;
  readonly latency: DurationRange | null;
  /**
   * The declared bound on clock drift, in thousandths. Undefined if the scenario declares none, and null if
   * the setting is invalid.
   */
  readonly clockDriftPerMille: number | null | undefined;
  readonly reads: WorkloadSpec['reads'] | null;
  readonly limits: LimitSpec | null;
  /**
   * The period of extra client load. Undefined if the scenario has none, and null if the setting is invalid.
   */
  readonly overload: OverloadSpec | null | undefined;
  readonly durationMs: number | null;
  /**
   * The valid timeline steps; invalid ones are omitted. Each comes with the paths of the step and of its
   * fault in the YAML file, for error messages. The fault's path is stored because its key in the file may
   * differ from its `kind`.
   */
  readonly timeline: readonly {
    readonly path: Path;
    readonly faultPath: Path;
    readonly step: RepeatedStep;
  }[];
  readonly timelineComplete: boolean;
  readonly expect: Expectations | null;
}

/** A setting that is valid by itself, but conflicts with another setting. */
export interface Contradiction {
  readonly path: Path;
  readonly expected: string;
}
