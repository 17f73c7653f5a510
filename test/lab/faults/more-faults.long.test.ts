import { readFileSync } from 'node:fs';
import { expect, it, vi } from 'vitest';
import { parseScenario } from '../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../lab/scenarios/runner/run-scenario.ts';
import { injectFault, resolveTargets } from '../../../lab/worlds/faults/fault.ts';
import { CheckedCluster } from '../../../lab/worlds/world/simulated/checked-cluster.ts';

const run = (text: string, seed = 2) =>
  runScenario(parseScenario({ file: 'more.yaml', text: `duration: 14s\n${text}` }), { seed });

it.each([
  [
    'a link that flaps',
    '{at: 2s, for: 8s, partition: {on: leader, flap: 100ms..900ms}}',
    /flapping every 100\.\.900 ms$/,
  ],
  [
    'a pause slightly longer than the election timeout',
    '{at: 2s, for: 1100ms, every: 3s, times: 4, pause: leader}',
    /^pause: n\d$/,
  ],
  ['a machine that is suspended', '{at: 2s, for: 5s, suspend: leader}', /^suspend: n\d$/],
  [
    'links whose bandwidth the commands saturate',
    '{at: 2s, for: 8s, network: {on: all, bandwidth: 8KiB}}',
    /8192 bytes a second/,
  ],
  [
    'a replica that restarts at another address',
    '{at: 2s, for: 2s, crash: {on: leader, moves: true}}',
    /at another address$/,
  ],
  [
    'replicas that change their address one after another',
    '{at: 2s, for: 1s, every: 6s, times: 2, crash: {on: leader, moves: true}}',
    /at another address$/,
  ],
  [
    'an initial member that is wiped and rejoins',
    '{at: 2s, for: 1s, wipe: {on: n1, joins: true}}',
    /^wipe: n1, to rejoin as a new server$/,
  ],
])('a cluster survives %s', async (_what, step, description) => {
  const { violation, injections } = await run(`timeline: [${step}]`);
  expect(violation).toBeNull();
  expect(injections[0]?.what).toMatch(description);
  expect(injections[0]?.writtenAtMs).toBe(2_000);
});

it('a network fault between two sets of replicas does not affect the links within each set', async () => {
  const text = `duration: 9s
cluster: {replicas: 4}
timeline: [{at: 1s, for: 7s, network: {on: [n1, n2], from: [n3, n4], latency: 400ms}}]`;
  const scenario = parseScenario({ file: 'sites.yaml', text });
  const { cluster, simulation } = new CheckedCluster({ scenario, seed: 1 });
  const degrade = vi.spyOn(cluster, 'degrade');
  const [step] = scenario.timeline;
  if (step === undefined || step.fault.kind === 'membership') throw new Error('expected an injectable fault');
  const random = simulation.random.stream('test');
  const targets = resolveTargets(step.fault, cluster, random);
  if (targets === null) throw new Error('the fault has no target');
  expect(injectFault(step.fault, targets, cluster, random).what).toBe(
    'network: latency 400..400 ms between n1, n2 and n3, n4',
  );
  const links = degrade.mock.calls[0]?.[0].map(({ from, to }) => `${from}${to}`);
  expect(links).toEqual(['n1n3', 'n1n4', 'n2n3', 'n2n4', 'n3n1', 'n3n2', 'n4n1', 'n4n2']);
});

it('the example scenario in the guide parses', () => {
  const guide = readFileSync(new URL('../../../docs/guide/faults.md', import.meta.url), 'utf8');
  const [, example = ''] = /```yaml\n([\s\S]*?)```/.exec(guide) ?? [];
  expect(parseScenario({ file: 'example.yaml', text: example }).timeline.length).toBeGreaterThan(3);
});
