import { expect, it } from 'vitest';
import { clusterViewOf } from '../../../../cli/operate/cluster/cluster-view.ts';
import { diagnose } from '../../../../cli/operate/cluster/diagnosis/diagnosis.ts';
import type { NodeStatus } from '../../../../src/index.ts';
import { Operator } from './operator.ts';

it('status notes a member that accepts peers beyond the loopback without TLS', () =>
  Operator.play(async ({ cluster }) => {
    const own = cluster.leader.status();
    const isNoted = (address: string, more: Partial<NodeStatus> = {}): boolean => {
      const voters = own.configuration.voters.map((voter) => ({ ...voter, address }));
      const status = { ...own, configuration: { ...own.configuration, voters }, ...more };
      const view = clusterViewOf({ members: [{ id: own.id, address: '127.0.0.1:9', status, error: null }] });
      return diagnose(view, 0).notes.some(({ kind }) => kind === 'no-tls');
    };
    expect(isNoted('n1:7001')).toBe(true);
    expect(isNoted('n1:7001', { certificates: [] })).toBe(false);
    expect(isNoted('127.0.0.1:7001')).toBe(false);
    expect(isNoted('127.0.0.1:7001', { listensEverywhere: true })).toBe(true);
  }));
