import { describe, expect, it } from 'vitest';
import {
  type Configuration,
  MembershipAborted,
  type MembershipProgress,
  MembershipRefused,
  OutcomeUnknown,
  ProposalDropped,
  Removed,
} from '../../../src/index.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { type Node, Nodes, next } from '../nodes.ts';

const nodes = Nodes.perTest();

const votersOf = (node: Node): string[] =>
  node
    .status()
    .configuration.voters.map(({ id }) => id)
    .sort();
const joinVia = (...ids: string[]) => ({ join: { seeds: ids.map((id) => ({ id, address: id })) } });

describe('a server that joins a cluster', () => {
  it('needs only its id and one seed, and is admitted by changeMembership', async () => {
    const { leader } = await nodes.bootstrap(['n1']);
    expect(await leader.propose(5)).toBe(5);
    const answered: string[] = [];
    const newcomerEvent = next(leader, 'newcomer');
    const newcomer = await nodes.open({ id: 'n2', metadata: { zone: 'b' }, ...joinVia('n1') });
    newcomer.on('joining', ({ from, answer }) => answered.push(`${from}: ${answer}`));
    expect(await newcomerEvent).toMatchObject({
      member: { id: 'n2' },
      address: 'n2',
      answer: 'waiting-for-operator',
    });
    expect(leader.status().newcomers).toMatchObject([{ id: 'n2', address: 'n2', metadata: { zone: 'b' } }]);
    expect(newcomer.status()).toMatchObject({ clusterId: null, term: 0 });

    const progress: MembershipProgress[] = [];
    const configuration = await leader.changeMembership(
      { add: [{ id: 'n2' }] },
      { onProgress: (step) => progress.push(step) },
    );
    expect(configuration.voters.map(({ id }) => id)).toEqual(['n1', 'n2']);
    expect(configuration.voters[1]).toMatchObject({ address: 'n2', metadata: { zone: 'b' } });
    expect(progress.map(({ phase }) => phase)).toEqual(
      expect.arrayContaining(['catching-up', 'joint', 'leaving-joint']),
    );
    expect(answered[0]).toBe('n1: waiting-for-operator');
    expect(leader.status()).toMatchObject({ change: null, newcomers: [] });
    expect(newcomer.status().clusterId).toBe(leader.status().clusterId);
    expect(await leader.propose(1)).toBe(6);
  });

  it('a membership change requested as soon as a leader is elected waits until that leader has committed an entry of its own term', async () => {
    const bootstrapNode = await nodes.open({
      id: 'n1',
      bootstrap: { members: [{ id: 'n1', address: 'n1' }] },
    });
    const change = new Promise<Configuration>((resolve, reject) => {
      bootstrapNode.once('leader-changed', () => {
        expect(bootstrapNode.status()).toMatchObject({ role: 'leader', commitIndex: 0 });
        bootstrapNode
          .changeMembership({ update: [{ id: 'n1', metadata: { zone: 'a' } }] })
          .then(resolve, reject);
      });
    });
    expect((await change).voters).toMatchObject([{ id: 'n1', metadata: { zone: 'a' } }]);
  });

  it('can be named in a change by a plain id or by { id }', async () => {
    const { leader } = await nodes.bootstrap(['n1', 'n2', 'n3']);
    const { learners } = await leader.changeMembership({
      demote: [{ id: leader.id === 'n3' ? 'n2' : 'n3' }],
    });
    expect(learners).toHaveLength(1);
    const [{ id } = { id: '' }] = learners;
    expect((await leader.changeMembership({ remove: [id] })).learners).toEqual([]);
  });

  it('can be added before it starts: the change waits for its join request', async () => {
    const { leader } = await nodes.bootstrap(['n1']);
    const change = leader.changeMembership({ add: [{ id: 'n2', role: 'learner' }] });
    await nodes.open({ id: 'n2', ...joinVia('n1') });
    const { voters, learners } = await change;
    expect([voters.map(({ id }) => id), learners.map(({ id }) => id)]).toEqual([['n1'], ['n2']]);
  });

  it('leaves the configuration unchanged if it does not ask to join before the change times out', async () => {
    const { leader } = await nodes.bootstrap(['n1']);
    const before = leader.status().configuration;
    const change = leader.changeMembership({ add: [{ id: 'n2' }] }, { timeoutMs: 30 });
    await expect(change).rejects.toMatchObject({
      code: 'KONTIKI_MEMBERSHIP_REFUSED',
      reason: 'newcomer-not-heard',
      outcomeKnown: true,
      message: expect.stringMatching(/n2 did not ask to join: not finished within 30 ms/),
    });
    expect(leader.status().configuration).toBe(before);
  });

  it('is redirected to the leader by a follower', async () => {
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3']);
    const follower = followers[0];
    if (follower === undefined) throw new Error('no follower');
    const newcomer = await nodes.open({ id: 'n4', ...joinVia(follower.id) });
    const answers: unknown[] = [];
    newcomer.on('joining', (answer) => answers.push(answer));
    await leader.changeMembership({ add: [{ id: 'n4' }] });
    expect(answers[0]).toEqual({
      from: follower.id,
      answer: 'ask-leader',
      leader: { id: leader.id, address: leader.id },
    });
    expect(votersOf(newcomer)).toEqual(['n1', 'n2', 'n3', 'n4']);
  });

  it('never takes part in a bootstrap, even if another replica lists it as an initial member', async () => {
    const members = [
      { id: 'n1', address: 'n1' },
      { id: 'n2', address: 'n2' },
    ];
    await nodes.open({ id: 'n2', ...joinVia('n1') });
    const bootstrapNode = await nodes.open({ id: 'n1', bootstrap: { members } });
    await until(() => bootstrapNode.status().bootstrap?.notEmpty.join() === 'n2');
    expect(bootstrapNode.status().clusterId).toBeNull();
  });
});

describe('a membership change', () => {
  it('is refused immediately, with a reason, when it cannot be carried out', async () => {
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2']);
    await leader.propose(0);
    const reasonOf = async (change: Promise<unknown>): Promise<string> => {
      const error = await change.catch((reason: unknown) => reason);
      expect(error).toBeInstanceOf(MembershipRefused);
      return (error as MembershipRefused).reason;
    };
    const follower = followers[0];
    if (follower === undefined) throw new Error('no follower');
    expect(await reasonOf(leader.changeMembership({}))).toBe('nothing-to-change');
    expect(await reasonOf(leader.changeMembership({ remove: ['n9'] }))).toBe('unknown-member');
    expect(await reasonOf(leader.changeMembership({ replace: [{ id: 'n9' }] }))).toBe('unknown-member');
    expect(await reasonOf(leader.changeMembership({ add: [{ id: 'n2' }] }))).toBe('already-member');
    for (const { id, incarnation } of leader.status().configuration.voters) {
      const by = { id, incarnation };
      expect(await reasonOf(leader.changeMembership({ add: [by] }))).toBe('already-member');
      expect(await reasonOf(leader.changeMembership({ replace: [{ id, by }] }))).toBe('already-member');
    }
    expect(await reasonOf(leader.changeMembership({ demote: ['n1', 'n2'] }))).toBe('no-voters-left');
    expect(await reasonOf(leader.changeMembership({ remove: ['n2'] }, { expected: '9.9' }))).toBe(
      'configuration-changed',
    );
    expect(await reasonOf(leader.changeMembership({ add: [{ id: 'n3' }] }, { expected: '9.9' }))).toBe(
      'configuration-changed',
    );
    expect(await reasonOf(leader.abortMembershipChange())).toBe('no-change');
    const elsewhere = follower.changeMembership({ remove: ['n1'] });
    expect(await reasonOf(elsewhere)).toBe('not-leader');
    await expect(elsewhere).rejects.toMatchObject({ leader: { id: leader.id, address: leader.id } });
    await expect(elsewhere).rejects.toThrow(`; the leader is ${leader.id} at ${leader.id}`);
    expect(votersOf(leader)).toEqual(['n1', 'n2']);
  });

  it('succeeds when `expected` is the id of the current configuration', async () => {
    const { leader } = await nodes.bootstrap(['n1', 'n2']);
    const { id } = leader.status().configuration;
    const other = leader.id === 'n1' ? 'n2' : 'n1';
    await leader.propose(0);
    const configuration = await leader.changeMembership({ demote: [other] }, { expected: id });
    expect(configuration.learners).toMatchObject([{ id: other }]);
    expect(configuration.id).not.toBe(id);
  });

  it('can be aborted while a new member is failing to catch up', async () => {
    const { leader } = await nodes.bootstrap(['n1']);
    await leader.propose(0);
    const unreachable = { id: 'n2', address: 'nowhere', incarnation: '0123456789abcdef' };
    const change = leader.changeMembership({ add: [unreachable] });
    const settled = expect(change).rejects.toBeInstanceOf(MembershipAborted);
    await until(() => leader.status().change?.progress.phase === 'catching-up');
    expect(leader.status().change?.progress).toMatchObject({ members: [{ id: 'n2', caughtUp: false }] });
    await expect(leader.changeMembership({ remove: ['n2'] })).rejects.toMatchObject({
      reason: 'change-in-progress',
    });
    const configuration = await leader.abortMembershipChange();
    await settled;
    expect(configuration.voters.map(({ id }) => id)).toEqual(['n1']);
    expect(configuration.learners).toEqual([]);
    expect(leader.status().change).toBeNull();
  });

  it('that was aborted lets its new member restart with the same directory and be added again', async () => {
    const { leader } = await nodes.bootstrap(['n1']);
    await leader.propose(0);
    const storage = memoryStorage();
    const newcomer = await nodes.open({ id: 'n2', storage, ...joinVia('n1') });
    const stopped = next(newcomer, 'stopped');
    const unreachable = { id: 'n3', address: 'nowhere', incarnation: '0123456789abcdef' };
    const change = leader.changeMembership({ add: [{ id: 'n2' }, unreachable] });
    const settled = expect(change).rejects.toBeInstanceOf(MembershipAborted);
    await until(() => newcomer.status().appliedIndex > 0);
    await leader.abortMembershipChange();
    await settled;
    expect((await stopped).error).toBeInstanceOf(Removed);
    await nodes.open({ id: 'n2', storage, ...joinVia('n1') });
    const configuration = await leader.changeMembership({ add: [{ id: 'n2' }] });
    expect(configuration.voters.map(({ id }) => id)).toEqual(['n1', 'n2']);
  });

  it('is neither started nor aborted by a call with an already aborted signal or an invalid timeout', async () => {
    const { leader } = await nodes.bootstrap(['n1']);
    await leader.propose(0);
    const signal = AbortSignal.abort(new Error('enough'));
    const waiting = leader.changeMembership({ add: [{ id: 'n2' }] });
    const settled = expect(waiting).rejects.toBeInstanceOf(MembershipAborted);
    await expect(leader.abortMembershipChange({ signal })).rejects.toBeInstanceOf(ProposalDropped);
    await expect(leader.changeMembership({ remove: ['n9'] }, { signal })).rejects.toThrow(
      /nothing was proposed: aborted by the caller/,
    );
    for (const timeoutMs of [Number.NaN, -1, 0, Number.POSITIVE_INFINITY]) {
      await expect(leader.abortMembershipChange({ timeoutMs })).rejects.toBeInstanceOf(RangeError);
      await expect(leader.changeMembership({ remove: ['n9'] }, { timeoutMs })).rejects.toThrow(
        /^timeoutMs: expected a positive number of milliseconds, found/,
      );
    }
    await leader.abortMembershipChange({ timeoutMs: 10_000, signal: new AbortController().signal });
    await settled;
  });

  it('can be aborted while it waits for a join request', async () => {
    const { leader } = await nodes.bootstrap(['n1']);
    const change = leader.changeMembership({ add: [{ id: 'n2' }] });
    const settled = expect(change).rejects.toBeInstanceOf(MembershipAborted);
    expect((await leader.abortMembershipChange()).voters).toMatchObject([{ id: 'n1' }]);
    await settled;
  });

  it('is aborted by the leader when a new member makes no progress', async () => {
    const { leader } = await nodes.bootstrap(['n1'], () => ({ raft: { catchUpTimeoutMs: 50 } }));
    await leader.propose(0);
    const unreachable = { id: 'n2', address: 'nowhere', incarnation: '0123456789abcdef' };
    await expect(leader.changeMembership({ add: [unreachable] })).rejects.toThrow(
      /the membership is unchanged: n2 made no progress for 50 ms/,
    );
  });

  it('continues when its caller stops waiting, and the caller gets OutcomeUnknown', async () => {
    const { leader } = await nodes.bootstrap(['n1']);
    await leader.propose(0);
    const unreachable = { id: 'n2', address: 'nowhere', incarnation: '0123456789abcdef' };
    const controller = new AbortController();
    const change = leader.changeMembership({ add: [unreachable] }, { signal: controller.signal });
    await until(() => leader.status().change !== null);
    controller.abort(new Error('enough'));
    await expect(change).rejects.toThrow(/the membership change is still in progress: aborted by the caller/);
    await expect(change).rejects.toBeInstanceOf(OutcomeUnknown);
    expect(leader.status().change).not.toBeNull();
    await leader.abortMembershipChange();
  });

  it('has an unknown outcome when the leader is closed', async () => {
    const { leader } = await nodes.bootstrap(['n1']);
    await leader.propose(0);
    const unreachable = { id: 'n2', address: 'nowhere', incarnation: '0123456789abcdef' };
    const change = leader.changeMembership({ add: [unreachable] });
    const settled = expect(change).rejects.toBeInstanceOf(OutcomeUnknown);
    await until(() => leader.status().change !== null);
    await leader.close();
    await settled;
  });

  it('can replace every member, one by one, without losing data', async () => {
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3']);
    let members = [leader, ...followers];
    expect(await leader.propose(5)).toBe(5);
    for (const [old, id] of [
      ['n1', 'n4'],
      ['n2', 'n5'],
      ['n3', 'n6'],
    ] as const) {
      const newcomer = await nodes.open({ id, ...joinVia(...members.map((node) => node.id)) });
      members = [...members, newcomer];
      const leading = await electedAmong(members);
      const leaving = members.find((node) => node.id === old);
      const stopped = leaving === undefined ? Promise.reject(new Error('gone')) : next(leaving, 'stopped');
      await until(() => leading.status().commitIndex >= 2);
      await retrying(() => leading.changeMembership({ replace: [{ id: old, by: { id } }] }));
      expect((await stopped).error).toBeInstanceOf(Removed);
      members = members.filter((node) => node.id !== old);
    }
    const leading = await electedAmong(members);
    expect(votersOf(leading)).toEqual(['n4', 'n5', 'n6']);
    expect(await leading.propose(1)).toBe(6);
  });
});

describe('a removed member', () => {
  it('stops by itself, even if it was the leader', async () => {
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3']);
    await leader.propose(1);
    const events = Promise.all([next(leader, 'removed'), next(leader, 'stopped')]);
    const configuration = await leader.changeMembership({ remove: [leader.id] });
    expect(configuration.voters.map(({ id }) => id)).not.toContain(leader.id);
    const [removed, { error }] = await events;
    expect(removed.configuration.id).toBe(configuration.id);
    expect(error).toBeInstanceOf(Removed);
    await expect(leader.propose(1)).rejects.toThrow(/this replica was removed from the cluster/);
    const next1 = await electedAmong(followers);
    expect(await next1.propose(1)).toBe(2);
  });

  it('that was offline during the change stops with Removed when it restarts', async () => {
    const storage = memoryStorage();
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3'], (id) =>
      id === 'n3' ? { storage } : {},
    );
    const away = [leader, ...followers].find(({ id }) => id === 'n3');
    await away?.close();
    const others = [leader, ...followers].filter((node) => node !== away);
    const leading = await electedAmong(others);
    await leading.propose(1);
    await retrying(() => leading.changeMembership({ remove: ['n3'] }));
    const members = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }));
    const back = await nodes.open({ id: 'n3', storage, bootstrap: { members } });
    expect((await next(back, 'stopped')).error).toBeInstanceOf(Removed);
    expect(votersOf(leading)).toEqual(['n1', 'n2']);
  });

  it('can be added again on the first try after its directory is wiped, although its old incarnation also asked to join', async () => {
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3']);
    const [{ id } = leader] = followers;
    const stopped = Promise.all(followers.map((node) => (node.id === id ? next(node, 'stopped') : null)));
    const { id: expected } = await leader.changeMembership({ remove: [id] });
    await stopped;
    // The old incarnation learned of its removal by sending a join request, which the leader still lists.
    expect(leader.status().newcomers).toMatchObject([{ id }]);
    const back = await nodes.open({ id, ...joinVia(leader.id) });
    await leader.changeMembership({ add: [{ id }] }, { expected });
    expect(votersOf(leader)).toEqual(['n1', 'n2', 'n3']);
    expect(back.status().configuration.id).toBe(leader.status().configuration.id);
  });
});

/** Retries a membership change that a newly elected leader briefly refuses. */
async function retrying<T>(act: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await act();
    } catch (error) {
      const { reason } = error as { reason?: string };
      if (reason !== 'term-not-committed' && reason !== 'change-in-progress') throw error;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}
