import { describe, expect, it } from 'vitest';
import { AdminRefused, InvalidOptions, MembershipRefused, TransferFailed } from '../../src/client/index.ts';
import { bytesOf } from '../support/chunks.ts';
import { AdminWorld, INSECURE, votersOf } from './admin-world.ts';

describe('status', () => {
  it('discovers every member from one address', () =>
    AdminWorld.play(async (world) => {
      const { leader } = await world.start();
      const { members } = await world.connect([], { members: ['n2'] }).status();
      expect(members.map(({ id, status }) => [id, status?.leader?.id])).toEqual(
        ['n1', 'n2', 'n3'].map((id) => [id, leader.id]),
      );
    }));

  it('works without a quorum, and lists the members that are down', () =>
    AdminWorld.play(async (world) => {
      const { admin } = await world.start();
      for (const node of world.cluster.nodes.slice(1)) await node.close();
      await world.cluster.sleep(3000);
      expect((await admin.status()).members).toMatchObject([
        { id: 'n1', status: { leader: null }, error: null },
        { id: 'n2', status: null, error: { code: 'KONTIKI_ADMIN_FAILED', reason: 'unreachable' } },
        { id: 'n3', status: null, error: { reason: 'unreachable' } },
      ]);
    }));

  it('omits an endpoint that is no longer a member', () =>
    AdminWorld.play(async (world) => {
      await world.start();
      const { members } = await world.connect(['gone', 'n1']).status();
      expect(members.map(({ id }) => id)).toEqual(['n1', 'n2', 'n3']);
    }));
});

describe('calls for the leader', () => {
  it('add a member, report its progress, and record who asked', () =>
    AdminWorld.play(async (world) => {
      const { leader, followers } = await world.start();
      await world.join('n4');
      const phases = new Set<string>();
      const change = { add: [{ id: 'n4' }] };
      const configuration = await world
        .connect([followers[0].id])
        .changeMembership(change, { onProgress: ({ phase }) => phases.add(phase) });
      expect(votersOf(configuration)).toEqual(['n1', 'n2', 'n3', 'n4']);
      expect([...phases]).toEqual(['catching-up', 'joint', 'leaving-joint']);
      const logged = {
        on: leader.id,
        operation: 'changeMembership',
        arguments: { change },
        caller: { subject: null },
      };
      expect(world.audited).toMatchObject([
        { ...logged, phase: 'started' },
        { ...logged, phase: 'succeeded' },
      ]);
    }));

  it('transfer leadership, take a snapshot, back up, check and activate', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader, followers } = await world.start();
      await leader.propose(7);
      expect(await admin.transferLeadership(followers[0].id)).toMatchObject({ id: followers[0].id });
      expect(await admin.snapshot({ member: leader.id })).toMatchObject(
        leader.status().snapshot ?? { no: 1 },
      );
      expect(await bytesOf(admin.backup())).toEqual(await bytesOf(followers[0].backup()));
      expect(await admin.checkConsistency()).toMatchObject({ verdict: 'agreed' });
      await admin.activateVersion(leader.status().versions.active.stateMachine);
    }));

  it('remove the leader itself', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader, followers } = await world.start();
      const configuration = await admin.changeMembership({ remove: [leader.id] });
      expect(votersOf(configuration)).toEqual(followers.map(({ id }) => id));
      expect(await admin.checkConsistency()).toMatchObject({ verdict: 'agreed' });
    }));

  it("fail with the node's own errors", () =>
    AdminWorld.play(async (world) => {
      const { admin } = await world.start();
      const error = await admin.changeMembership({ remove: ['n9'] }).catch((thrown) => thrown);
      expect(error).toBeInstanceOf(MembershipRefused);
      expect(error).toMatchObject({
        name: 'MembershipRefused',
        code: 'KONTIKI_MEMBERSHIP_REFUSED',
        reason: 'unknown-member',
      });
      await expect(admin.transferLeadership('n9')).rejects.toBeInstanceOf(TransferFailed);
      await expect(
        admin.changeMembership({ add: [{ id: 'n4' }] }, { timeoutMs: 2000 }),
      ).rejects.toMatchObject({
        reason: 'newcomer-not-heard',
      });
    }));

  it('time out with the state of each member if there is no leader', () =>
    AdminWorld.play(async (world) => {
      const { admin } = await world.start();
      for (const node of world.cluster.nodes.slice(1)) await node.close();
      await world.cluster.sleep(3000);
      await expect(admin.transferLeadership(null, { timeoutMs: 1000 })).rejects.toMatchObject({
        name: 'AdminFailed',
        reason: 'timed-out',
        message: expect.stringMatching(/no leader is known; n2 at n2: .*; n3 at n3: /),
      });
    }));

  it('are refused if the endpoints lead to two clusters, or not to the pinned one', () =>
    AdminWorld.play(async (world) => {
      const { leader } = await world.start();
      await using stray = await world.cluster.open('a', {
        ...INSECURE,
        bootstrap: { members: [{ id: 'a', address: 'a' }] },
      });
      await stray.ready();
      const mixed = world.connect(['a', 'n1', 'n2']);
      await expect(mixed.snapshot()).rejects.toMatchObject({ reason: 'mixed-clusters' });
      expect((await mixed.status()).conflict).toContain(`${stray.status().clusterId} (group default) at a=a`);
      const pin = { clusterId: leader.status().clusterId ?? '' };
      await expect(world.connect(['a'], pin).snapshot()).rejects.toMatchObject({ reason: 'wrong-cluster' });
      expect(leader.status().snapshot).toBeNull();
      await world.connect(['gone', 'n1'], pin).snapshot();
      expect([stray.status().snapshot, leader.status().snapshot]).toEqual([null, expect.anything()]);
    }));

  it('are refused once another cluster has taken over the addresses', () =>
    AdminWorld.play(async (world) => {
      const { admin } = await world.start();
      await admin.snapshot();
      await world.cluster.close();
      await world.start();
      await expect(admin.snapshot()).rejects.toMatchObject({
        name: 'AdminRefused',
        reason: 'cluster-changed',
      });
      expect((await admin.status()).members).toHaveLength(3);
    }));
});

describe('invalid calls', () => {
  it('are refused, and leave the cluster working', () =>
    AdminWorld.play(async (world) => {
      const { admin, leader } = await world.start();
      const save = async (): Promise<void> => {};
      const calls = [
        () => admin.changeMembership({ add: 'n4' } as never),
        () => admin.changeMembership(null as never),
        () => admin.changeMembership({ remove: ['n1'] }, { force: 'yes' as never }),
        () => admin.changeMembership({ remove: ['n1'] }, { expected: 1 as never }),
        () => admin.changeMembership({ remove: ['x'.repeat(1_600_000)] }),
        () => admin.transferLeadership(1 as never),
        () => admin.activateVersion(-1),
        () => admin.snapshot({ membr: 'n1' } as never),
        () => admin.snapshot({ member: 1 as never }),
        () => admin.backup({ consistency: 'lease' as never }).next(),
        () => admin.repairState({ member: 'n1', from: 'n1', save }),
        () => admin.repairState({ from: 'n1', save } as never),
        async () => admin.group('a b'),
      ];
      for (const call of calls) await expect(call(), String(call)).rejects.toBeInstanceOf(InvalidOptions);
      await expect(admin.snapshot({ member: 'n9' })).rejects.toMatchObject({ reason: 'unknown-member' });
      await expect(admin.group('other').snapshot()).rejects.toMatchObject({ reason: 'unknown-group' });
      expect(await leader.propose(1)).toBe(1);
    }));

  it('to replicas without serveAdmin fail after one round, and say what to do', () =>
    AdminWorld.play(async (world) => {
      const { admin } = await world.start(undefined, () => ({ serveAdmin: false, serveClients: true }));
      const { clock } = world.cluster.clientPlatform;
      const begunAt = clock.now();
      const error = await admin.snapshot().catch((thrown) => thrown);
      expect(error).toBeInstanceOf(AdminRefused);
      expect(error).toMatchObject({
        reason: 'not-enabled',
        message: expect.stringContaining('`serveAdmin`'),
      });
      expect(clock.now() - begunAt).toBeLessThan(25);
    }));

  it('to an unreachable host whose name begins like the admin channel are not reported as refused', () =>
    AdminWorld.play(async (world) => {
      const { members } = await world.connect(['kontiki.admin.svc']).status();
      expect(members).toMatchObject([{ error: { reason: 'unreachable' } }]);
    }));

  it('name the leader if only it lacks serveAdmin', () =>
    AdminWorld.play(async (world) => {
      const { admin } = await world.start(undefined, (id) => (id === 'n1' ? { serveAdmin: false } : {}));
      if (world.cluster.leader.id !== 'n1') await admin.transferLeadership('n1');
      await expect(admin.snapshot()).rejects.toMatchObject({
        reason: 'not-enabled',
        message: expect.stringMatching(/^n1 refuses/),
      });
    }));
});
