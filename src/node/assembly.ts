import type { CommandCodec } from '../common/codec/command-codec.ts';
import { logCodec, userCodec } from '../common/codec/command-codec.ts';
import { copyPlain } from '../common/plain-copy.ts';
import { WeightLimit } from '../common/requests/weight-limit.ts';
import type { Clock } from '../platform/clock.ts';
import { isPromiseLike } from '../platform/promise-like.ts';
import { Slices } from '../platform/slices.ts';
import { heapOf } from '../platform/system/node-heap.ts';
import { nodeRandom } from '../platform/system/node-random.ts';
import { selfIsSoleVoter } from '../raft/membership/membership.ts';
import type { RaftOptions } from '../raft/options.ts';
import { Applier } from './apply/applier.ts';
import { Standstill } from './apply/standstill.ts';
import type { Emit } from './base/events.ts';
import { Instruments } from './base/instruments.ts';
import { PendingRequests } from './base/pending-requests.ts';
import { Change } from './base/service.ts';
import { hooks, type StateMachine } from './base/state-machine.ts';
import { Consistency } from './consistency/consistency.ts';
import { DiskSpace } from './disk/disk-space.ts';
import { SubscriptionHub } from './events/subscription-hub.ts';
import { customPlatformOf, hostingOf } from './hosting.ts';
import { LeaderTasks } from './leadership/leader-tasks.ts';
import { LeadershipRequests } from './leadership/leadership-requests.ts';
import { LoneVoter } from './membership/lone-voter.ts';
import { MembershipRequests } from './membership/membership-requests.ts';
import { OwnAddress } from './membership/own-address.ts';
import { ReplicaMemory } from './memory/replica-memory.ts';
import { COMMAND_BYTES_MAX, type RaftNodeOptions } from './options.ts';
import { PersistentState } from './persistence/persistent-state.ts';
import { ProposalQueue } from './proposals/proposal-queue.ts';
import { ReadQueue } from './reads/read-queue.ts';
import { refusingWatches, type WatchHooks } from './reads/watch-hooks.ts';
import { bindClockToAsyncContext } from './runtime/context-bound-clock.ts';
import { Lifecycle } from './runtime/lifecycle.ts';
import { observedStateMachine } from './runtime/observed-state-machine.ts';
import { ObservedStorage } from './runtime/observed-storage.ts';
import { type NodePlugin, type PluginNode, pluginOf } from './runtime/plugin.ts';
import { Replica, type ReplicaSettings } from './runtime/replica.ts';
import { NodeSessions } from './sessions/node-sessions.ts';
import { BlockingWatch } from './snapshots/blocking-watch.ts';
import { scalingSnapshotPolicy } from './snapshots/scaling-policy.ts';
import { withSnapshotHead } from './snapshots/snapshot-head.ts';
import { snapshotPolicy } from './snapshots/snapshot-policy.ts';
import { inSlices } from './snapshots/snapshot-source.ts';
import { SnapshotTaker } from './snapshots/snapshot-taker.ts';
import { TimedState } from './time/timed-state.ts';
import { AppliedVersions } from './versions/applied-versions.ts';

/** The default request timeout, in milliseconds. */
export const REQUEST_TIMEOUT_MS = 10_000;
/** The default limit on pending proposals. The same limit applies separately to pending reads. */
const PENDING_REQUESTS_MAX = 65_536;

/**
 * The components of a `RaftNode`, wired together but not started. Components keep a reference to this object
 * and call each other directly. A constructor may read only the fields that are assigned before it runs.
 */
export class NodeParts<Command, Result, Query, Answer> {
  readonly emit: Emit;
  readonly clock: Clock;
  readonly settings: ReplicaSettings;
  readonly instruments: Instruments;
  readonly storage: ObservedStorage;
  readonly disk = new DiskSpace(this);
  readonly pending = new PendingRequests();
  readonly replica: Replica;
  readonly lifecycle: Lifecycle;
  readonly membership: MembershipRequests;
  readonly leadership: LeadershipRequests;
  readonly queue: ProposalQueue<Command, Result>;
  readonly sessions: NodeSessions<Command, Result>;
  readonly versions: AppliedVersions;
  readonly timed: TimedState;
  readonly applier: Applier<Command, Result>;
  readonly codec: CommandCodec<Command>;
  readonly plugin: NodePlugin | undefined;
  readonly memory: ReplicaMemory | null;
  readonly weights: WeightLimit;
  /** The same, but null with a custom codec, whose commands cannot be weighed. */
  readonly commandWeights: WeightLimit | null;
  readonly taker: SnapshotTaker;
  readonly reads: ReadQueue<Query, Answer>;
  readonly consistency: Consistency;
  readonly subscriptions: SubscriptionHub;
  readonly standstill: Standstill = new Standstill(this, () => this.subscriptions.update());
  readonly watches: WatchHooks;
  readonly leaderTasks: LeaderTasks;
  readonly lone: LoneVoter;
  /** Returns a result or an answer as a local caller gets it. */
  readonly forCaller: typeof copyPlain;
  readonly #blocking: BlockingWatch;

  constructor(options: RaftNodeOptions<Command, Result, Query, Answer>, raft: RaftOptions, emit: Emit) {
    const { id, group = 'default', transport, stateMachine, observer = null } = options;
    const { platform } = options;
    const hosting = hostingOf(options);
    const clock = bindClockToAsyncContext(platform?.clock);
    const codec =
      options.codec === undefined
        ? logCodec<Command>(() => this.queue.dropped)
        : userCodec('codec', options.codec);
    const limits = {
      timeoutMs: options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS,
      pendingMax: options.pendingRequestsMax ?? PENDING_REQUESTS_MAX,
      commandBytesMax: options.commandBytesMax ?? COMMAND_BYTES_MAX,
      queuedBytesMax: raft.uncommittedBytesMax,
      batchBytesMax: raft.messageBytesMax,
      forward: options.forwardProposals,
    };
    const entry = { id, bootstrap: options.bootstrap?.members ?? null, join: options.join?.seeds ?? null };
    this.emit = emit;
    this.clock = clock;
    this.codec = codec;
    const plugin = pluginOf(stateMachine[hooks]);
    const heap = heapOf(customPlatformOf(options));
    this.plugin = plugin;
    // A service has a check of its own, which also covers members that ran standalone for long.
    this.lone = new LoneVoter(hosting?.isOwned === true ? [] : (entry.bootstrap ?? entry.join ?? []));
    this.forCaller = plugin?.sharesNoState?.(stateMachine) ? (value) => value : copyPlain;
    this.pending.forCaller = this.forCaller;
    this.weights = new WeightLimit(heap, options.requestWeightMax);
    this.commandWeights = options.codec === undefined ? this.weights : null;
    this.instruments = new Instruments({ id, group }, clock);
    this.storage = new ObservedStorage(options.storage, this.instruments);
    this.settings = {
      ...entry,
      group,
      raft,
      ownAddress: new OwnAddress({ ...entry, address: options.address ?? null, transport }),
      metadata: options.metadata ?? {},
      storage: this.storage,
      transport,
      clock,
      random: platform?.random ?? nodeRandom(),
      releasedBy: new Map(),
      observer,
      isHosted: hosting !== undefined,
      forwardsProposals: options.forwardProposals === true,
      backlog: hosting?.backlog ?? null,
      storageStallMs: options.storageStallMs ?? 2 * raft.electionTimeoutMaxMs,
      applyStallMs: options.applyStallMs ?? 10 * raft.electionTimeoutMaxMs,
      versionActivation: options.versionActivation ?? 'explicit',
      onSpace: (space) => this.disk.update(space),
    };
    this.replica = new Replica(this);
    this.lifecycle = new Lifecycle(this);
    this.membership = new MembershipRequests(
      clock,
      this.replica.withCore,
      (server, change) => this.replica.running?.admission.obstacleTo(server, change) ?? null,
    );
    this.leadership = new LeadershipRequests(clock, this.replica);
    this.queue = new ProposalQueue(this, limits, codec);
    this.versions = new AppliedVersions(stateMachine[hooks], plugin);
    this.timed = new TimedState(stateMachine[hooks], this.versions, plugin?.timers);
    this.sessions = new NodeSessions(this, options, codec);
    const memory = plugin?.memory?.(heap);
    this.memory = memory === undefined ? null : new ReplicaMemory(memory, heap);
    this.weights.valuesIn = (command) => memory?.valuesIn?.(codec.decode(command)) ?? [];
    const observed = observedStateMachine(stateMachine, this.instruments);
    this.applier = new Applier(
      observed,
      codec,
      this.pending,
      this.sessions.applied,
      clock,
      (applied, result, isRefused) => {
        this.instruments.applied(applied.index);
        observer?.({ kind: 'applied', entry: applied, result: result ?? null });
        if (applied.kind === 'session') this.replica.running?.services.notify(Change.records);
        this.consistency.monitor.onApplied(applied, isRefused);
        // A snapshot that the next line begins holds no old rows, and must not keep the migration slot.
        this.versions.slot?.leave();
        this.taker.onApplied(applied);
        this.reads.answerReady();
      },
      this.versions,
      this.timed,
    );
    this.applier.splitter = plugin;
    const persistence = stateMachine[hooks]?.persistence;
    if (persistence !== undefined) {
      this.applier.persistent = new PersistentState(persistence, this.applier.library, clock, (applied) =>
        this.taker.isWantedAfter(applied),
      );
    }
    this.#blocking = new BlockingWatch(clock, {
      // A sole voter cannot be replaced.
      limitMs: () => {
        const state = this.replica.lastState;
        return state !== null && selfIsSoleVoter(state)
          ? Number.POSITIVE_INFINITY
          : raft.electionTimeoutMinMs / 2;
      },
      blocked: (forMs) => emit('snapshot-blocked', { forMs }),
    });
    const canGrowLarge = persistence !== undefined || plugin?.snapshots?.growsLarge === true;
    this.taker = new SnapshotTaker(
      stateMachine.snapshot === undefined ? null : () => this.#snapshotToStore(stateMachine),
      options.snapshots ?? (canGrowLarge ? scalingSnapshotPolicy() : snapshotPolicy()),
      // A state machine that lacks the active version could not restore a snapshot of it.
      () => ({
        index: this.applier.appliedIndex,
        midCommand: this.applier.midCommand || !this.versions.isSupported,
      }),
      (index, error) => emit('snapshot-failed', { index, origin: 'taken', error }),
      () => this.versions.migrations?.view().snapshotIndex ?? plugin?.snapshots?.requiredIndex?.() ?? 0,
    );
    this.taker.guard = plugin?.snapshots;
    this.reads = new ReadQueue(this, limits, stateMachine);
    this.consistency = new Consistency(this, options);
    this.subscriptions = new SubscriptionHub(this, options.subscriptionsMax);
    this.leaderTasks = new LeaderTasks(this);
    this.versions.migrations?.attach((error) => this.lifecycle.stop(error));
    plugin?.attach?.(this as PluginNode);
    this.watches = plugin?.watches ?? refusingWatches(clock);
  }

  /** Explains why this replica serves no call, or is null if it does. */
  get whyUnserved(): string | null {
    return this.consistency.isolation ?? this.lone.refusal;
  }

  #snapshotToStore(stateMachine: StateMachine<Command, Result, Query, Answer>): AsyncIterable<Uint8Array> {
    this.consistency.onSnapshotBegun();
    const chunks = this.snapshotOf(stateMachine);
    const whole = this.plugin?.snapshots?.whileFitting?.(chunks) ?? chunks;
    return this.applier.persistent?.syncAfter(whole, (error) => this.lifecycle.stop(error)) ?? whole;
  }

  /** Starts a snapshot of the session table and the state machine. */
  snapshotOf(stateMachine: StateMachine<Command, Result, Query, Answer>): AsyncIterable<Uint8Array> {
    const chunks = this.#blocking.watch(() => stateMachine.snapshot?.());
    // The types do not allow the user's `snapshot()` to return a promise, but untyped code may do so anyway.
    // An async `snapshot()` can read the state at any time before it settles, so applying is paused until
    // then.
    if (isPromiseLike(chunks)) this.applier.pauseUntil(chunks);
    const slices = Slices.inBackground(this.clock);
    const head = slices.complete(this.applier.library.freeze());
    if (isPromiseLike(head)) this.applier.pauseUntil(head);
    return inSlices(withSnapshotHead(head, chunks), slices);
  }
}
