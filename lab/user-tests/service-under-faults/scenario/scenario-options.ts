import { InvalidOptions } from '../../../../src/common/errors.ts';
import type { Fault, Scenario, TimelineStep } from '../../../model/scenario/scenario.ts';
import { selectsWorkers } from '../../../model/scenario/values/selectors.ts';
import { findUnsupported } from '../../../worlds/world/subjects/limits.ts';
import { JOB_LEAD_MS, type RunPlan, type Window } from '../../programs/planning/plan.ts';
import type { AnyOptions, ServiceFaultKind } from '../options.ts';

/** The aimed fault that is closest to each kind of step. */
const AIMED_KINDS: Readonly<Partial<Record<Fault['kind'], ServiceFaultKind>>> = {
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

function aimedKindOf(step: TimelineStep): ServiceFaultKind | [] {
  const { fault } = step;
  if (fault.kind === 'close' && selectsWorkers(step)) return 'close';
  const cutsPower = fault.kind === 'crash' && fault.power && !selectsWorkers(step);
  return cutsPower ? 'power-cut' : (AIMED_KINDS[fault.kind] ?? []);
}

/**
 * Fills in the options that follow from the `scenario`, if there is one.
 *
 * @throws InvalidOptions naming each part of the scenario that does not work with an application.
 */
export function withScenario(options: AnyOptions): AnyOptions {
  const { scenario } = options;
  if (scenario === undefined) return options;
  const problems = findUnsupported(scenario, 'application', options.workers?.length);
  if (problems.length > 0) throw new InvalidOptions(problems);
  const kinds = new Set(scenario.timeline.flatMap(aimedKindOf));
  return { ...options, instances: scenario.cluster.replicas, faults: options.faults ?? [...kinds] };
}

/**
 * Plans the timeline once for each window of the survey, because `check` may rely on a rare job. That job is due just after
 * the first fault has begun. Like the survey's, these plans have the number 0, so one `replay` string repeats them all.
 */
export function timelinePlans(scenario: Scenario, seed: number, windows: readonly Window[]): RunPlan[] {
  const firstFaultAtMs = Math.min(scenario.durationMs, ...scenario.timeline.map(({ atMs }) => atMs));
  return windows.map(({ epochMs, fromMs, toMs }) => {
    const delayMs = fromMs === 0 ? 0 : Math.max(0, firstFaultAtMs + 1000 - JOB_LEAD_MS);
    const window = {
      epochMs: epochMs - delayMs,
      fromMs: 0,
      toMs: Math.max(toMs + delayMs, scenario.durationMs),
    };
    return { number: 0, seed, scenario, faults: [], window };
  });
}
