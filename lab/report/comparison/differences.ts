import { printable } from '../../../src/platform/printable.ts';
import type { Scenario } from '../../scenario/scenario.ts';

/**
 * Returns the settings in which a scenario differs from the first of a comparison, such as `cluster.replicas is 5 instead of 3`.
 * Variants of one file differ in their `--set` options. Other files are compared by their parsed settings, with all defaults.
 */
export function differencesOf(scenario: Scenario, first: Scenario): string[] {
  const settingsOf = ({
    variant,
    cluster,
    network,
    disk,
    workload,
    durationMs,
    timeline,
    expect,
  }: Scenario): Map<string, string> => {
    if (scenario.file === first.file) return new Map(Object.entries(variant ?? {}));
    const steps = timeline.map(({ line: _line, ...step }) => step);
    return new Map(leavesOf({ cluster, network, disk, workload, durationMs, timeline: steps, expect }, []));
  };
  const [own, firsts] = [settingsOf(scenario), settingsOf(first)];
  const absent = scenario.file === first.file ? 'as written' : 'not set';
  return [...new Set([...own.keys(), ...firsts.keys()])]
    .filter((path) => own.get(path) !== firsts.get(path))
    .map((path) =>
      printable(`${path} is ${own.get(path) ?? absent} instead of ${firsts.get(path) ?? absent}`),
    );
}

function leavesOf(value: unknown, path: readonly string[]): [path: string, value: string][] {
  if (value === null || value === undefined) return [];
  if (typeof value !== 'object') return [[path.join('.'), String(value)]];
  return Object.entries(value).flatMap(([key, one]) => leavesOf(one, [...path, key]));
}
