import { describe, expect, it } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { hooks, type RaftNodeEvents, snapshotPolicy } from '../../../src/index.ts';
import { extensionIn } from '../../../src/node/negotiation/extension-message.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { Total } from '../nodes.ts';
import { DOUBLE } from './counter.ts';
import { Deployment } from './deployment.ts';

const oneToTwo = { min: 1, max: 2 };
const refused = { code: 'KONTIKI_COMMAND_REFUSED' };
const lacks = (message: RegExp): object => ({
  code: 'KONTIKI_STATE_MACHINE_FAILED',
  reason: 'unsupported-version',
  message: expect.stringMatching(message),
});
const totals = (cluster: Deployment): Promise<number[]> =>
  Promise.all(cluster.nodes.map((node) => node.read('')));

describe('a rolling deploy with declared versions', () => {
  it(
    'refuses the new command everywhere before the activation, accepts it afterwards, and fails no other write',
    Deployment.test(
      undefined,
      async (cluster) => {
        const members = cluster.nodes.map(({ id }) => ({ id, address: id }));
        const client = connect<number, number, string, number>({ members, platform: cluster.clientPlatform });
        let [writes, isDone] = [0, false];
        const load = (async () => {
          for (; !isDone; await cluster.sleep(40)) writes += Math.sign(await client.propose(1));
        })();
        for (const { id } of members) {
          await cluster.deploy(id, oneToTwo);
          await cluster.until(() => cluster.nodes.every((node) => node.status().notReady === null));
          for (const node of cluster.nodes) await expect(node.propose(DOUBLE)).rejects.toMatchObject(refused);
        }
        await cluster.leader.activateVersion(2);
        for (const node of cluster.nodes) await node.propose(DOUBLE);
        await client.propose(DOUBLE);
        isDone = true;
        await load;
        await client.close();
        expect(new Set(await totals(cluster)).size).toBe(1);
        for (const { calls } of cluster.machines.values()) {
          expect(calls.filter((call) => call.startsWith('apply 1 '))).toHaveLength(writes);
          expect(calls.filter((call) => call === 'apply 0 in 2')).toHaveLength(4);
        }
        expect(cluster.failures.size).toBe(0);
      },
      { serveClients: true },
    ),
  );

  it(
    'can be rolled back until the activation, also after a snapshot',
    Deployment.test(oneToTwo, async (cluster) => {
      await cluster.leader.propose(3);
      await cluster.sleep(3_000);
      await Promise.all(cluster.nodes.map((node) => node.snapshot()));
      for (const id of ['a', 'b', 'c']) await cluster.deploy(id);
      expect(await totals(cluster)).toEqual([3, 3, 3]);
      expect(cluster.machines.get('a')?.calls).toEqual(['restore in undefined']);
    }),
  );
});

describe('activateVersion', () => {
  it(
    'migrates step by step at one entry, and old entries replay under their old version',
    Deployment.test({ min: 1, max: 3 }, async (cluster) => {
      const { leader } = cluster;
      const events: RaftNodeEvents['version-activated'][0][] = [];
      leader.on('version-activated', (event) => events.push(event));
      await leader.propose(1);
      await Promise.all([leader.activateVersion(3), leader.activateVersion(3)]);
      const active = { format: 2, stateMachine: 3, index: leader.status().lastIndex };
      await leader.activateVersion(3);
      await expect(leader.activateVersion(2)).rejects.toMatchObject({ reason: 'older-version' });
      expect(await leader.propose(DOUBLE)).toBe(200);
      expect(leader.status().lastIndex).toBe(active.index + 1);
      expect(events).toEqual([{ before: { format: 1, stateMachine: 1, index: 0 }, active }]);
      expect(leader.metrics()).toMatchObject({
        raft_state_machine_version: 3,
        raft_state_machine_version_max: 3,
      });
      await cluster.deploy('a', { min: 1, max: 4 });
      await cluster.settle();
      for (const { calls } of cluster.machines.values())
        expect(calls).toEqual(['apply 1 in 1', 'migrate 1 to 2', 'migrate 2 to 3', 'apply 0 in 3']);
      for (const node of cluster.nodes) expect(node.status().versions.active).toEqual(active);
    }),
  );

  it(
    'is refused on a follower, for an invalid version, and for one that the leader lacks',
    Deployment.test(oneToTwo, async ({ leader, followers }) => {
      await expect(followers[0].activateVersion(2)).rejects.toMatchObject({ leader: { id: leader.id } });
      await expect(leader.activateVersion(1.5)).rejects.toThrow(/version: expected an integer/);
      await expect(leader.activateVersion(3)).rejects.toMatchObject({ members: [leader.id] });
      await expect(leader.activateVersion(2, { signal: AbortSignal.abort() })).rejects.toMatchObject({
        reason: 'aborted',
      });
    }),
  );

  it(
    'is refused while a learner lacks the version',
    Deployment.test(oneToTwo, async (cluster) => {
      await cluster.deploy('d');
      await cluster.leader.changeMembership({ add: [{ id: 'd', role: 'learner' }] });
      await expect(cluster.leader.activateVersion(2)).rejects.toMatchObject({
        code: 'KONTIKI_ACTIVATION_REFUSED',
        reason: 'unsupported-version',
        members: ['d'],
        message: expect.stringMatching(/d supports only version 1 of the state machine, not version 2/),
      });
      await cluster.deploy('d', oneToTwo);
      await cluster.leader.activateVersion(2);
    }),
  );

  it(
    'does not count an earlier report of a member that is silent now, and succeeds once that member is removed',
    Deployment.test({ min: 1, max: 3 }, async (cluster) => {
      const { leader } = cluster;
      const { id } = cluster.followers[0];
      await leader.activateVersion(2);
      await cluster.stop(id);
      const attempt = leader.activateVersion(3, { timeoutMs: 2_000 });
      await expect(attempt).rejects.toMatchObject({ reason: 'timed-out', members: [id] });
      await Promise.all([leader.activateVersion(3), leader.changeMembership({ remove: [id] })]);
    }),
  );

  it(
    'does not count the report of a member that was rolled back while the leader waited for another',
    Deployment.test(oneToTwo, async (cluster) => {
      const [first, second] = cluster.followers;
      await cluster.deploy('d', oneToTwo);
      await cluster.leader.changeMembership({ add: [{ id: 'd', role: 'learner' }] });
      await cluster.stop('d');
      const outcome = cluster.leader.activateVersion(2).catch((error: unknown) => error);
      await cluster.sleep(20);
      await cluster.deploy(first.id);
      expect(await outcome).toMatchObject({ reason: 'unsupported-version', members: [first.id] });
      expect(second.status().versions.active.stateMachine).toBe(1);
    }),
  );

  it(
    'polls again if a report is older than an election timeout by the time that the last one arrives',
    Deployment.test(oneToTwo, async (cluster) => {
      const { id } = cluster.followers[0];
      await cluster.deploy('d', oneToTwo);
      await cluster.leader.changeMembership({ add: [{ id: 'd', role: 'learner' }] });
      await cluster.stop('d');
      const outcome = cluster.leader.activateVersion(2).catch((error: unknown) => error);
      await cluster.sleep(20);
      await cluster.stop(id);
      await cluster.sleep(4_000);
      await cluster.deploy('d', oneToTwo);
      expect(await outcome).toMatchObject({ reason: 'timed-out', members: [id] });
    }),
  );

  it(
    'succeeds although every report takes longer than an election timeout',
    Deployment.test(oneToTwo, async (cluster) => {
      cluster.fate = (message) => (extensionIn(message) === null ? undefined : cluster.sleep(600));
      await cluster.leader.activateVersion(2);
      await cluster.settle();
      expect(cluster.active).toEqual([2, 2, 2]);
    }),
  );

  it(
    'fails with NotLeader or Closed if the leader steps down or stops during the poll',
    Deployment.test(oneToTwo, async (cluster) => {
      cluster.fate = (message) => (extensionIn(message) === null ? undefined : 0);
      const deposed = cluster.leader.activateVersion(2);
      cluster.leader.stepDown();
      await expect(deposed).rejects.toMatchObject({ code: 'KONTIKI_NOT_LEADER' });
      await cluster.settle();
      const { leader, followers } = cluster;
      for (const { id } of followers) await cluster.stop(id);
      const outcome = leader.activateVersion(2).catch((error: { code: string }) => error.code);
      await leader.close();
      expect(await outcome).toMatch(/KONTIKI_(CLOSED|NOT_LEADER)/);
    }),
  );
});

describe('automatic activation', () => {
  it(
    'switches to the highest common version once the last member supports it',
    Deployment.test(
      undefined,
      async (cluster) => {
        for (const id of ['a', 'b']) await cluster.deploy(id, { min: 1, max: 3 });
        await cluster.settle();
        if (cluster.leader.id === 'c') await cluster.leader.transferLeadership('a');
        await cluster.sleep(2_000);
        const queries = cluster
          .ofKind('RepairAnswer')
          .filter((one) => extensionIn(one)?.topic === 'features?');
        await cluster.sleep(5_000);
        expect(cluster.active).toEqual([1, 1, 1]);
        // The leader does not keep polling members whose reports it has.
        expect(cluster.sent.filter((one) => extensionIn(one)?.topic === 'features?')).toHaveLength(
          queries.length,
        );
        await cluster.deploy('c', oneToTwo);
        await cluster.until(() => cluster.active.every((version) => version === 2));
      },
      { versionActivation: 'automatic' },
    ),
  );
});

describe('a replica that lacks the active version', () => {
  it(
    'stops at the activation entry, names both versions, and continues once it is upgraded',
    Deployment.test(oneToTwo, async (cluster) => {
      await cluster.leader.propose(1);
      await cluster.leader.activateVersion(2);
      await cluster.leader.propose(2);
      await cluster.deploy('a');
      await cluster.until(() => cluster.failures.has('a'));
      expect(cluster.failures.get('a')).toMatchObject(
        lacks(/only version 1 of the state machine, not version 2/),
      );
      expect(cluster.machines.get('a')?.calls).toEqual(['apply 1 in undefined']);
      expect(await (await cluster.deploy('a', oneToTwo)).read('')).toBe(12);
    }),
  );

  it(
    'does not restore a snapshot of another version, and does not replay commands of a version that it dropped',
    Deployment.test(oneToTwo, async (cluster) => {
      await cluster.leader.propose(1);
      await cluster.leader.activateVersion(2);
      await cluster.settle();
      await cluster.nodes.find(({ id }) => id === 'a')?.snapshot();
      await expect(cluster.deploy('a')).rejects.toMatchObject(lacks(/snapshot of entry \d+.*not version 2/));
      expect(cluster.machines.get('a')?.calls).toEqual([]);
      const restarted = await cluster.deploy('a', { min: 2, max: 3 });
      expect(await restarted.propose(DOUBLE)).toBe(20);
      expect(cluster.machines.get('a')?.calls).toEqual(['restore in 2', 'apply 0 in 2']);
      await cluster.deploy('b', { min: 2, max: 3 });
      await cluster.until(() => cluster.failures.has('b'));
      expect(cluster.failures.get('b')).toMatchObject(
        lacks(/versions 2 to 3 of the state machine, not version 1/),
      );
      expect(cluster.machines.get('b')?.calls).toEqual([]);
    }),
  );

  it(
    "stops instead of installing the leader's snapshot",
    Deployment.test(
      oneToTwo,
      async (cluster) => {
        const { leader, followers } = cluster;
        const { id } = followers[0];
        // The follower reports its support, but is rolled back before it receives the entry.
        const activation = leader.activateVersion(2);
        await cluster.sleep(1.5);
        const heal = cluster.partition([followers[0]]);
        await activation;
        await leader.propose(1);
        await leader.snapshot();
        await cluster.stop(id);
        await cluster.until(() => leader.status().floorIndex === leader.status().lastIndex);
        heal();
        await cluster.deploy(id);
        await cluster.until(() => cluster.failures.has(id));
        expect(cluster.failures.get(id)).toMatchObject(lacks(/snapshot of entry/));
        expect(await (await cluster.deploy(id, oneToTwo)).read('')).toBe(1);
      },
      { snapshots: snapshotPolicy({ keepEntries: 0 }) },
    ),
  );
});

describe('a new cluster whose state machine lacks version 1', () => {
  it('activates the lowest version before the first command, and does not migrate', () => {
    const cluster = new Deployment();
    return cluster.play(async () => {
      for (const id of ['a', 'b', 'c']) await cluster.deploy(id, { min: 2, max: 3 });
      await Promise.all(cluster.nodes.map((node) => node.propose(1)));
      await cluster.deploy('a', { min: 2, max: 3 });
      await cluster.settle();
      expect(cluster.active).toEqual([2, 2, 2]);
      for (const { calls } of cluster.machines.values()) expect(calls).toEqual(Array(3).fill('apply 1 in 2'));
    });
  });
});

describe('hooks', () => {
  const alone = (stateMachine: Total, run: (cluster: VirtualCluster) => Promise<void>): Promise<void> => {
    return VirtualCluster.play(async (cluster) => {
      await cluster.bootstrap(['a'], { stateMachine });
      await run(cluster);
    });
  };

  it("are never the state machine's own close, digest, migrate or versions", async () => {
    const touched: PropertyKey[] = [];
    const stateMachine = Object.assign(new Total(), { [hooks]: { versions: oneToTwo } });
    for (const name of ['close', 'digest', 'migrate', 'versions'])
      Object.defineProperty(stateMachine, name, { get: () => touched.push(name) });
    await alone(stateMachine, async ({ leader }) => {
      await leader.propose(1);
      await leader.activateVersion(2);
      await leader.snapshot();
      await leader.close();
    });
    expect(touched).toEqual([]);
  });

  it('hold back commands and reads until an asynchronous migration has finished', () => {
    const stateMachine = new Total();
    let finish: (() => void) | null = null;
    const migrate = async (): Promise<void> => {
      stateMachine.total = Number.NaN;
      await new Promise<void>((resolve) => {
        finish = resolve;
      });
      stateMachine.total = 100;
    };
    return alone(
      Object.assign(stateMachine, { [hooks]: { versions: oneToTwo, migrate } }),
      async (cluster) => {
        const { leader } = cluster;
        const activation = leader.activateVersion(2);
        await cluster.until(() => finish !== null);
        const [read, command] = [leader.read('', { consistency: 'local' }), leader.propose(1)];
        await cluster.until(() => leader.status().commitIndex === leader.status().appliedIndex + 2);
        finish?.();
        expect(await Promise.all([activation, read, command])).toEqual([undefined, 100, 101]);
      },
    );
  });

  it('stop the replica if migrate throws', () => {
    const cause = new Error('no such table');
    const migrate = (): void => {
      throw cause;
    };
    return alone(
      Object.assign(new Total(), { [hooks]: { versions: oneToTwo, migrate } }),
      async ({ leader }) => {
        leader.on('stopped', () => {});
        await expect(leader.activateVersion(2)).rejects.toMatchObject({
          code: 'KONTIKI_OUTCOME_UNKNOWN',
          cause: { reason: 'migrate-failed', cause },
        });
        expect(leader.status().versions.active.stateMachine).toBe(1);
      },
    );
  });

  it.each([
    [{ [hooks]: null }, {}, /stateMachine\[hooks\]: expected an object/],
    [{ [hooks]: { versions: 2 } }, {}, /versions: expected \{ min, max \}/],
    [
      { [hooks]: { versions: { min: 0, max: 65_536 } } },
      {},
      /min: expected an integer.*\n.*max: expected an integer/,
    ],
    [{ [hooks]: { versions: { min: 3, max: 2 } } }, {}, /min 3 is greater than max 2/],
    [{ [hooks]: { migrate: () => {} } }, {}, /would never run without `versions`/],
    [{ [hooks]: { digest: 'sha256' } }, {}, /digest: expected a function/],
    [{}, { versionActivation: true }, /versionActivation: expected 'explicit' or 'automatic'/],
  ])('and options are validated (%#)', async (added, options, problem) => {
    const stateMachine = Object.assign(new Total(), added);
    await expect(new VirtualCluster().open('a', { stateMachine, ...options } as never)).rejects.toThrow(
      problem,
    );
  });
});
