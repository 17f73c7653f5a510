import { Removed, Retired } from '../../../src/node/errors.ts';
import type { CommandCodec, StateMachine } from '../../../src/node/state-machine.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import { StorageRefused } from '../../../src/storage/errors.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../src/transport/wire.ts';
import type { Violation, WorldObservation } from '../../checkers/checker.ts';
import type { RottenFiles, Scenario } from '../../scenario/scenario.ts';
import { hasOutside } from '../../workload/outside.ts';
import { Cluster, type Links } from '../cluster.ts';
import type { EntryFlags, MachineHooks } from '../machine.ts';
import type { LinkTrouble } from '../world.ts';
import { type DiskCopy, type GroupOnMachines, rangeUs, SimulatedMachine } from './machine.ts';
import { type EnvelopeCodec, type LinkQuality, SimulatedNetwork } from './network.ts';
import type { Simulation } from './simulation.ts';

export interface SimulatedClusterOptions<Command, Result, Query, Answer> {
  readonly simulation: Simulation;
  readonly scenario: Scenario;
  /** A fresh one for each start of a process on this machine. */
  readonly stateMachine: (machine: NodeId) => StateMachine<Command, Result, Query, Answer>;
  /** Default: the node's own. */
  readonly codec?: CommandCodec<Command> | undefined;
  /** Further groups on the same machines. Default: none. */
  readonly groups?: readonly GroupOnMachines<Command, Result, Query, Answer>[];
  readonly observe: (observation: WorldObservation) => void;
  /** A change of the membership that did not come about in time, or a false answer to who asked for it. */
  readonly found: (violation: Violation) => void;
}

type Build<Command, Result, Query, Answer> = (
  place: { readonly id: NodeId; readonly name: NodeId; readonly refused?: (error: unknown) => void },
  hooks: MachineHooks,
) => SimulatedMachine<Command, Result, Query, Answer>;

const EMPTIED_WITHIN_US = 1_000_000;

/** A cluster in virtual time. Its disks can be copied, so that a replica meets what it was, or a stray double of itself. */
export class SimulatedCluster<Command, Result, Query, Answer> extends Cluster<
  SimulatedMachine<Command, Result, Query, Answer>
> {
  readonly network: SimulatedNetwork;
  readonly #observe: (observation: WorldObservation) => void;
  readonly #build: Build<Command, Result, Query, Answer>;
  readonly #doubles = new Map<NodeId, SimulatedMachine<Command, Result, Query, Answer>>();
  readonly #simulation: Simulation;
  readonly #isHost: boolean;
  readonly #rotted = new Set<NodeId>();
  /** Those whose disk was ever set back. */
  readonly #setBack = new Set<NodeId>();

  constructor(options: SimulatedClusterOptions<Command, Result, Query, Answer>) {
    const { simulation, scenario, stateMachine, codec, groups, observe, found } = options;
    const network = networkOf(simulation, scenario);
    const nowMs = (): number => simulation.nowUs / 1000;
    const build: Build<Command, Result, Query, Answer> = (place, hooks) =>
      new SimulatedMachine({
        simulation,
        network,
        cluster: scenario.cluster,
        disk: scenario.disk,
        stateMachine,
        codec,
        groups,
        servesClients: hasOutside(scenario.workload),
        ...place,
        ...hooks,
      });
    super({
      scenario,
      nowMs,
      schedule: (delayMs, label, callback) => {
        simulation.schedule(delayMs * 1000, label, callback);
      },
      links: linksOf(network),
      build: (id, hooks) => build({ id, name: id, refused: (error) => this.#onRefusal(id, error) }, hooks),
      observe: (replica, observation) => observe({ atMs: nowMs(), replica, kind: 'replica', observation }),
      befalls: observe,
      found,
      failed: (error, what) => simulation.fail(error, what),
    });
    this.network = network;
    this.#simulation = simulation;
    this.#isHost = groups !== undefined && groups.length > 0;
    this.#observe = observe;
    this.#build = build;
  }

  override machine(id: NodeId): SimulatedMachine<Command, Result, Query, Answer> {
    return this.#doubles.get(id) ?? super.machine(id);
  }

  override rotDisk(replica: NodeId, what: RottenFiles, places: number | 'all'): void {
    super.rotDisk(replica, what, places);
    this.#rotted.add(replica);
  }

  #isLost(replica: NodeId, error: unknown): boolean {
    const isDamaged = error instanceof StorageRefused && error.reason === 'damaged';
    return isDamaged && this.#isHost && this.#rotted.has(replica);
  }

  /** A host that does not know any more who it is, or which groups it has, says that its disk has to be emptied. Its operator does so. */
  #onRefusal(replica: NodeId, error: unknown): void {
    if (!this.#isLost(replica, error)) {
      this.#simulation.fail(error, `the start of ${replica}`);
      return;
    }
    this.wipe(replica);
    this.#simulation.schedule(EMPTIED_WITHIN_US, `${replica} was emptied`, () => this.restart(replica));
  }

  /** Also one whose disk was set back, or that is a mere double. */
  override mayStop(machine: NodeId, error: unknown): boolean {
    if (super.mayStop(machine, error) || this.#isLost(machine, error)) return true;
    const isDouble = this.#doubles.has(machine);
    return error instanceof Retired
      ? isDouble || this.#setBack.has(machine)
      : isDouble && error instanceof Removed;
  }

  /** Kills the process and sets its disk back to what it held when it was copied. */
  rollBack(replica: NodeId, disk: DiskCopy): void {
    this.crash(replica, { power: false });
    this.machine(replica).replaceDisk(disk);
    this.#setBack.add(replica);
    this.#observe({ atMs: this.nowMs, replica, kind: 'rolled-back' });
  }

  /**
   * Starts another machine, under its own name and address, that runs a replica of the given id, with a copy
   * of a disk or an empty one. The cluster does not count on it, and nor do its clients.
   */
  startDouble(double: {
    readonly name: NodeId;
    readonly of: NodeId;
    readonly disk: DiskCopy | null;
    readonly flags: EntryFlags;
    readonly refused?: (error: unknown) => void;
  }): SimulatedMachine<Command, Result, Query, Answer> {
    const { name, of, disk, flags, refused } = double;
    const place = { id: of, name, ...(refused === undefined ? {} : { refused }) };
    const machine = this.#build(
      place,
      this.hooksOf(name, () => flags),
    );
    this.#doubles.set(name, machine);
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
    codec: decodes ? { encode: encodeEnvelope, decode: decodeEnvelope } : codecThatRemembers(),
    quality: {
      latency: rangeUs(network.latency),
      lossPerMille: network.lossPerMille,
      duplicatePerMille: network.duplicatePerMille,
      bytesPerSecond: network.bytesPerSecond ?? null,
    },
  });
}

/** In so many runs messages are made of the bytes that arrive. */
const DECODES_PER_MILLE = 125;

/** No byte changes on its way, and nobody changes a message: so whoever gets the bytes may as well get what they were made of. */
function codecThatRemembers(): EnvelopeCodec {
  return {
    encode: (envelope) => {
      const bytes: Remembering = encodeEnvelope(envelope);
      bytes.envelope = envelope;
      return bytes;
    },
    decode: (bytes: Remembering) => bytes.envelope ?? decodeEnvelope(bytes),
  };
}

/** Not by a `WeakMap`: each of its keys is work for every collection of garbage. */
type Remembering = Uint8Array & { envelope?: Envelope };

function linksOf(network: SimulatedNetwork): Links {
  return {
    cut: (links) => network.cut(links),
    flap: (links, turn) => network.flap(links, rangeUs(turn)),
    trouble: (links, trouble) => network.override(links, qualityOf(trouble)),
    isSound: (link, latencyMaxMs) => network.isSound(link, latencyMaxMs * 1000),
  };
}

/** What is null stays as it was. */
function qualityOf(given: LinkTrouble): Partial<LinkQuality> {
  const { latency, lossPerMille, duplicatePerMille, bytesPerSecond = null } = given;
  return {
    ...(latency === null ? {} : { latency: rangeUs(latency) }),
    ...(lossPerMille === null ? {} : { lossPerMille }),
    ...(duplicatePerMille === null ? {} : { duplicatePerMille }),
    ...(bytesPerSecond === null ? {} : { bytesPerSecond }),
  };
}
