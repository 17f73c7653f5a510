import { InvalidOptions } from '../../../src/common/errors.ts';
import type { Fault, Scenario } from '../../scenario/scenario.ts';
import { findUnsupported } from '../../world/subjects/limits.ts';
import type { AnyOptions, ServiceFaultKind } from '../options.ts';
import type { RunPlan } from '../plan.ts';
import { EPOCH_MS } from '../run-context.ts';

/** The kind of aimed fault that is closest to each kind of step. */
export const AIMED_KINDS: Readonly<Partial<Record<Fault['kind'], ServiceFaultKind>>> = {
  partition: 'partition',
  network: 'partition',
  crash: 'crash',
  wipe: 'crash',
  pause: 'pause',
  suspend: 'pause',
  close: 'deploy',
  'hand-over': 'deploy',
  disk: 'disk',
  clock: 'clock',
};

/**
 * Fills in the options that follow from the `scenario`, if there is one.
 *
 * @throws InvalidOptions naming each part of the scenario that does not work with an application.
 */
export function withScenario(options: AnyOptions): AnyOptions {
  const { scenario } = options;
  if (scenario === undefined) return options;
  const problems = findUnsupported(scenario, 'application');
  if (problems.length > 0) throw new InvalidOptions(problems);
  const kinds = new Set(scenario.timeline.flatMap(({ fault }) => AIMED_KINDS[fault.kind] ?? []));
  return { ...options, instances: scenario.cluster.replicas, faults: options.faults ?? [...kinds] };
}

/** Like the survey's, this plan has the number 0, so the `replay` string `SEED:0` repeats both. */
export function timelinePlan(scenario: Scenario, seed: number): RunPlan {
  return {
    number: 0,
    seed,
    scenario,
    faults: [],
    window: { epochMs: EPOCH_MS, fromMs: 0, toMs: scenario.durationMs },
  };
}
