import { describe, expect, it } from 'vitest';
import { groupsIn } from '../../../lab/model/scenario/values/selectors.ts';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import { resolveTargets } from '../../../lab/worlds/faults/fault.ts';
import { bindTriggerReplica } from '../../../lab/worlds/faults/trigger.ts';
import { SimulatedRandom } from '../../../lab/worlds/world/simulated/engine/random.ts';

const ids = ['n1', 'n2', 'n3', 'n4', 'n5'];
const fileWith = (step) => `duration: 4s
cluster: {replicas: 5}
workload: {operations-per-second: 5}
timeline: [{at: 1s, ${step}}]
`;
const faultOf = (step) => parseScenario(fileWith(step)).timeline[0].fault;

/** Returns the distinct targets of 100 draws, in a cluster of five that n2 leads. */
function drawn(fault, leader = 'n2') {
  const world = { replicas: ids, machineIds: ids, leader: () => leader };
  const random = SimulatedRandom.fromSeed(1);
  const draws = Array.from({ length: 100 }, () => resolveTargets(fault, world, random));
  return [
    ...new Set(draws.map((one) => one && (one.groups ?? [one.on]).map((side) => side.join(' ')).join(' | '))),
  ].sort();
}

describe('a list of selectors', () => {
  it.each([
    ['crash: [leader, one follower]', ['n1 n2', 'n2 n3', 'n2 n4', 'n2 n5']],
    ['crash: [one follower, n1, n3]', ['n1 n3 n4', 'n1 n3 n5']],
    ['crash: [one random, 2 followers, 2 followers]', ['n1 n2 n3 n4 n5']],
    ['crash: [leader, n2]', ['n2']],
    ['partition: [[leader, one follower], [n1, n3]]', ['n2 n4 | n1 n3', 'n2 n5 | n1 n3']],
  ])('selects no replica twice in `%s`', (step, targets) => {
    expect(drawn(faultOf(step))).toEqual(targets);
  });

  it('waits if one item needs the leader and there is none', () => {
    expect(drawn(faultOf('crash: [n1, leader]'), null)).toEqual([null]);
  });

  it.each([
    ['crash: [it, leader]', 'n2 n4'],
    ['partition: [[it], [leader]]', 'n4 | n2'],
  ])('binds `it` in `%s`', (step, targets) => {
    expect(drawn(bindTriggerReplica(faultOf(`when: snapshot-taken, ${step}`), 'n4'))).toEqual([targets]);
  });

  it('names the groups of its `leader of` items', () => {
    const on = { kind: 'list', items: [{ kind: 'leader', group: 'sql' }, { kind: 'leader' }] };
    expect(groupsIn({ fault: { kind: 'pause', on } })).toEqual(['sql']);
  });

  it.each([
    ['crash: [leader, n6]', 'ids from n1 to n5; not n6', 'crash: [leader, n5]'],
    ['crash: [leader, n1, n1]', 'n1 appears twice', 'crash: [leader, n1, n2]'],
    ['crash: [leadr, n1]', 'did you mean', 'crash: [Leader, N1]'],
    ['crash: [it, n1]', 'a `when` in this step', 'when: snapshot-taken, crash: [it, n1]'],
    [
      'crash: [2 followers, 3 followers]',
      'at most 4 followers in this list',
      'crash: [2 followers, 2 followers]',
    ],
    ['crash: [leader, 5 random]', 'at most 5 replicas in this list', 'crash: [leader, 4 random]'],
    [
      'partition: [leader, all followers]',
      'at least one replica on the other side',
      'partition: [leader, 3 followers]',
    ],
    ['membership: {remove: [leader, n6]}', 'not n6', 'membership: {remove: [leader, n5]}'],
  ])('is refused in `%s`, but not in the nearest harmless step', (step, cause, harmless) => {
    expect(() => faultOf(step)).toThrow(cause);
    faultOf(harmless);
  });

  it('puts the leader into a minority, in which it steps down', async () => {
    const text = `${fileWith('for: 3s, partition: [leader, one follower]')}expect: {step-down-within: 2500ms}`;
    const {
      verdict,
      injections,
      leaders,
      notChecked = [],
    } = await runScenario(parseScenario(text), { seed: 1 });
    expect(verdict).toBe('passed');
    expect(notChecked).not.toContain('step-down-within');
    expect(injections[0].on).toHaveLength(2);
    expect(leaders.map(({ replica }) => injections[0].on.includes(replica))).toEqual([true, false]);
  });
});
