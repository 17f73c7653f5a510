import type { ScenarioDocument, Settings } from '../../scenarios/generators/document.ts';

/**
 * Yields simpler variants of a scenario for the shrinker, biggest reductions first: fewer replicas and groups, a shorter
 * duration, faults without repetition or triggers, default settings, and a smaller workload.
 */
export function* simplifications(document: ScenarioDocument): Generator<ScenarioDocument> {
  const { timeline, cluster, duration, workload } = document;
  // A bound on outages holds only for the cluster and the clients that it was drawn with.
  if ('unavailable-at-most' in document.expect) return;
  for (const replicas of [1, 3, cluster.replicas - 1]) {
    if (replicas >= 1 && replicas < cluster.replicas)
      yield { ...document, cluster: { ...cluster, replicas } };
  }
  if (Number(cluster.groups) > 2)
    yield { ...document, cluster: { ...cluster, groups: Number(cluster.groups) - 1 } };
  const last = Math.max(0, ...timeline.map(({ at, for: durationMs = 0 }) => at + durationMs));
  for (const shorter of [Math.ceil((last + 1) / 1000), duration - 1]) {
    if (shorter >= 1 && shorter < duration) yield { ...document, duration: shorter };
  }
  for (const [at, step] of timeline.entries()) {
    const { every: _, times, ...once } = step.fault;
    if (times !== undefined) yield { ...document, timeline: timeline.with(at, { ...step, fault: once }) };
    for (const extra of ['burst', 'when']) {
      const { [extra]: dropped, ...fault } = step.fault;
      if (dropped !== undefined) yield { ...document, timeline: timeline.with(at, { ...step, fault }) };
    }
  }
  for (const section of ['cluster', 'network', 'disk', 'workload'] as const) {
    const settings: Settings = document[section];
    for (const key of Object.keys(settings)) {
      if (key === 'replicas') continue;
      const { [key]: _, ...rest } = settings;
      yield { ...document, [section]: rest } as ScenarioDocument;
    }
  }
  for (const [key, fewer] of [
    ['clients', 1],
    ['operations-per-second', 10],
    ['keys', 1],
  ] as const) {
    const current = workload[key];
    if (typeof current === 'number' && current > fewer)
      yield { ...document, workload: { ...workload, [key]: fewer } };
  }
}
