import type { Effect } from '../../../../src/raft/effect.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Member } from '../../../../src/raft/membership/configuration.ts';
import type { MembershipChange } from '../../../../src/raft/membership/membership-change.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import { idleStateOf } from '../../../../src/raft/quiescence.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import { damageLog, recoveredFrom, repairLog, writeChunk, writeOldest } from '../fake-disk.ts';
import type { Fact } from '../monitor.ts';
import { type Outcome, Replica } from '../replica.ts';
import type { RandomScope, Traits } from './random-scope.ts';

/** The cluster, as one of its replicas uses it. */
export interface Surroundings {
  /** The true time, which the checkers use. */
  readonly nowMs: number;
  readonly network: Envelope[];
  replica(id: NodeId): TimedReplica;
  check(fact: Fact): void;
}

/**
 * The explorer's replica with the inputs that an exhaustive search cannot afford: a clock that runs and can fail,
 * damage, stalls, a slow state machine, and several inputs in one batch. An action that does not apply does nothing,
 * so any step of a trace can be removed.
 */
export class TimedReplica extends Replica {
  /** The actions by name. `n` is the numeric value of the first argument. */
  static readonly #actions: Readonly<
    Record<string, (self: TimedReplica, n: number, words: string[]) => unknown>
  > = {
    tick: ({ core, now }) => core.tick(now),
    batch: (self) => {
      self.#undrainedSteps = 2;
    },
    persist: (self) => self.act('persist'),
    'store-chunk': (self) => self.act('store-chunk'),
    finish: (self) => self.#finish(),
    'fail-load': (self) => self.#finish(true),
    propose: ({ core, now }, n) =>
      core.propose(now, Array(n).fill({ kind: 'command', payload: Uint8Array.of(core.state.log.lastIndex) })),
    read: (self) => self.requestRead(false),
    'lease-read': (self) => self.requestRead(true),
    'cancel-read': ({ core, now, state }) => {
      const read = state.reads.find(({ asker, readId }) => asker === null && readId !== state.endAsked);
      if (read !== undefined) core.cancelRead(now, read.readId);
    },
    snapshot: (self, keep) => {
      const { snapshot, settledIndex, restoring } = self.state;
      const { length } = self.applied;
      // The checkers have not seen entry 1 being written, so it must not become the compaction point.
      if (length > (snapshot?.index ?? 1) && length <= settledIndex && restoring === null)
        self.takeSnapshot(Math.min(keep, length - 2));
    },
    change: (self, _, words) => self.core.proposeMembership(self.now, self.#changeOf(words), null),
    abort: (self) => self.act('abort'),
    join: (self) => self.act('join'),
    suspect: (self) => self.act('suspect'),
    transfer: ({ core, now }, _, [to]) => core.transferLeadership(now, to ?? null),
    'step-down': ({ core, now }) => core.stepDown(now),
    stall: ({ core, now }, _, [part]) => core.stalled(now, part === 'storage' ? part : 'state-machine'),
    fill: ({ core, now }, spareBytes) => core.diskNearlyFull(now, spareBytes),
    quiesce: ({ core, now, state }) => {
      const idle = idleStateOf(state);
      if (state.role === 'leader') core.quiesce(now);
      else if (idle !== null) core.quiesceUnder(now, state.leader?.id ?? '', idle);
    },
    recover: (self, noContactMs) => {
      const { core, now } = self;
      self.#undrainedSteps = 0;
      for (const part of ['storage', 'state-machine'] as const) core.unstalled(now, part);
      core.diskHasSpace(now);
      core.wake(now, noContactMs);
    },
    crash: (self, writes) => self.#restart(writes, () => self.crash(false)),
    wipe: (self) => self.#restart(0, () => self.crash(true)),
    'fail-write': (self, writes) => {
      self.core.writeFailed(self.now);
      for (const effect of self.core.takeEffects()) self.perform(effect);
      self.#restart(writes, () => self.observe({ kind: 'write-failed', error: null }));
    },
    damage: (self, back, [, length]) =>
      self.#restart(0, () => {
        const { disk } = self;
        self.crash(false);
        const last = disk.floor.index + disk.entries.length;
        const from = Math.max(last - back, disk.floor.index + 1, 2);
        const isTail = length === undefined || disk.damage !== null;
        if (from <= last) damageLog(disk, from, Math.min(last, from + Number(length ?? 0)), isTail);
      }),
    repair: (self, _, [peer = '']) => {
      const { core, now, disk } = self;
      if (self.state.repairing && repairLog(disk, self.#cluster.replica(peer).disk))
        core.repaired(now, recoveredFrom(disk));
    },
    'abandon-repair': ({ core, now }) => core.repairAbandoned(now),
    // A clock fault is one that the core can detect. Others break the stated assumption of leases.
    rewind: (self, byMs) => self.core.tick(self.#setClock(self.#lastReading - byMs)),
    jump: (self) => {
      const { deadline, state } = self.core;
      if (deadline === null || state.rests) return;
      self.core.tick(self.#setClock(Math.max(deadline, self.now) + self.options.clockGapMs + 1));
    },
    suspend: (self) => {
      const sleptMs = self.now - self.#lastReading;
      self.core.clocksDiverged(self.#setClock(self.#lastReading), sleptMs);
    },
  };

  static readonly actionNames = Object.keys(this.#actions);

  /** Returns whether a step of a trace is valid. A wrong argument would otherwise be reported as a bug in the core. */
  static accepts(action: string, words: readonly string[], replicas: readonly TimedReplica[]): boolean {
    const id = `(${replicas.map((one) => one.id).join('|')})`;
    const patterns: Record<string, string> = {
      change: `( (add|learn|remove|promote|demote|replace|update) ${id})+`,
      transfer: `( ${id})?`,
      repair: ` ${id}`,
      'abandon-repair': `( ${id})?`,
      stall: ' (storage|state-machine)',
    };
    if (!TimedReplica.actionNames.includes(action)) return false;
    const pattern = patterns[action] ?? '( [0-9]{1,4}){0,2}';
    return new RegExp(`^${pattern}$`).test(['', ...words].join(' '));
  }

  readonly #cluster: Surroundings;
  readonly #traits: Traits;
  #offsetMs = 0;
  #undrainedSteps = 0;
  /** The effects that wait for the step `finish`, oldest first. */
  #deferred: Effect[] = [];

  constructor(id: NodeId, scope: RandomScope, cluster: Surroundings) {
    const traits = scope.replicas[id] as Traits;
    super(id, { ...scope, options: { ...scope.options, ...traits.options } });
    this.#cluster = cluster;
    this.#traits = traits;
    // The timeout depends only on the term, so that removing a step from a trace changes few of the later ones.
    const draw = (): number => (traits.salt * (this.disk.hardState.term + 1)) % 9973;
    this.random = { integer: (from, to) => from + (draw() % (to - from)) };
  }

  get state(): RaftState {
    return this.core.state;
  }

  /** The true time until the core's next timer is due. */
  get dueInMs(): number {
    return ((this.core.deadline ?? Number.POSITIVE_INFINITY) - this.#reading) / this.#traits.rate;
  }

  /** The action that completes some of the replica's pending work, or null if there is none. */
  work(isDiskHung = false): string | null {
    if (this.#deferred.length > 0) return 'finish';
    if (isDiskHung) return null;
    if (this.disk.pending.length > 0) return 'persist';
    return this.disk.chunks.length > 0 ? 'store-chunk' : null;
  }

  get wasWiped(): boolean {
    return this.disk.generation > 1;
  }

  /** Whether the replica has lost entries and not recovered them yet. */
  get isIncomplete(): boolean {
    return (
      this.disk.damage !== null || (this.state.hardState.missing ?? this.disk.hardState.missing) !== undefined
    );
  }

  take(action: string, words: string[] = []): Outcome {
    return this.run(() => {
      this.now = this.#reading;
      const isClockFault = action === 'rewind' || action === 'suspend';
      // This shows the core the time even if the action does nothing.
      if (!isClockFault) this.core.staleness(this.now);
      TimedReplica.#actions[action]?.(this, Number(words[0] ?? 0), words);
    });
  }

  protected override receive(envelope: Envelope): void {
    const { message, to } = envelope;
    const { self } = this.state;
    if (message.kind === 'JoinAnswer' && message.boot === self.boot && to.incarnation === self.incarnation)
      throw new Error('it was told that its disk had been rolled back');
    this.now = this.#reading;
    this.observe({ kind: 'received', envelope });
    this.core.receive(this.now, envelope);
  }

  protected override start(): void {
    this.#deferred = [];
    this.#undrainedSteps = 0;
    this.open();
  }

  protected override drain(): void {
    if (this.#undrainedSteps > 0) this.#undrainedSteps -= 1;
    else super.drain();
  }

  protected override perform(effect: Effect): void {
    const { kind } = effect;
    const takesTime = kind === 'apply' || kind === 'restore' || kind === 'load' || kind === 'load-snapshot';
    if (takesTime && this.#traits.isSlow) this.#deferred.push(effect);
    else super.perform(effect);
  }

  protected override send(envelope: Envelope): void {
    const { message } = envelope;
    if (message.kind !== 'JoinAnswer' || message.answer === 'boot-went-back')
      this.#cluster.network.push(envelope);
    this.observe({ kind: 'sent', envelope });
  }

  protected override get atMs(): number {
    return this.#cluster.nowMs;
  }

  protected override report(fact: Fact): void {
    this.#cluster.check(fact);
  }

  get #reading(): number {
    return this.#cluster.nowMs * this.#traits.rate + this.#offsetMs;
  }

  get #lastReading(): number {
    return this.state.now - this.state.clockOffsetMs;
  }

  #setClock(reading: number): number {
    this.#offsetMs += reading - this.#reading;
    this.now = reading;
    return reading;
  }

  #finish(fails = false): void {
    const effect = this.#deferred.shift();
    if (fails && effect?.kind === 'load') this.core.loaded(this.now, effect.loadId, null);
    else if (fails && effect?.kind === 'load-snapshot')
      this.core.snapshotLoaded(this.now, effect.loadId, null);
    else if (effect !== undefined) super.perform(effect);
  }

  /** @param writes - The number of pending writes and chunks that reach the disk without being reported. */
  #restart(writes: number, stop: () => void): void {
    for (let done = 0; done < writes; done += 1) {
      writeOldest(this.disk);
      writeChunk(this.disk);
    }
    stop();
    this.#setClock(0);
    this.start();
  }

  /** Parses pairs of words such as `add n4 remove n1`. */
  #changeOf([verb, id = '', ...rest]: string[]): MembershipChange {
    if (verb === undefined) return {};
    const member: Member = { id, incarnation: this.#cluster.replica(id).state.self.incarnation, address: id };
    const changes: Record<string, MembershipChange> = {
      add: { add: [member] },
      learn: { add: [{ ...member, role: 'learner' }] },
      replace: { replace: [{ id: this.id, by: member }] },
      update: { update: [{ id, metadata: { at: String(this.atMs) } }] },
    };
    return { ...(changes[verb] ?? { [verb]: [id] }), ...this.#changeOf(rest) };
  }
}
