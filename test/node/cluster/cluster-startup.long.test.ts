import { describe, expect, it } from 'vitest';
import { Retired } from '../../../src/index.ts';
import type { Envelope, JoinOutcome } from '../../../src/raft/message.ts';
import { memoryStorage } from '../../../src/storage/index.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { type Node, Nodes, next } from '../nodes.ts';

const nodes = Nodes.perTest();

const list = (...ids: string[]) => ids.map((id) => ({ id, address: id }));
const openWith = (id: string, members: { id: string; address: string }[]): Promise<Node> =>
  nodes.open({ id, bootstrap: { members } });

describe('two nodes with different lists of initial members (bootstrap lists)', () => {
  it.each([
    ['in order', list('n1', 'n2', 'n3'), list('n1', 'n3', 'n2')],
    ['in length', list('n1', 'n2', 'n3'), list('n1', 'n2', 'n3', 'n4')],
    ['in an address', list('n1', 'n2', 'n3'), [...list('n1', 'n2'), { id: 'n3', address: 'elsewhere' }]],
  ])(
    'do not bootstrap a cluster, and both report both lists, if the lists differ %s',
    async (_how, ours, theirs) => {
      const [first, second, third] = await Promise.all([
        openWith('n1', ours),
        openWith('n2', theirs),
        openWith('n3', ours),
      ]);
      await until(() => first?.status().bootstrap?.differing.length === 1);
      expect(first?.status().bootstrap).toEqual({
        members: ours,
        unanswered: [],
        notEmpty: [],
        differing: [{ id: 'n2', members: theirs }],
      });
      expect(second?.status().bootstrap).toEqual({
        members: theirs,
        unanswered: [],
        notEmpty: [],
        differing: [{ id: 'n1', members: ours }],
      });
      expect(third?.status().bootstrap).toBeUndefined();
      // The coordinator keeps querying and keeps getting the same answer.
      const asked = first?.metrics().transport_messages_received_total ?? 0;
      await until(() => (first?.metrics().transport_messages_received_total ?? 0) > asked + 5);
      expect([first, second, third].map((node) => node?.status().clusterId)).toEqual([null, null, null]);
    },
  );

  it('bootstrap a cluster once their lists are made equal', async () => {
    const first = await openWith('n1', list('n1', 'n2'));
    const wrong = await openWith('n2', list('n1', 'n2', 'n3'));
    await until(() => first.status().bootstrap?.differing.length === 1);
    await wrong.close();
    const right = await openWith('n2', list('n1', 'n2'));
    await Promise.all([first.waitForLeader(), right.waitForLeader()]);
    expect(first.status().bootstrap).toBeUndefined();
    expect(right.status().clusterId).toBe(first.status().clusterId);
  });

  it("both report the difference, even if the node that coordinates the bootstrap is not in the other's list", async () => {
    const stranger = await openWith('n9', list('n9', 'n2'));
    const second = await openWith('n2', list('n1', 'n2'));
    await until(() => stranger.status().bootstrap?.differing.length === 1);
    expect(stranger.status().bootstrap?.differing).toEqual([{ id: 'n2', members: list('n1', 'n2') }]);
    expect(second.status().bootstrap?.differing).toEqual([{ id: 'n9', members: list('n9', 'n2') }]);
  });
});

describe('the bootstrap-waiting event', () => {
  it('reaches a listener that is attached right after open() resolves', async () => {
    const node = await openWith('n1', list('n1', 'n2'));
    expect(await next(node, 'bootstrap-waiting')).toMatchObject({ unanswered: ['n2'] });
  });
});

describe('a bootstrap node that was removed from the cluster', () => {
  it('is dropped from the peer list of the other initial members', async () => {
    let reached: readonly string[] = [];
    const { leader } = await nodes.bootstrap(['n1', 'n2', 'n3'], (id) => {
      const transport = nodes.network.transport(id);
      const { setPeers } = transport;
      if (id === 'n2') {
        transport.setPeers = (peers) => {
          reached = peers.map((peer) => peer.id);
          setPeers.call(transport, peers);
        };
      }
      return { transport };
    });
    await leader.propose(0);
    await leader.changeMembership({ remove: ['n1'] });
    await until(() => reached.join() === 'n3');
  });
});

describe('wiping the disks of cluster members', () => {
  it.each(['n1', 'n2'])(
    'lets %s rejoin automatically as a new incarnation, with the same options',
    async (wiped) => {
      const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3']);
      const all = [leader, ...followers];
      expect(await leader.propose(5)).toBe(5);
      const before = all.find(({ id }) => id === wiped);
      const { incarnation, clusterId } = before?.status() ?? {};
      await before?.close();
      const restarted = await openWith(wiped, list('n1', 'n2', 'n3'));
      const others = all.filter((node) => node !== before);
      await until(
        () =>
          others.some(({ id }) => id === restarted.status().leader?.id) &&
          restarted
            .status()
            .configuration.voters.some((voter) => voter.incarnation === restarted.status().incarnation) &&
          restarted.status().configuration.outgoing.length === 0,
      );
      const { configuration } = restarted.status();
      expect(configuration.voters.map(({ id }) => id).sort()).toEqual(['n1', 'n2', 'n3']);
      expect(configuration.retired).toEqual([{ id: wiped, incarnation }]);
      expect(restarted.status().clusterId).toBe(clusterId);
      await until(() => restarted.status().appliedIndex >= 3);
      const leading = await electedAmong(others);
      expect(await leading.propose(1)).toBe(6);
    },
  );

  it('leaves the cluster waiting for an operator if two of three are wiped, and the status lists the missing voters and the servers that ask to join', async () => {
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3']);
    await leader.propose(5);
    const all = [leader, ...followers];
    const remaining = all.find(({ id }) => id === 'n3');
    await Promise.all(all.filter((node) => node !== remaining).map((node) => node.close()));
    const wiped = await Promise.all(['n1', 'n2'].map((id) => openWith(id, list('n1', 'n2', 'n3'))));
    const status = () => remaining?.status();
    await until(() => status()?.newcomers.length === 2 && status()?.quorum.missing.length === 2);
    expect(
      status()
        ?.newcomers.map(({ id, answer }) => `${id} ${answer}`)
        .sort(),
    ).toEqual(['n1 ask-leader', 'n2 ask-leader']);
    expect(status()?.quorum.reachable).toBe(false);
    expect(
      status()
        ?.quorum.missing.map(({ id }) => id)
        .sort(),
    ).toEqual(['n1', 'n2']);
    expect(status()?.leader).toBeNull();
    expect(wiped.map((node) => node.status().clusterId)).toEqual([null, null]);
    expect(wiped[0]?.status().bootstrap?.notEmpty).toEqual(['n3']);
  });
});

describe('a member that restarts at a new address', () => {
  it('catches up there, and the configuration is updated', async () => {
    const storage = memoryStorage();
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3'], (id) =>
      id === 'n3' ? { storage } : {},
    );
    const all = [leader, ...followers];
    await all.find(({ id }) => id === 'n3')?.close();
    const others = all.filter(({ id }) => id !== 'n3');
    const leading = await electedAmong(others);
    await leading.propose(5);
    const moved = await nodes.open({
      id: 'n3',
      at: 'new-place',
      storage,
      bootstrap: { members: list('n1', 'n2', 'n3') },
    });
    await until(() => moved.status().appliedIndex === leading.status().appliedIndex);
    const { voters } = leading.status().configuration;
    expect(voters.find(({ id }) => id === 'n3')?.address).toBe('new-place');
  });
});

/** Opens a fake seed that answers the node's join requests with the outcome that the test chooses. */
async function fakeSeed(node: { id: string }, outcome: (asked: Envelope) => JoinOutcome | null) {
  const transport = nodes.network.transport('seed');
  await transport.open({
    identity: { id: 'seed', incarnation: 'ffffffffffffffff', boot: 1, clusterId: 'c000000000000000' },
    observe: () => {},
    receive: (envelope) => {
      const answer = envelope.message.kind === 'JoinRequest' ? outcome(envelope) : null;
      if (answer === null) return;
      transport.setPeers([{ id: node.id, incarnation: null, address: node.id }]);
      transport.send({
        clusterId: 'c000000000000000',
        group: 'default',
        from: { id: 'seed', incarnation: 'ffffffffffffffff', boot: 1 },
        to: { id: node.id, incarnation: envelope.from.incarnation },
        message: { kind: 'JoinAnswer', answer, boot: envelope.from.boot, leader: null },
      });
    },
  });
  return transport;
}

describe("the answer to a replica's request to join the cluster", () => {
  const join = { seeds: [{ id: 'seed', address: 'seed' }] };

  it('`retired` (this incarnation may never rejoin) stops the replica permanently', async () => {
    const transport = await fakeSeed({ id: 'n1' }, () => 'retired');
    const node = await nodes.open({ id: 'n1', join });
    const { error } = await next(node, 'stopped');
    expect(error).toBeInstanceOf(Retired);
    expect(error?.message).toMatch(/of n1 was replaced and cannot rejoin/);
    await transport.close();
  });

  it('`boot-went-back` (the disk was rolled back) wipes the storage, and the replica asks again as a new incarnation', async () => {
    const asked: string[] = [];
    const transport = await fakeSeed({ id: 'n1' }, ({ from }) => {
      asked.push(`${from.incarnation} ${from.boot}`);
      return asked.length === 1 ? 'boot-went-back' : 'waiting-for-operator';
    });
    const storage = memoryStorage();
    const node = await nodes.open({ id: 'n1', join, storage });
    const { incarnation } = node.status();
    await until(() => asked.length >= 2);
    expect(asked[0]).toBe(`${incarnation} 1`);
    expect(node.status().incarnation).not.toBe(incarnation);
    expect(asked[1]).toBe(`${node.status().incarnation} 1`);
    expect(node.status()).toMatchObject({ state: 'running', clusterId: null });
    expect(node.metrics().storage_failures_total).toBe(0);
    await transport.close();
  });

  it('`boot-went-back` (the disk was rolled back) wipes the storage, and stops a replica that has already applied entries', async () => {
    const members = [...list('n1', 'n2'), { id: 'seed', address: 'seed' }];
    const storage = memoryStorage();
    const { leader, followers } = await nodes.bootstrap(['n1', 'n2'], (id) =>
      id === 'n1' ? { storage } : {},
    );
    await leader.propose(5);
    await until(() => [leader, ...followers].every((node) => node.status().appliedIndex >= 3));
    const first = [leader, ...followers].find(({ id }) => id === 'n1');
    const second = [leader, ...followers].find(({ id }) => id === 'n2');
    const { incarnation } = first?.status() ?? {};
    await second?.close();
    await first?.snapshot();
    await first?.close();
    const transport = await fakeSeed({ id: 'n1' }, () => 'boot-went-back');
    const restarted = await nodes.open({ id: 'n1', storage, join: { seeds: members.slice(1) } });
    const { error } = await next(restarted, 'stopped');
    expect(error).toBeInstanceOf(Retired);
    expect(error?.message).toMatch(
      /was copied or rolled back, so its storage was emptied; restart the process/,
    );
    await transport.close();
    const again = await nodes.open({ id: 'n1', storage });
    expect(again.status()).toMatchObject({ boot: 2, clusterId: null, lastIndex: 0, snapshot: null });
    expect(again.status().incarnation).not.toBe(incarnation);
  });

  it('is ignored if no request is pending, or if it is addressed to another incarnation or another opening of the storage (boot number)', async () => {
    const transport = await fakeSeed({ id: 'n1' }, () => null);
    const node = await nodes.open({ id: 'n1', join });
    const answers: unknown[] = [];
    node.on('joining', (answer) => answers.push(answer));
    const { incarnation } = node.status();
    const answer = (boot: number, to: string | null) =>
      transport.send({
        clusterId: 'c000000000000000',
        group: 'default',
        from: { id: 'seed', incarnation: 'ffffffffffffffff', boot: 1 },
        to: { id: 'n1', incarnation: to },
        message: { kind: 'JoinAnswer', answer: 'retired', boot, leader: null },
      });
    transport.setPeers([{ id: 'n1', incarnation: null, address: 'n1' }]);
    answer(1, incarnation);
    await until(() => node.metrics().transport_messages_received_total === 1);
    await until(() => node.metrics().transport_messages_sent_total > 0);
    answer(2, incarnation);
    answer(1, '0000000000000000');
    await until(() => node.metrics().transport_messages_received_total === 3);
    expect(answers).toEqual([]);
    expect(node.status().state).toBe('running');
    answer(1, incarnation);
    expect((await next(node, 'stopped')).error).toBeInstanceOf(Retired);
    await transport.close();
  });
});
