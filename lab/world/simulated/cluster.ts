import type { Logger } from 'pino';
import type { CommandCodec } from '../../../src/common/codec/command-codec.ts';
import { Removed, Retired, StateMachineFailed } from '../../../src/common/errors.ts';
import type { StateMachine } from '../../../src/node/base/state-machine.ts';
import type { GroupId, NodeId } from '../../../src/raft/identity.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { StorageRefused } from '../../../src/storage/errors.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../src/transport/wire.ts';
import type { Violation, WorldObservation } from '../../checkers/checker.ts';
import type { Targets } from '../../faults/active-fault.ts';
import type { LinkDegradation, OperatorStep } from '../../faults/world.ts';
import { SimulatedFailover } from '../../features/failover/simulated-failover.ts';
import type { StateDisks } from '../../features/persistence/state-disk.ts';
import { TcpNetwork } from '../../features/tcp/tcp-network.ts';
import { idsUpTo } from '../../scenario/checks/membership-checks.ts';
import { hasDrills } from '../../scenario/fault-traits.ts';
import type { Drill, GroupAction, RotPlaces, RotTarget, Scenario } from '../../scenario/scenario.ts';
import { usesClientProtocol } from '../../workload/external-clients.ts';
import { Cluster, type Links } from '../cluster.ts';
import type { MachineHooks, StartupFlags } from '../machine.ts';
import type { SimulatedProcess } from './engine/process.ts';
import type { Simulation } from './engine/simulation.ts';
import { type DiskCopy, type GroupOnMachines, rangeUs, SimulatedMachine } from './machine.ts';
import { type EnvelopeCodec, type LinkQuality, SimulatedNetwork, wireCodec } from './network/network.ts';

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
  /** Additional Raft groups on the same machines. Default: none. */
  readonly groups?: readonly GroupOfCluster<Command, Result, Query, Answer>[];
  /** The disks of the persistent state machines. Default: none. */
  readonly stateDisks?: StateDisks | null;
  readonly logger?: Logger | undefined;
  readonly observe: (observation: WorldObservation) => void;
  /** Called when a recovery drill takes its data. Default: drills are skipped. */
  readonly beginDrill?: (drill: Drill, on: readonly NodeId[]) => void;
  /** Carries out `upgrade` and `consistency` steps. Default: they are skipped. */
  readonly operate?: (step: OperatorStep, targets: Targets) => void;
  /** Whether the replica stopped, or failed to open, because it was given code that is too old. */
  readonly isTooOld?: (machine: NodeId, error: unknown) => boolean;
  /**
   * Called when the cluster detects a violation: a membership change or a replica's `close()` took too long,
   * or a replica responded incorrectly to a membership change request.
   */
  readonly found: (violation: Violation) => void;
}

/** An additional Raft group, with the faults that affect all its replicas. */
interface GroupOfCluster<Command, Result, Query, Answer>
  extends GroupOnMachines<Command, Result, Query, Answer> {
  readonly hasCommitted: () => boolean;
  readonly disrupt: (action: GroupAction, on: readonly NodeId[]) => () => void;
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
  /** Undefined unless the scenario selects the production TCP transport. */
  readonly tcp: TcpNetwork | undefined;
  readonly beginDrill: (drill: Drill, on: readonly NodeId[]) => void;
  readonly operate: (step: OperatorStep, targets: Targets) => void;
  readonly #isTooOld: (machine: NodeId, error: unknown) => boolean;
  readonly #observe: (observation: WorldObservation) => void;
  readonly #build: Build<Command, Result, Query, Answer>;
  readonly #duplicates = new Map<NodeId, SimulatedMachine<Command, Result, Query, Answer>>();
  readonly #simulation: Simulation;
  readonly #groups: readonly GroupOfCluster<Command, Result, Query, Answer>[];
  readonly #rotted = new Set<NodeId>();
  /** Machines whose disk has ever been rolled back. */
  readonly #rolledBack = new Set<NodeId>();
  /** The data directories that an `unmount` fault has taken away. */
  readonly #unmounted = new Map<NodeId, DiskCopy>();
  readonly #stateDisks: StateDisks | null;
  readonly #initialMembers: readonly NodeId[];

  constructor(options: SimulatedClusterOptions<Command, Result, Query, Answer>) {
    const { simulation, scenario, stateMachine, codec, groups, observe, found } = options;
    const network = networkOf(simulation, scenario);
    const tcp = scenario.network.tcp && new TcpNetwork(network, scenario.network.tcp, found);
    const failover =
      scenario.cluster.failover &&
      new SimulatedFailover(network, scenario.cluster.failover, scenario.network);
    const nowMs = (): number => simulation.nowUs / 1000;
    const build: Build<Command, Result, Query, Answer> = (identity, hooks) =>
      new SimulatedMachine({
        simulation,
        network,
        tcp,
        failover,
        cluster: scenario.cluster,
        disk: scenario.disk,
        stateMachine,
        codec,
        groups,
        logger: options.logger,
        servesClients: tcp !== undefined || usesClientProtocol(scenario.workload) || hasDrills(scenario),
        servesAdmin: scenario.workload.calls?.admin,
        ...identity,
        ...hooks,
      });
    super({
      scenario,
      nowMs,
      schedule: (delayMs, label, callback) => {
        simulation.schedule(delayMs * 1000, label, callback);
      },
      links: linksOf(network, failover),
      build: (id, hooks) => build({ id, name: id, refused: (error) => this.#onRefusal(id, error) }, hooks),
      observe: (replica, observation) => observe({ atMs: nowMs(), replica, kind: 'replica', observation }),
      onMachineEvent: observe,
      found,
      failed: (error, what) => simulation.fail(error, what),
    });
    this.network = network;
    this.tcp = tcp;
    this.beginDrill = options.beginDrill ?? (() => {});
    this.operate = options.operate ?? (() => {});
    this.#isTooOld = options.isTooOld ?? (() => false);
    this.#simulation = simulation;
    this.#groups = groups ?? [];
    this.#stateDisks = options.stateDisks ?? null;
    this.#initialMembers = idsUpTo(scenario.cluster.replicas);
    this.#observe = observe;
    this.#build = build;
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

  disruptGroup(group: GroupId, action: GroupAction, on: readonly NodeId[]): () => void {
    const found = this.#groups.find(({ name }) => name === group);
    if (found === undefined) throw new RangeError(`there is no group ${group}`);
    return found.disrupt(action, on);
  }

  /** Does nothing until every group has committed an entry, for the same reason as with a single group. */
  override rotDisk(replica: NodeId, what: RotTarget, places: RotPlaces): void {
    if (!this.#groups.every((group) => group.hasCommitted())) return;
    super.rotDisk(replica, what, places);
    this.#rotted.add(replica);
  }

  override wipe(replica: NodeId, options?: { joins: boolean }): void {
    super.wipe(replica, options);
    this.#stateDisks?.onWiped(replica);
  }

  /**
   * Members that have neither a log nor a state rightly bootstrap a new cluster, which the checkers cannot follow. One
   * member must therefore keep a trace of the old cluster. If a majority of the voters keep their directories, one of
   * them has the first committed entry. Otherwise the states of one initial member are protected.
   */
  unmount(on: readonly NodeId[]): (() => void) | null {
    const hasCommitted = this.hasCommitted && this.#groups.every((group) => group.hasCommitted());
    if (!hasCommitted || this.#unmounted.size > 0) return null;
    const hasMajority = 2 * this.replicas.filter((id) => !on.includes(id)).length > this.replicas.length;
    const unprotect = hasMajority ? () => {} : this.#stateDisks?.protectOneOf(this.#initialMembers);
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
    return isMismatch && this.#initialMembers.length === 1 && this.#unmounted.has(replica);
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
    if (this.#isTooOld(replica, error)) {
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
    if (this.#isTooOld(machine, error) || super.mayStop(machine, error) || this.#needsWipe(machine, error))
      return true;
    if (error instanceof StateMachineFailed)
      return error.reason === 'snapshot-lost' && this.#rotted.has(machine);
    const isDuplicate = this.#duplicates.has(machine);
    return error instanceof Retired
      ? isDuplicate || this.#rolledBack.has(machine)
      : isDuplicate && error instanceof Removed;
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

function networkOf(simulation: Simulation, { network }: Scenario): SimulatedNetwork {
  const decodes = simulation.random.stream('wire').chance(DECODES_PER_MILLE);
  return new SimulatedNetwork({
    simulation,
    random: simulation.random.stream('network'),
    codec: decodes ? wireCodec : cachingCodec(),
    quality: {
      latency: rangeUs(network.latency),
      lossPerMille: network.lossPerMille,
      duplicatePerMille: network.duplicatePerMille,
      bytesPerSecond: network.bytesPerSecond ?? null,
    },
  });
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

function linksOf(network: SimulatedNetwork, failover: SimulatedFailover | undefined): Links {
  return {
    cut: (links) => {
      failover?.onCut(links);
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
