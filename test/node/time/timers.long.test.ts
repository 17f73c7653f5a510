import { describe, expect, it } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { adoptGroup } from '../../../src/host/adopt-group.ts';
import { CommandRefused, hooks, type StateMachineHooks, snapshotPolicy } from '../../../src/index.ts';
import { bytesOf } from '../../support/chunks.ts';
import { clientProcess } from '../../support/hosted-cluster.ts';
import { rebuild } from '../../support/rebuilding.ts';
import { StateDisk, StoredTotal } from '../persistence/stored-total.ts';
import { AlarmCluster } from './alarm-cluster.ts';

// All times in this file are simulated, so the bounds on them are exact.

function expectBetween(value: number, min: number, max: number): void {
  expect(value).toBeGreaterThanOrEqual(min);
  expect(value).toBeLessThanOrEqual(max);
}

function expectEqualCalls({ alarms }: AlarmCluster): void {
  for (const { calls } of alarms) expect(calls).toEqual(alarms[0]?.calls);
}

describe('a timer', () => {
  it('fires once, in order and at the same index everywhere, unless it was replaced, cancelled or refused', async () => {
    const cluster = await AlarmCluster.ready();
    const { leader } = cluster;
    await cluster.settle(leader.propose({ set: { moved: 100, z: 200, a: 200, early: 150, gone: 100 } }));
    await cluster.settle(leader.propose({ set: { moved: 300 }, cancel: 'gone' }));
    const refused = leader.propose({ set: { never: 1 }, cancel: 'a', refuse: true });
    await expect(cluster.settle(refused)).rejects.toThrow(CommandRefused);
    expect(leader.status().timers).toMatchObject({ pending: 4 });
    await cluster.sleep(1000);
    expect(cluster.alarms[0]?.query()).toEqual(['early', 'z', 'a', 'moved']);
    expectEqualCalls(cluster);
    expect(leader.status().timers).toMatchObject({ pending: 0, nextDueAt: null });
    expect(leader.metrics()).toMatchObject({
      raft_timers_fired_total: 4,
      raft_events_emitted_total: 4,
      raft_event_history_bytes: 10,
    });
  });

  it('starts when its command is appended, whichever way the command came to an idle leader', async () => {
    const cluster = await AlarmCluster.ready({ serveClients: true });
    const { platform } = clientProcess(cluster.world, 'n1', 'client');
    const client = connect({
      members: [{ id: 'n1', address: 'n1' }],
      group: 'alarms',
      platform,
    });
    const session = await cluster.settle(cluster.follower.session());
    for (const [name, caller] of Object.entries({
      leader: cluster.leader,
      follower: cluster.follower,
      session,
      client,
    })) {
      await cluster.sleep(2000);
      const proposedAt = cluster.nowMs;
      const before = cluster.leader.status().timers?.time ?? 0;
      const time = await cluster.settle<unknown>(caller.propose({ set: { [name]: 1000 } }));
      expectBetween(Number(time) - before, 2000, 2200);
      expectBetween((await cluster.fired(name)) - proposedAt, 1000, 1030);
    }
  });

  it('is not early if its command shares the time record of an earlier one', async () => {
    const cluster = await AlarmCluster.ready({}, ['n1']);
    const first = await cluster.settle(cluster.leader.propose({}));
    await cluster.sleep(7);
    const proposedAt = cluster.nowMs;
    expect(await cluster.settle(cluster.leader.propose({ set: { a: 100 } }))).toBe(first);
    expectBetween((await cluster.fired('a')) - proposedAt, 100, 112);
  });

  it('does not count the time that its command waited for a leader', async () => {
    const cluster = await AlarmCluster.ready();
    cluster.kill(cluster.leader.id);
    const proposedAt = cluster.nowMs;
    const session = cluster.follower.session();
    await cluster.elected();
    const electedAt = cluster.nowMs;
    await cluster.settle(session);
    const resume = cluster.world.machine(cluster.leader.id).pause();
    const queued = cluster.follower.propose({ set: { a: 500 } });
    await cluster.sleep(200);
    const resumedAt = cluster.nowMs;
    resume();
    // The log's time has also counted the election.
    expect(await cluster.settle(queued)).toBeGreaterThan(electedAt - proposedAt);
    expectBetween((await cluster.fired('a')) - resumedAt, 500, 530);
  });

  it('is not early, and hardly late, when the leaders keep dying', async () => {
    const cluster = await AlarmCluster.ready();
    const proposedAt = cluster.nowMs;
    await cluster.settle(cluster.leader.propose({ set: { a: 8000 } }));
    await cluster.sleep(100);
    while (cluster.nowMs - proposedAt < 6000) {
      await cluster.start(cluster.leader.id);
      await cluster.elected();
      await cluster.sleep(100);
    }
    expect(cluster.leader.status().term).toBeGreaterThan(4);
    // Only a replica that leads directly after its own restart loses time.
    expectBetween((await cluster.fired('a')) - proposedAt, 8000, 8500);
    expectEqualCalls(cluster);
  });

  it('is not early if the next leader had been idle for long before it received the command', async () => {
    const cluster = await AlarmCluster.ready();
    await cluster.sleep(5000);
    const proposedAt = cluster.nowMs;
    await cluster.settle(cluster.leader.propose({ set: { a: 3000 } }));
    cluster.kill(cluster.leader.id);
    expectBetween((await cluster.fired('a')) - proposedAt, 3000, 3030);
  });

  it("is on time if the leader's clock has jumped back since the last time record", async () => {
    const cluster = await AlarmCluster.ready({}, ['n1']);
    cluster.world.machine('n1').clock.jump(-30_000_000);
    const proposedAt = cluster.nowMs;
    await cluster.settle(cluster.leader.propose({ set: { a: 1000 } }));
    expectBetween((await cluster.fired('a')) - proposedAt, 1000, 1030);
  });

  it('survives snapshots, and fires although the only replica keeps restarting', async () => {
    const cluster = await AlarmCluster.ready({ snapshots: snapshotPolicy({ entries: 3, keepEntries: 0 }) }, [
      'n1',
    ]);
    const proposedAt = cluster.nowMs;
    await cluster.settle(cluster.leader.propose({ set: { a: 6000 } }));
    while (cluster.alarms[0]?.calls.length === 0 && cluster.nowMs - proposedAt < 20_000) {
      await cluster.start('n1');
      await cluster.sleep(1100);
    }
    expect(cluster.leader.status().floorIndex).toBeGreaterThan(6);
    expectBetween((await cluster.fired('a')) - proposedAt, 6000, 8000);
    await cluster.start('n1');
    await cluster.sleep(1000);
    expect(cluster.alarms[0]?.query()).toEqual(['a']);
  });

  it('and the event history are stored with a persistent state machine, which replays nothing', async () => {
    const cluster = new AlarmCluster();
    cluster.ids = ['n1'];
    const disk = new StateDisk();
    const start = async () => {
      const { persistence } = new StoredTotal(disk)[hooks];
      const node = await cluster.deploy('n1', persistence === undefined ? {} : { persistence });
      await cluster.elected();
      return node;
    };
    await cluster.settle((await start()).propose({ set: { a: 0, b: 2000 } }));
    await cluster.fired('a');
    await start();
    await cluster.fired('b');
    expect(cluster.alarms[0]?.calls).toEqual([expect.stringMatching(/^b at .* sequence 2$/)]);
  });

  it('and the event history reach a replica that installs a snapshot', async () => {
    const cluster = await AlarmCluster.ready({ snapshots: snapshotPolicy({ entries: 4, keepEntries: 0 }) });
    const { id } = cluster.follower;
    cluster.kill(id);
    for (const name of 'abcde')
      await cluster.settle(cluster.leader.propose({ set: { [name]: 0, last: 5000 } }));
    await cluster.sleep(2500);
    const late = await cluster.start(id);
    await cluster.fired('last');
    expect(late.metrics()).toMatchObject({ raft_timers_fired_total: 1, raft_event_history_bytes: 9 });
    expectEqualCalls(cluster);
  });
});

describe('the leader', () => {
  it('spreads many due timers over several entries', async () => {
    const cluster = await AlarmCluster.ready({}, ['n1']);
    const set = Object.fromEntries(Array.from({ length: 600 }, (_, at) => [`t${at}`, 50]));
    await cluster.settle(cluster.leader.propose({ set }));
    await cluster.fired('t599');
    const perEntry = new Map<string | undefined, number>();
    for (const entry of cluster.alarms[0]?.calls.map((call) => call.split(' ')[3]) ?? [])
      perEntry.set(entry, (perEntry.get(entry) ?? 0) + 1);
    expect([...perEntry.values()]).toEqual([256, 256, 88]);
  });

  it('appends at most one time record in 10 ms of commands, and lets a group without timers rest', async () => {
    let sent = 0;
    const cluster = await AlarmCluster.ready({
      observer: ({ kind }) => {
        if (kind === 'sent') sent += 1;
      },
    });
    const { leader } = cluster;
    const [before, beganAt] = [leader.status().lastIndex, cluster.nowMs];
    for (let count = 0; count < 50; count += 1) await cluster.settle(leader.propose({ set: { a: 500 } }));
    expectBetween(leader.status().lastIndex - before - 50, 1, 1 + (cluster.nowMs - beganAt) / 10);
    await cluster.fired('a');
    await cluster.sleep(3000);
    sent = 0;
    await cluster.sleep(20_000);
    expect(sent).toBe(0);
  });
});

describe('the format with time', () => {
  const withoutHooks = {
    timers: undefined,
    events: undefined,
    clusterChanged: undefined,
  } as unknown as StateMachineHooks;
  const plain = () => ({ stateMachine: { apply: () => -1, query: () => [] } });

  it('is activated once the last member has the hooks, and commands wait until then', async () => {
    const cluster = new AlarmCluster();
    await cluster.start('n1');
    await cluster.start('n2');
    await cluster.deploy('n3', withoutHooks, plain());
    await cluster.elected();
    await cluster.sleep(200);
    if (cluster.leader.id === 'n3') await cluster.settle(cluster.leader.transferLeadership('n1'));
    await expect(cluster.settle(cluster.leader.propose({}, { timeoutMs: 500 }))).rejects.toThrow(
      /commands wait until every member has reported support for them, and n3 may be down/,
    );
    const waiting = cluster.leader.propose({ set: { a: 10 } });
    await cluster.start('n3');
    await cluster.settle(waiting);
    await cluster.fired('a');

    const joining = await cluster.deploy('n4', withoutHooks, plain());
    await cluster.sleep(1000);
    const adding = cluster.leader.changeMembership({ add: [{ id: joining.id, address: 'n4' }] });
    await expect(cluster.settle(adding)).rejects.toThrow(/needs a state machine with a `timers`/);
  });

  it('waits for the version named by `timedSince`, before which commands flow and set no timers', async () => {
    const cluster = new AlarmCluster();
    const next = { versions: { min: 1, max: 2 }, timedSince: 2 };
    for (const id of cluster.ids) await cluster.deploy(id, next);
    await cluster.elected();
    expect(await cluster.settle(cluster.leader.propose({ set: { ignored: 1 } }))).toBe(0);
    expect(cluster.leader.status().versions.active.format).toBe(1);
    await cluster.settle(cluster.leader.activateVersion(2));
    await cluster.settle(cluster.leader.propose({ set: { a: 100 } }));
    await cluster.deploy(cluster.follower.id, next);
    await cluster.fired('a');
    for (const alarms of cluster.alarms) expect(alarms.query()).toEqual(['a']);
  });
});

it.each(['a backup', 'a survivor'])(
  'clusterChanged runs once, before any timer, in a cluster rebuilt from %s',
  async (source) => {
    const cluster = await AlarmCluster.ready({}, ['n1']);
    await cluster.settle(cluster.leader.propose({ set: { a: 400 } }));
    const backup = source === 'a backup' ? await cluster.settle(bytesOf(cluster.leader.backup())) : null;
    await cluster.settle(cluster.hosts.get('n1')?.close() as Promise<void>);
    cluster.kill('n1');
    const platform = await rebuild(cluster.world, 'n1', backup);
    await cluster.settle(adoptGroup({ made: '/new/n1', into: '/data', replace: true, platform }));
    cluster.kill('n1');

    await cluster.start('n1');
    await cluster.fired('a');
    await cluster.start('n1');
    await cluster.settle(cluster.nodes[0]?.propose({}) as Promise<number>);
    expect(cluster.alarms[0]?.query()).toEqual(['changed', 'a']);
  },
);
