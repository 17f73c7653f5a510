import { describe, expect, it } from 'vitest';
import { features } from '../../../../../lab/scenarios/features/list.ts';
import type { TcpNetwork } from '../../../../../lab/scenarios/features/tcp/tcp-network.ts';
import { parseScenario } from '../../../../../lab/scenarios/parser/parse.ts';
import { runScenario } from '../../../../../lab/scenarios/runner/run-scenario.ts';
import { CheckedCluster } from '../../../../../lab/worlds/world/simulated/checked-cluster.ts';

const parse = (text: string) => parseScenario({ text, file: 'tcp.yaml' });

describe('a scenario with `network.tcp`', () => {
  it('is the same run each time, even if two runs overlap in one process', async () => {
    const scenario = parse(`
      duration: 2s
      network: {loss: 2%, tcp: {buffer: 2KiB, resets: 0.5%}}
      workload: {operations-per-second: 20, outside: all}
      timeline: [{at: 1s, for: 300ms, crash: {on: leader, power: true}}]
      expect: {recovery-within: 20s}`);
    const [first, second] = await Promise.all([1, 1].map((seed) => runScenario(scenario, { seed })));
    expect(first?.violation).toBeNull();
    expect(first?.checkers).toContainEqual(expect.objectContaining({ name: 'connections-bounded' }));
    expect(second?.digest).toBe(first?.digest);
  });

  it('lets a replica replace a forgotten idle connection within its election timeout', async () => {
    const scenario = parse(`
      duration: 22s
      cluster: {election-timeout: 2500ms..3s}
      network: {tcp: {forgets-idle: 5s}}
      workload: {clients: 1, operations-per-second: 2}
      timeline: [{at: 14s, for: 6s, crash: leader}]
      expect: {recovery-within: 30s}`);
    const { violation, checkers } = await runScenario(scenario, { seed: 1 });
    expect(violation).toBeNull();
    expect(checkers).toContainEqual(expect.objectContaining({ name: 'connections-kept' }));
  });

  it('a process reaches two groups over one connection', async () => {
    const scenario = parse(`
      duration: 1s
      cluster: {replicas: 1, groups: 2}
      network: {tcp: {}}
      workload: {clients: 1, operations-per-second: 10, outside: all}`);
    const stage = new CheckedCluster({ scenario, seed: 1, features });
    stage.cluster.start();
    for (const { clients } of [stage, ...stage.otherGroups]) clients.start();
    await stage.runUntil(30_000, () => stage.otherGroups[0]?.clients.history.counts().acknowledged === 1);
    const [server] = (stage.cluster.wiring as TcpNetwork).servers;
    expect(server?.transport.stats()).toMatchObject({ clients: 2, clientConnections: 1 });
  });
});
