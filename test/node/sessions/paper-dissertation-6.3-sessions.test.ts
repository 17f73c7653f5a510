import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { OutcomeUnknown, SessionExpired } from '../../../src/index.ts';
import { fileStorage, memoryStorage } from '../../../src/storage/index.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { electedAmong } from '../../support/replicas.ts';
import { until } from '../../support/waiting.ts';
import { type Node, Nodes, Total } from '../nodes.ts';

const nodes = Nodes.perTest();

const ids = ['n1', 'n2', 'n3'];
const members = ids.map((id) => ({ id, address: id }));

describe('6.3: "a command may be executed multiple times" when its client retries at a new leader', () => {
  it('without a session, the command is executed twice if the leader fails after replicating it', async () => {
    const machines = new Map(ids.map((id) => [id, new Total()]));
    const { leader, followers } = await nodes.bootstrap(ids, (id) => ({
      stateMachine: machines.get(id) as Total,
    }));
    const aborted = new AbortController();
    const lost = leader.propose(10, { signal: aborted.signal });
    await until(() => followers.every(({ id }) => machines.get(id)?.total === 10));
    aborted.abort();
    await lost.catch(() => {});
    await leader.close();
    const successor = await electedAmong(followers);
    expect(await successor.propose(10)).toBe(20);
  });

  it('in a session, the command is executed once, and the retry returns the first result', async () => {
    const machines = new Map(ids.map((id) => [id, new Total()]));
    const { leader, followers } = await nodes.bootstrap(ids, (id) => ({
      stateMachine: machines.get(id) as Total,
    }));
    const session = await leader.session();
    const { token } = session;
    await session.propose(10);
    await until(() => followers.every(({ id }) => machines.get(id)?.total === 10));
    // Simulate a lost answer: the client resumes with the token that it had before proposing.
    await leader.close();
    const successor = await electedAmong(followers);
    await successor.propose(1_000);
    const resumed = await successor.session({ resume: { ...token, nextSequence: 2, unanswered: [1] } });
    expect(await resumed.retry(10)).toBe(10);
    expect(machines.get(successor.id)?.total).toBe(1_010);
  });

  it('in a session, the retry executes the command if the first attempt was never replicated and is overwritten', async () => {
    const machines = new Map(ids.map((id) => [id, new Total()]));
    const { leader, followers } = await nodes.bootstrap(ids, (id) => ({
      stateMachine: machines.get(id) as Total,
    }));
    const session = await leader.session();
    const heal = nodes.isolate(leader, followers);
    const first = session.propose(10, { timeoutMs: 100 });
    await expect(first).rejects.toBeInstanceOf(OutcomeUnknown);
    const successor = await electedAmong(followers);
    const resumed = await successor.session({ resume: session.token });
    expect(await resumed.retry(10)).toBe(10);
    heal();
    // Retry once more after the partition heals: every retry returns the first result.
    await until(() => leader.status().appliedIndex === successor.status().appliedIndex);
    const again = await successor.session({ resume: session.token });
    expect(await again.retry(10)).toBe(10);
    await until(() => leader.status().appliedIndex === successor.status().appliedIndex);
    expect([...machines.values()].map(({ total }) => total)).toEqual([10, 10, 10]);
  });
});

describe('6.3: "each client is given a unique identifier"', () => {
  it('the identifier comes from the entry that opens the session, and is never reused', async () => {
    const node = await nodes.openAlone();
    const opened = new Set<string>();
    for (let i = 0; i < 5; i += 1) {
      const session = await node.session();
      opened.add(session.id);
      await session.close();
    }
    expect(opened.size).toBe(5);
  });
});

describe('6.3: "the server tracks the latest serial number processed, along with the response"', () => {
  it('the response survives a restart of the entire cluster, from the log and from a snapshot', async () => {
    const directory = temporaryFolder();
    try {
      const open = () =>
        Promise.all(
          ids.map((id) =>
            nodes.open({
              id,
              bootstrap: { members },
              storage: fileStorage({ directory: join(directory, id) }),
              stateMachine: new Total(),
            }),
          ),
        );
      const leading = (all: readonly Node[]) => electedAmong(all);
      let all = await open();
      let leader = await leading(all);
      const session = await leader.session();
      expect(await session.propose(10)).toBe(10);
      const token = { ...session.token, unanswered: [1] };
      await leader.propose(1_000);
      for (const withSnapshot of [false, true]) {
        if (withSnapshot) await Promise.all(all.map((node) => node.snapshot()));
        await nodes.close();
        all = await open();
        leader = await leading(all);
        const resumed = await leader.session({ resume: token });
        expect(await resumed.retry(10)).toBe(10);
        expect(await leader.read('total')).toBe(1_010);
      }
    } finally {
      await nodes.close();
    }
  });
});

describe('6.3: "concurrent requests from a single client"', () => {
  it('requests are distinguished by sequence number, and results below the lowest unanswered one are discarded', async () => {
    const node = await nodes.openAlone();
    const session = await node.session();
    const before = session.token;
    await Promise.all([session.propose(1), session.propose(2), session.propose(3)]);
    const kept = node.metrics().raft_session_result_bytes ?? 0;
    expect(kept).toBeGreaterThan(0);
    const resumed = await node.session({ resume: { ...before, nextSequence: 4, unanswered: [1, 2, 3] } });
    const results = await Promise.all([3, 1, 2].map((n) => resumed.retry(n, { sequence: n })));
    expect(results).toEqual([6, 1, 3]);
    await resumed.propose(4);
    expect(node.metrics().raft_session_result_bytes).toBeLessThan(kept);
    const late = await node.session({ resume: { ...before, nextSequence: 4, unanswered: [1, 2, 3] } });
    await expect(late.retry(1, { sequence: 1 })).rejects.toMatchObject({ reason: 'acknowledged' });
    expect(await node.read('total')).toBe(10);
  });
});

describe('6.3: "servers must agree on when to expire a client\'s session"', () => {
  it('by count: the entry that opens one session too many evicts the least recently active session', async () => {
    const node = await nodes.openAlone({ sessionsMax: 2 });
    const first = await node.session();
    const second = await node.session();
    await first.propose(1);
    await node.session();
    await expect(second.propose(1)).rejects.toMatchObject({ reason: 'session-gone', outcomeKnown: true });
    expect(await first.propose(1)).toBe(2);
    expect(node.metrics()).toMatchObject({ raft_sessions: 2, raft_sessions_evicted_total: 1 });
  });

  it('by time: the leader writes timestamps to the log even when no client sends anything', async () => {
    const { nodes: all, leader } = await nodes.bootstrap(ids, () => ({ sessionTimeoutMs: 300 }));
    const from = performance.now();
    await leader.session();
    await until(() => all.every((node) => node.status().sessions === 0));
    expect(performance.now() - from).toBeGreaterThanOrEqual(300);
    for (const node of all) expect(node.metrics().raft_sessions_expired_total).toBe(1);
    // Once no sessions remain, no more timestamps are written, even after status calls and reads.
    const { lastIndex } = leader.status();
    await leader.read('total');
    expect(leader.status().lastIndex).toBe(lastIndex);
  });
});

describe('6.3: "an active client whose session was expired" must not have its retry treated as a new command', () => {
  it('the retry is not executed, and its error says that an earlier attempt may have been applied', async () => {
    const stateMachine = new Total();
    const node = await nodes.openAlone({ stateMachine, sessionsMax: 1, storage: memoryStorage() });
    const session = await node.session();
    await session.propose(1);
    const { token } = session;
    await node.session();
    const resumed = await node.session({ resume: { ...token, unanswered: [1] } });
    const error = await resumed.retry(1).catch((e: unknown) => e);
    expect(error).toBeInstanceOf(SessionExpired);
    expect(error).toMatchObject({ reason: 'session-gone', outcomeKnown: false });
    expect(String(error)).toMatch(/not applied by this attempt, but an earlier attempt may have applied it/);
    expect(stateMachine.applied).toBe(1);
  });
});
