import { expect, it } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';

const parse = (cluster: string, rest = '') =>
  parseScenario(`duration: 5s\ncluster: {${cluster}}\nworkload: {placement: {}}\n${rest}`);

it('a scenario with several groups may have spares only if placement moves the groups', () => {
  expect(parse('groups: 2, spares: 1').workload.placement).toEqual({ operators: 2 });
  expect(() => parseScenario('duration: 5s\ncluster: {groups: 2, spares: 1}')).toThrow(/no spares/);
});

it('placement needs several groups', () => {
  expect(() => parse('spares: 1')).toThrow(/workload.placement: .*`cluster.groups` of at least 2/);
});

it.each([
  ['cluster.persistence', 'groups: 2, persistence: {}', ''],
  ['network.tcp', 'groups: 2', 'network: {tcp: {}}'],
  ['timeline[0].group', 'groups: 2', 'timeline: [{at: 1s, group: {name: g2, do: close}}]'],
  ['timeline[0].crash', 'groups: 2', 'timeline: [{at: 1s, crash: {on: n1, moves: true}}]'],
])('placement cannot be combined with %s', (where, cluster, rest) => {
  const problems = [{ where, expected: 'this only without `workload.placement`' }];
  expect(() => parse(cluster, rest)).toThrow(
    expect.objectContaining({ problems: problems.map((one) => expect.objectContaining(one)) }),
  );
});
