import type { z } from 'zod';
import { type FlatIssue, valueAt } from '../../parser/explain-issues.ts';
import { acceptedFaultKeys, step as stepSchema } from '../../parser/fault-settings.ts';
import { clusterSettings, networkSettings, sections, workloadSettings } from '../../parser/schema.ts';
import type {
  DurationRange,
  Expectations,
  LimitSpec,
  OverloadSpec,
  TimelineStep,
  WorkloadSpec,
} from '../scenario.ts';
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
  /** Whether some processes start with leases off. */
  readonly mixesLeases: boolean;
  readonly reads: WorkloadSpec['reads'] | null;
  readonly limits: LimitSpec | null;
  readonly hasCoordination: boolean;
  /** The settings under `cluster` that replace the first group's state machine. */
  readonly stateMachineSettings: readonly string[];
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

export function readPartially(value: unknown, issues: readonly FlatIssue[]): PartialScenario {
  const root = mapping(withoutUnknownKeys(value, issues));
  const cluster = mapping(root.cluster);
  const items: unknown[] = Array.isArray(root.timeline) ? root.timeline : [];
  const timeline = items.flatMap((item, index) => {
    const step = read(stepSchema, item);
    if (step === null) return [];
    const path = ['timeline', index];
    const faultPath = [...path, ...acceptedFaultKeys.filter((key) => mapping(item)[key] !== undefined)];
    return [{ path, faultPath, step: { ...step, line: 0 } }];
  });
  return {
    replicas: read(clusterSettings.replicas, cluster.replicas),
    spares: read(clusterSettings.spares, cluster.spares),
    groups: read(clusterSettings.groups, cluster.groups),
    electionTimeout: read(clusterSettings['election-timeout'], cluster['election-timeout']),
    heartbeatMs: read(clusterSettings.heartbeat, cluster.heartbeat),
    latency: read(networkSettings.latency, mapping(root.network).latency),
    clockDriftPerMille: read(clusterSettings['clock-drift'], cluster['clock-drift']),
    mixesLeases: (read(clusterSettings.failover, cluster.failover)?.withoutLeasesPerMille ?? 0) > 0,
    reads: read(workloadSettings.reads, mapping(root.workload).reads),
    limits: read(clusterSettings.limits, cluster.limits),
    hasCoordination: mapping(root.workload).coordination !== undefined,
    stateMachineSettings: ['hooks', 'persistence'].filter((key) => cluster[key] !== undefined),
    overload: read(workloadSettings.overload, mapping(root.workload).overload),
    durationMs: read(sections.duration, root.duration),
    timeline,
    timelineComplete: timeline.length === items.length,
    expect: read(sections.expect, root.expect),
  };
}

function read<Schema extends z.ZodType>(schema: Schema, value: unknown): z.output<Schema> | null {
  const result = schema.safeParse(value);
  return result.success ? result.data : null;
}

function mapping(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? { ...value } : {};
}

function withoutUnknownKeys(value: unknown, issues: readonly FlatIssue[]): unknown {
  const copy: unknown = structuredClone(value);
  for (const { path, issue } of issues) {
    if (issue.code !== 'unrecognized_keys') continue;
    const at = valueAt(copy, path);
    if (typeof at !== 'object' || at === null) continue;
    for (const key of issue.keys) Reflect.deleteProperty(at, key);
  }
  return copy;
}
