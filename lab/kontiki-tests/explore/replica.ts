import type { Observation } from '../../../src/node/base/observation.ts';
import type { Effect } from '../../../src/raft/effect.ts';
import { endVoteWait } from '../../../src/raft/election/slow-votes.ts';
import type { NodeId, RequestId } from '../../../src/raft/identity.ts';
import { positionToSave } from '../../../src/raft/log/committed-position.ts';
import type { Entry, Position } from '../../../src/raft/log/entry.ts';
import { entryBytes } from '../../../src/raft/log/entry-size.ts';
import { emptyConfiguration, type Member } from '../../../src/raft/membership/configuration.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { defaultRaftOptions, type RaftOptions, type RandomSource } from '../../../src/raft/options.ts';
import { Raft } from '../../../src/raft/raft.ts';
import type { Machine } from './automaton.ts';
import { coreForm, withoutStamps } from './core-form.ts';
import {
  type FakeDisk,
  fakeDisk,
  latestSnapshot,
  recoveredFrom,
  restoredFrom,
  snapshotOf,
  snapshotOn,
  storeSnapshot,
  writeChunk,
  writeOldest,
} from './fake-disk.ts';
import { type Fact, stepOf } from './monitor.ts';
import { type Action, type ReplicaView, replicasOf, type Scope } from './scope.ts';

/** The first input of a replica is `start`. */
export type Input = 'start' | Action | Envelope;

/** The result of one step of a replica. */
export interface Outcome {
  readonly effects: Effect[];
  readonly sent: Envelope[];
  /** The input of the checkers. */
  readonly facts: Fact[];
}

const clusterId = '0123456789abcdef';
const group = 'main';
/** The number of batches of effects after which a core counts as being in an endless loop. */
const BATCHES_MAX = 1_000;

/**
 * One production Raft core with its disk, its state machine and its own clock. A step passes one input to the
 * core, and performs effects until none are left. Only the writes of a slow disk wait for later steps.
 *
 * The clock advances only where a step needs it to, so it says nothing about the clocks of other replicas.
 */
export class Replica implements Machine<Input, Outcome> {
  readonly id: NodeId;
  /** The error that stopped the replica, or null. */
  error: string | null = null;
  protected readonly options: RaftOptions;
  protected disk: FakeDisk;
  protected core!: Raft;
  protected now = 0;
  /** The state of the state machine: the entries that it has applied. */
  protected applied: Entry[] = [];
  protected random: RandomSource = { integer: (_, to) => to - 1 };
  readonly #scope: Scope;
  readonly #hasSlowDisk: boolean;
  #committed: Position | null = null;
  #readsGranted = 0;
  /**
   * The checkers get write ids of their own, which start again whenever no write is pending. The core's ids
   * would tell states apart that differ only in how many writes they have completed.
   */
  #writesSinceIdle = 0;
  #outcome: Outcome = noOutcome();

  constructor(id: NodeId, scope: Scope) {
    this.id = id;
    this.#scope = scope;
    // A step may move the clock far past a timer, which must not count as a pause of the process.
    this.options = { ...defaultRaftOptions, clockGapMs: 1_000_000, ...scope.options };
    this.#hasSlowDisk = scope.slowDisks?.includes(id) ?? false;
    const [voters, learners] = [scope.voters.map(memberOf), (scope.learners ?? []).map(memberOf)];
    const configuration = { ...emptyConfiguration, id: '1.1', voters, learners };
    const first = { kind: 'configuration', index: 1, term: 1, clusterId, configuration } as const;
    this.disk = fakeDisk(
      scope.spares?.includes(id) ? emptyDisk() : { entries: [first], hardState: { term: 1, votedFor: null } },
    );
  }

  get view(): ReplicaView {
    return { ...this.core.state, readsGranted: this.#readsGranted };
  }

  /** The actions that can happen in the current state, regardless of budgets. */
  get actions(): Action[] {
    const { role, leader, timers, change, snapshot, appliedIndex, wasMember } = this.core.state;
    const leads = role === 'leader';
    const possible: Record<Action, boolean> = {
      persist: this.disk.pending.length > 0,
      'store-chunk': this.disk.chunks.length > 0,
      timeout: timers.election !== null || timers.quorum !== null,
      suspect: !leads && leader !== null,
      heartbeat: timers.heartbeat !== null,
      propose: leads,
      read: true,
      snapshot: appliedIndex > (snapshot?.index ?? 0),
      change: leads && this.#scope.change !== undefined,
      abort: change !== null,
      join: !wasMember,
      crash: true,
      wipe: true,
    };
    return (Object.keys(possible) as Action[]).filter((action) => possible[action]);
  }

  step(input: Input): Outcome {
    return this.run(() => {
      if (input === 'start') this.start();
      else if (typeof input === 'string') this.act(input);
      else this.receive(input);
    });
  }

  /** Gives the core its inputs, and then performs the effects. */
  protected run(feed: () => void): Outcome {
    this.#outcome = noOutcome();
    try {
      feed();
      this.drain();
    } catch (error) {
      this.error = `${this.id} stopped: ${error instanceof Error ? error.message : String(error)}`;
    }
    return this.#outcome;
  }

  form(): string {
    const { state } = this.core;
    const { pending, chunks, receiving, snapshots, ...disk } = this.disk;
    return (
      coreForm(state, this.#scope) +
      JSON.stringify([
        disk,
        pending.map((write) => ({ ...write, writeId: null })),
        chunks.map(({ snapshot, offset }) => [snapshot.digest, offset]),
        receiving?.size,
        snapshots.map(({ meta }) => meta.digest),
        this.#committed,
        this.applied.map(({ term }) => term),
        this.#writesSinceIdle,
        this.#readsGranted,
        this.error,
      ])
    );
  }

  protected act(action: Action): void {
    const core = this.core;
    switch (action) {
      case 'persist':
        this.#persist();
        break;
      case 'store-chunk':
        this.#storeChunk();
        break;
      case 'timeout':
        // Extra time only postpones this step, and repeats requests that the network can duplicate anyway.
        endVoteWait(core.state);
        this.now += this.options.electionTimeoutMaxMs;
        core.tick(this.now);
        break;
      case 'suspect':
        core.peerLost(this.now, core.state.leader?.id ?? '');
        break;
      case 'heartbeat':
        this.now += this.options.heartbeatIntervalMs;
        core.tick(this.now);
        break;
      case 'propose':
        core.propose(this.now, [{ kind: 'command', payload: new TextEncoder().encode(this.id) }]);
        break;
      case 'read':
        this.requestRead(false);
        break;
      case 'snapshot':
        this.takeSnapshot();
        break;
      case 'change':
        core.proposeMembership(this.now, this.#scope.change ?? {}, null);
        break;
      case 'abort':
        core.abortMembership(this.now);
        break;
      case 'join':
        this.#askToJoin();
        break;
      case 'crash':
      case 'wipe':
        this.crash(action === 'wipe');
        this.start();
    }
  }

  protected requestRead(lease: boolean): void {
    const readId = this.core.requestRead(this.now, lease);
    if (readId !== null) this.observe({ kind: 'read-requested', readId, lease });
  }

  /**
   * A follower ignores candidates for a while after it has heard from a leader. Ignoring a message is the
   * same as losing it, which the search covers anyway, so the clock skips that period.
   */
  protected receive(envelope: Envelope): void {
    const { role, leaderHeardAt } = this.core.state;
    const { checkQuorum, electionTimeoutMinMs } = this.options;
    const { kind } = envelope.message;
    const isHeldOff = kind === 'RequestPreVote' || (kind === 'RequestVote' && checkQuorum);
    if (isHeldOff && role !== 'leader' && leaderHeardAt !== null)
      this.now = Math.max(this.now, leaderHeardAt + electionTimeoutMinMs);
    this.core.receive(this.now, envelope);
  }

  /** A replica restarts in the step in which it crashes. One that stays down is one that takes no further steps. */
  protected crash(wipes: boolean): void {
    this.report({ atMs: this.atMs, replica: this.id, kind: 'crashed', power: true });
    this.applied = [];
    if (!wipes) return;
    this.report({ atMs: this.atMs, replica: this.id, kind: 'wiped' });
    this.disk = fakeDisk(emptyDisk(), this.disk.generation + 1);
    this.#committed = null;
  }

  /** Starts a core, and skips the period in which it then ignores candidates. */
  protected start(): void {
    this.open();
    this.now += this.options.electionTimeoutMinMs;
    this.core.tick(this.now);
  }

  /** Opens the disk, which discards its pending work, and creates a core for it. */
  protected open(): void {
    const disk = Object.assign(this.disk, { pending: [], chunks: [], receiving: null });
    this.#writesSinceIdle = 0;
    disk.boot += 1;
    const snapshot = latestSnapshot(disk);
    const restores = snapshot !== null && snapshot.meta.index > this.applied.length;
    if (restores) this.applied = restoredFrom(snapshot);
    const appliedIndex = this.applied.length;
    const self = { id: this.id, incarnation: `disk${disk.generation}-${this.id}`, boot: disk.boot };
    const recovered = {
      ...recoveredFrom(disk),
      ...(this.#committed === null ? {} : { committed: this.#committed }),
    };
    this.observe({
      kind: 'opened',
      identity: { ...self, clusterId },
      recovered,
      appliedIndex,
      snapshot: snapshot?.meta ?? null,
    });
    if (restores) this.observe({ kind: 'restored', meta: snapshot.meta });
    const start = { self, group, clusterId, options: this.options, now: this.now, recovered, appliedIndex };
    this.core = new Raft({ ...start, snapshot: snapshot?.meta ?? null }, this.random);
    if (snapshot !== null) this.core.snapshotTaken(this.now, snapshot.meta, snapshot.meta.index + 1);
  }

  protected drain(): void {
    const core = this.core;
    for (let batch = 0; batch < BATCHES_MAX; batch += 1) {
      const effects = core.takeEffects();
      for (const effect of effects) this.perform(effect);
      this.#outcome.effects.push(...effects);
      if (effects.length > 0) continue;
      const { state } = core;
      this.#committed =
        positionToSave(state, state.durable.index, this.#committed?.index ?? 0) ?? this.#committed;
      this.observe({ kind: 'step', state });
      if (this.#hasSlowDisk) return;
      if (this.disk.pending.length > 0) this.#persist();
      else if (this.disk.chunks.length > 0) this.#storeChunk();
      else return;
    }
    throw new Error('its Raft core produces effects without end');
  }

  protected perform(effect: Effect): void {
    const [core, disk] = [this.core, this.disk];
    switch (effect.kind) {
      case 'send':
        this.send(effect.envelope);
        break;
      case 'write':
        disk.pending.push(effect);
        this.#writesSinceIdle += 1;
        this.observe({ kind: 'write', write: { ...effect, writeId: this.#writeId(this.#writesSinceIdle) } });
        break;
      case 'apply':
        for (const entry of core.cachedEntries(effect.from, effect.to) ?? this.#read(effect) ?? []) {
          this.applied.push(entry);
          this.observe({ kind: 'applied', entry, result: null });
        }
        core.applied(this.now, effect.to);
        break;
      case 'load': {
        let bytes = 0;
        const fits = (entry: Entry, at: number): boolean => {
          bytes += entryBytes(entry);
          return at === 0 || bytes <= effect.bytesMax;
        };
        core.loaded(this.now, effect.loadId, this.#read(effect)?.filter(fits) ?? null);
        break;
      }
      case 'load-snapshot': {
        const { snapshot, offset, length, loadId } = effect;
        const data = snapshotOn(disk, snapshot)?.data.slice(offset, offset + length);
        core.snapshotLoaded(this.now, loadId, data ?? null);
        break;
      }
      case 'receive-snapshot':
        disk.chunks.push(effect);
        break;
      case 'abandon-snapshot':
        Object.assign(disk, { chunks: [], receiving: null });
        break;
      case 'restore': {
        const stored = snapshotOn(disk, effect.snapshot);
        if (stored === undefined) throw new Error('the snapshot to restore is not on its disk');
        this.applied = restoredFrom(stored);
        this.observe({ kind: 'restored', meta: stored.meta });
        core.restored(this.now, stored.meta.index);
        break;
      }
      case 'read-granted':
        this.#readsGranted += 1;
        this.observe(effect);
        break;
      case 'event':
        this.observe({ kind: 'raft-event', event: effect.event });
    }
  }

  #read({ from, to }: { readonly from: number; readonly to: number }): Entry[] | null {
    const { floor, entries } = this.disk;
    return from <= floor.index ? null : entries.slice(from - floor.index - 1, to - floor.index);
  }

  protected send(envelope: Envelope): void {
    // The answer to a join request is meant for the node around the core, which the search does not run.
    if (envelope.message.kind === 'JoinAnswer') return;
    const sent = withoutStamps(envelope);
    this.#outcome.sent.push(sent);
    this.observe({ kind: 'sent', envelope: sent });
  }

  #persist(): void {
    const write = writeOldest(this.disk);
    if (write === undefined) return;
    const stillPending = this.disk.pending.length;
    this.observe({ kind: 'persisted', writeId: this.#writeId(this.#writesSinceIdle - stillPending) });
    if (stillPending === 0) this.#writesSinceIdle = 0;
    this.core.persisted(this.now, write.writeId);
  }

  #storeChunk(): void {
    const written = writeChunk(this.disk);
    if (written === null) return;
    const { transferId, snapshot, offset, data } = written.chunk;
    this.core.snapshotWritten(this.now, transferId, offset + data.length);
    if (written.end === 'failed') throw new Error('it assembled a snapshot that does not match its digest');
    if (written.end === 'more') return;
    this.observe({ kind: 'snapshot-stored', meta: snapshot, origin: 'received' });
    this.core.snapshotStored(this.now, transferId);
  }

  /** @param keep - The number of entries in the snapshot that stay in the log. */
  protected takeSnapshot(keep = 0): void {
    const { index, term } = this.applied.at(-1) ?? { index: 0, term: 0 };
    const stored = snapshotOf(this.applied, {
      index,
      term,
      configuration: this.core.configurationAt(index),
    });
    storeSnapshot(this.disk, stored);
    this.observe({ kind: 'snapshot-stored', meta: stored.meta, origin: 'taken' });
    this.core.snapshotTaken(this.now, stored.meta, index + 1 - keep);
  }

  #askToJoin(): void {
    const { self: from, log } = this.core.state;
    const message = {
      kind: 'JoinRequest',
      address: this.id,
      metadata: {},
      lastLogIndex: log.lastIndex,
    } as const;
    for (const id of replicasOf(this.#scope)) {
      if (id !== this.id) this.send({ clusterId, group, from, to: { id, incarnation: null }, message });
    }
  }

  /** The time of the checkers' facts. An explored execution has no common clock. */
  protected get atMs(): number {
    return 0;
  }

  protected observe(observation: Observation): void {
    this.report({ atMs: this.atMs, replica: this.id, kind: 'replica', observation });
  }

  /** Keeps the part of a fact that the checkers of a search read. */
  protected report(fact: Fact): void {
    const seen = fact.kind === 'replica' ? fact.observation : null;
    if (seen?.kind === 'raft-event' && seen.event.kind !== 'role-changed') return;
    const step = seen?.kind === 'step' ? { observation: { ...seen, state: stepOf(seen.state) } } : null;
    this.#outcome.facts.push({ ...fact, ...step });
  }

  #writeId(sequence: number): RequestId {
    return { boot: this.disk.boot, sequence };
  }
}

function memberOf(id: NodeId): Member {
  return { id, incarnation: `disk1-${id}`, address: id };
}

function emptyDisk(): Pick<FakeDisk, 'entries' | 'hardState'> {
  return { entries: [], hardState: { term: 0, votedFor: null } };
}

function noOutcome(): Outcome {
  return { effects: [], sent: [], facts: [] };
}
