import { describe, expect, test } from 'vitest';
import type { Envelope } from '../../../src/raft/message.ts';
import { appendEntries } from '../../support/messages.ts';
import { Cluster } from '../cluster.ts';
import { command } from '../sample-log.ts';
import { Single } from '../single.ts';

/** A cluster in which every message takes `delayMs` to arrive. The paper's broadcast time is twice that. */
class SlowNetwork extends Cluster {
  delayMs = 0;
  readonly leadersByTerm = new Map<number, Set<string>>();
  #inFlight: { readonly at: number; readonly envelope: Envelope }[] = [];

  runDelayed(ms: number): void {
    const end = this.now + ms;
    for (;;) {
      this.#collect();
      const due = this.replicas.flatMap(({ core }) => core?.deadline ?? []);
      const next = Math.min(...due, ...this.#inFlight.map(({ at }) => at), end);
      if (next > this.now) this.now = next;
      if (this.now >= end) return;
      const arriving = this.#inFlight.filter(({ at }) => at <= this.now);
      this.#inFlight = this.#inFlight.filter(({ at }) => at > this.now);
      for (const { envelope } of arriving) this.deliver(envelope);
      for (const target of this.replicas) {
        if ((target.core?.deadline ?? Number.POSITIVE_INFINITY) > this.now) continue;
        target.core?.tick(this.now);
        this.drain(target);
      }
      this.#recordLeaders();
    }
  }

  get commitIndex(): number {
    return Math.max(...this.replicas.map(({ core }) => core?.state.commitIndex ?? 0));
  }

  #collect(): void {
    for (const envelope of this.network.splice(0)) {
      this.#inFlight.push({ at: this.now + this.delayMs, envelope });
    }
  }

  #recordLeaders(): void {
    for (const { id, core } of this.leaders) {
      const term = core?.state.hardState.term ?? 0;
      this.leadersByTerm.set(term, (this.leadersByTerm.get(term) ?? new Set()).add(id));
    }
  }
}

const ids = ['n1', 'n2', 'n3', 'n4', 'n5'];
const seeds = Array.from({ length: 20 }, (_, seed) => seed);

describe('timing and availability (paper 5.6)', () => {
  test('a candidate whose disk is slower than the election timeout keeps its term, and wins once its vote is durable', () => {
    const cluster = new Cluster(['n1', 'n2', 'n3']);
    cluster.replica('n1').disk.persistsAtOnce = false;
    while (cluster.core('n1').state.role !== 'candidate') {
      cluster.fireTimer('n1');
      cluster.settle();
    }
    const { term } = cluster.core('n1').state.hardState;
    for (let timeout = 0; timeout < 5; timeout += 1) cluster.fireTimer('n1');
    expect(cluster.core('n1').state).toMatchObject({ role: 'candidate', hardState: { term } });
    cluster.persist('n1');
    cluster.settle();
    expect(cluster.leaders.map(({ id }) => id)).toEqual(['n1']);
  });

  test.each([1, 10, 50])(
    'with a message delay of %i ms, a leader is elected and stays for two minutes',
    (delayMs) => {
      const cluster = new SlowNetwork(ids);
      cluster.delayMs = delayMs;
      cluster.runDelayed(5000);
      expect(cluster.leaders).toHaveLength(1);
      const term = cluster.leaders[0]?.core?.state.hardState.term;
      cluster.runDelayed(120_000);
      expect(cluster.leaders.map(({ core }) => core?.state.hardState.term)).toEqual([term]);
    },
  );

  test('with message delays above the election timeout, nothing commits but safety holds', () => {
    for (const options of [{}, { preVote: false }, { preVote: false, checkQuorum: false }]) {
      const cluster = new SlowNetwork(ids, { options });
      cluster.delayMs = 1500;
      cluster.runDelayed(60_000);
      expect(cluster.commitIndex).toBe(0);
      // Safety does not depend on timing. With faster messages, the cluster becomes available again.
      cluster.delayMs = 5;
      cluster.runDelayed(20_000);
      expect(cluster.leaders).toHaveLength(1);
      expect(cluster.commitIndex).toBeGreaterThan(1);
      expect(cluster.leadersByTerm.size).toBeGreaterThan(0);
      for (const [term, leaders] of cluster.leadersByTerm)
        expect(leaders.size, `leaders of term ${term}`).toBe(1);
      cluster.checkWholeLogs();
    }
  });

  test('a crashed leader is replaced after about one election timeout', () => {
    for (const seed of seeds) {
      const cluster = new SlowNetwork(ids, { seed });
      cluster.delayMs = 5;
      cluster.runDelayed(5000);
      const [leader] = cluster.leaders;
      if (leader === undefined) throw new Error('the cluster has no leader');
      cluster.crash(leader.id);
      const { electionTimeoutMinMs, electionTimeoutMaxMs, heartbeatIntervalMs } = cluster.options;
      // The followers received their last heartbeat at most one heartbeat interval ago.
      cluster.runDelayed(electionTimeoutMinMs - heartbeatIntervalMs);
      expect(cluster.leaders, `seed ${seed}: too early`).toEqual([]);
      cluster.runDelayed(2 * electionTimeoutMaxMs);
      expect(cluster.leaders, `seed ${seed}: too late`).toHaveLength(1);
    }
  });

  test('delayed AppendEntries from a dead leader are accepted, but do not postpone an election', () => {
    const n1 = new Single();
    n1.receive('n2', { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null });
    const roles: string[] = [];
    for (let index = 2; index <= 12; index += 1) {
      n1.now += 100;
      const entry = command(index, 1);
      n1.receive('n2', appendEntries({ term: 1, prev: [index - 1, 1], entries: [entry] }));
      n1.at(n1.now);
      roles.push(n1.state.role);
    }
    expect([roles[0], roles.at(-1)]).toEqual(['follower', 'pre-candidate']);
    expect(n1.state.log.lastIndex).toBe(12);
  });
});
