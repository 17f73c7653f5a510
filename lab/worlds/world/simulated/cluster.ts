import type { CommandCodec } from '../../../../src/common/codec/command-codec.ts';
import { Removed, Retired, StateMachineFailed } from '../../../../src/common/errors.ts';
import type { StateMachine } from '../../../../src/node/base/state-machine.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Member } from '../../../../src/raft/membership/configuration.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import { StorageRefused } from '../../../../src/storage/errors.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../../src/transport/wire.ts';
import type { FeatureFault } from '../../../model/scenario/fault-traits.ts';
import { baselineOf, type LinkSettings } from '../../../model/scenario/link-settings.ts';
import type { RotPlaces, RotTarget, Scenario } from '../../../model/scenario/scenario.ts';
import type { Violation, WorldObservation } from '../../checkers/checker.ts';
import type { FaultHandle, Targets } from '../../faults/active-fault.ts';
import type { Effects } from '../../faults/effects.ts';
import type { Link, LinkDegradation, ResolvedChange } from '../../faults/world.ts';
import { usesClientProtocol } from '../../workload/external-clients.ts';
import { Cluster, type Links } from '../cluster.ts';
import type { MachineHooks, StartupFlags } from '../machine.ts';
import type { ClusterExtension, GroupOnMachines, Subject } from './cluster-extension.ts';
import type { SimulatedProcess } from './engine/process.ts';
import type { Simulation } from './engine/simulation.ts';
import { type DiskCopy, withoutFolder } from './hardware.ts';
import { DIRECTORY, rangeUs, SimulatedMachine } from './machine.ts';
import { type EnvelopeCodec, type LinkQuality, SimulatedNetwork, wireCodec } from './network/network.ts';
import type { Wiring } from './wiring.ts';
import { messageWiring } from './wiring.ts';

export interface SimulatedClusterOptions<Command, Result, Query, Answer> {
  readonly simulation: Simulation;
  readonly scenario: Scenario;
  /** Creates a new state machine for each start of a process on the machine. */
  readonly stateMachine: (
    machine: NodeId,
    process: SimulatedProcess,
  ) => StateMachine<Command, Result, Query, Answer>;
  /** The codec that converts commands to bytes and back. Default: the default codec of `RaftNode`. */
  readonly codec?: CommandCodec<Command> | undefined;
  readonly observe: (observation: WorldObservation) => void;
  /**
   * Called when the cluster detects a violation: a membership change or a replica's `close()` took too long,
   * or a replica responded incorrectly to a membership change request.
   */
  readonly found: (violation: Violation) => void;
}

type Build<Command, Result, Query, Answer> = (
  identity: { readonly id: NodeId; readonly name: NodeId; readonly refused?: (error: unknown) => void },
  hooks: MachineHooks,
) => SimulatedMachine<Command, Result, Query, Answer>;

const RESTART_AFTER_WIPE_US = 1_000_000;

/**
 * A cluster that runs in virtual time. Its disks can be copied, in order to roll a replica back or to start a
 * duplicate of it.
 */
export class SimulatedCluster<Command, Result, Query, Answer> extends Cluster<
  SimulatedMachine<Command, Result, Query, Answer>
> {
  readonly network: SimulatedNetwork;
  /** Add the extensions before the cluster starts. */
  readonly extensions: ClusterExtension<Command, Result, Query, Answer>[];
  readonly #messageWiring: Wiring;
  readonly #observe: (observation: WorldObservation) => void;
  readonly #build: Build<Command, Result, Query, Answer>;
  readonly #duplicates = new Map<NodeId, SimulatedMachine<Command, Result, Query, Answer>>();
  readonly #simulation: Simulation;
  readonly #rotted = new Set<NodeId>();
  /** Machines whose disk has ever been rolled back. */
  readonly #rolledBack = new Set<NodeId>();
  /** The data directories that an `unmount` fault has taken away. */
  readonly #unmounted = new Map<NodeId, DiskCopy>();

  constructor(options: SimulatedClusterOptions<Command, Result, Query, Answer>) {
    const { simulation, scenario, stateMachine, codec, observe, found } = options;
    const network = networkOf(simulation, scenario);
    const extensions: ClusterExtension<Command, Result, Query, Answer>[] = [];
    const nowMs = (): number => simulation.nowUs / 1000;
    const build: Build<Command, Result, Query, Answer> = (identity, hooks) =>
      new SimulatedMachine({
        simulation,
        extensions: () => extensions,
        wiring: () => this.wiring,
        addressOf: (id) => this.machine(id).address,
        cluster: scenario.cluster,
        disk: scenario.disk,
        stateMachine,
        codec,
        servesClients: usesClientProtocol(scenario.workload),
        ...identity,
        ...hooks,
      });
    super({
      scenario,
      nowMs,
      schedule: (delayMs, label, callback) => {
        simulation.schedule(delayMs * 1000, label, callback);
      },
      links: linksOf(network, extensions),
      build: (id, hooks) => build({ id, name: id, refused: (error) => this.#onRefusal(id, error) }, hooks),
      observe: (replica, observation) => observe({ atMs: nowMs(), replica, kind: 'replica', observation }),
      onMachineEvent: observe,
      found,
      failed: (error, what) => simulation.fail(error, what),
    });
    this.network = network;
    this.extensions = extensions;
    this.#messageWiring = messageWiring(network);
    this.#simulation = simulation;
    this.#observe = observe;
    this.#build = build;
  }

  get wiring(): Wiring {
    return this.extensions.find(({ wiring }) => wiring)?.wiring ?? this.#messageWiring;
  }

  get subject(): Subject | undefined {
    return this.extensions.find(({ subject }) => subject)?.subject;
  }

  leaderOf(group: string): NodeId | null {
    return this.extensions.find(({ leaderOf }) => leaderOf)?.leaderOf?.(group) ?? null;
  }

  override changeMembership(change: ResolvedChange, onOver: () => void): void {
    if (this.subject === undefined) super.changeMembership(change, onOver);
    else this.subject.changeMembership(change, onOver);
  }

  /** A subject listens on a port of its own, and its members never move. */
  override isHealthy(member: Member): boolean {
    if (this.subject === undefined) return super.isHealthy(member);
    return this.machine(member.id).healthyIncarnation === member.incarnation;
  }

  get #groups(): readonly GroupOnMachines<Command, Result, Query, Answer>[] {
    return this.extensions.flatMap(({ groups = [] }) => groups);
  }

  get #haveOthersCommitted(): boolean {
    return [...this.#groups, ...this.extensions].every((one) => one.hasCommitted?.() !== false);
  }

  override machine(id: NodeId): SimulatedMachine<Command, Result, Query, Answer> {
    return this.#duplicates.get(id) ?? super.machine(id);
  }

  /** Restarts the machine's process with its current code. A machine that is down stays down. */
  restartIfAlive(id: NodeId): void {
    if (!this.machine(id).livedSince(Number.POSITIVE_INFINITY)) return;
    this.crash(id, { power: false });
    this.restart(id);
  }

  injectFeatureFault(fault: FeatureFault, targets: Targets): FaultHandle | undefined {
    return this.extensions.flatMap((one) => one.inject?.(fault, targets) ?? [])[0];
  }

  effectsOn(link: Link): Effects {
    return this.network.effectsOn(link);
  }

  /** Does nothing until every group has committed an entry, for the same reason as with a single group. */
  override rotDisk(replica: NodeId, what: RotTarget, places: RotPlaces): boolean {
    if (!this.#haveOthersCommitted) return false;
    const isDamaged = super.rotDisk(replica, what, places);
    this.#rotted.add(replica);
    return isDamaged;
  }

  override wipe(replica: NodeId, options?: { joins: boolean }): void {
    super.wipe(replica, options);
    for (const one of this.extensions) one.onWiped?.(replica);
  }

  /**
   * Members that have neither a log nor a state rightly bootstrap a new cluster, which the checkers cannot follow. One
   * member must therefore keep a trace of the old cluster. If a majority of the voters keep their directories, one of
   * them has the first committed entry. Otherwise the states of one initial member are protected.
   */
  unmount(on: readonly NodeId[]): (() => void) | null {
    const hasCommitted = this.hasCommitted && this.#haveOthersCommitted;
    if (!hasCommitted || this.#unmounted.size > 0) return null;
    const hasMajority = 2 * this.replicas.filter((id) => !on.includes(id)).length > this.replicas.length;
    const owner = this.extensions.find(({ protectStates }) => protectStates);
    const unprotect = hasMajority ? () => {} : owner?.protectStates?.(this.bootstrapIds);
    if (!unprotect) return null;
    for (const id of on) {
      this.crash(id, { power: false });
      this.#unmounted.set(id, this.machine(id).copyDisk());
      super.wipe(id);
      this.restart(id);
    }
    return () => {
      for (const [id, disk] of this.#unmounted) {
        // The new server may be a voter by now, and the cluster would then refuse the old directory.
        if (hasMajority && this.machine(id).hasWritten) continue;
        this.rollBack(id, disk);
        this.restart(id);
      }
      this.#unmounted.clear();
      unprotect();
    };
  }

  /** Whether a member that knows of no other has refused to start with its state but without its directory. */
  #awaitsDirectory(replica: NodeId, error: unknown): boolean {
    const isMismatch = error instanceof StateMachineFailed && error.reason === 'state-mismatch';
    return isMismatch && this.bootstrapIds.length === 1 && this.#unmounted.has(replica);
  }

  #isExplained(replica: NodeId, error: unknown): boolean {
    return this.extensions.some((one) => one.explainsStop?.(replica, error));
  }

  #needsWipe(replica: NodeId, error: unknown): boolean {
    const isDamaged = error instanceof StorageRefused && error.reason === 'damaged';
    // A host must quarantine a group that has lost its durable state, and keep the others.
    if (isDamaged && /group (default|g\d+)/.test(error.lostPromises?.what ?? '')) return false;
    return isDamaged && this.#groups.length > 0 && this.#rotted.has(replica);
  }

  /**
   * Handles a replica's failure to open. A `RaftHost` (one process with several Raft groups) refuses to open
   * if bit rot has destroyed its stored identity or list of groups. In that case this method wipes the disk
   * and restarts it, as an operator would. Any other error fails the simulation.
   */
  #onRefusal(replica: NodeId, error: unknown): void {
    if (this.#isExplained(replica, error)) {
      this.restartIfAlive(replica);
      return;
    }
    if (this.#awaitsDirectory(replica, error)) {
      this.crash(replica, { power: false });
      return;
    }
    if (!this.#needsWipe(replica, error)) {
      this.#simulation.fail(error, `the start of ${replica}`);
      return;
    }
    this.wipe(replica);
    this.#simulation.schedule(RESTART_AFTER_WIPE_US, `${replica} was emptied`, () => this.restart(replica));
  }

  /**
   * Whether a replica's stop is expected, and so not a violation. In addition to the base class's cases, it
   * is expected if the replica's disk was rolled back or is so damaged that it must be wiped, if bit rot
   * destroyed the only snapshot while it was being restored, or if the replica duplicates another replica's id.
   */
  override mayStop(machine: NodeId, error: unknown): boolean {
    if (this.#isExplained(machine, error) || super.mayStop(machine, error) || this.#needsWipe(machine, error))
      return true;
    if (error instanceof StateMachineFailed)
      return error.reason === 'snapshot-lost' && this.#rotted.has(machine);
    const isDuplicate = this.#duplicates.has(machine);
    return error instanceof Retired
      ? isDuplicate || this.#rolledBack.has(machine)
      : isDuplicate && error instanceof Removed;
  }

  /** Restarts a machine with an empty Raft directory. Unlike `wipe`, it keeps the other files, such as those of a service. */
  emptyDirectory(replica: NodeId): void {
    const machine = this.machine(replica);
    this.crash(replica, { power: false });
    machine.replaceDisk(withoutFolder(machine.copyDisk(), DIRECTORY));
    this.#observe({ atMs: this.nowMs, replica, kind: 'wiped' });
    this.restart(replica);
  }

  /** Kills the process and restores its disk from an earlier copy. */
  rollBack(replica: NodeId, disk: DiskCopy): void {
    this.crash(replica, { power: false });
    this.machine(replica).replaceDisk(disk);
    this.#rolledBack.add(replica);
    this.#observe({ atMs: this.nowMs, replica, kind: 'rolled-back' });
  }

  /**
   * Starts an extra machine, with its own name and address, that runs a replica with an existing id. Its disk
   * is a copy or is empty. The cluster and its clients do not count it as one of their machines.
   */
  startDuplicate(duplicate: {
    readonly name: NodeId;
    readonly of: NodeId;
    readonly disk: DiskCopy | null;
    readonly flags: StartupFlags;
    readonly refused?: (error: unknown) => void;
  }): SimulatedMachine<Command, Result, Query, Answer> {
    const { name, of, disk, flags, refused } = duplicate;
    const identity = { id: of, name, ...(refused === undefined ? {} : { refused }) };
    const machine = this.#build(
      identity,
      this.hooksOf(name, () => flags),
    );
    this.#duplicates.set(name, machine);
    if (disk !== null) machine.replaceDisk(disk);
    machine.start();
    return machine;
  }
}

/** A link that a fault throttles can queue TCP segments for at least this long. */
const BACKLOG_MS_MIN = 5_000;

function networkOf(simulation: Simulation, { network, expect }: Scenario): SimulatedNetwork {
  const decodes = simulation.random.stream('wire').chance(DECODES_PER_MILLE);
  return new SimulatedNetwork({
    simulation,
    random: simulation.random.stream('network'),
    codec: decodes ? wireCodec : cachingCodec(),
    // The other half of the time limit is left for the recovery itself.
    backlogUsMax: Math.max(BACKLOG_MS_MIN, expect.recoveryWithinMs / 2) * 1000,
    quality: baselineQuality(network),
    baselineOf: (link) => baselineQuality(baselineOf(network, link)),
  });
}

function baselineQuality({
  latency,
  lossPerMille,
  duplicatePerMille,
  bytesPerSecond = null,
}: LinkSettings): LinkQuality {
  return { latency: rangeUs(latency), lossPerMille, duplicatePerMille, bytesPerSecond };
}

/**
 * The share of runs, per thousand, in which receivers really decode each message's bytes. The other runs save
 * time by reusing the sender's message object.
 */
const DECODES_PER_MILLE = 125;

/**
 * A message codec that avoids decoding: `encode` attaches the original message (envelope) to the bytes, and
 * `decode` returns it. This is safe because the simulated network never alters bytes and messages are
 * immutable.
 */
function cachingCodec(): EnvelopeCodec {
  return {
    encode: (envelope) => {
      const bytes: BytesWithEnvelope = encodeEnvelope(envelope);
      bytes.envelope = envelope;
      return bytes;
    },
    decode: (bytes: BytesWithEnvelope) => bytes.envelope ?? decodeEnvelope(bytes),
  };
}

/**
 * The bytes of an encoded message, with the original message (envelope) attached as a property. Keeping it in
 * a `WeakMap` would be slower, because each key adds work to every garbage collection.
 */
type BytesWithEnvelope = Uint8Array & { envelope?: Envelope };

export function linksOf(
  network: SimulatedNetwork,
  extensions: readonly Pick<ClusterExtension<never, never, never, never>, 'onCut'>[],
): Links {
  return {
    cut: (links) => {
      for (const one of extensions) one.onCut?.(links);
      return network.cut(links);
    },
    flap: (links, turn) => network.flap(links, rangeUs(turn)),
    degrade: (links, degradation) => network.override(links, qualityOf(degradation)),
    isHealthy: (link, latencyMaxMs) => network.isHealthy(link, latencyMaxMs * 1000),
  };
}

/**
 * Converts a network fault to link settings. Null fields are omitted, so the link keeps its current values
 * for them.
 */
function qualityOf(given: LinkDegradation): Partial<LinkQuality> {
  const { latency, lossPerMille, duplicatePerMille, bytesPerSecond = null } = given;
  return {
    ...(latency === null ? {} : { latency: rangeUs(latency) }),
    ...(lossPerMille === null ? {} : { lossPerMille }),
    ...(duplicatePerMille === null ? {} : { duplicatePerMille }),
    ...(bytesPerSecond === null ? {} : { bytesPerSecond }),
  };
}
