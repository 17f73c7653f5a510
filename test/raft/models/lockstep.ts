import type { FakeDisk } from '../../../lab/kontiki-tests/explore/fake-disk.ts';
import { latestSnapshot } from '../../../lab/kontiki-tests/explore/fake-disk.ts';
import { describeEnvelope } from '../../../src/raft/describe.ts';
import type { Entry, Index } from '../../../src/raft/log/entry.ts';
import { termAt as coreTermAt } from '../../../src/raft/log/log.ts';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import type { Raft } from '../../../src/raft/raft.ts';
import type { Cluster, FakeReplica } from '../cluster.ts';
import type { AbstractLog } from './abstract-log.ts';
import { entryAt, replacedBy, termAt } from './abstract-log.ts';
import { identityKey } from './naive-quorum.ts';
import { ReferenceModel } from './reference-model.ts';
import { Divergence } from './rules.ts';
import { newServer, type Observed, type Server, type Stable, snapshotKey } from './server.ts';

const TRACE_LENGTH = 40;

/**
 * Runs a cluster of real cores alongside the reference model. After every step of a core, the model checks
 * that step and takes it too. Disks must not persist, and state machines must not apply, immediately, or
 * several steps would appear as one.
 */
export class Lockstep {
  readonly cluster: Cluster;
  readonly model: ReferenceModel;
  steps = 0;
  /** Alters what the model observes. Tests use this to prove that the model detects bugs. */
  tamper: (observed: Observed, target: FakeReplica) => Observed = (observed) => observed;
  readonly #cores = new Map<string, { readonly core: Raft; readonly server: Server }>();
  readonly #trace: string[] = [];
  #received: Envelope | null = null;
  #sent: Envelope[] = [];

  constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.model = new ReferenceModel({ preVote: cluster.options.preVote });
    cluster.onSend = (_sender, envelope) => this.#sent.push(envelope);
    cluster.onStep = (target) => this.#compare(target);
    const deliver = cluster.deliver.bind(cluster);
    cluster.deliver = (envelope) => {
      this.#received = envelope;
      deliver(envelope);
      this.#received = null;
    };
    cluster.network = [];
    for (const target of cluster.replicas) {
      target.disk.persistsAtOnce = false;
      target.appliesAtOnce = false;
      cluster.crash(target.id);
      cluster.start(target.id);
    }
  }

  /** Delivers all messages and completes all writes, loads and applies, until no work is pending. */
  settle(passes: (envelope: Envelope) => boolean = () => true): void {
    const { cluster } = this;
    for (let turn = 0; turn < 1000; turn += 1) {
      cluster.settle(passes);
      let quiet = true;
      for (const target of cluster.replicas) {
        const { disk, loads, snapshotLoads, applying, restoring } = target;
        const waits = disk.pending.length + disk.chunks.length + loads.length + snapshotLoads.length;
        if (waits > 0 || applying !== null || restoring !== null) quiet = false;
        else continue;
        this.finish(target);
        cluster.persist(target.id);
      }
      if (quiet && cluster.network.length === 0) return;
    }
    throw new Error('the cluster never becomes idle');
  }

  /** Completes one pending operation of each kind on the replica, except for log writes. */
  finish(target: FakeReplica): void {
    const { cluster } = this;
    cluster.finishApply(target);
    cluster.finishRestore(target);
    cluster.finishLoad(target);
    cluster.finishSnapshotLoad(target);
    cluster.finishChunk(target);
    cluster.drain(target);
  }

  /** Ticks only the replica `id` until it becomes leader. */
  elect(id: string, passes: (envelope: Envelope) => boolean = () => true): void {
    for (let attempt = 0; attempt < 40; attempt += 1) {
      if (this.cluster.core(id).state.role === 'leader') return;
      this.cluster.fireTimer(id);
      this.settle(passes);
    }
    throw new Error(`${id} did not become leader`);
  }

  #compare(target: FakeReplica): void {
    const { id, core, disk } = target;
    if (core === null) return;
    this.steps += 1;
    const stable = stableOf(disk);
    const server = this.#serverOf(target, core, stable);
    const received = this.#received !== null && isFor(this.#received, core) ? this.#received : null;
    const misaddressed =
      this.#received !== null && received === null && this.#received.message.kind !== 'JoinRequest';
    const sent = this.#sent;
    this.#sent = [];
    if (this.#received !== null) this.#record(`${describeEnvelope(this.#received)}`);
    else this.#record(`${id} takes a step without a message`);
    for (const envelope of sent) this.#record(`    ${describeEnvelope(envelope)}`);
    const observed = this.tamper(observe(core, server, { stable, sent }), target);
    const stored = disk.snapshots.map(({ meta }) => meta).filter((meta) => isNew(server, meta));
    try {
      this.model.step(server, { received, misaddressed, now: this.cluster.now, observed, stable, stored });
    } catch (error) {
      if (error instanceof Divergence) error.message += `\n\n${this.#trace.join('\n')}`;
      throw error;
    }
  }

  /**
   * Returns the model's state for this core. For a restarted core, the state is rebuilt from the disk and
   * from what the state machine has applied.
   */
  #serverOf({ id, applied }: FakeReplica, core: Raft, stable: Stable): Server {
    const known = this.#cores.get(id);
    if (known?.core === core) return known.server;
    const { snapshots } = this.cluster.replica(id).disk;
    const covered = snapshots.at(-1)?.meta.index ?? 0;
    const server = newServer(id, identityKey(core.state.self), {
      // Copy the entries, because the disk keeps mutating its array.
      stable: { ...stable, log: { ...stable.log, entries: [...stable.log.entries] } },
      commitIndex: covered > applied.length ? covered : applied.length,
      snapshots: snapshots.map(({ meta }) => meta),
    });
    this.#cores.set(id, { core, server });
    this.#record(`${id} starts, boot ${core.state.self.boot}`);
    return server;
  }

  #record(line: string): void {
    this.#trace.push(line);
    if (this.#trace.length > TRACE_LENGTH) this.#trace.shift();
  }
}

/**
 * Returns the state that a restart would recover from this disk. If the log does not contain the last entry
 * of the latest snapshot, the snapshot replaces the log.
 */
function stableOf(disk: FakeDisk): Stable {
  const { floor, entries, hardState } = disk;
  const snapshot = latestSnapshot(disk)?.meta ?? null;
  const onDisk: AbstractLog = { floor, entries };
  const isAhead = snapshot !== null && termAt(onDisk, snapshot.index) !== snapshot.term;
  const { term, votedFor } = hardState;
  return {
    currentTerm: isAhead && snapshot.term > term ? snapshot.term : term,
    votedFor: votedFor === null || (isAhead && snapshot.term > term) ? null : identityKey(votedFor),
    log: isAhead ? replacedBy(snapshot) : onDisk,
  };
}

/**
 * Returns whether the model should process the message: it is addressed to this incarnation and cluster, and
 * is not a JoinRequest, which is not part of Raft.
 */
function isFor({ to, clusterId, message }: Envelope, core: Raft): boolean {
  const { self, clusterId: own } = core.state;
  return message.kind !== 'JoinRequest' && to.incarnation === self.incarnation && clusterId === own;
}

function isNew({ snapshots }: Server, meta: SnapshotMeta): boolean {
  return !snapshots.has(snapshotKey(meta));
}

/**
 * Returns the core's state as the model sees it. Entries evicted from the core's cache are taken from the
 * model or the disk. Their terms, which the core keeps in memory, are still compared.
 */
function observe(
  core: Raft,
  server: Server,
  { stable, sent }: { readonly stable: Stable; readonly sent: readonly Envelope[] },
): Observed {
  const { hardState, role, commitIndex, applyingIndex, log, configurations } = core.state;
  const entries: Entry[] = [];
  for (let index: Index = log.floorIndex + 1; index <= log.lastIndex; index += 1) {
    const term = coreTermAt(log, index) ?? -1;
    const modelled = entryAt(server.log, index);
    // Committed entries were already compared when they were appended.
    if (modelled?.term === term && index <= server.commitIndex) {
      entries.push(modelled);
      continue;
    }
    const cached = core.cachedEntries(index, index)?.[0];
    const known = [modelled, entryAt(stable.log, index)].find((one) => one?.term === term);
    entries.push(cached ?? known ?? { kind: 'noop', index, term });
  }
  return {
    currentTerm: hardState.term,
    votedFor: hardState.votedFor === null ? null : identityKey(hardState.votedFor),
    role,
    commitIndex,
    applyingIndex,
    log: {
      floor: {
        index: log.floorIndex,
        term: log.floorTerm,
        configuration: configurations[0]?.configuration ?? null,
      },
      entries,
    },
    configurations: configurations.map(({ index, configuration }) => ({ index, id: configuration.id })),
    sent,
  };
}
