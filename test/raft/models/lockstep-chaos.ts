import { latestSnapshot, writeOldest } from '../../../lab/kontiki-tests/explore/fake-disk.ts';
import { isJoint } from '../../../src/raft/membership/configuration.ts';
import type { RaftOptions } from '../../../src/raft/options.ts';
import { Cluster, type FakeReplica } from '../cluster.ts';
import { group, memberOf, replica } from '../sample-log.ts';
import { Lockstep } from './lockstep.ts';
import { RandomRun } from './random-run.ts';

export interface Profile {
  readonly options: Partial<RaftOptions>;
  readonly initialVoters: readonly [from: number, to: number];
  /** The relative probability of each action. */
  readonly weights: Weights;
}

export interface Weights {
  readonly deliver: number;
  readonly drop: number;
  readonly duplicate: number;
  readonly finish: number;
  readonly persist: number;
  readonly tick: number;
  readonly propose: number;
  readonly change: number;
  readonly abort: number;
  readonly compact: number;
  readonly crash: number;
  readonly restart: number;
  readonly failWrite: number;
  readonly wipe: number;
  readonly partition: number;
  readonly read: number;
  readonly transfer: number;
}

const IDS = [...'abcdef'];

export const nothingSeen = {
  changes: 0,
  joint: 0,
  installed: 0,
  wiped: 0,
  leaders: 0,
  truncated: 0,
  aborted: 0,
  transfers: 0,
  answers: 0,
};

/** Drives a cluster with random actions and faults while the reference model checks every step. */
export class LockstepChaos extends RandomRun {
  readonly lockstep: Lockstep;
  readonly cluster: Cluster;
  readonly seen = { ...nothingSeen };
  readonly #profile: Profile;
  readonly #partitioned = new Set<string>();
  #wipedAt = Number.NEGATIVE_INFINITY;

  constructor(seed: number, profile: Profile) {
    super(seed, 600);
    this.#profile = profile;
    this.cluster = new Cluster(IDS, {
      seed,
      initialVoters: IDS.slice(0, this.random.integer(...profile.initialVoters)),
      // The limits are small, so that windows fill, caches evict, and there are many chunks and loads.
      options: {
        messageBytesMax: 80,
        inflightMessagesMax: 3,
        inflightBytesMax: 200,
        applyEntriesMax: 2,
        cacheBytesMax: 150,
        snapshotChunkBytes: 4000,
        catchUpTimeoutMs: 3000,
        // The model checks only the vote hold-offs that followers promise.
        fastFailover: false,
        ...profile.options,
      },
    });
    this.lockstep = new Lockstep(this.cluster);
  }

  run(steps: number): this {
    for (let step = 0; step < steps; step += 1)
      this.#actions[this.choose(this.#profile.weights)](this.pick(this.cluster.replicas));
    this.#countEvents();
    return this;
  }

  readonly #actions: Record<keyof Weights, (target: FakeReplica) => void> = {
    deliver: () => {
      for (let burst = this.random.integer(1, 5); burst > 0; burst -= 1) this.#deliverOne();
    },
    drop: () => this.withMessage((envelope) => this.remove(envelope)),
    duplicate: () => this.withMessage((envelope) => this.cluster.network.push(envelope)),
    finish: (target) => {
      if (target.core !== null) this.lockstep.finish(target);
    },
    persist: ({ id }) => this.cluster.persist(id, this.random.integer(1, 4)),
    tick: () => {
      this.cluster.now += this.random.integer(0, 80);
      for (const target of this.cluster.replicas) {
        target.core?.tick(this.cluster.now);
        this.cluster.drain(target);
      }
    },
    propose: ({ id, core }) => {
      if (core !== null) this.cluster.propose(id, `${this.cluster.now}`);
    },
    change: (target) => this.#change(target),
    abort: (target) => {
      target.core?.abortMembership(this.cluster.now);
      this.cluster.drain(target);
    },
    compact: ({ id, core, applied, disk }) => {
      if (core === null || applied.length <= (latestSnapshot(disk)?.meta.index ?? 0)) return;
      // After the storage is reopened, the log may lack entries that were already applied, and their
      // configuration.
      if (applied.length > core.state.settledIndex) return;
      this.cluster.compact(id, applied.length, this.random.integer(0, 4));
    },
    crash: ({ id, core, disk }) => {
      if (core === null) return;
      // Some of the pending writes may have reached the disk without being reported to the core.
      let reached = this.random.integer(0, disk.pending.length + 1);
      for (; reached > 0; reached -= 1) writeOldest(disk);
      this.cluster.crash(id);
    },
    restart: ({ id, core, disk }) => {
      if (core === null) this.cluster.start(id);
      else if (disk.generation > 1) this.#join(id);
    },
    failWrite: (target) => {
      if (target.core === null || target.disk.pending.length === 0) return;
      target.core.writeFailed(this.cluster.now);
      this.cluster.drain(target);
      this.cluster.start(target.id, true);
    },
    wipe: (target) => this.#wipe(target),
    read: ({ id, core }) => {
      if (core !== null) this.cluster.read(id);
    },
    transfer: () => {
      const { id } = this.pick(
        this.cluster.leaders.length > 0 ? this.cluster.leaders : this.cluster.replicas,
      );
      if (this.cluster.replica(id).core === null) return;
      if (this.random.integer(0, 5) === 0) this.cluster.stepDown(id);
      else if (this.cluster.transfer(id, this.pick([null, ...IDS])).accepted) this.seen.transfers += 1;
    },
    partition: ({ id }) => {
      // Partition the leader away more often than other replicas, and long enough for an election to start.
      const [leader] = this.cluster.leaders;
      if (this.random.integer(0, 3) === 0) this.#partitioned.clear();
      else this.#partitioned.add(this.random.integer(0, 2) === 0 ? (leader?.id ?? id) : id);
    },
  };

  #deliverOne(): void {
    this.withMessage((envelope) => {
      if (envelope.message.kind === 'ReadIndexResponse') this.seen.answers += 1;
      const isPartitioned = this.#partitioned.has(envelope.from.id) !== this.#partitioned.has(envelope.to.id);
      if (isPartitioned) this.remove(envelope);
      else this.cluster.deliver(envelope);
    });
  }

  #change(target: FakeReplica): void {
    const { core } = target;
    // A leader needs an election timeout to notice that a wiped member is gone. A change started sooner might
    // depend on that member.
    const soon = this.cluster.now - this.#wipedAt < 2 * this.cluster.options.electionTimeoutMinMs;
    if (core === null || soon) return;
    const [one, other] = [this.pick(IDS), this.pick(IDS)];
    const change = this.pick([
      { add: [{ ...this.#member(one), role: this.pick(['voter', 'learner'] as const) }] },
      { add: [this.#member(one)], remove: [other] },
      { remove: [one] },
      { promote: [one] },
      { demote: [one] },
      { replace: [{ id: one, by: this.#member(other) }] },
      { update: [{ id: one, address: `elsewhere:${this.random.integer(0, 9)}` }] },
    ]);
    if (core.proposeMembership(this.cluster.now, change, null).accepted) this.seen.changes += 1;
    this.cluster.drain(target);
  }

  /** Wipes a replica's disk, but only if a majority of intact voters remains to admit it again. */
  #wipe({ id, disk }: FakeReplica): void {
    const [leader] = this.cluster.leaders.sort(
      (x, y) => (y.core?.state.hardState.term ?? 0) - (x.core?.state.hardState.term ?? 0),
    );
    const configuration = leader?.core?.state.configurations.at(-1)?.configuration;
    if (configuration === undefined || disk.generation > 2 || isJoint(configuration)) return;
    const settled = this.cluster.replicas.every(({ core }) => {
      const latest = core?.state.configurations.at(-1)?.configuration;
      return latest === undefined || latest.id === '0.0' || latest.id === configuration.id;
    });
    const intactVoters = configuration.voters.filter((voter) => {
      const { core, disk: other } = this.cluster.replica(voter.id);
      const isListed = core?.state.self.incarnation === voter.incarnation;
      return voter.id !== id && isListed && other.floor.index + other.entries.length > 0;
    });
    if (!settled || intactVoters.length * 2 <= configuration.voters.length) return;
    this.cluster.wipe(id);
    this.cluster.replica(id).disk.persistsAtOnce = false;
    this.#wipedAt = this.cluster.now;
    this.seen.wiped += 1;
  }

  #join(id: string): void {
    const { core } = this.cluster.replica(id);
    if (core === null) return;
    const { self, clusterId, log } = core.state;
    for (const target of this.cluster.replicas) {
      if (target.id === id) continue;
      this.cluster.deliver({
        clusterId,
        group,
        from: self,
        to: { id: target.id, incarnation: null },
        message: {
          kind: 'JoinRequest',
          address: memberOf(id).address,
          metadata: {},
          lastLogIndex: log.lastIndex,
        },
      });
    }
  }

  #member(id: string) {
    const { incarnation } = replica(id, 1, this.cluster.replica(id).disk.generation);
    return { ...memberOf(id), incarnation };
  }

  #countEvents(): void {
    for (const { kind, ...event } of this.cluster.replicas.flatMap(({ events }) => events)) {
      if (kind === 'snapshot-installed') this.seen.installed += 1;
      if (kind === 'log-truncated') this.seen.truncated += 1;
      if (kind === 'role-changed' && 'role' in event && event.role === 'leader') this.seen.leaders += 1;
      if (kind === 'configuration-changed' && 'configuration' in event && isJoint(event.configuration))
        this.seen.joint += 1;
      if (kind === 'membership-ended' && 'outcome' in event && event.outcome === 'aborted')
        this.seen.aborted += 1;
    }
  }
}
