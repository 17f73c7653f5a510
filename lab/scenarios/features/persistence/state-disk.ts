import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { Index } from '../../../../src/raft/log/entry.ts';
import type { PersistenceSpec } from '../../../model/scenario/feature-specs.ts';
import { healAll } from '../../../worlds/faults/active-fault.ts';
import type { KvStateMachine } from '../../../worlds/workload/kv.ts';
import { levelError, SimulatedDatabase } from '../../../worlds/world/simulated/database/database.ts';
import { NAME, SimulatedDevice, SYNC } from '../../../worlds/world/simulated/disk/device.ts';
import type { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { Simulation } from '../../../worlds/world/simulated/engine/simulation.ts';
import { VersionedKv } from '../upgrades/versioned-kv.ts';
import type { StateCopies } from './last-copy.ts';
import { LevelKv } from './level-kv.ts';
import type { StoredIndexes } from './persistent-state.ts';
import { TwoLogContent } from './two-log-content.ts';

const FAST = { fromUs: 5, toUs: 50 };
const DIRECTORY = '/state';

/** The disks for the persistent state machines of all groups and machines. */
export class StateDisks {
  readonly #simulation: Simulation;
  readonly #spec: PersistenceSpec;
  readonly #random: SimulatedRandom;
  readonly #disks = new Map<NodeId, Map<GroupId, StateDisk>>();

  constructor(simulation: Simulation, spec: PersistenceSpec) {
    this.#simulation = simulation;
    this.#spec = spec;
    this.#random = simulation.random.stream('protected states');
  }

  of(machine: NodeId, group: GroupId): StateDisk {
    const disks = this.#disks.get(machine) ?? new Map<GroupId, StateDisk>();
    const disk =
      disks.get(group) ?? new StateDisk(this.#simulation, `state of ${group} on ${machine}`, this.#spec);
    this.#disks.set(machine, disks.set(group, disk));
    return disk;
  }

  onWiped(machine: NodeId): void {
    for (const disk of this.#disks.get(machine)?.values() ?? []) disk.onWiped();
  }

  /**
   * Chooses one of these machines that has a state in every group, and keeps faults from deleting its states until the
   * returned function is called. They can still be damaged. Returns null if there is no such machine.
   */
  protectOneOf(machines: readonly NodeId[]): (() => void) | null {
    const candidates = machines
      .map((machine) => [...(this.#disks.get(machine)?.values() ?? [])])
      .filter((disks) => disks.length > 0 && disks.every((disk) => disk.hasOpenState));
    const chosen = candidates[this.#random.integer(0, Math.max(1, candidates.length))];
    return chosen === undefined ? null : healAll(chosen.map((disk) => disk.protect()));
  }
}

/**
 * The disk that holds the state of one group's replica on one machine. It outlives the machine's processes, and is
 * separate from the Raft directory, so it stays in place when that is removed, restored or recovered.
 */
export class StateDisk implements StoredIndexes, StateCopies {
  index: Index = 0;
  quarantinedIndex: Index = 0;
  /** Whether the operator has replaced the cluster to which the state belongs. */
  isOfFormerCluster = false;
  /** Called when Kontiki has replaced the state of entry `index` with an earlier one, or with none. */
  onReplaced: (index: Index) => void = () => {};
  readonly #spec: PersistenceSpec;
  readonly #random: SimulatedRandom;
  readonly #device: SimulatedDevice;
  #content: TwoLogContent;
  /** The model of the latest state machine. It holds a planted corruption, which lasts as long as the database. */
  #model: KvStateMachine | null = null;
  #isLocked = false;
  #isProtected = false;
  #process: SimulatedProcess | null = null;
  /** The index of the state after each commit, with the number of batches that were written until then. */
  #commits: { readonly index: Index; readonly written: number }[] = [];

  constructor(simulation: Simulation, name: string, spec: PersistenceSpec) {
    const random = simulation.random.stream(name);
    const sync = { fromUs: spec.syncLatency.fromMs * 1000, toUs: spec.syncLatency.toMs * 1000 };
    this.#spec = spec;
    this.#random = random.stream('faults');
    this.#device = new SimulatedDevice({
      simulation,
      name,
      random,
      latency: { read: FAST, write: FAST, sync },
    });
    this.#content = new TwoLogContent(this.#random);
  }

  get hasOpenState(): boolean {
    return this.#isLocked && this.#commits.length > 0 && this.index > 0;
  }

  get durableIndex(): Index {
    const { durable } = this.#content;
    return this.#commits.findLast(({ written }) => written <= durable)?.index ?? 0;
  }

  /** Returns a state machine for a replica that is starting in this process. */
  newStateMachine(model: KvStateMachine, process: SimulatedProcess): LevelKv & { failNextCommand(): void } {
    if (this.#process !== process) process.onKill((power) => this.#onKill(process, power));
    this.#process = process;
    if (model instanceof VersionedKv && this.#model instanceof VersionedKv)
      model.corruption = this.#model.corruption;
    this.#model = model;
    const stateMachine = new LevelKv(model, {
      level: this.#newHandle(process),
      destroy: () =>
        this.#device.submit(process, {
          kinds: NAME,
          label: `${process.name} deletes its state`,
          apply: () => {
            const before = this.index;
            this.#erase();
            this.onReplaced(before);
          },
        }),
      keep: () =>
        this.#device.submit(process, {
          kinds: NAME,
          label: `${process.name} quarantines its state`,
          apply: () => {
            this.quarantinedIndex = Math.max(this.quarantinedIndex, this.index);
            return `${DIRECTORY}-quarantined`;
          },
        }),
      onStored: (index) => {
        // The first call after an opening reports what the faults have left.
        const before = this.#commits.at(-1)?.index ?? 0;
        this.index = index;
        this.#commits.push({ index, written: this.#content.written });
        if (index < before) this.onReplaced(before);
      },
    });
    const failNextCommand = (): void => {
      stateMachine.beforeNextRead = () => this.#device.failNext('read', 1);
    };
    return Object.assign(stateMachine, { failNextCommand });
  }

  /**
   * Called when the machine's Raft directory is wiped. The operator moves the state of a former cluster away, because
   * the replica would wait for that cluster (docs/reference/persistence.md).
   */
  onWiped(): void {
    if (!this.#random.chance(this.#spec.survivesWipePerMille) || this.isOfFormerCluster) this.delete();
  }

  /** Deletes the closed database and the quarantined ones from outside. */
  delete(): void {
    this.#erase();
    this.#model = null;
    this.quarantinedIndex = 0;
  }

  /** Makes the state durable, and keeps `lost` from deleting it until the returned function is called. */
  protect(): () => void {
    this.#content.flush();
    this.#isProtected = true;
    return () => {
      this.#isProtected = false;
    };
  }

  #newHandle(process: SimulatedProcess): SimulatedDatabase {
    const database = new SimulatedDatabase({
      directory: DIRECTORY,
      name: process.name,
      submit: (operation) => this.#device.submit(process, operation),
      fits: () => true,
      recordBytes: (bytes) => this.#device.simulation.recordBytes(bytes),
      claim: () => {
        if (this.#isLocked)
          throw levelError('LEVEL_LOCKED', `IO error: lock ${DIRECTORY}/LOCK: already held`);
        if (!this.#content.opens)
          throw levelError('LEVEL_CORRUPTION', `Corruption: ${DIRECTORY}: missing files`);
        this.#isLocked = true;
        this.#commits = [];
        return this.#content;
      },
      release: () => {
        this.#isLocked = false;
      },
    });
    const compactRange = (): Promise<void> => database.submit('flush', SYNC, () => this.#content.flush());
    return Object.assign(database, { compactRange });
  }

  #onKill(process: SimulatedProcess, power: boolean): void {
    this.#device.abandon(process);
    this.#isLocked = false;
    if (power) this.#content.losePower(this.#random);
    if (this.#random.chance(this.#spec.lostPerMille) && !this.#isProtected) this.delete();
    else if (this.#random.chance(this.#spec.damagedPerMille)) {
      this.#content.rot(this.#random);
      // A damaged database blocks a bootstrap. The operator moves it away if it has never held a state.
      if (this.index === 0) this.#erase();
    }
  }

  #erase(): void {
    this.#content = new TwoLogContent(this.#random);
    this.#commits = [];
    this.index = 0;
    this.isOfFormerCluster = false;
  }
}
