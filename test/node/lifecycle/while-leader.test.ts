import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { Closed, type Leadership } from '../../../src/index.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { stillHeld } from '../../support/garbage.ts';
import { SimulatedHosts } from '../../support/simulated-hosts.ts';
import { type Node, Total } from '../nodes.ts';
import { withStreams } from '../subscriptions/streams.ts';

const plain = () => ({ stateMachine: new Total() });

type Run = Leadership & { readonly id: string };

function record(node: Node, runs: Run[]): Promise<void> {
  return node.whileLeader(async (leadership) => {
    runs.push({ ...leadership, id: node.id });
    await once(leadership.signal, 'abort');
    throw new Error('an error after the abort');
  });
}

it('work runs on each leader in turn with a higher term, and is aborted by a partition and by closing', () =>
  withStreams(plain, async ({ cluster, leader }) => {
    const runs: Run[] = [];
    const ended = Promise.all(cluster.nodes.map((node) => record(node, runs)));
    await cluster.until(() => runs.length === 1);
    expect(runs).toMatchObject([{ id: leader.id, term: leader.status().term, signal: { aborted: false } }]);
    const heal = cluster.partition([leader]);
    await cluster.until(() => runs.length === 2 && runs[0]?.signal.aborted === true);
    expect(runs[1]?.id).toBe(cluster.leader.id);
    expect(runs[1]?.term).toBeGreaterThan(runs[0]?.term ?? 0);
    heal();
    const closed = cluster.close();
    expect(runs[1]?.signal.reason).toBeInstanceOf(Closed);
    await Promise.all([closed, ended]);
    await expect(record(leader, runs)).rejects.toThrow(Closed);
  }));

it('work does not start on a leader that has lost its quorum without knowing it', () =>
  withStreams(plain, async ({ cluster, leader, sleep }) => {
    const runs: Run[] = [];
    cluster.partition([leader]);
    expect(leader.status().role).toBe('leader');
    const ended = record(leader, runs);
    await sleep(3000);
    await Promise.all([leader.close(), ended]);
    expect(runs).toEqual([]);
  }));

it('work is aborted when a transfer begins, and starts again after the earlier run has ended if it fails', () =>
  withStreams(plain, async ({ cluster, leader, follower, sleep }) => {
    const steps: string[] = [];
    const controller = new AbortController();
    const work = async ({ signal }: Leadership): Promise<void> => {
      steps.push('started');
      await once(signal, 'abort');
      steps.push(`aborted as ${leader.status().role}`);
      await sleep(3000);
      steps.push('ended');
    };
    const ended = leader.whileLeader(work, { signal: controller.signal });
    await cluster.until(() => steps.length === 1);
    cluster.partition([follower]);
    await expect(leader.transferLeadership(follower.id)).rejects.toMatchObject({ reason: 'timed-out' });
    await cluster.until(() => steps.length === 4);
    controller.abort();
    await ended;
    const run = ['started', 'aborted as leader', 'ended'];
    expect(steps).toEqual([...run, ...run]);
  }));

it('work that returns runs once per leadership, and work that throws rejects the call', () =>
  withStreams(plain, async ({ leader, sleep }) => {
    let runs = 0;
    const ended = leader.whileLeader(() => (runs += 1));
    await expect(leader.whileLeader(() => Promise.reject(new Error('a bug')))).rejects.toThrow('a bug');
    await leader.snapshot();
    await sleep(1000);
    await Promise.all([leader.close(), ended]);
    expect(runs).toBe(1);
  }));

it('a node keeps nothing of a call that has ended', async () => {
  const world = new SimulatedHosts();
  const [node] = (await world.bootstrap('group', [await world.host('a')])) as [Node];
  const call = async (): Promise<WeakRef<object>> => {
    const controller = new AbortController();
    await world.settle(node.whileLeader(() => controller.abort('done'), { signal: controller.signal }));
    return new WeakRef(controller.signal);
  };
  const held = new Map([['signal', await call()]]);
  // The simulator keeps cleared timers until they would have been due.
  await world.advance(30_000);
  expect([await stillHeld(held, 0), node.status().role]).toEqual([[], 'leader']);
});

describe('with checkQuorum: false', () => {
  const raft = { checkQuorum: false };

  it('work is aborted on the loss of the quorum, and starts again when the same leader regains it', () =>
    withStreams(
      () => ({ ...plain(), raft }),
      async ({ cluster, leader, follower, sleep }) => {
        const runs: Run[] = [];
        const ended = record(leader, runs);
        const heal = cluster.partition([follower]);
        await sleep(3000);
        heal();
        await sleep(500);
        expect(runs).toMatchObject([{ signal: { aborted: false } }]);
        // The followers still receive the heartbeats, so they elect no other leader.
        cluster.fate = ({ kind }) => (kind === 'HeartbeatResponse' ? 0 : undefined);
        await sleep(defaultRaftOptions.electionTimeoutMinMs + defaultRaftOptions.heartbeatIntervalMs);
        expect(runs).toMatchObject([{ signal: { aborted: true } }]);
        await sleep(3000);
        expect([runs.length, leader.status().role]).toEqual([1, 'leader']);
        cluster.fate = () => undefined;
        await sleep(500);
        expect(runs[1]).toMatchObject({ term: runs[0]?.term, signal: { aborted: false } });
        await Promise.all([leader.close(), ended]);
      },
    ));

  it('work continues while its group is quiescent or wakes, and is aborted if its host is cut off', async () => {
    const world = new SimulatedHosts();
    const ids = ['a', 'b', 'c'];
    const hosts = [];
    for (const id of ids) hosts.push(await world.host(id));
    const nodes = await world.bootstrap('group', hosts, { raft });
    const leader = nodes.find((node) => node.status().role === 'leader') as Node;
    const runs: Run[] = [];
    void record(leader, runs);
    for (const wakes of [true, false]) {
      await world.advance(5000);
      expect(leader.status().stalenessMs).toBeGreaterThan(2000);
      if (wakes) await world.settle(leader.propose(1));
    }
    expect(runs).toMatchObject([{ signal: { aborted: false } }]);
    world.network.cut(ids.map((from) => ({ from, to: leader.id })));
    await world.advance(2 * defaultRaftOptions.electionTimeoutMaxMs);
    expect(runs).toMatchObject([{ signal: { aborted: true } }]);
  });
});
