import { latestSnapshot, storeSnapshot, writeChunk, writeOldest } from '../../../lab/explore/fake-disk.ts';
import type { Term } from '../../../src/raft/log/entry.ts';
import type { Raft } from '../../../src/raft/raft.ts';
import { Cluster, type FakeReplica } from '../cluster.ts';
import type { Profile, Weights } from './chaos-profiles.ts';
import { RandomRun } from './random-run.ts';
import { ReadOracle } from './read-oracle.ts';
import { SafetyOracle } from './safety-oracle.ts';

/**
 * Drives one cluster with random actions and faults, and checks every step and message against Raft's
 * guarantees.
 */
export class Chaos extends RandomRun {
  readonly cluster: Cluster;
  readonly oracle: SafetyOracle;
  readonly reads: ReadOracle;
  readonly #partitioned = new Set<string>();
  /**
   * The time at which each replica was last paused, by its local clock (`reads`) and by the cluster's
   * (`now`).
   */
  readonly #pausedAt = new Map<string, { readonly reads: number; readonly now: number }>();
  /** The cores whose disks complete no writes, until the stall ends or the replica restarts. */
  readonly #hanging = new WeakSet<Raft>();
  readonly #profile: Profile;

  constructor(seed: number, replicas: number, profile: Profile) {
    super(seed, 400);
    this.#profile = profile;
    const ids = Array.from({ length: replicas }, (_, position) => `n${position + 1}`);
    this.cluster = new Cluster(ids, {
      seed,
      // The limits are small, so that windows fill, caches evict and loads from disk happen constantly.
      options: {
        clockGapMs: 250,
        messageBytesMax: 80,
        inflightMessagesMax: 3,
        inflightBytesMax: 200,
        applyEntriesMax: 2,
        uncommittedBytesMax: 1000,
        cacheBytesMax: 150,
        diskBacklogBytesMax: 300,
        applyBytesMax: 60,
        snapshotChunkBytes: 4000,
        snapshotChunksInflightMax: 3,
        // The seed decides whether a snapshot transfer pins all, a few or no entries.
        snapshotPinnedEntriesMax: seed % 3 === 0 ? 1000 : seed % 3,
        snapshotBytesPerSecondMax: seed % 2 === 0 ? 0 : 200_000,
        ...profile.options,
      },
    });
    for (const target of this.cluster.replicas) {
      target.disk.persistsAtOnce = false;
      target.appliesAtOnce = false;
    }
    this.oracle = new SafetyOracle(this.cluster);
    this.reads = new ReadOracle(this.cluster);
    this.cluster.onSend = (sender, envelope) => this.oracle.checkSent(sender, envelope);
    this.cluster.onStep = (target) => {
      if (target.core !== null) this.reads.afterStep(target);
      this.oracle.afterStep(target);
    };
  }

  step(): void {
    const kind = this.choose(this.#profile.weights);
    const target = this.pick(this.cluster.replicas);
    // A paused replica can only be resumed or crashed.
    if (!this.cluster.paused.has(target.id) || kind === 'pause' || kind === 'crash')
      this.#actions[kind](target);
  }

  readonly #actions: Record<keyof Weights, (target: FakeReplica) => void> = {
    deliver: () =>
      this.withMessage((envelope) => {
        if (this.#partitioned.has(envelope.from.id) === this.#partitioned.has(envelope.to.id)) {
          this.cluster.deliver(envelope);
        } else {
          this.remove(envelope);
        }
      }),
    drop: () => this.withMessage((envelope) => this.remove(envelope)),
    duplicate: () => this.withMessage((envelope) => this.cluster.network.push(envelope)),
    persist: ({ id, core }) => {
      const writes = this.random.integer(1, 4);
      if (core !== null && !this.#hanging.has(core)) this.cluster.persist(id, writes);
    },
    tick: () => {
      this.cluster.now += this.random.integer(0, this.#profile.tickMs);
      for (const each of this.cluster.replicas) {
        if (this.cluster.paused.has(each.id)) continue;
        each.core?.tick(this.cluster.timeOf(each));
        this.cluster.drain(each);
      }
    },
    propose: ({ id, core }) => {
      if (core !== null) this.cluster.propose(id, `${this.cluster.now}`, 'and more of it');
    },
    apply: (target) => {
      this.cluster.finishApply(target);
      this.cluster.drain(target);
    },
    load: (target) => {
      if (target.core === null) return;
      this.cluster.finishLoad(target, this.random.integer(0, 5) === 0);
      this.cluster.finishSnapshotLoad(target, this.random.integer(0, 8) === 0);
      this.cluster.finishChunk(target);
      this.cluster.drain(target);
    },
    crash: (target) => {
      const { id, disk, core, applied } = target;
      // Some of the pending writes may have reached the disk without being reported to the core.
      let reached = this.random.integer(0, disk.pending.length + 1);
      for (; reached > 0; reached -= 1) writeOldest(disk);
      if (this.random.integer(0, 2) === 0) writeChunk(disk);
      const isNew = applied.length > (latestSnapshot(disk)?.meta.index ?? 0);
      if (core !== null && isNew && this.random.integer(0, 2) === 0) {
        storeSnapshot(disk, this.cluster.snapshotOf(id, applied.length));
      }
      this.cluster.crash(id);
    },
    compact: (target) => {
      const { id, core, applied, disk } = target;
      const from = latestSnapshot(disk)?.meta.index ?? 0;
      if (core === null || target.restoring !== null || applied.length <= from) return;
      const index =
        this.random.integer(0, 3) === 0 ? this.random.integer(from, applied.length) : applied.length;
      if (index > from) this.cluster.compact(id, index, this.random.integer(0, 6));
    },
    restore: (target) => {
      this.cluster.finishRestore(target);
      this.cluster.drain(target);
    },
    restart: ({ id, core }) => {
      if (core !== null) return;
      // The monotonic clock of a new process has a different origin.
      this.cluster.setClock(id, { byMs: this.random.integer(-1000, 200) });
      this.cluster.start(id);
    },
    failWrite: (target) => {
      if (target.core === null || target.disk.pending.length === 0) return;
      target.core.writeFailed(this.cluster.timeOf(target));
      this.cluster.drain(target);
      this.cluster.start(target.id, true);
    },
    jump: (target) => {
      // For one tick, only this replica's clock jumps backwards or forwards.
      target.core?.tick(this.cluster.timeOf(target) + this.random.integer(-800, 800));
      this.cluster.drain(target);
    },
    read: ({ id, core }) => {
      if (core !== null) this.reads.requestRead(id, { lease: this.random.integer(0, 2) === 0 });
    },
    transfer: ({ id, core }) => {
      if (core === null) return;
      if (this.random.integer(0, 4) === 0) this.cluster.stepDown(id);
      else
        this.cluster.transfer(
          id,
          this.random.integer(0, 3) === 0 ? null : this.pick(this.cluster.replicas).id,
        );
    },
    stall: ({ id, core }) => {
      if (core === null) return;
      const { stall } = core.state;
      const hangs = this.#hanging.has(core);
      if (hangs && !stall.storageStalled) {
        // The disk has been hanging for a while. Report the stall to the core now.
        this.cluster.stall(id, 'storage');
      } else if (hangs || stall.stateMachineStalled) {
        this.#hanging.delete(core);
        this.cluster.unstall(id, 'storage');
        this.cluster.unstall(id, 'state-machine');
      } else if (this.random.integer(0, 6) === 0) {
        if (this.random.integer(0, 2) === 0) this.#hanging.add(core);
        else this.cluster.stall(id, 'state-machine');
      }
    },
    pause: ({ id, core }) => {
      if (this.cluster.paused.has(id)) this.#resume(id);
      else if (core !== null && this.random.integer(0, 5) === 0) this.#pause(id);
    },
    drift: ({ id }) => this.cluster.setClock(id, { rate: this.#rate() }),
    step: (target) => {
      const { id, core } = target;
      if (core === null) return;
      // Tick once before the step, while the clock is still correct.
      core.tick(this.cluster.timeOf(target));
      this.cluster.drain(target);
      const ahead = (core.deadline ?? 0) - this.cluster.timeOf(target) + this.cluster.options.clockGapMs;
      const forward = this.random.integer(0, 2) === 0 && ahead > 0;
      this.cluster.setClock(id, { byMs: forward ? Math.ceil(ahead) + 1 : -this.random.integer(1, 800) });
      core.tick(this.cluster.timeOf(target));
      this.cluster.drain(target);
    },
    ambush: (target) => {
      const variant = this.random.integer(0, 10);
      this.#partitioned.clear();
      if (variant > 4) return;
      const [leader] = this.cluster.leaders.sort((a, b) => termOf(b) - termOf(a));
      if (leader === undefined || this.cluster.paused.has(leader.id)) return;
      const others = this.cluster.replicas.filter(({ id, core }) => id !== leader.id && core !== null);
      if (others.length === 0) return;
      const other = this.pick(others).id;
      if (variant === 0) {
        this.cluster.transfer(leader.id, other);
        const sent = this.cluster.network.find(({ message }) => message.kind === 'TimeoutNow');
        if (sent !== undefined) this.cluster.deliver(sent);
      } else if (variant === 1) {
        this.cluster.crash(other);
        this.#actions.restart(this.cluster.replica(other));
      } else if (variant === 2) {
        this.#actions.step(leader);
      } else if (variant === 3) {
        this.#pause(leader.id);
      }
      this.#partitioned.add(leader.id);
      if (this.cluster.replicas.length > 3 && target.id !== other) this.#partitioned.add(target.id);
    },
    damage: (target) => {
      const { id, disk } = target;
      const { replicas } = this.cluster;
      const others = replicas.filter((one) => one !== target && isIncomplete(one)).length;
      const tooMany = (others + 1) * 2 >= replicas.length && this.#profile.damagesAll !== true;
      if (tooMany) return;
      this.#actions.crash(target);
      if (disk.entries.length < 2) return;
      const last = disk.floor.index + disk.entries.length;
      const from = last - this.random.integer(0, Math.min(disk.entries.length, 12));
      const isTail = disk.damage !== null || this.random.integer(0, 2) === 0;
      const to = isTail ? last : this.random.integer(from, last + 1);
      this.oracle.recordLoss(target, from);
      this.cluster.damage(id, from, to, isTail);
    },
    repair: ({ id, core }) => {
      if (core === null || !core.state.repairing) return;
      const repaired = this.cluster.repair(id, this.pick(this.cluster.replicas).id);
      if (!repaired && this.random.integer(0, 8) === 0) this.cluster.abandonRepair(id);
    },
    fill: ({ id, core }) => {
      if (core === null) return;
      // Leave space for a few entries, or for none.
      const spareBytes = this.random.integer(0, 3) === 0 ? 0 : this.random.integer(20, 400);
      this.cluster.diskSpace(id, core.state.stall.diskNearlyFull ? null : spareBytes);
    },
    partition: ({ id }) => {
      // Move this replica to the other side of the partition, or sometimes heal the partition.
      if (this.#partitioned.has(id) || this.random.integer(0, 3) === 0) this.#partitioned.clear();
      else this.#partitioned.add(id);
    },
  };

  #pause(id: string): void {
    const { now } = this.cluster;
    this.#pausedAt.set(id, { reads: this.cluster.timeOf(this.cluster.replica(id)), now });
    this.cluster.pause(id);
  }

  /**
   * Resumes a paused replica. Its clock either kept running, stepped back to before the pause, or stopped as
   * on a suspended machine. Reads are requested before the replica receives any message.
   */
  #resume(id: string): void {
    const target = this.cluster.replica(id);
    this.cluster.resume(id);
    const { core } = target;
    const stopped = this.#pausedAt.get(id);
    if (core === null || stopped === undefined) return;
    const variant = this.random.integer(0, 3);
    const reads = this.cluster.timeOf(target);
    if (variant === 0) {
      const known = core.state.now - core.state.clockOffsetMs;
      this.cluster.setClock(id, { byMs: known - reads - this.random.integer(1, 100) });
    } else if (variant === 1) {
      this.cluster.setClock(id, { byMs: stopped.reads - reads });
      core.clocksDiverged(stopped.reads, this.cluster.now - stopped.now);
    }
    for (const lease of [true, false]) this.reads.requestRead(id, { lease });
  }

  /**
   * Returns a random clock rate. Any rate is at least 0.6 times any other, which is within the declared
   * drift.
   */
  #rate(): number {
    return this.random.integer(750, 1251) / 1000;
  }

  /** Ends all faults, restarts crashed replicas, and runs the cluster until it commits a new entry. */
  heal(): void {
    const { cluster } = this;
    for (const id of [...cluster.paused.keys()]) cluster.resume(id);
    for (const target of cluster.replicas) {
      target.disk.persistsAtOnce = true;
      target.appliesAtOnce = true;
      if (target.core === null) cluster.start(target.id);
      cluster.finishApply(target);
      cluster.persist(target.id);
      cluster.unstall(target.id, 'storage');
      cluster.unstall(target.id, 'state-machine');
      cluster.diskSpace(target.id, null);
    }
    // Give the replicas time to recover from the clock jumps and to repair their logs.
    for (let round = 0; round < 8; round += 1) {
      for (const { id } of cluster.replicas) this.#repairFromAnyPeer(id);
      cluster.run(1000);
    }
    const [leader] = cluster.leaders.sort((a, b) => termOf(b) - termOf(a));
    if (leader === undefined) throw new Error('no leader after healing');
    cluster.propose(leader.id, 'after healing');
    cluster.run(1000);
  }

  #repairFromAnyPeer(id: string): void {
    const { core } = this.cluster.replica(id);
    if (!core?.state.repairing) return;
    if (this.cluster.replicas.some((peer) => this.cluster.repair(id, peer.id))) return;
    if (core.state.leader !== null) this.cluster.abandonRepair(id);
  }
}

function isIncomplete({ disk, core }: FakeReplica): boolean {
  const hardState = core?.state.hardState ?? disk.hardState;
  return disk.damage !== null || hardState.missing !== undefined || disk.hardState.missing !== undefined;
}

function termOf({ core }: FakeReplica): Term {
  return core?.state.hardState.term ?? -1;
}

export function drive(seed: number, replicas: number, steps: number, profile: Profile): Chaos {
  const chaos = new Chaos(seed, replicas, profile);
  for (let step = 0; step < steps; step += 1) {
    chaos.step();
    if (step % 100 === 0) {
      chaos.cluster.checkWholeLogs();
      chaos.oracle.checkLogMatching();
    }
  }
  return chaos;
}
