import { describe, expect, it } from 'vitest';
import { extensionIn } from '../../../src/node/negotiation/extension-message.ts';
import { gate } from '../../support/waiting.ts';
import { Counter } from './counter.ts';
import { Deployment } from './deployment.ts';

const oneToTwo = { min: 1, max: 2 };
const addD = { add: [{ id: 'd' }] };
const lacking = {
  code: 'KONTIKI_MEMBERSHIP_REFUSED',
  reason: 'unsupported-version',
  message: expect.stringMatching(/d supports only version 1 of the state machine, not version 2/),
};

describe('a server that lacks the active version', () => {
  it(
    'cannot be added until it is upgraded',
    Deployment.test(oneToTwo, async (cluster) => {
      const { leader } = cluster;
      await leader.propose(1);
      await leader.activateVersion(2);
      const { lastIndex } = leader.status();
      await cluster.deploy('d');
      await expect(leader.changeMembership(addD)).rejects.toMatchObject(lacking);
      expect(leader.status().lastIndex).toBe(lastIndex);
      const upgraded = await cluster.deploy('d', oneToTwo);
      await leader.changeMembership(addD);
      expect(await upgraded.read('')).toBe(10);
    }),
  );

  it(
    'cannot be added on the strength of a report from its earlier boot, or without a report',
    Deployment.test(oneToTwo, async (cluster) => {
      await cluster.leader.activateVersion(2);
      await cluster.deploy('d', oneToTwo);
      await cluster.sleep(2_000);
      cluster.fate = (message) => (extensionIn(message) === null ? undefined : 0);
      await cluster.deploy('d');
      await expect(cluster.leader.changeMembership(addD, { timeoutMs: 2_000 })).rejects.toMatchObject({
        reason: 'unsupported-version',
        message: expect.stringMatching(/d did not report support for version 2/),
      });
    }),
  );

  it.each([
    ['the leader that appended it', false],
    ['a new leader that inherited it', true],
  ])('cannot be added while the activation is not yet applied by %s', (_name, isInherited) =>
    Deployment.test(oneToTwo, async (cluster) => {
      const { leader, followers } = cluster;
      await cluster.deploy('d');
      await cluster.sleep(1_000);
      const { lastIndex } = leader.status();
      const [held, finish] = gate();
      // The activation entry commits, but waits behind a command on the replica that is asked to add the server.
      const asked = isInherited ? followers[0] : leader;
      Object.assign(cluster.machines.get(asked.id) ?? {}, { apply: () => held });
      const calls = Promise.allSettled([leader.propose(1), leader.activateVersion(2)]);
      await cluster.until(() => asked.status().commitIndex === lastIndex + 2);
      if (isInherited) await leader.transferLeadership(asked.id);
      const outcome = asked.changeMembership(addD).catch((error: unknown) => error);
      await cluster.sleep(1_000);
      finish();
      expect(await outcome).toMatchObject(lacking);
      await calls;
    })(),
  );

  it(
    'blocks the activation if it was added first',
    Deployment.test(oneToTwo, async (cluster) => {
      await cluster.deploy('d');
      await cluster.sleep(1_000);
      const change = cluster.leader.changeMembership(addD);
      const activation = cluster.leader.activateVersion(2).catch((error: unknown) => error);
      await change;
      expect(await activation).toMatchObject({ reason: 'unsupported-version', members: ['d'] });
    }),
  );

  it(
    'blocks the activation if a running change will add it as a learner once a new voter has caught up',
    Deployment.test(oneToTwo, async (cluster) => {
      const { leader } = cluster;
      await cluster.deploy('d');
      await cluster.deploy('e', oneToTwo);
      await cluster.sleep(1_000);
      // The new voter has none of the log, so it refuses the first entries. It cannot catch up if the refusal is lost.
      cluster.fate = (message) =>
        message.kind === 'AppendEntriesResponse' && !message.accepted ? 0 : undefined;
      const change = leader.changeMembership({ add: [{ id: 'd', role: 'learner' }, { id: 'e' }] });
      await cluster.until(() => leader.status().configuration.learners.length > 0);
      const outcome = await leader.activateVersion(2).catch((error: unknown) => error);
      cluster.fate = () => undefined;
      await change;
      expect(outcome).toMatchObject({ reason: 'unsupported-version', members: ['d'] });
    }),
  );

  it.each(['voter', 'learner'] as const)('cannot be added as a %s before the first activation', (role) =>
    Deployment.test(oneToTwo, async (cluster) => {
      const outcome = cluster.leader
        .changeMembership({ add: [{ id: 'd', role }] })
        .catch((error: unknown) => error);
      await cluster.deploy('d', { min: 2, max: 2 });
      expect(await outcome).toMatchObject({
        reason: 'unsupported-version',
        message: expect.stringMatching(/d supports only version 2 of the state machine, not version 1/),
      });
    })(),
  );

  it(
    'does not replace a wiped member before the first activation',
    Deployment.test(oneToTwo, async (cluster) => {
      const { leader } = cluster;
      const { id } = cluster.followers[0];
      const { configuration } = leader.status();
      await cluster.stop(id);
      await cluster.sleep(10_000);
      cluster.storages.delete(id);
      await cluster.deploy(id, { min: 2, max: 2 });
      await cluster.sleep(10_000);
      expect(leader.status().configuration).toEqual(configuration);
      expect(leader.status().newcomers).toMatchObject([{ answer: 'waiting-for-operator' }]);
    }),
  );

  it(
    'does not replace the member whose disk was wiped until it is upgraded',
    Deployment.test(oneToTwo, async (cluster) => {
      const { leader } = cluster;
      const { id } = cluster.followers[0];
      await leader.activateVersion(2);
      const { configuration } = leader.status();
      cluster.storages.delete(id);
      await cluster.deploy(id);
      await cluster.until(() => leader.status().newcomers[0]?.answer === 'waiting-for-operator');
      expect(leader.status().configuration).toEqual(configuration);
      await cluster.deploy(id, oneToTwo);
      await cluster.settle();
      expect(cluster.active).toEqual([2, 2, 2]);
    }),
  );

  it(
    "stops while it catches up if the leader's state machine declares no versions",
    Deployment.test(
      undefined,
      async (cluster) => {
        await cluster.leader.propose(1);
        const phases = new Set<string>();
        await cluster.deploy('d', { min: 2, max: 2 });
        const change = cluster.leader.changeMembership(addD, {
          onProgress: ({ phase }) => phases.add(phase),
        });
        await expect(change).rejects.toMatchObject({ reason: 'member-problem' });
        expect([...phases]).toEqual(['catching-up', 'aborting']);
        expect(cluster.failures.get('d')).toMatchObject({ reason: 'unsupported-version' });
      },
      { raft: { catchUpTimeoutMs: 3_000 } },
    ),
  );
});

it(
  'a server is added only once it has reported, also before the first activation',
  Deployment.test(oneToTwo, async (cluster) => {
    const { leader } = cluster;
    cluster.fate = (message) => (extensionIn(message) === null ? undefined : 0);
    await cluster.deploy('d');
    await expect(leader.changeMembership(addD)).rejects.toThrow('d did not report support for version 1');
    cluster.fate = () => undefined;
    await leader.changeMembership(addD);
  }),
);

it('a new cluster that starts at version 2 replaces a member that was wiped before the first activation', () => {
  const cluster = new Deployment();
  const onlyTwo = { min: 2, max: 2 };
  return cluster.play(async () => {
    for (const id of ['a', 'b']) await cluster.deploy(id, onlyTwo);
    // This member holds up the activation until it is wiped.
    await cluster.deploy('c');
    await cluster.sleep(10_000);
    await cluster.stop('c');
    cluster.storages.delete('c');
    await cluster.deploy('c', onlyTwo);
    await cluster.sleep(30_000);
    expect(cluster.active).toEqual([2, 2, 2]);
    await cluster.close();
  });
});

describe('a server that has dropped a version whose commands are still in the log', () => {
  const onlyTwo = { min: 2, max: 2 };

  it.each(['added', 'readmitted'])('is %s with a snapshot', (how) =>
    Deployment.test(oneToTwo, async (cluster) => {
      const { leader } = cluster;
      await leader.propose(1);
      await leader.activateVersion(2);
      const id = how === 'added' ? 'd' : cluster.follower.id;
      cluster.storages.delete(id);
      const server = await cluster.deploy(id, onlyTwo);
      await (how === 'added' ? leader.changeMembership(addD) : cluster.settle());
      expect(await server.read('')).toBe(10);
      expect(cluster.machines.get(id)?.calls).toEqual(['restore in 2']);
    })(),
  );

  it.each([
    ['is refused without snapshots', 1, expect.stringContaining('lower its versions.min')],
    ['needs no snapshots if that version had no command', 0, 'added'],
  ])('%s', (_, oldCommands, outcome) =>
    Deployment.play(async (cluster) => {
      const counter = (versions) => ({
        stateMachine: Object.assign(new Counter(versions), { snapshot: undefined, restore: undefined }),
      });
      const { leader } = await cluster.bootstrap(['a'], counter(oneToTwo));
      if (oldCommands > 0) await leader.propose(1);
      await leader.activateVersion(2);
      await leader.propose(1);
      await cluster.start('d', counter(onlyTwo));
      expect(await leader.changeMembership(addD).then(() => 'added', String)).toEqual(outcome);
    }),
  );
});
