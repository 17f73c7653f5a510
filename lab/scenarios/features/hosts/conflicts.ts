import type { Contradiction, PartialScenario } from '../../../model/scenario/checks/partial-scenario.ts';

/**
 * Rejects settings, such as spares and membership changes, that a scenario with several Raft groups does not
 * support. In such a scenario every machine is a member of every group for the whole run, unless `workload.placement` moves them. Also rejects faults
 * of groups that do not exist.
 */
export function checkGroups({ written, groups, spares, timeline, expect }: PartialScenario): Contradiction[] {
  if (groups === null) return [];
  const found: Contradiction[] = [];
  for (const { faultPath, step } of timeline) {
    if (!('group' in step.fault) || Number(step.fault.group?.slice(1) ?? 1) <= groups) continue;
    found.push({
      path: [...faultPath, step.fault.kind === 'drill' ? 'group' : 'name'],
      expected: `a group that exists: \`cluster.groups\` is ${groups}`,
    });
  }
  if (groups === 1) return found;
  if (spares !== null && spares > 0 && written.workload.placement === undefined) {
    found.push({
      path: ['cluster', 'spares'],
      expected: 'no spares with several `groups`, because their membership is fixed',
    });
  }
  for (const { path, step } of timeline) {
    if (step.fault.kind !== 'membership') continue;
    const expected = 'no membership change with several `groups`, because their membership is fixed';
    found.push({ path: [...path, 'membership'], expected });
  }
  const singleGroupExpectations = {
    'stale-read': expect?.staleRead,
    'damage-repaired': expect?.damageRepaired,
  };
  for (const [key, isExpected] of Object.entries(singleGroupExpectations)) {
    if (isExpected !== true) continue;
    found.push({
      path: ['expect', key],
      expected:
        'this expectation only with a single group: with several `groups`, any or none of them may meet it',
    });
  }
  return found;
}
