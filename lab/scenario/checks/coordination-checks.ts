import type { Contradiction, PartialScenario } from './partial-scenario.ts';

/** Rejects the settings and steps that need another state machine than that of the coordination workload. */
export function checkCoordination(scenario: PartialScenario): Contradiction[] {
  if (!scenario.hasCoordination) return [];
  const steps = scenario.timeline.filter(({ step }) => ['upgrade', 'consistency'].includes(step.fault.kind));
  const paths = [
    ...scenario.stateMachineSettings.map((key) => ['cluster', key]),
    ...steps.map(({ faultPath }) => faultPath),
  ];
  const expected = 'this only without `workload.coordination`, which has a state machine of its own';
  return paths.map((path) => ({ path, expected }));
}
