import { describe, expect, it } from 'vitest';
import { type RequestedChange, snapshotPolicy } from '../../src/index.ts';
import { AdminWorld, votersOf } from './admin-world.ts';

describe('a change that would lose the quorum', () => {
  const changes: [string, (up: string, down: string) => RequestedChange, boolean][] = [
    ['removing a live voter', (up) => ({ remove: [up] }), true],
    ['demoting a live voter', (up) => ({ demote: [up] }), true],
    ['removing the voter that is down', (_, down) => ({ remove: [down] }), false],
    ['replacing a live voter', (up) => ({ replace: [{ id: up, by: { id: 'n4' } }] }), false],
    [
      'adding a learner and removing a live voter',
      (up) => ({ add: [{ id: 'n4', role: 'learner' }], remove: [up] }),
      true,
    ],
  ];
  it.each(changes)('with one of three voters down: %s', (_, changeOf, isRefused) =>
    AdminWorld.play(async (world) => {
      const { admin, leader, followers } = await world.start();
      await world.join('n4');
      await followers[1].close();
      await world.cluster.sleep(600);
      const { id } = leader.status().configuration;
      const call = admin.changeMembership(changeOf(followers[0].id, followers[1].id));
      if (!isRefused) return void expect((await call).id).not.toBe(id);
      await expect(call).rejects.toMatchObject({
        reason: 'would-lose-quorum',
        message: expect.stringContaining(
          `only 1 of the 2 voters after the change are up, because the leader has no contact with ${followers[1].id};`,
        ),
      });
      expect(leader.status()).toMatchObject({ configuration: { id }, change: null });
    }),
  );

  it('is refused if it promotes a learner that is down', () =>
    AdminWorld.play(async (world) => {
      const { admin } = await world.start(['n1']);
      const learner = await world.join('n2');
      await admin.changeMembership({ add: [{ id: 'n2', role: 'learner' }] });
      await learner.close();
      await world.cluster.sleep(600);
      await expect(admin.changeMembership({ promote: ['n2'] })).rejects.toMatchObject({
        reason: 'would-lose-quorum',
      });
    }));

  it('starts if it is forced, and completes when the voter returns', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader, followers } = await world.start();
      const heal = world.cluster.partition([followers[1]]);
      await world.cluster.sleep(600);
      const call = admin.changeMembership({ remove: [followers[0].id] }, { force: true });
      await world.cluster.sleep(1500);
      heal();
      expect(votersOf(await call)).toEqual([leader.id, followers[1].id].sort());
    }));

  it('is not suspected of a new leader that has had no contact yet', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader, followers } = await world.start();
      world.cluster.fate = ({ kind }) =>
        kind.startsWith('Heartbeat') || kind === 'AppendEntriesResponse'
          ? world.cluster.sleep(100)
          : undefined;
      await admin.transferLeadership(followers[0].id);
      expect(followers[0].status().peers.map(({ contactMsAgo }) => contactMsAgo)).toEqual([null, null]);
      expect((await admin.changeMembership({ demote: [leader.id] })).voters).toHaveLength(2);
    }));
});

it('reports the bytes of a snapshot while a new member receives it', () =>
  AdminWorld.play(async (world) => {
    const raft = { snapshotChunkBytes: 1, snapshotChunksInflightMax: 1 };
    const { admin, leader } = await world.start(['n1'], () => ({
      raft,
      snapshots: snapshotPolicy({ keepEntries: 0 }),
    }));
    await leader.propose(123_456_789_012);
    const { size } = (await leader.snapshot()) ?? { size: 0 };
    await world.join('n2');
    world.cluster.fate = ({ kind }) => (kind === 'InstallSnapshot' ? world.cluster.sleep(200) : undefined);
    const received = new Set<number>();
    await admin.changeMembership(
      { add: [{ id: 'n2' }] },
      {
        onProgress: (progress) => {
          const snapshot = progress.phase === 'catching-up' ? progress.members[0]?.snapshot : undefined;
          if (snapshot?.totalBytes === size) received.add(snapshot.receivedBytes);
        },
      },
    );
    expect(received.size).toBeGreaterThan(1);
  }));

describe('a retry after the first attempt has succeeded', () => {
  const changes: [string, (follower: string) => RequestedChange][] = [
    ['add', () => ({ add: [{ id: 'n4' }] })],
    ['add a learner', () => ({ add: [{ id: 'n4', role: 'learner' }] })],
    ['remove', (id) => ({ remove: [id] })],
    ['demote', (id) => ({ demote: [{ id }] })],
    ['replace', (id) => ({ replace: [{ id, by: { id: 'n4' } }] })],
    ['update', (id) => ({ update: [{ id, metadata: { zone: 'b' } }] })],
  ];
  it.each(changes)('reports the success of %s, also under a new leader and with expected', (_, changeOf) =>
    AdminWorld.play(async (world) => {
      const { admin, leader, followers } = await world.start();
      await world.join('n4');
      let committed = '';
      world.loseResultOf('changeMembership', () => {
        committed = leader.status().configuration.id;
        leader.stepDown();
      });
      const expected = leader.status().configuration.id;
      expect((await admin.changeMembership(changeOf(followers[0].id), { expected })).id).toBe(committed);
      expect(world.callsOf('changeMembership')).toBe(2);
    }),
  );

  it('does not replace a wiped server twice', () =>
    AdminWorld.play(async (world) => {
      const { admin, followers } = await world.start(undefined, () => ({
        raft: { replacement: 'approved' },
      }));
      const { id } = followers[0];
      await followers[0].close();
      world.cluster.remove(followers[0]);
      const wiped = await world.join(id);
      world.loseResultOf('changeMembership');
      const { voters } = await admin.changeMembership({ replace: [{ id }] });
      expect(voters).toContainEqual(expect.objectContaining({ id, incarnation: wiped.status().incarnation }));
      expect(world.callsOf('changeMembership')).toBe(2);
    }));

  it.each([true, false])('does not transfer leadership again (with a target: %s)', (hasTarget) =>
    AdminWorld.play(async (world) => {
      const { admin, leader, followers } = await world.start();
      const { term } = leader.status();
      world.loseResultOf('transferLeadership');
      const { id } = await admin.transferLeadership(hasTarget ? followers[1].id : null);
      expect(world.cluster.leader.status()).toMatchObject({ id, term: term + 1 });
      expect(world.callsOf('transferLeadership')).toBe(1);
    }),
  );

  it('reports the success of an abort, and leaves a later change alone', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader } = await world.start(undefined, () => ({ raft: { catchUpTimeoutMs: 1000 } }));
      const add = (id: string): Promise<unknown> =>
        leader
          .changeMembership({ add: [{ id, address: id, incarnation: '0'.repeat(16) }] })
          .catch((error) => error.reason);
      const first = add('n4');
      let second: Promise<unknown> | undefined;
      world.loseResultOf('abortMembershipChange', () => {
        second = add('n5');
      });
      expect(votersOf(await admin.abortMembershipChange())).toEqual(['n1', 'n2', 'n3']);
      expect([await first, await second]).toEqual(['requested', 'member-problem']);
    }));
});

describe('a retry', () => {
  it('finishes a change whose leader stepped down while the new member was catching up', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader } = await world.start();
      const newcomer = await world.join('n4');
      await world.cluster.until(() => leader.status().newcomers.length > 0);
      const heal = world.cluster.partition([newcomer]);
      const call = admin.changeMembership(
        { add: [{ id: 'n4' }] },
        { expected: leader.status().configuration.id },
      );
      await world.cluster.sleep(200);
      await leader.close();
      heal();
      expect(votersOf(await call)).toEqual(['n1', 'n2', 'n3', 'n4']);
      expect(world.audited.filter(({ phase }) => phase !== 'started').map(({ phase }) => phase)).toEqual([
        'failed',
        'succeeded',
      ]);
    }));

  it('does not claim the success of a change that was never valid', () =>
    AdminWorld.play(async (world) => {
      const { admin } = await world.start();
      for (const change of [{ remove: ['n9'] }, { add: [{ id: 'n2' }] }]) {
        const first = world.callsOf('changeMembership') + 1;
        world.breaksAt = (operation) =>
          operation === 'changeMembership' && world.callsOf(operation) === first;
        await expect(admin.changeMembership(change)).rejects.toMatchObject({
          cause: { name: 'MembershipRefused' },
        });
      }
    }));

  it('neither claims to have removed a wiped server that was readmitted meanwhile, nor removes it', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader, followers } = await world.start(undefined, () => ({
        raft: { replacement: 'approved' },
      }));
      const { id } = followers[0];
      await followers[0].close();
      world.cluster.remove(followers[0]);
      await world.join(id);
      // The first attempt is refused, and its answers are lost until the readmission is complete.
      world.breaksAt = (operation) => operation === 'changeMembership';
      const removal = admin.changeMembership({ remove: [id] }, { expected: '0.0' }).catch((error) => error);
      while (world.callsOf('changeMembership') === 0) await leader.propose(1);
      await leader.changeMembership({ replace: [{ id }] });
      world.breaksAt = () => false;
      expect(await removal).toMatchObject({
        name: 'OutcomeUnknown',
        message: expect.stringContaining(`${id} is a member again`),
      });
      expect(votersOf(leader.status().configuration)).toContain(id);
    }));

  it('does not claim that a change had no effect if a later one has overwritten it', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader } = await world.start();
      const zone = (name: string): RequestedChange => ({ update: [{ id: 'n1', metadata: { zone: name } }] });
      world.loseResultOf('changeMembership', () => void leader.changeMembership(zone('b')));
      await expect(
        admin.changeMembership(zone('a'), { expected: leader.status().configuration.id }),
      ).rejects.toMatchObject({
        name: 'OutcomeUnknown',
        reason: 'retry-failed',
        cause: { reason: 'configuration-changed' },
      });
    }));
});
