import type { Contradiction, PartialScenario } from '../../../model/scenario/checks/partial-scenario.ts';

/** Rejects the settings and steps that conflict with the coordination workload, or need it. */
export function checkCoordination(scenario: PartialScenario): Contradiction[] {
  return [...checkStateMachine(scenario), ...checkEmptyDrills(scenario)];
}

/** Erasing the disks would also end a host's other groups, and would leave a persistent state behind. */
function checkEmptyDrills({ written, groups, timeline }: PartialScenario): Contradiction[] {
  if (written.workload.coordination !== undefined && (groups ?? 1) === 1) return [];
  return timeline
    .filter(({ step: { fault } }) => fault.kind === 'drill' && fault.action === 'empty')
    .map(({ faultPath }) => ({
      path: [...faultPath, 'do'],
      expected: '`empty` only with `workload.coordination` and a single group',
    }));
}

function checkStateMachine(scenario: PartialScenario): Contradiction[] {
  const { cluster, workload } = scenario.written;
  if (workload.coordination === undefined) return [];
  const steps = scenario.timeline.filter(({ step }) => ['upgrade', 'consistency'].includes(step.fault.kind));
  const paths = [
    ...['hooks', 'persistence'].filter((key) => cluster[key] !== undefined).map((key) => ['cluster', key]),
    ...steps.map(({ faultPath }) => faultPath),
  ];
  const expected = 'this only without `workload.coordination`, which has a state machine of its own';
  return paths.map((path) => ({ path, expected }));
}
