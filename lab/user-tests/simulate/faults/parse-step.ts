import { InvalidOptions } from '../../../../src/common/errors.ts';
import { formatValue, isOptions } from '../../../../src/raft/option-validation.ts';
import { formatCounted } from '../../../../src/tooling/quantities.ts';
import { ScenarioError, type ScenarioProblem } from '../../../model/scenario/problems.ts';
import type { TimelineStep } from '../../../model/scenario/scenario.ts';
import { workersNeededBy } from '../../../model/scenario/values/selectors.ts';
import { step as stepSchema } from '../../../scenarios/parser/fault-settings.ts';
import { scenarioOf } from '../../../scenarios/parser/parse.ts';
import type { World } from '../../../worlds/faults/world.ts';
import { unsupportedIn } from '../../../worlds/world/subjects/limits.ts';
import { NEEDS_NODES, needsNodes } from '../without-nodes.ts';

/**
 * Parses the argument of `inject` as the only step of a scenario, and returns its repetitions.
 *
 * @throws InvalidOptions
 */
export function parseStep(given: unknown, world: World, hasNodes = true): TimelineStep[] {
  if (!isOptions(given))
    throw new InvalidOptions([
      `inject: expected a step such as { partition: 'leader' }, found ${formatValue(given)}`,
    ]);
  const written = plainCopy({ ...given, at: Object(given).at ?? '0s' });
  const { data } = stepSchema.safeParse(written);
  const unsupported = data === undefined ? [] : unsupportedIn({ ...data, line: 1 }, 'state machine');
  if (unsupported.length > 0)
    throw new InvalidOptions(unsupported.map((name) => `inject: a script cannot use \`${name}\``));
  if (!hasNodes && data !== undefined && needsNodes(data))
    throw new InvalidOptions([`inject: the step ${NEEDS_NODES}. Select workers, as in { crash: 'w1' }`]);
  const problems = problemsOf(written, hasNodes ? clusterOf(world) : {}).filter(
    (one) => data === undefined || !needsEarlierSteps(one),
  );
  if (data === undefined || problems.length > 0) throw new InvalidOptions(problems.map(describeProblem));
  const { everyMs, times, ...step } = data;
  const shortage = step.atMs === 0 && step.when === undefined ? describeMissingWorkers(step, world) : null;
  if (shortage !== null) throw new InvalidOptions([`inject: the step ${shortage}`]);
  return Array.from({ length: times }, (_, at) => ({ ...step, atMs: step.atMs + at * everyMs, line: 1 }));
}

/** Returns the end of a sentence about a step that selects more workers than the script has started, or else null. */
export function describeMissingWorkers(
  step: Pick<TimelineStep, 'fault'>,
  { workerIds = [] }: World,
): string | null {
  const needed = workersNeededBy(step);
  if (needed <= workerIds.length) return null;
  return `needs ${formatCounted(needed, 'worker')}, but the script has started ${workerIds.length}`;
}

function plainCopy(step: object): object {
  try {
    return structuredClone(step);
  } catch {
    throw new InvalidOptions(['inject: expected plain data in the step. To select a node, give its `id`']);
  }
}

function clusterOf({ replicas, machineIds }: World): object {
  // The lab's own state machine has versions only with `hooks`.
  return { replicas: replicas.length, spares: machineIds.length - replicas.length, hooks: {} };
}

function problemsOf(step: object, cluster: object): readonly ScenarioProblem[] {
  try {
    scenarioOf({ duration: '24h', cluster, timeline: [step] }, 'inject');
    return [];
  } catch (error) {
    if (error instanceof ScenarioError) return error.problems;
    throw error;
  }
}

/** The parser tracks the members through a timeline, but sees only one step here. */
function needsEarlierSteps({ expected }: ScenarioProblem): boolean {
  return /^ids (of members|that are not members)/.test(expected);
}

function describeProblem({ where, found, expected }: ScenarioProblem): string {
  return `${where.replace('timeline[0]', 'inject')}: found ${found}, expected ${expected}`;
}
