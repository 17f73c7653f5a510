import { expect, it } from 'vitest';
import type { WaitingBoot } from '../../../src/node/base/replica-handle.ts';
import { whyReadsWait } from '../../../src/node/base/why-no-leader.ts';
import { Single } from '../../raft/single.ts';
import { Nodes, next } from '../nodes.ts';

const nodes = Nodes.perTest();

const members = ['n1', 'n2', 'n3'].map((id) => ({ id, address: id }));

it('a proposal that times out before the cluster is bootstrapped names the replicas that it waited for', async () => {
  const bootstrapNode = await nodes.open({ id: 'n1', bootstrap: { members } });
  await expect(bootstrapNode.propose(1, { whenNoLeader: 'wait', timeoutMs: 100 })).rejects.toThrow(
    'the command was not proposed: not finished within 100 ms; ' +
      'no leader is known: cluster not bootstrapped yet: no response yet from n2, n3',
  );
  await bootstrapNode.close();
  const other = await nodes.open({ id: 'n2', bootstrap: { members } });
  await expect(other.propose(1, { whenNoLeader: 'wait', timeoutMs: 100 })).rejects.toThrow(
    /no cluster has admitted this replica yet; a new cluster would be bootstrapped by n1 at n1$/,
  );
});

it('a replica that has not been admitted yet reports the answer to its join request', async () => {
  await nodes.bootstrap(['n1']);
  const newcomer = await nodes.open({ id: 'n2', join: { seeds: [{ id: 'n1', address: 'n1' }] } });
  await next(newcomer, 'joining');
  expect(newcomer.status().notReady).toBe(
    'no leader is known: n1 answered that it will admit this replica once an operator calls changeMembership',
  );
});

it('a proposal that times out without a quorum names the missing replicas', async () => {
  const { leader, followers } = await nodes.bootstrap(['n1', 'n2', 'n3'], () => ({
    raft: { electionTimeoutMinMs: 150, electionTimeoutMaxMs: 300 },
  }));
  await Promise.all(followers.map((node) => node.close()));
  const [first, second] = followers.map(({ id }) => id).sort();
  await expect(leader.propose(1, { timeoutMs: 1_000 })).rejects.toThrow(
    new RegExp(
      `may or may not be applied: not finished within 1000 ms; .* from ${first} at ${first}, ${second} at`,
    ),
  );
});

it("the reason why a leader's reads wait names the silent voters, and otherwise the step that is missing", () => {
  const n1 = new Single().lead();
  const why = (): string => whyReadsWait({ running: { state: n1.state } as WaitingBoot });
  const respond = (from: string, matchIndex: number): void => {
    const progress = { round: n1.state.lastRound, matchIndex, verifiedIndex: matchIndex };
    n1.receive(from, { kind: 'HeartbeatResponse', term: 2, ...progress, promiseMs: 500, stamp: 0 });
  };
  respond('n2', 0);
  expect(why()).toBe('this leader has no response from n3');
  respond('n3', 0);
  expect(why()).toBe('this leader has not committed an entry of its own term yet');
  respond('n2', 2);
  expect(why()).toBe('this leader is waiting for heartbeat responses');
});
