import { describe, expect, it } from 'vitest';
import { CommandRefused } from '../../../src/index.ts';
import { ForwardedProposals } from '../../../src/node/proposals/forwarding/forwarded-proposals.ts';
import type { Message } from '../../../src/raft/message.ts';
import { replica } from '../../raft/sample-log.ts';
import { Single } from '../../raft/single.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import { gate } from '../../support/waiting.ts';
import { type Node, Total } from '../nodes.ts';

const three = ['a', 'b', 'c'];
const local = { consistency: 'local' } as const;

interface Fixture {
  readonly cluster: VirtualCluster;
  readonly leader: Node;
  /** The follower on which the test proposes. */
  readonly follower: Node;
  readonly others: readonly Node[];
}

/** Returns a test that runs on a cluster with proposal forwarding enabled. */
function withCluster(
  run: (withCluster: Fixture) => Promise<void>,
  ids = three,
  options = {},
): () => Promise<void> {
  return () => {
    return VirtualCluster.play(async (cluster) => {
      const { leader, followers } = await cluster.bootstrap(ids, () => ({
        forwardProposals: true,
        ...options,
      }));
      const [follower, ...others] = followers as [Node, ...Node[]];
      await run({ cluster, leader, follower, others });
    });
  };
}

const codeOf = (outcome: Promise<unknown>): Promise<unknown> =>
  outcome.catch((error: { code?: string }) => error.code ?? error);

describe('a command proposed on a follower', () => {
  it(
    "is forwarded to the leader, and resolves with the result of the follower's own state machine",
    withCluster(async ({ leader, follower }) => {
      expect(await follower.propose(5)).toBe(5);
      expect(await follower.read('total', local)).toBe(5);
      expect(await leader.propose(1)).toBe(6);
    }),
  );

  it(
    'resolves as soon as it is committed, without waiting for the next heartbeat',
    withCluster(async ({ cluster, follower }) => {
      const before = cluster.ofKind('Heartbeat').length;
      for (let at = 0; at < 20; at += 1) await follower.propose(1);
      // Heartbeats are sent every 100 ms, to two followers.
      expect(cluster.ofKind('Heartbeat').length - before).toBeLessThan(6);
    }),
  );

  it(
    "is refused with the leader's address if the call sets forward: false, and forward must be a boolean",
    withCluster(async ({ leader, follower }) => {
      const refused = { code: 'KONTIKI_NOT_LEADER', leader: { id: leader.id, address: leader.id } };
      await expect(follower.propose(5, { forward: false })).rejects.toMatchObject(refused);
      await expect(follower.propose(5, { forward: 'yes' as never })).rejects.toThrow(
        /expected true or false/,
      );
    }),
  );

  it(
    'is refused unless forwarding is enabled',
    withCluster(
      async ({ follower }) => {
        expect(await codeOf(follower.propose(5))).toBe('KONTIKI_NOT_LEADER');
        expect(await follower.propose(5, { forward: true })).toBe(5);
      },
      three,
      { forwardProposals: undefined },
    ),
  );

  it(
    'is forwarded in one message with the other commands of its event-loop turn, in call order',
    withCluster(async ({ cluster, follower }) => {
      const amounts = Array.from({ length: 500 }, (_, at) => at);
      const totals = await Promise.all(amounts.map((amount) => follower.propose(amount)));
      expect(totals).toEqual(amounts.map((at) => (at * (at + 1)) / 2));
      expect(cluster.ofKind('ProposeRequest').map(({ proposals }) => proposals.length)).toEqual([500]);
    }),
  );

  it(
    "rejects with the state machine's refusal",
    withCluster(
      async ({ follower }) => {
        const refused = { code: 'KONTIKI_COMMAND_REFUSED', details: { most: 9 } };
        await expect(follower.propose(10)).rejects.toMatchObject(refused);
      },
      three,
      {
        get stateMachine() {
          return Object.assign(new Total(), {
            apply() {
              throw new CommandRefused('too much', { most: 9 });
            },
          });
        },
      },
    ),
  );
});

const carriesProposals = (message: Message): boolean =>
  message.kind === 'ProposeRequest' && message.proposals.length > 0;
const isAcceptance = (message: Message): boolean => message.kind === 'ProposeAnswer' && message.accepted;

/** Applies `fate` to the first matching message only. */
function interceptOnce(
  cluster: VirtualCluster,
  matches: (message: Message) => boolean,
  fate: number | Promise<void>,
): void {
  cluster.fate = (message) => {
    if (!matches(message)) return undefined;
    cluster.fate = () => undefined;
    return fate;
  };
}

describe("a follower's request that forwards commands to the leader", () => {
  it(
    'that is lost is sent again',
    withCluster(async ({ cluster, leader, follower }) => {
      interceptOnce(cluster, carriesProposals, 0);
      expect(await follower.propose(5)).toBe(5);
      expect(cluster.ofKind('ProposeRequest').filter(carriesProposals)).toHaveLength(2);
      expect(await leader.read('total')).toBe(5);
    }),
  );

  it(
    'that arrives twice is proposed once',
    withCluster(async ({ cluster, leader, follower }) => {
      interceptOnce(cluster, carriesProposals, 2);
      expect([await follower.propose(5), await follower.propose(1)]).toEqual([5, 6]);
      expect(await leader.read('total')).toBe(6);
    }),
  );

  it(
    'that arrives after a later request has completed is ignored',
    withCluster(async ({ cluster, leader, follower }) => {
      const [opens, open] = gate();
      interceptOnce(cluster, carriesProposals, opens);
      expect([await follower.propose(5), await follower.propose(1)]).toEqual([5, 6]);
      open();
      expect([await follower.propose(1), await leader.read('total')]).toEqual([7, 7]);
    }),
  );

  it(
    "is asked about again if the leader's answer is lost, and the caller gets the result that the follower cached when it applied the entry",
    withCluster(async ({ cluster, leader, follower }) => {
      interceptOnce(cluster, isAcceptance, 0);
      const proposal = follower.propose(5);
      await cluster.until(() => cluster.sent.some(isAcceptance));
      await cluster.until(() => follower.status().appliedIndex === leader.status().lastIndex);
      expect(await leader.propose(100)).toBe(105);
      expect(await proposal).toBe(5);
    }),
  );

  it(
    "gives its caller the cached result if the leader's answer arrives only after the follower applied the entry",
    withCluster(async ({ cluster, leader, follower }) => {
      const [opens, open] = gate();
      cluster.fate = (message) => (isAcceptance(message) ? opens : undefined);
      const proposal = follower.propose(5);
      await cluster.until(() => isAcceptance(cluster.sent.at(-1) ?? (cluster.sent[0] as Message)));
      await leader.propose(100);
      open();
      expect(await proposal).toBe(5);
    }),
  );
});

describe('forwarding during a leader change', () => {
  it(
    'sends a command to the new leader as soon as one is elected',
    withCluster(async ({ cluster, leader, follower, others }) => {
      const reconnect = cluster.partition([follower]);
      await cluster.until(() => follower.status().leader === null);
      expect(await codeOf(follower.propose(1, { whenNoLeader: 'fail' }))).toBe('KONTIKI_NOT_LEADER');
      const waiting = follower.propose(5);
      reconnect();
      const heal = cluster.partition([leader]);
      expect(await waiting).toBe(5);
      expect(await Promise.all(others.map((node) => node.propose(5)))).toEqual([10]);
      heal();
    }),
  );

  it(
    'fails with OutcomeUnknown once a new leader is elected, if the old leader received the command and was cut off',
    withCluster(async ({ cluster, leader, follower }) => {
      let heal = (): void => {};
      cluster.fate = (message) => {
        if (isAcceptance(message)) heal = cluster.partition([leader]);
        return undefined;
      };
      expect(await codeOf(follower.propose(5))).toBe('KONTIKI_OUTCOME_UNKNOWN');
      expect(follower.status().leader?.id).not.toBe(leader.id);
      heal();
    }),
  );

  it(
    'resends a command to the new leader if it reached a replica that had stepped down',
    withCluster(async ({ cluster, leader, follower }) => {
      const [opens, open] = gate();
      interceptOnce(cluster, carriesProposals, opens);
      const proposal = follower.propose(5);
      await cluster.until(() => cluster.ofKind('ProposeRequest').length > 0);
      leader.stepDown();
      open();
      expect(await proposal).toBe(5);
      expect(cluster.ofKind('ProposeAnswer').map((answer) => answer.accepted || answer.reason)).toContain(
        'not-leader',
      );
    }),
  );

  it(
    'holds a command until a leadership transfer has finished',
    withCluster(async ({ cluster, leader, follower, others: [other] }) => {
      const transfer = leader.transferLeadership(other?.id);
      expect(await follower.propose(5)).toBe(5);
      expect((await transfer).id).toBe(other?.id);
      expect(cluster.leader).toBe(other);
    }),
  );

  it(
    'proposes waiting commands locally if the follower itself becomes the leader',
    withCluster(async ({ cluster, leader, follower }) => {
      const transfer = leader.transferLeadership(follower.id);
      const amounts = await Promise.all([1, 1, 1].map((amount) => follower.propose(amount)));
      await transfer;
      expect(amounts).toEqual([1, 2, 3]);
      expect(cluster.leader).toBe(follower);
    }),
  );

  it(
    'fails a forwarded command with ProposalDropped when a conflicting entry is committed',
    withCluster(
      async ({ cluster, leader, follower, others }) => {
        const heal = cluster.partition([leader, follower]);
        const proposal = codeOf(follower.propose(5));
        await cluster.until(() => others.some((node) => node.status().role === 'leader'));
        await cluster.leader.propose(1);
        heal();
        expect(await proposal).toBe('KONTIKI_PROPOSAL_DROPPED');
        expect(await follower.read('total')).toBe(1);
      },
      ['a', 'b', 'c', 'd', 'e'],
    ),
  );
});

describe("the leader's refusal of a forwarded command", () => {
  it(
    'reaches the caller with the limit that was exceeded',
    withCluster(
      async ({ cluster, leader, follower, others }) => {
        const heal = cluster.partition(others);
        const [first, ...more] = [1, 2, 3, 4].map((amount) => follower.propose(amount));
        const refused = { code: 'KONTIKI_OVERLOADED', reason: 'uncommitted-bytes' };
        for (const one of more) {
          await expect(one).rejects.toMatchObject(refused);
          await expect(one).rejects.toThrow(`the leader, ${leader.id}, refused the command`);
        }
        heal();
        expect(await first).toBe(1);
      },
      ['a', 'b', 'c', 'd', 'e'],
      { raft: { uncommittedBytesMax: 300, messageBytesMax: 1 } },
    ),
  );
});

describe('a client session on a cluster whose followers forward commands to the leader', () => {
  it(
    'can be opened, used and closed on any replica',
    withCluster(async ({ leader, follower }) => {
      const session = await follower.session();
      expect([await session.propose(5), await session.propose(1)]).toEqual([5, 6]);
      const elsewhere = await leader.session({ resume: session.token });
      expect(await elsewhere.propose(1)).toBe(7);
      await session.close();
      expect(await codeOf(elsewhere.propose(1))).toBe('KONTIKI_SESSION_EXPIRED');
    }),
  );

  it(
    'resends a command when the leader is lost, and applies it once',
    withCluster(async ({ cluster, leader, follower }) => {
      const session = await follower.session();
      const heals: (() => void)[] = [];
      const cutOffWhenAsked = (matches: (message: Message) => boolean): void => {
        cluster.fate = (message) => {
          if (matches(message)) {
            cluster.fate = () => undefined;
            heals.push(cluster.partition([cluster.leader]));
          }
          return undefined;
        };
      };
      // Cut the leader off as it answers that it has accepted the command.
      cutOffWhenAsked(isAcceptance);
      expect(await session.propose(5)).toBe(5);
      expect(follower.status().leader?.id).not.toBe(leader.id);
      heals.pop()?.();
      expect(await session.propose(1)).toBe(6);
      expect(session.unanswered).toEqual([]);
    }),
  );

  it(
    'is opened on the new leader if the old one is lost while opening it',
    withCluster(async ({ cluster, leader, follower }) => {
      cluster.fate = (message) => {
        if (isAcceptance(message)) cluster.partition([leader]);
        return undefined;
      };
      const session = await follower.session();
      expect(await session.propose(5)).toBe(5);
    }),
  );

  it(
    'fails with OutcomeUnknown on timeout if no leader can be reached',
    withCluster(async ({ cluster, leader, follower, others }) => {
      const session = await follower.session();
      cluster.fate = (message) => {
        if (isAcceptance(message)) cluster.partition([leader, ...others]);
        return undefined;
      };
      const outcome = session.propose(5, { timeoutMs: 3_000 });
      await expect(outcome).rejects.toMatchObject({ code: 'KONTIKI_OUTCOME_UNKNOWN', outcomeKnown: false });
      expect(session.unanswered).toEqual([1]);
    }),
  );
});

it.each([
  ['a member for the current term', 'n2', 2, 1],
  ['a member for an earlier term', 'n2', 1, 0],
  ['a member for a later term', 'n2', 3, 0],
  ['a server that is not a member', 'n4', 2, 0],
])('a leader appends a request from %s (%s, term %i) %i times', (_name, from, leaderTerm, times) => {
  const n1 = new Single().lead();
  const forwarded = new ForwardedProposals(n1.state, {
    weights: null,
    propose: (proposals, by) => n1.core.propose(n1.now, proposals, by),
    send: () => {},
    gate: { admit: (_source, count) => count },
    stages: { offer: () => 'passed' },
  });
  const { lastIndex } = n1.state.log;
  forwarded.receive(replica(from, 1), {
    kind: 'ProposeRequest',
    leaderTerm,
    requestId: { boot: 1, sequence: 1 },
    proposals: [{ kind: 'command', payload: Uint8Array.of(1) }],
  });
  expect(n1.state.log.lastIndex - lastIndex).toBe(times);
});

it('a request that is repeated while it waits in the admission stage keeps its place at the gate', () => {
  const n1 = new Single().lead();
  const answers: unknown[] = [];
  const rooms = [1, 0];
  let release = (): void => {};
  let isPaused = true;
  const forwarded = new ForwardedProposals(n1.state, {
    weights: null,
    propose: (proposals, by) => n1.core.propose(n1.now, proposals, by),
    send: (_to, answer) => answers.push(answer),
    takesPartialAnswers: () => true,
    gate: { admit: () => rooms.shift() ?? 0 },
    stages: {
      offer(_source, proposals, batch) {
        release = () => batch.release(proposals);
        return isPaused ? 'waiting' : 'passed';
      },
    },
  });
  const proposals = [1, 2].map((byte) => ({ kind: 'command', payload: Uint8Array.of(byte) }) as const);
  const request = {
    kind: 'ProposeRequest',
    leaderTerm: 2,
    requestId: { boot: 1, sequence: 1 },
    proposals,
  } as const;
  forwarded.receive(replica('n2', 1), request);
  forwarded.receive(replica('n2', 1), request);
  isPaused = false;
  release();
  expect(answers).toMatchObject([{ accepted: true, count: 1 }]);
});

it(
  "a follower forwards its next batch as soon as it has the leader's answer, without any other message",
  withCluster(async ({ cluster, follower }) => {
    await follower.propose(1);
    const { clock } = cluster.clientPlatform;
    const sleep = (ms: number) => new Promise<void>((resolve) => clock.setTimer(ms, resolve));
    cluster.fate = ({ kind }) => (kind === 'ProposeAnswer' ? sleep(10) : kind === 'ProposeRequest' ? 1 : 0);
    cluster.sent.length = 0;
    const first = follower.propose(1);
    await sleep(5);
    const second = follower.propose(1);
    await sleep(5);
    expect(cluster.ofKind('ProposeRequest')).toHaveLength(1);
    await sleep(5);
    expect(cluster.ofKind('ProposeRequest')).toHaveLength(2);
    cluster.fate = () => undefined;
    expect(await Promise.all([first, second])).toEqual([2, 3]);
  }),
);
