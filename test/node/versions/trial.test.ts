import { describe, expect, it, vi } from 'vitest';
import { CommandRefused, hooks, type Migration, type StateMachineHooks } from '../../../src/index.ts';
import { extensionIn } from '../../../src/node/negotiation/extension-message.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { Total } from '../nodes.ts';
import { AlarmCluster } from '../time/alarm-cluster.ts';
import { Deployment } from './deployment.ts';

const versions = { min: 1, max: 2 };
const failed = { code: 'KONTIKI_ACTIVATION_REFUSED', reason: 'migration-failed' };

/** Replicas on simulated hosts, each of which records the state that its trials and migrations saw. */
async function withTrials(
  trial: (cluster: AlarmCluster, id: string) => unknown,
  options = {},
  ids?: string[],
) {
  const cluster = await AlarmCluster.ready(options, ids);
  const seen: { id: string; migration: Migration; calls: number }[] = [];
  const hooksOf = (id: string): StateMachineHooks => {
    const note = (migration: Migration): void =>
      void seen.push({ id, migration, calls: cluster.machines.get(id)?.calls.length ?? -1 });
    return {
      versions,
      migrate: note,
      tryMigrate: (migration) => {
        note(migration);
        return trial(cluster, id) as undefined;
      },
    };
  };
  for (const id of cluster.ids) await cluster.deploy(id, hooksOf(id));
  await cluster.elected();
  await cluster.sleep(1000);
  const trials = () => seen.filter(({ migration }) => migration.isTrial);
  const active = () => cluster.nodes.map((node) => node.status().versions.active.stateMachine);
  return { cluster, seen, trials, active, hooksOf };
}

describe('a migration that fails its trial', () => {
  const error = new Error('duplicate email');
  const fail = (): never => {
    throw error;
  };

  it('appends nothing, gives the caller its error, and leaves the old code working', async () => {
    const { cluster, active } = await withTrials(fail);
    const { lastIndex } = cluster.leader.status();
    await expect(cluster.settle(cluster.leader.activateVersion(2))).rejects.toMatchObject({
      ...failed,
      cause: error,
      message: expect.stringContaining('duplicate email'),
    });
    expect([cluster.leader.status().lastIndex, active()]).toEqual([lastIndex, [1, 1, 1]]);
    for (const id of cluster.ids) await cluster.start(id);
    await cluster.settle(cluster.follower.propose({}));
  });

  it('is not repeated by automatic activation, but is by a caller', async () => {
    let isFixed = false;
    const { cluster, trials, active } = await withTrials(() => isFixed || fail(), {
      versionActivation: 'automatic',
    });
    await cluster.sleep(60_000);
    expect([trials().length, active()]).toEqual([1, [1, 1, 1]]);
    const events: unknown[] = [];
    cluster.follower.on('activation-failed', (event) => events.push(event));
    await cluster.settle(cluster.leader.transferLeadership(cluster.follower.id));
    await cluster.sleep(5000);
    expect(events).toMatchObject([{ version: 2, error: failed }]);
    const { failedTrial } = cluster.leader.status().versions;
    expect(failedTrial).toEqual({ version: 2, message: expect.stringContaining('duplicate email') });
    isFixed = true;
    await cluster.settle(cluster.leader.activateVersion(2));
    expect(trials()).toHaveLength(3);
    expect(cluster.leader.status().versions).not.toHaveProperty('failedTrial');
  });
});

describe('a trial', () => {
  it('sees the state that the migration sees, although commands and timers are due meanwhile', async () => {
    const { cluster, seen } = await withTrials((cluster) => cluster.world.simulation.sleep(300_000));
    const set = Object.fromEntries(Array.from({ length: 40 }, (_, at) => [`timer-${at}`, 20 * at]));
    const commands = [cluster.leader.propose({ set })];
    await cluster.sleep(100);
    const activation = cluster.leader.activateVersion(2);
    for (let round = 0; round < 40; round += 1) {
      commands.push(...cluster.nodes.map((node) => node.propose({ set: { [`${node.id}-${round}`]: 0 } })));
      await cluster.sleep(10);
    }
    await cluster.settle(Promise.all([activation, ...commands]));
    await cluster.sleep(1000);
    expect(seen.map(({ migration }) => migration.isTrial)).toEqual([true, undefined, undefined, undefined]);
    expect(new Set(seen.map(({ migration, calls }) => `${migration.index} ${calls}`)).size).toBe(1);
    expect(cluster.alarms.map(({ calls }) => calls.length)).toEqual([160, 160, 160]);
  });

  it('does not count against a session whose command it held back', async () => {
    const limits = { sessionTimeoutMs: 10_000, sessionTimeStepMaxMs: 1_000 };
    const { cluster } = await withTrials((cluster) => cluster.world.simulation.sleep(8_000_000), limits);
    const session = await cluster.settle(cluster.leader.session());
    const activation = cluster.leader.activateVersion(2);
    await cluster.sleep(100);
    await cluster.settle(Promise.all([activation, session.propose({})]));
    await cluster.sleep(5000);
    expect(cluster.leader.status().sessions).toBe(1);
  });

  it('is not seen by a read', async () => {
    const { cluster } = await withTrials(async (cluster, id) => {
      const { calls } = cluster.machines.get(id) ?? { calls: [''] };
      calls.push('tried');
      await cluster.world.simulation.sleep(300_000);
      calls.pop();
    });
    const dryRun = cluster.leader.activateVersion(2, { dryRun: true });
    await cluster.sleep(100);
    expect(await cluster.settle(Promise.all([cluster.leader.read(null), dryRun]))).toEqual([[], undefined]);
  });

  it('in a dry run activates nothing, and counts for an activation only while the state is unchanged', async () => {
    const { cluster, trials, active } = await withTrials(() => {});
    await cluster.settle(cluster.leader.activateVersion(2, { dryRun: true }));
    await cluster.settle(cluster.leader.propose({}));
    expect([trials().length, active()]).toEqual([1, [1, 1, 1]]);
    await cluster.settle(cluster.leader.activateVersion(2));
    expect(trials()).toHaveLength(2);
  });

  it('that has not started is called off if a member restarts, until that member reports again', () => {
    const tryMigrate = vi.fn();
    let deployed = 1;
    const cluster = new VirtualCluster(() =>
      Object.assign(new Total(), {
        [hooks]: { versions: { min: 1, max: deployed }, migrate() {}, tryMigrate },
      }),
    );
    return cluster.play(async () => {
      await cluster.bootstrap(['a', 'b', 'c']);
      deployed = 2;
      for (const id of cluster.ids) await cluster.start(id);
      await cluster.settle();
      // Without the followers' confirmations, the trial waits for an election timeout before it starts.
      const onTrial = vi.fn().mockImplementationOnce(() => {
        cluster.fate = (message) => (extensionIn(message) === null ? 1 : 0);
      });
      const activation = cluster.leader.activateVersion(2, { onTrial, timeoutMs: 30_000 });
      await cluster.until(() => onTrial.mock.calls.length > 0);
      await cluster.start(cluster.followers[0].id);
      await cluster.sleep(3000);
      expect(tryMigrate).not.toHaveBeenCalled();
      cluster.fate = () => 1;
      await activation;
      expect(tryMigrate).toHaveBeenCalledTimes(1);
      await cluster.close();
    });
  });

  it('that ends after its leader was deposed activates nothing', async () => {
    const { cluster, active } = await withTrials((cluster) => cluster.world.simulation.sleep(3_000_000));
    const { leader } = cluster;
    const outcome = leader.activateVersion(2).catch((error) => error.code);
    await cluster.sleep(100);
    leader.stepDown();
    await cluster.sleep(2500);
    await cluster.settle(cluster.leader.propose({}));
    await cluster.sleep(2000);
    expect([await outcome, active()]).toEqual(['KONTIKI_NOT_LEADER', [1, 1, 1]]);
  });
});

describe.each([
  ['three voters', ['n1', 'n2', 'n3']],
  ['two voters', ['n1', 'n2']],
])('a trial that blocks the leader of %s', (_size, ids) => {
  /** Freezes the leader's process, as a synchronous migration does. */
  const blockFor = (ms: number) => (cluster: AlarmCluster, id: string) => {
    const resume = cluster.world.machine(id).pause();
    return cluster.world.simulation.sleep(1000 * ms).then(resume);
  };

  it.each([5_000, 15_000])('for %i ms causes no election, and the version is activated', async (ms) => {
    const { cluster, trials, active } = await withTrials(blockFor(ms), {}, ids);
    await cluster.sleep(10_000);
    const { term } = cluster.leader.status();
    await cluster.settle(cluster.leader.activateVersion(2));
    await cluster.sleep(1000);
    expect([cluster.leader.status().term, trials().length, active()]).toEqual([term, 1, ids.map(() => 2)]);
  });

  it('for less than a clock gap, but beyond its quorum timer, causes no election', async () => {
    const raft = { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300, heartbeatIntervalMs: 30 };
    const { cluster } = await withTrials(blockFor(200), { raft }, ids);
    const { term } = cluster.leader.status();
    await cluster.settle(cluster.leader.activateVersion(2));
    await cluster.sleep(1000);
    expect(cluster.leader.status().term).toBe(term);
  });

  it('for longer than the followers wait is refused, and the error asks for a longer timeout', async () => {
    const { cluster, active } = await withTrials(blockFor(70_000), {}, ids);
    const outcome = cluster.leader.activateVersion(2).catch((error) => error);
    await cluster.sleep(75_000);
    expect([(await outcome).outcomeKnown, active()]).toEqual([true, ids.map(() => 1)]);
    await cluster.elected();
    const longer = cluster.leader.activateVersion(2, { timeoutMs: 100_000 });
    await cluster.sleep(75_000);
    await longer;
  });
});

it('a member that gets no notice cannot depose a blocked leader', async () => {
  let heal = (): void => {};
  const { cluster, active } = await withTrials((cluster, id) => {
    heal();
    const resume = cluster.world.machine(id).pause();
    return cluster.world.simulation.sleep(5_000_000).then(resume);
  });
  const { leader, follower } = cluster;
  const { term } = leader.status();
  const onTrial = (): void => {
    heal = cluster.world.network.cut([{ from: leader.id, to: follower.id }]);
  };
  await cluster.settle(leader.activateVersion(2, { onTrial }));
  await cluster.sleep(2000);
  expect([leader.status().term, active()]).toEqual([term, [2, 2, 2]]);
});

describe('the followers elect a leader in the usual time', () => {
  const successorWithin = async (cluster: AlarmCluster, ms: number): Promise<boolean> => {
    await cluster.sleep(ms);
    return cluster.leader !== undefined;
  };

  it('if the leader fails right after a trial', async () => {
    const { cluster } = await withTrials(() => {});
    await cluster.settle(cluster.leader.activateVersion(2, { dryRun: true }));
    await cluster.sleep(20);
    const { id } = cluster.leader;
    cluster.world.machine(id).pause();
    cluster.remove(cluster.node(id));
    expect(await successorWithin(cluster, 3000)).toBe(true);
  });

  it('if the leader is killed during a trial and restarts', async () => {
    const { cluster, hooksOf } = await withTrials(() => new Promise(() => {}));
    cluster.leader.activateVersion(2).catch(() => {});
    await cluster.sleep(100);
    await cluster.deploy(cluster.leader.id, hooksOf(cluster.leader.id));
    expect(await successorWithin(cluster, 4000)).toBe(true);
  });
});

describe('without a trial', () => {
  it(
    'a dry run does not pass if there is a migration',
    Deployment.test(versions, async (cluster) => {
      await expect(cluster.leader.activateVersion(2, { dryRun: true })).rejects.toMatchObject({
        reason: 'no-trial-hook',
      });
      await expect(cluster.leader.activateVersion(2, { dryRun: 'yes' as never })).rejects.toThrow(
        'dryRun: expected',
      );
      expect(cluster.active).toEqual([1, 1, 1]);
    }),
  );

  it('a migration that throws CommandRefused stops the replicas, and is not a refusal', async () => {
    const cluster = await AlarmCluster.ready({}, ['n1']);
    const migrate = (): never => {
      throw new CommandRefused('duplicate email');
    };
    const node = await cluster.deploy('n1', { versions, migrate });
    const stopped = new Promise((resolve) => node.on('stopped', ({ error }) => resolve(error)));
    await cluster.elected();
    node.activateVersion(2).catch(() => {});
    expect(await cluster.settle(stopped)).toMatchObject({ reason: 'migrate-failed' });
  });
});
