import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { latestSnapshot, writeOldest } from '../../../lab/explore/fake-disk.ts';
import type { Entry, Term } from '../../../src/raft/log/entry.ts';
import { termAt } from '../../../src/raft/log/log.ts';
import { type Configuration, isJoint, isVoter, members } from '../../../src/raft/membership/configuration.ts';
import { Cluster, type FakeReplica } from '../cluster.ts';
import { RandomRun } from '../models/random-run.ts';
import { ReadOracle } from '../models/read-oracle.ts';
import { group, memberOf } from '../sample-log.ts';

const IDS = [...'abcdef'];

/** Drives a cluster through random membership changes, with an unreliable network and crashing replicas. */
class Churn extends RandomRun {
  readonly cluster: Cluster;
  readonly leaders = new Map<Term, string>();
  readonly committed: Entry[] = [];
  /** The committed configurations, oldest first. */
  readonly history: Configuration[] = [];
  readonly outcomes: string[] = [];
  readonly reads: ReadOracle;
  readonly #wipes: boolean;
  #wipedAt = Number.NEGATIVE_INFINITY;

  constructor(seed: number, options: { readonly wipes: boolean }) {
    super(seed, 600);
    this.#wipes = options.wipes;
    this.cluster = new Cluster(IDS, {
      seed,
      initialVoters: IDS.slice(0, 1 + this.random.integer(0, 4)),
      options: {
        messageBytesMax: 80,
        inflightMessagesMax: 3,
        inflightBytesMax: 200,
        applyEntriesMax: 2,
        cacheBytesMax: 150,
        snapshotChunkBytes: 4000,
        catchUpTimeoutMs: 3000,
        checkQuorum: this.random.integer(0, 3) > 0,
      },
    });
    for (const target of this.cluster.replicas) target.disk.persistsAtOnce = this.random.integer(0, 2) === 0;
    this.reads = new ReadOracle(this.cluster);
    this.cluster.onStep = (target) => {
      this.reads.afterStep(target);
      this.#check(target);
    };
    // A sole voter elects itself and commits during startup, before `onStep` was set.
    for (const target of this.cluster.replicas) this.#check(target);
  }

  step(): void {
    const { cluster } = this;
    const roll = this.random.integer(0, 1000);
    const target = this.pick(cluster.replicas);
    if (roll < 560) this.withMessage((envelope) => cluster.deliver(envelope));
    else if (roll < 585) this.withMessage((envelope) => this.remove(envelope));
    else if (roll < 610) this.withMessage((envelope) => cluster.network.push(envelope));
    else if (roll < 760) this.#persist(target);
    else if (roll < 764) this.#compact(target);
    else if (roll < 900) this.#tick();
    else if (roll < 925) this.#propose(target);
    else if (roll < 940) this.reads.requestRead(target.id, { lease: false });
    else if (roll < 975) this.#change(target);
    else if (roll < 980) this.#abort(target);
    else if (roll < 984) this.#crash(target);
    else if (roll < 985 && this.#wipes) this.#wipe(target);
    else this.#restart(target);
  }

  /** Ends all faults and runs the cluster until pending changes have finished. */
  heal(): void {
    const { cluster } = this;
    for (const target of cluster.replicas) {
      target.disk.persistsAtOnce = true;
      if (target.core === null) cluster.start(target.id);
      cluster.finishApply(target);
      cluster.persist(target.id);
    }
    for (let turn = 0; turn < 40; turn += 1) {
      cluster.run(1000);
      for (const { id, disk } of cluster.replicas) if (disk.generation > 1) this.#join(id);
    }
    const leader = this.leader();
    if (leader === null) throw new Error('no leader after healing');
    cluster.propose(leader.id, 'after healing');
    cluster.run(2000);
  }

  leader(): FakeReplica | null {
    const [leader] = this.cluster.leaders.sort((x, y) => termOf(y) - termOf(x));
    return leader ?? null;
  }

  #persist(target: FakeReplica): void {
    this.cluster.finishLoad(target);
    this.cluster.finishSnapshotLoad(target);
    this.cluster.finishChunk(target);
    this.cluster.persist(target.id, this.random.integer(1, 4));
  }

  #compact({ id, core, applied, disk }: FakeReplica): void {
    if (core === null || applied.length <= (latestSnapshot(disk)?.meta.index ?? 0)) return;
    this.cluster.compact(id, applied.length, this.random.integer(0, 4));
  }

  #tick(): void {
    this.cluster.now += this.random.integer(0, 50);
    for (const each of this.cluster.replicas) {
      each.core?.tick(this.cluster.now);
      this.cluster.drain(each);
    }
  }

  #propose({ id, core }: FakeReplica): void {
    if (core !== null) this.cluster.propose(id, `${this.cluster.now}`);
  }

  #change(target: FakeReplica): void {
    const { core } = target;
    // A leader needs an election timeout to notice that a wiped member is gone. A change started sooner might
    // depend on that member.
    if (core === null || this.cluster.now - this.#wipedAt < 2 * this.cluster.options.electionTimeoutMinMs)
      return;
    const id = this.pick(IDS);
    const other = this.pick(IDS);
    const by = this.#member(other);
    const change = this.pick([
      { add: [{ ...this.#member(id), role: this.pick(['voter', 'learner'] as const) }] },
      { add: [this.#member(id)], remove: [other] },
      { remove: [id] },
      { promote: [id] },
      { demote: [id] },
      { replace: [{ id, by }] },
      { update: [{ id, address: `elsewhere:${this.random.integer(0, 9)}` }] },
    ]);
    const result = core.proposeMembership(this.cluster.now, change, null);
    this.outcomes.push(result.accepted ? 'accepted' : result.reason);
    this.cluster.drain(target);
  }

  #abort(target: FakeReplica): void {
    target.core?.abortMembership(this.cluster.now);
    this.cluster.drain(target);
  }

  #crash({ id, disk }: FakeReplica): void {
    let reached = this.random.integer(0, disk.pending.length + 1);
    for (; reached > 0; reached -= 1) writeOldest(disk);
    this.cluster.crash(id);
  }

  /** Wipes a replica's disk, but only if a majority of intact voters remains to admit it again. */
  #wipe({ id, disk }: FakeReplica): void {
    const leader = this.leader();
    const configuration = leader?.core?.state.configurations.at(-1)?.configuration;
    if (configuration === undefined || leader?.id === id || disk.generation > 2) return;
    const settled = this.cluster.replicas.every(({ core }) => {
      const latest = core?.state.configurations.at(-1)?.configuration;
      return latest === undefined || latest.id === '0.0' || latest.id === configuration.id;
    });
    if (!settled || isJoint(configuration) || configuration.learners.length > 0) return;
    const intactVoters = configuration.voters.filter((voter) => {
      const { core, disk: other } = this.cluster.replica(voter.id);
      return (
        voter.id !== id &&
        core?.state.self.incarnation === voter.incarnation &&
        other.floor.index + other.entries.length > 0
      );
    });
    if (intactVoters.length * 2 <= configuration.voters.length) return;
    this.cluster.wipe(id);
    this.#wipedAt = this.cluster.now;
  }

  #restart({ id, core, disk }: FakeReplica): void {
    if (core === null) this.cluster.start(id);
    else if (disk.generation > 1) this.#join(id);
  }

  #join(id: string): void {
    const { core } = this.cluster.replica(id);
    for (const target of this.cluster.replicas) {
      if (core === null || target.id === id || target.core === null) continue;
      target.core.receive(this.cluster.now, {
        clusterId: core.state.clusterId,
        group,
        from: core.state.self,
        to: { id: target.id, incarnation: null },
        message: {
          kind: 'JoinRequest',
          address: memberOf(id).address,
          metadata: {},
          lastLogIndex: core.state.log.lastIndex,
        },
      });
      this.cluster.drain(target);
    }
  }

  #member(id: string) {
    const { disk } = this.cluster.replica(id);
    return {
      ...memberOf(id),
      incarnation: `${id}-incarnation${disk.generation === 1 ? '' : `-${disk.generation}`}`,
    };
  }

  /**
   * Checks Election Safety and Leader Completeness, that all replicas commit the same log, and that no
   * configuration lists a retired incarnation.
   */
  #check({ id, core }: FakeReplica): void {
    if (core === null) return;
    const { role, hardState, log, settledIndex, configurations } = core.state;
    if (role === 'leader' && this.leaders.get(hardState.term) !== id) {
      const known = this.leaders.get(hardState.term);
      if (known !== undefined) throw new Error(`two leaders of term ${hardState.term}: ${known} and ${id}`);
      this.leaders.set(hardState.term, id);
      for (const { index, term } of this.committed) {
        if (index < log.floorIndex) continue;
        if (termAt(log, index) !== term)
          throw new Error(`leader ${id} of term ${hardState.term} lacks committed entry ${index}/${term}`);
      }
    }
    for (let index = Math.max(1, log.floorIndex); index <= settledIndex; index += 1) {
      const term = termAt(log, index);
      const known = this.committed[index - 1];
      if (known !== undefined && known.term !== term)
        throw new Error(`${id} committed ${index}/${term}, but another entry is committed at that index`);
      if (known !== undefined) continue;
      if (index !== this.committed.length + 1)
        throw new Error(`a snapshot of ${id} covers entries that were never committed`);
      this.committed.push({ kind: 'noop', index, term: term ?? -1 });
      const configuration = configurations.find(
        (one) => one.configuration.id === `${index}.${term}`,
      )?.configuration;
      if (configuration !== undefined) this.#checkConfiguration(configuration);
    }
  }

  #checkConfiguration(configuration: Configuration): void {
    this.history.push(configuration);
    const retiredMember = members(configuration).find((one) =>
      configuration.retired.some(({ incarnation }) => incarnation === one.incarnation),
    );
    if (retiredMember !== undefined && !configuration.outgoing.includes(retiredMember)) {
      throw new Error(
        `${retiredMember.id} is both retired and a member in configuration ${configuration.id}`,
      );
    }
  }
}

function termOf({ core }: FakeReplica): Term {
  return core?.state.hardState.term ?? -1;
}

describe('a cluster with random membership changes', () => {
  test.each([
    { name: 'without disk wipes', wipes: false, runs: 60 },
    { name: 'with disk wipes', wipes: true, runs: 60 },
  ])("keeps Raft's safety properties and converges $name", ({ wipes, runs }) => {
    const seen = { completed: 0, joint: 0, refused: new Set<string>(), retired: 0 };
    fc.assert(
      fc.property(fc.nat(), (seed) => {
        const churn = new Churn(seed, { wipes });
        for (let step = 0; step < 6000; step += 1) churn.step();
        churn.heal();
        const leader = churn.leader();
        const configuration = leader?.core?.state.configurations.at(-1)?.configuration;
        if (configuration === undefined || leader === null)
          throw new Error('the cluster has no leader or no configuration');
        expect(isJoint(configuration)).toBe(false);
        expect(isVoter(configuration, leader.core?.state.self ?? memberOf('?'))).toBe(true);
        for (const { id, incarnation } of configuration.voters) {
          const { core, applied } = churn.cluster.replica(id);
          if (core?.state.self.incarnation !== incarnation) continue;
          expect(applied.length, `entries applied by ${id} in configuration ${configuration.id}`).toBe(
            leader.applied.length,
          );
        }
        seen.completed += churn.cluster.replicas.flatMap(({ events }) =>
          events.filter((event) => event.kind === 'membership-ended' && event.outcome === 'completed'),
        ).length;
        seen.joint += churn.history.filter(isJoint).length;
        seen.retired += configuration.retired.length;
        for (const outcome of churn.outcomes) seen.refused.add(outcome);
      }),
      { numRuns: runs },
    );
    expect(seen.completed / runs).toBeGreaterThan(1);
    expect(seen.joint / runs).toBeGreaterThan(1);
    if (wipes) expect(seen.retired).toBeGreaterThan(0);
    expect([...seen.refused]).toEqual(
      expect.arrayContaining(['accepted', 'not-leader', 'change-in-progress']),
    );
  });
});
