import type { FakeDisk, StoredSnapshot } from '../../lab/kontiki-tests/explore/fake-disk.ts';
import {
  damageLog,
  fakeDisk,
  latestSnapshot,
  recoveredFrom,
  repairLog,
  restoredFrom,
  snapshotOf,
  snapshotOn,
  storeSnapshot,
  writeChunk,
  writeOldest,
} from '../../lab/kontiki-tests/explore/fake-disk.ts';
import type {
  ApplyEffect,
  Effect,
  HardState,
  LoadEffect,
  LoadSnapshotEffect,
  ReadGrantedEffect,
  RestoreEffect,
} from '../../src/raft/effect.ts';
import type { RaftEvent, Stalled } from '../../src/raft/event.ts';
import type { RequestId } from '../../src/raft/identity.ts';
import { checkEntireLog, checkInvariants } from '../../src/raft/invariants.ts';
import type { Entry, Index } from '../../src/raft/log/entry.ts';
import type { SnapshotMeta } from '../../src/raft/log/snapshot.ts';
import type { Envelope, Message } from '../../src/raft/message.ts';
import type { RaftOptions, RandomSource } from '../../src/raft/options.ts';
import { defaultRaftOptions } from '../../src/raft/options.ts';
import { Raft } from '../../src/raft/raft.ts';
import { clusterId, configurationEntry, group, replica, votersOf } from './sample-log.ts';
import { seeded } from './seeded.ts';

/**
 * A replica's local clock. It showed `reads` at cluster time `at`, and runs at `rate` times the speed of the
 * cluster's clock.
 */
export interface FakeClock {
  at: number;
  reads: number;
  rate: number;
}

export interface FakeReplica {
  readonly id: string;
  readonly clock: FakeClock;
  disk: FakeDisk;
  /** The replica's Raft core, or null while the replica is crashed. */
  core: Raft | null;
  applying: ApplyEffect | null;
  appliesAtOnce: boolean;
  loads: LoadEffect[];
  snapshotLoads: LoadSnapshotEffect[];
  restoring: RestoreEffect | null;
  /**
   * The entries that the state machine has applied since the process started, including those from a
   * snapshot.
   */
  applied: Entry[];
  readonly events: RaftEvent[];
  /** The reads that the core has granted, oldest first. */
  readonly reads: ReadGrantedEffect[];
}

/**
 * A test cluster of Raft cores with fake disks, a list of messages as its network, and a simulated clock. No
 * message is delivered and no time passes until the test asks for it.
 */
export class Cluster {
  now = 0;
  /** The messages in flight (sent, but neither delivered nor dropped), oldest first. */
  network: Envelope[] = [];
  readonly replicas: FakeReplica[];
  readonly options: RaftOptions;
  /**
   * The replicas that are paused as if by SIGSTOP, each with the messages that arrived during the pause.
   * Their clocks keep running.
   */
  readonly paused = new Map<string, Envelope[]>();
  readonly #random: RandomSource;
  readonly #optionsOf: (id: string) => Partial<RaftOptions>;
  /**
   * `onStep` is called after a core's effects have been drained, and `onSend` for every message that is sent.
   */
  onStep: (replica: FakeReplica) => void = () => {};
  onSend: (replica: FakeReplica, envelope: Envelope) => void = () => {};
  /** Called as soon as a read is granted, while the core's effects are still being drained. */
  onGranted: (replica: FakeReplica, read: ReadGrantedEffect) => void = () => {};
  /**
   * Hooks for injecting bugs. `beforeDrain` runs before a core's effects are drained, and `interceptMessage`
   * can replace any incoming message.
   */
  beforeDrain: (replica: FakeReplica) => void = () => {};
  interceptMessage: (envelope: Envelope) => Envelope = (envelope) => envelope;

  constructor(
    ids: readonly string[],
    settings: {
      readonly seed?: number;
      readonly options?: Partial<RaftOptions>;
      /** Returns the options that override the shared ones for one replica. */
      readonly optionsOf?: (id: string) => Partial<RaftOptions>;
      /**
       * Returns a replica's initial log and hard state. By default, each initial voter starts with entry 1 in
       * term 1.
       */
      readonly start?: (id: string) => { entries: Entry[]; hardState: HardState };
      /**
       * The voters of the first configuration (entry 1). The other replicas start with an empty log and wait
       * to be added. Default: all replicas.
       */
      readonly initialVoters?: readonly string[];
    } = {},
  ) {
    // Tests advance one replica's time freely. The large `clockGapMs` keeps that from counting as a clock
    // anomaly, unless a test overrides it.
    this.options = { ...defaultRaftOptions, clockGapMs: 1_000_000, ...settings.options };
    this.#random = seeded(settings.seed ?? 1);
    this.#optionsOf = settings.optionsOf ?? (() => ({}));
    const initialVoters = settings.initialVoters ?? ids;
    const first = [configurationEntry(votersOf(...initialVoters))];
    const start =
      settings.start ??
      ((id) =>
        initialVoters.includes(id)
          ? { entries: [...first], hardState: { term: 1, votedFor: null } }
          : { entries: [], hardState: { term: 0, votedFor: null } });
    this.replicas = ids.map((id) => ({
      id,
      clock: { at: 0, reads: 0, rate: 1 },
      disk: fakeDisk(start(id)),
      core: null,
      applying: null,
      appliesAtOnce: true,
      loads: [],
      snapshotLoads: [],
      restoring: null,
      applied: [],
      events: [],
      reads: [],
    }));
    for (const { id } of this.replicas) this.start(id);
  }

  replica(id: string): FakeReplica {
    const found = this.replicas.find((candidate) => candidate.id === id);
    if (found === undefined) throw new Error(`no replica ${id}`);
    return found;
  }

  /** Returns the current time on this replica's local clock. */
  timeOf({ clock: { at, reads, rate } }: FakeReplica): number {
    return reads + (this.now - at) * rate;
  }

  /** Changes the rate of the replica's local clock, or steps the clock by `byMs`. */
  setClock(id: string, change: { readonly rate?: number; readonly byMs?: number }): void {
    const target = this.replica(id);
    const reads = this.timeOf(target) + (change.byMs ?? 0);
    Object.assign(target.clock, { at: this.now, reads, rate: change.rate ?? target.clock.rate });
  }

  /** Returns the cluster time at which this replica's local clock shows `time`. */
  #clusterTimeAt({ clock: { at, reads, rate } }: FakeReplica, time: number): number {
    const moment = rate === 1 ? at + (time - reads) : at + Math.ceil((time - reads) / rate + 1e-6);
    // Floating-point rounding can leave the clock just short of a deadline, and `run` would then loop
    // forever.
    return reads + (moment - at) * rate < time ? moment + 1e-6 : moment;
  }

  core(id: string): Raft {
    const { core } = this.replica(id);
    if (core === null) throw new Error(`${id} is down`);
    return core;
  }

  /**
   * Starts a new core from the replica's disk. With `keepApplied` the state machine keeps its state, as it
   * does when a running node reopens its storage.
   */
  start(id: string, keepApplied = false): void {
    const target = this.replica(id);
    const { disk } = target;
    disk.boot += 1;
    this.#discardPendingWork(target);
    const snapshot = latestSnapshot(disk);
    if (!keepApplied) target.applied = [];
    if (snapshot !== null && target.applied.length < snapshot.meta.index)
      target.applied = restoredFrom(snapshot);
    target.core = new Raft(
      {
        self: replica(id, disk.boot, disk.generation),
        group,
        clusterId,
        options: { ...this.options, ...this.#optionsOf(id) },
        now: this.timeOf(target),
        recovered: recoveredFrom(disk),
        snapshot: snapshot?.meta ?? null,
        appliedIndex: target.applied.length,
      },
      this.#random,
    );
    this.drain(target);
  }

  /** Simulates a process crash: everything that is not durable is lost. */
  crash(id: string): void {
    const target = this.replica(id);
    target.core = null;
    this.paused.delete(id);
    this.#discardPendingWork(target);
  }

  /**
   * Removes the entries `from` to `to` (inclusive) from the disk of a crashed replica. With `unknown`, the
   * whole tail from `from` on is lost, and the disk no longer shows where the log ended.
   */
  damage(id: string, from: Index, to: Index, unknown = false): void {
    const { disk, core } = this.replica(id);
    if (core !== null) throw new Error(`${id} is running`);
    damageLog(disk, from, to, unknown);
  }

  /**
   * Repairs the hole in the replica's log with entries from the disk of `peer`.
   *
   * @returns Whether the peer had the missing entries. If so, they are now durable and the log is complete.
   */
  repair(id: string, peer: string): boolean {
    const target = this.replica(id);
    const { disk, core } = target;
    if (core === null || !repairLog(disk, this.replica(peer).disk)) return false;
    core.repaired(this.timeOf(target), recoveredFrom(disk));
    this.drain(target);
    return true;
  }

  abandonRepair(id: string): void {
    const target = this.replica(id);
    target.core?.repairAbandoned(this.timeOf(target));
    this.drain(target);
  }

  /** Crashes the replica, erases its disk, and restarts it as a new incarnation. */
  wipe(id: string): void {
    const target = this.replica(id);
    this.crash(id);
    target.disk = fakeDisk(
      { entries: [], hardState: { term: 0, votedFor: null } },
      target.disk.generation + 1,
    );
    this.start(id);
  }

  #discardPendingWork(target: FakeReplica): void {
    target.disk.pending = [];
    target.disk.chunks = [];
    target.disk.receiving = null;
    target.applying = null;
    target.restoring = null;
    target.loads = [];
    target.snapshotLoads = [];
  }

  /** Takes all pending effects from one core and executes them. */
  drain(target: FakeReplica): void {
    const { core, disk } = target;
    if (core === null) return;
    this.beforeDrain(target);
    for (let effects = core.takeEffects(); effects.length > 0; effects = core.takeEffects()) {
      for (const effect of effects) {
        this.#executeEffect(target, effect);
      }
      if (target.appliesAtOnce) {
        this.finishApply(target);
        this.finishRestore(target);
      }
      if (disk.persistsAtOnce) {
        while (disk.pending.length > 0) this.persistOne(target);
        while (target.loads.length > 0) this.finishLoad(target);
        while (target.snapshotLoads.length > 0) this.finishSnapshotLoad(target);
        while (disk.chunks.length > 0) this.finishChunk(target);
      }
    }
    const findings = checkInvariants(core.state);
    if (findings.length > 0) throw new Error(findings.join('\n'));
    this.onStep(target);
  }

  #executeEffect(target: FakeReplica, effect: Effect): void {
    const { disk } = target;
    switch (effect.kind) {
      case 'write':
        disk.pending.push(effect);
        break;
      case 'apply':
        target.applying = effect;
        break;
      case 'load':
        target.loads.push(effect);
        break;
      case 'load-snapshot':
        target.snapshotLoads.push(effect);
        break;
      case 'receive-snapshot':
        disk.chunks.push(effect);
        break;
      case 'abandon-snapshot':
        disk.chunks = disk.chunks.filter(
          ({ transferId }) => transferId.sequence !== effect.transferId.sequence,
        );
        if (disk.receiving?.transferId.sequence === effect.transferId.sequence) disk.receiving = null;
        break;
      case 'restore':
        if (target.applying !== null)
          throw new Error(`${target.id} started to restore a snapshot while it was applying entries`);
        target.restoring = effect;
        break;
      case 'event':
        target.events.push(effect.event);
        break;
      case 'read-granted':
        target.reads.push(effect);
        this.onGranted(target, effect);
        break;
      case 'send':
        this.onSend(target, effect.envelope);
        this.network.push(effect.envelope);
        break;
    }
  }

  /**
   * Makes the replica's oldest `count` pending writes durable (all of them by default) and reports them to
   * the core.
   */
  persist(id: string, count = Number.POSITIVE_INFINITY): void {
    const target = this.replica(id);
    for (let done = 0; done < count && target.disk.pending.length > 0; done += 1) this.persistOne(target);
    this.drain(target);
  }

  persistOne(target: FakeReplica): void {
    const write = writeOldest(target.disk);
    if (write !== undefined) target.core?.persisted(this.timeOf(target), write.writeId);
  }

  finishApply(target: FakeReplica): void {
    const { core, applying, disk } = target;
    if (core === null || applying === null) return;
    target.applying = null;
    const { from, to } = applying;
    const { index: floor } = disk.floor;
    const entries = core.cachedEntries(from, to) ?? disk.entries.slice(from - floor - 1, to - floor);
    if (entries.length !== to - from + 1 || from !== target.applied.length + 1) {
      throw new Error(`${target.id} cannot apply ${from}..${to} after ${target.applied.length}`);
    }
    target.applied.push(...entries);
    core.applied(this.timeOf(target), to);
  }

  finishLoad(target: FakeReplica, failed = false): void {
    const load = target.loads.shift();
    if (load === undefined) return;
    const { floor, entries } = target.disk;
    const gone = load.from <= floor.index;
    const read = gone || failed ? null : entries.slice(load.from - floor.index - 1, load.to - floor.index);
    target.core?.loaded(this.timeOf(target), load.loadId, read?.slice(0, 3) ?? null);
  }

  finishSnapshotLoad(target: FakeReplica, failed = false): void {
    const load = target.snapshotLoads.shift();
    if (load === undefined) return;
    const stored = failed ? undefined : snapshotOn(target.disk, load.snapshot);
    const data = stored?.data.slice(load.offset, load.offset + load.length) ?? null;
    target.core?.snapshotLoaded(this.timeOf(target), load.loadId, data);
  }

  /** Writes the oldest pending snapshot chunk and reports it to the core. */
  finishChunk(target: FakeReplica): void {
    const written = writeChunk(target.disk);
    if (written === null) return;
    const { transferId, offset, data } = written.chunk;
    target.core?.snapshotWritten(this.timeOf(target), transferId, offset + data.length);
    if (written.end === 'stored') target.core?.snapshotStored(this.timeOf(target), transferId);
    if (written.end === 'failed') target.core?.snapshotFailed(this.timeOf(target), transferId);
  }

  finishRestore(target: FakeReplica): void {
    const { core, restoring, disk } = target;
    if (core === null || restoring === null) return;
    target.restoring = null;
    const stored = snapshotOn(disk, restoring.snapshot);
    if (stored === undefined)
      throw new Error(`${target.id} tried to restore a snapshot that is not on its disk`);
    if (stored.meta.index <= target.applied.length)
      throw new Error(`${target.id} tried to restore a snapshot that is not ahead of its state machine`);
    target.applied = restoredFrom(stored);
    core.restored(this.timeOf(target), stored.meta.index);
  }

  /**
   * Stores a snapshot of the state machine at `index`, and compacts the log up to there except for the last
   * `keep` entries.
   */
  compact(id: string, index = this.replica(id).applied.length, keep = 0): SnapshotMeta {
    const target = this.replica(id);
    const stored = this.snapshotOf(id, index);
    storeSnapshot(target.disk, stored);
    this.core(id).snapshotTaken(this.timeOf(target), stored.meta, index + 1 - keep);
    this.drain(target);
    return stored.meta;
  }

  /** Builds a snapshot of the replica's state machine at `index`, without storing it. */
  snapshotOf(id: string, index: Index): StoredSnapshot {
    const { applied } = this.replica(id);
    const { term } = applied[index - 1] ?? { term: 0 };
    return snapshotOf(applied, { index, term, configuration: this.core(id).configurationAt(index) });
  }

  /** Delivers one message, regardless of its position in the network queue. */
  deliver(envelope: Envelope): void {
    const at = this.network.indexOf(envelope);
    if (at >= 0) this.network.splice(at, 1);
    const target = this.replica(envelope.to.id);
    const waiting = this.paused.get(envelope.to.id);
    waiting?.push(envelope);
    if (target.core === null || waiting !== undefined) return;
    target.core.receive(this.timeOf(target), this.interceptMessage(envelope));
    this.drain(target);
  }

  /**
   * Delivers the messages in flight, and the responses to them, until the network is empty. Messages for
   * which `passes` returns false are dropped.
   */
  settle(passes: (envelope: Envelope) => boolean = () => true): void {
    for (let turn = 0; this.network.length > 0; turn += 1) {
      if (turn > 100_000) throw new Error('the replicas never stop sending messages');
      const envelope = this.network[0];
      if (envelope === undefined) break;
      if (passes(envelope)) this.deliver(envelope);
      else this.network.shift();
    }
  }

  /**
   * Advances time by `ms`, ticking each core at each of its deadlines. Messages are delivered without delay.
   */
  run(ms: number, passes: (envelope: Envelope) => boolean = () => true): void {
    const end = this.now + ms;
    this.settle(passes);
    for (;;) {
      let next = Number.POSITIVE_INFINITY;
      for (const target of this.replicas) {
        const due = this.paused.has(target.id) ? null : (target.core?.deadline ?? null);
        if (due !== null) next = Math.min(next, this.#clusterTimeAt(target, due));
      }
      if (next > end) {
        this.now = end;
        return;
      }
      if (next > this.now) this.now = next;
      for (const target of this.replicas) {
        const due = target.core?.deadline ?? null;
        if (target.core === null || due === null || due > this.timeOf(target)) continue;
        if (this.paused.has(target.id)) continue;
        target.core.tick(this.timeOf(target));
        this.drain(target);
      }
      this.settle(passes);
    }
  }

  /** Advances time to the replica's next deadline and ticks only that replica. */
  fireTimer(id: string): void {
    const target = this.replica(id);
    const due = this.core(id).deadline;
    if (due === null) throw new Error(`${id} has no deadline`);
    this.now = Math.max(this.now, this.#clusterTimeAt(target, due));
    this.core(id).tick(this.timeOf(target));
    this.drain(target);
  }

  /**
   * Ticks only the replica `id` until it wins an election. Delivers every message for which `passes` returns
   * true.
   */
  elect(id: string, passes: (envelope: Envelope) => boolean = () => true): void {
    for (let attempt = 0; attempt < 20; attempt += 1) {
      if (this.core(id).state.role === 'leader') return;
      this.fireTimer(id);
      this.settle(passes);
    }
    throw new Error(`${id} did not become leader`);
  }

  /** Elects `id`, and then runs the cluster for `ms`. */
  ledBy(id: string, ms: number): this {
    this.elect(id);
    this.run(ms);
    return this;
  }

  propose(id: string, ...texts: string[]): ReturnType<Raft['propose']> {
    const result = this.core(id).propose(
      this.timeOf(this.replica(id)),
      texts.map((text) => ({ kind: 'command', payload: new TextEncoder().encode(text) })),
    );
    this.drain(this.replica(id));
    return result;
  }

  /** Requests `count` reads at once, and returns the id of the last one. */
  read(id: string, options: { readonly lease?: boolean; readonly count?: number } = {}): RequestId {
    const target = this.replica(id);
    let readId: RequestId | null = null;
    for (let asked = 0; asked < (options.count ?? 1); asked += 1) {
      readId = this.core(id).requestRead(this.timeOf(target), options.lease ?? false);
    }
    this.drain(target);
    if (readId === null) throw new Error(`${id} did not accept the read`);
    return readId;
  }

  /** Returns the index at which the read was granted, or null if it has not been granted. */
  grantedAt(id: string, { boot, sequence }: RequestId): Index | null {
    const { reads } = this.replica(id);
    const found = reads.find(({ readId }) => readId.boot === boot && readId.sequence === sequence);
    return found?.index ?? null;
  }

  staleness(id: string): number | null {
    return this.core(id).staleness(this.timeOf(this.replica(id)));
  }

  transfer(id: string, to: string | null = null): ReturnType<Raft['transferLeadership']> {
    const result = this.core(id).transferLeadership(this.timeOf(this.replica(id)), to);
    this.drain(this.replica(id));
    return result;
  }

  stepDown(id: string): ReturnType<Raft['stepDown']> {
    const result = this.core(id).stepDown(this.timeOf(this.replica(id)));
    this.drain(this.replica(id));
    return result;
  }

  stall(id: string, component: Stalled): void {
    this.core(id).stalled(this.timeOf(this.replica(id)), component);
    this.drain(this.replica(id));
  }

  unstall(id: string, component: Stalled): void {
    this.core(id).unstalled(this.timeOf(this.replica(id)), component);
    this.drain(this.replica(id));
  }

  /**
   * Reports the replica's disk as nearly full with `spareBytes` left, or as having space again if
   * `spareBytes` is null.
   */
  diskSpace(id: string, spareBytes: number | null): void {
    const now = this.timeOf(this.replica(id));
    if (spareBytes === null) this.core(id).diskHasSpace(now);
    else this.core(id).diskNearlyFull(now, spareBytes);
    this.drain(this.replica(id));
  }

  pause(id: string): void {
    this.core(id);
    this.paused.set(id, []);
  }

  /**
   * Resumes a paused replica. The messages that arrived during the pause go to the front of the network
   * queue.
   */
  resume(id: string): void {
    this.network.unshift(...(this.paused.get(id) ?? []));
    this.paused.delete(id);
  }

  get leaders(): FakeReplica[] {
    return this.replicas.filter(({ core }) => core?.state.role === 'leader');
  }

  /** Returns the in-flight messages of one kind, oldest first. */
  inFlight<Kind extends Message['kind']>(kind: Kind, to?: string): Extract<Message, { kind: Kind }>[] {
    return this.network
      .filter(
        ({ message, to: receiver }) => message.kind === kind && (to === undefined || receiver.id === to),
      )
      .map(({ message }) => message as Extract<Message, { kind: Kind }>);
  }

  checkWholeLogs(): void {
    for (const { core } of this.replicas) {
      const findings = core === null ? [] : checkEntireLog(core.state);
      if (findings.length > 0) throw new Error(findings.join('\n'));
    }
  }
}
