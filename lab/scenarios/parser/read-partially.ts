import type { z } from 'zod';
import type { PartialScenario } from '../../model/scenario/checks/partial-scenario.ts';
import type { FlatIssue } from './explain-issues.ts';
import { valueAt } from './explain-issues.ts';
import { faultKeys, step as stepSchema } from './fault-settings.ts';
import { clusterSettings, networkSettings, sections, workloadSettings } from './schema.ts';

export function readPartially(value: unknown, issues: readonly FlatIssue[]): PartialScenario {
  const root = mapping(withoutUnknownKeys(value, issues));
  const cluster = mapping(root.cluster);
  const items: unknown[] = Array.isArray(root.timeline) ? root.timeline : [];
  const timeline = items.flatMap((item, index) => {
    const step = read(stepSchema, item);
    if (step === null) return [];
    const path = ['timeline', index];
    const faultPath = [...path, ...faultKeys.filter((key) => mapping(item)[key] !== undefined)];
    return [{ path, faultPath, step: { ...step, line: 0 } }];
  });
  return {
    written: { cluster, network: mapping(root.network), workload: mapping(root.workload) },
    replicas: read(clusterSettings.replicas, cluster.replicas),
    spares: read(clusterSettings.spares, cluster.spares),
    groups: read(clusterSettings.groups, cluster.groups),
    electionTimeout: read(clusterSettings['election-timeout'], cluster['election-timeout']),
    heartbeatMs: read(clusterSettings.heartbeat, cluster.heartbeat),
    latency: read(networkSettings.latency, mapping(root.network).latency),
    clockDriftPerMille: read(clusterSettings['clock-drift'], cluster['clock-drift']),
    reads: read(workloadSettings.reads, mapping(root.workload).reads),
    limits: read(clusterSettings.limits, cluster.limits),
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
