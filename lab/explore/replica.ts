import type { Observation } from '../../src/node/base/observation.ts';
import type { Effect } from '../../src/raft/effect.ts';
import type { NodeId, RequestId } from '../../src/raft/identity.ts';
import { positionToSave } from '../../src/raft/log/committed-position.ts';
import { type Entry, type Position, runsOf } from '../../src/raft/log/entry.ts';
import { emptyConfiguration, type Member } from '../../src/raft/membership/configuration.ts';
import type { Envelope } from '../../src/raft/message.ts';
import { defaultRaftOptions, type RaftOptions } from '../../src/raft/options.ts';
import { Raft } from '../../src/raft/raft.ts';
import type { Machine } from './automaton.ts';
import { coreForm, withoutStamps } from './core-form.ts';
import {
  type FakeDisk,
  fakeDisk,
  latestSnapshot,
  restoredFrom,
  snapshotOf,
  snapshotOn,
  storeSnapshot,
  writeChunk,
  writeOldest,
} from './fake-disk.ts';
import { type Fact, stepOf } from './monitor.ts';
import { type Action, type ReplicaView, replicasOf, type Scope } from './scope.ts';

export type Input = Action | Envelope;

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
  /** The result of the replica's first start. */
  readonly started: Outcome;
  /** The error that stopped the replica, or null. */
  error: string | null = null;
  readonly #scope: Scope;
  readonly #options: RaftOptions;
  readonly #hasSlowDisk: boolean;
  #disk: FakeDisk;
  #committed: Position | null = null;
  #core: Raft;
  #now = 0;
  /** The state of the state machine: the entries that it has applied. */
  #applied: Entry[] = [];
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
    this.#options = { ...defaultRaftOptions, clockGapMs: 1_000_000, ...scope.options };
    this.#hasSlowDisk = scope.slowDisks?.includes(id) ?? false;
    const [voters, learners] = [scope.voters.map(memberOf), (scope.learners ?? []).map(memberOf)];
    const configuration = { ...emptyConfiguration, id: '1.1', voters, learners };
    const first = { kind: 'configuration', index: 1, term: 1, clusterId, configuration } as const;
    this.#disk = fakeDisk({ entries: [first], hardState: { term: 1, votedFor: null } });
    this.#core = this.#start();
    this.#drain();
    this.started = this.#outcome;
  }

  get view(): ReplicaView {
    return { ...this.#core.state, readsGranted: this.#readsGranted };
  }

  /** The actions that can happen in the current state, regardless of budgets. */
  get actions(): Action[] {
    const { role, leader, timers, change, snapshot, appliedIndex, wasMember } = this.#core.state;
    const leads = role === 'leader';
    const possible: Record<Action, boolean> = {
      persist: this.#disk.pending.length > 0,
      'store-chunk': this.#disk.chunks.length > 0,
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
    this.#outcome = noOutcome();
    try {
      if (typeof input === 'string') this.#act(input);
      else this.#receive(input);
      this.#drain();
    } catch (error) {
      this.error = `${this.id} stopped: ${error instanceof Error ? error.message : String(error)}`;
    }
    return this.#outcome;
  }

  form(): string {
    const { state } = this.#core;
    const { pending, chunks, receiving, snapshots, ...disk } = this.#disk;
    return (
      coreForm(state, this.#scope) +
      JSON.stringify([
        disk,
        pending.map((write) => ({ ...write, writeId: null })),
        chunks.map(({ snapshot, offset }) => [snapshot.digest, offset]),
        receiving?.size,
        snapshots.map(({ meta }) => meta.digest),
        this.#committed,
        this.#applied.map(({ term }) => term),
        this.#writesSinceIdle,
        this.#readsGranted,
        this.error,
      ])
    );
  }

  #act(action: Action): void {
    const core = this.#core;
    switch (action) {
      case 'persist':
        this.#persist();
        break;
      case 'store-chunk':
        this.#storeChunk();
        break;
      case 'timeout':
        this.#now += this.#options.electionTimeoutMaxMs;
        core.tick(this.#now);
        break;
      case 'suspect':
        core.peerLost(this.#now, core.state.leader?.id ?? '');
        break;
      case 'heartbeat':
        this.#now += this.#options.heartbeatIntervalMs;
        core.tick(this.#now);
        break;
      case 'propose':
        core.propose(this.#now, [{ kind: 'command', payload: new TextEncoder().encode(this.id) }]);
        break;
      case 'read': {
        const readId = core.requestRead(this.#now, false);
        if (readId !== null) this.#outcome.facts.push({ kind: 'read-requested', read: this.#nameOf(readId) });
        break;
      }
      case 'snapshot':
        this.#takeSnapshot();
        break;
      case 'change':
        core.proposeMembership(this.#now, this.#scope.change ?? {}, null);
        break;
      case 'abort':
        core.abortMembership(this.#now);
        break;
      case 'join':
        this.#askToJoin();
        break;
      case 'crash':
      case 'wipe':
        this.#restart(action === 'wipe');
    }
  }

  /**
   * A follower ignores candidates for a while after it has heard from a leader. Ignoring a message is the
   * same as losing it, which the search covers anyway, so the clock skips that period.
   */
  #receive(envelope: Envelope): void {
    const { role, leaderHeardAt } = this.#core.state;
    const { checkQuorum, electionTimeoutMinMs } = this.#options;
    const { kind } = envelope.message;
    const isHeldOff = kind === 'RequestPreVote' || (kind === 'RequestVote' && checkQuorum);
    if (isHeldOff && role !== 'leader' && leaderHeardAt !== null)
      this.#now = Math.max(this.#now, leaderHeardAt + electionTimeoutMinMs);
    this.#core.receive(this.#now, envelope);
  }

  /** Crashes and restarts in one step. A replica that stays down is one that takes no further steps. */
  #restart(wipes: boolean): void {
    const source = { atMs: 0, replica: this.id };
    this.#outcome.facts.push({ ...source, kind: 'crashed', power: true });
    Object.assign(this.#disk, { pending: [], chunks: [], receiving: null });
    this.#writesSinceIdle = 0;
    if (wipes) {
      this.#outcome.facts.push({ ...source, kind: 'wiped' });
      const empty = { entries: [], hardState: { term: 0, votedFor: null } };
      this.#disk = fakeDisk(empty, this.#disk.generation + 1);
      this.#committed = null;
    }
    this.#core = this.#start();
  }

  #start(): Raft {
    const disk = this.#disk;
    disk.boot += 1;
    const snapshot = latestSnapshot(disk);
    this.#applied = snapshot === null ? [] : restoredFrom(snapshot);
    const appliedIndex = this.#applied.length;
    const self = { id: this.id, incarnation: `disk${disk.generation}-${this.id}`, boot: disk.boot };
    const recovered = {
      hardState: disk.hardState,
      floor: disk.floor,
      lastIndex: disk.floor.index + disk.entries.length,
      runs: runsOf(disk.entries),
      configurations: disk.entries.filter((entry) => entry.kind === 'configuration'),
      damage: null,
      ...(this.#committed === null ? {} : { committed: this.#committed }),
    };
    this.#observe({ kind: 'opened', identity: { ...self, clusterId }, recovered, appliedIndex });
    if (snapshot !== null) this.#observe({ kind: 'restored', meta: snapshot.meta });
    const start = { self, group, clusterId, options: this.#options, now: this.#now, recovered, appliedIndex };
    const core = new Raft({ ...start, snapshot: snapshot?.meta ?? null }, { integer: (_, to) => to - 1 });
    // Skip the period in which a replica that has just started ignores candidates.
    this.#now += this.#options.electionTimeoutMinMs;
    core.tick(this.#now);
    if (snapshot !== null) core.snapshotTaken(this.#now, snapshot.meta, snapshot.meta.index + 1);
    return core;
  }

  #drain(): void {
    const core = this.#core;
    for (let batch = 0; batch < BATCHES_MAX; batch += 1) {
      const effects = core.takeEffects();
      for (const effect of effects) this.#perform(effect);
      this.#outcome.effects.push(...effects);
      if (effects.length > 0) continue;
      const { state } = core;
      this.#committed =
        positionToSave(state, state.durable.index, this.#committed?.index ?? 0) ?? this.#committed;
      this.#observe({ kind: 'step', state: stepOf(state) });
      if (this.#hasSlowDisk) return;
      if (this.#disk.pending.length > 0) this.#persist();
      else if (this.#disk.chunks.length > 0) this.#storeChunk();
      else return;
    }
    throw new Error('its Raft core produces effects without end');
  }

  #perform(effect: Effect): void {
    const [core, disk] = [this.#core, this.#disk];
    switch (effect.kind) {
      case 'send':
        this.#send(withoutStamps(effect.envelope));
        break;
      case 'write':
        disk.pending.push(effect);
        this.#writesSinceIdle += 1;
        this.#observe({ kind: 'write', write: { ...effect, writeId: this.#writeId(this.#writesSinceIdle) } });
        break;
      case 'apply':
        for (const entry of core.cachedEntries(effect.from, effect.to) ?? this.#read(effect) ?? []) {
          this.#applied.push(entry);
          this.#observe({ kind: 'applied', entry, result: null });
        }
        core.applied(this.#now, effect.to);
        break;
      case 'load':
        core.loaded(this.#now, effect.loadId, this.#read(effect)?.slice(0, this.#entriesPerLoad) ?? null);
        break;
      case 'load-snapshot': {
        const { snapshot, offset, length, loadId } = effect;
        const data = snapshotOn(disk, snapshot)?.data.slice(offset, offset + length);
        core.snapshotLoaded(this.#now, loadId, data ?? null);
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
        this.#applied = restoredFrom(stored);
        this.#observe({ kind: 'restored', meta: stored.meta });
        core.restored(this.#now, stored.meta.index);
        break;
      }
      case 'read-granted':
        this.#readsGranted += 1;
        this.#outcome.facts.push({
          kind: 'read-granted',
          read: this.#nameOf(effect.readId),
          index: effect.index,
        });
        break;
      case 'event':
        if (effect.event.kind === 'role-changed') this.#observe({ kind: 'raft-event', event: effect.event });
    }
  }

  /** A scope that limits messages to one byte gets one entry in each, also from the disk. */
  get #entriesPerLoad(): number {
    return this.#options.messageBytesMax === 1 ? 1 : Number.POSITIVE_INFINITY;
  }

  #read({ from, to }: { readonly from: number; readonly to: number }): Entry[] | null {
    const { floor, entries } = this.#disk;
    return from <= floor.index ? null : entries.slice(from - floor.index - 1, to - floor.index);
  }

  #send(envelope: Envelope): void {
    // The answer to a join request is meant for the node around the core, which the search does not run.
    if (envelope.message.kind === 'JoinAnswer') return;
    this.#outcome.sent.push(envelope);
    this.#observe({ kind: 'sent', envelope });
  }

  #persist(): void {
    const write = writeOldest(this.#disk);
    if (write === undefined) return;
    const stillPending = this.#disk.pending.length;
    this.#observe({ kind: 'persisted', writeId: this.#writeId(this.#writesSinceIdle - stillPending) });
    if (stillPending === 0) this.#writesSinceIdle = 0;
    this.#core.persisted(this.#now, write.writeId);
  }

  #storeChunk(): void {
    const written = writeChunk(this.#disk);
    if (written === null) return;
    const { transferId, snapshot, offset, data } = written.chunk;
    this.#core.snapshotWritten(this.#now, transferId, offset + data.length);
    if (written.end === 'failed') throw new Error('it assembled a snapshot that does not match its digest');
    if (written.end === 'more') return;
    this.#observe({ kind: 'snapshot-stored', meta: snapshot, origin: 'received' });
    this.#core.snapshotStored(this.#now, transferId);
  }

  #takeSnapshot(): void {
    const { index, term } = this.#applied.at(-1) ?? { index: 0, term: 0 };
    const stored = snapshotOf(this.#applied, {
      index,
      term,
      configuration: this.#core.configurationAt(index),
    });
    storeSnapshot(this.#disk, stored);
    this.#observe({ kind: 'snapshot-stored', meta: stored.meta, origin: 'taken' });
    this.#core.snapshotTaken(this.#now, stored.meta, index + 1);
  }

  #askToJoin(): void {
    const { self: from, log } = this.#core.state;
    const message = {
      kind: 'JoinRequest',
      address: this.id,
      metadata: {},
      lastLogIndex: log.lastIndex,
    } as const;
    for (const id of replicasOf(this.#scope)) {
      if (id !== this.id) this.#send({ clusterId, group, from, to: { id, incarnation: null }, message });
    }
  }

  #observe(observation: Observation): void {
    this.#outcome.facts.push({ atMs: 0, replica: this.id, kind: 'replica', observation });
  }

  #writeId(sequence: number): RequestId {
    return { boot: this.#disk.boot, sequence };
  }

  #nameOf({ boot, sequence }: RequestId): string {
    return `${boot}.${sequence} on ${this.id}`;
  }
}

function memberOf(id: NodeId): Member {
  return { id, incarnation: `disk1-${id}`, address: id };
}

function noOutcome(): Outcome {
  return { effects: [], sent: [], facts: [] };
}
