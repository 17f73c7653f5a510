import type { CommandCodec } from '../../../../src/common/codec/command-codec.ts';
import { OutcomeUnknown, StateMachineFailed } from '../../../../src/common/errors.ts';
import type { GroupOptions, RaftHostOptions } from '../../../../src/host/host-options.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import type { StateMachine } from '../../../../src/node/base/state-machine.ts';
import type { RaftNode } from '../../../../src/node/raft-node.ts';
import type { GroupId, Incarnation, NodeId } from '../../../../src/raft/identity.ts';
import { StorageRefused } from '../../../../src/storage/errors.ts';
import { fileStorage } from '../../../../src/storage/index.ts';
import { REGISTRY } from '../../../../src/storage/log-records.ts';
import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import { specOfMember } from '../../../model/scenario/member-settings.ts';
import type {
  ClusterSpec,
  DiskOperation,
  DiskSpec,
  RotPlaces,
  RotTarget,
} from '../../../model/scenario/scenario.ts';
import type { DurationRange } from '../../../model/scenario/values/duration-range.ts';
import type { HostUsage } from '../../checkers/liveness/hosts-at-rest.ts';
import { healAll } from '../../faults/active-fault.ts';
import { Effects } from '../../faults/effects.ts';
import { isRotTarget } from '../fault-effects/rot-target.ts';
import type { Machine, MachineHooks, StartupFlags } from '../machine.ts';
import { nodeSettings, storageSettings } from '../node-settings.ts';
import { Closing } from './closing.ts';
import type { ClusterExtension, GroupOnMachines, SubjectProgram } from './cluster-extension.ts';
import { SimulatedProcess } from './engine/process.ts';
import type { RangeUs, SimulatedRandom } from './engine/random.ts';
import type { Simulation } from './engine/simulation.ts';
import type { DiskCopy } from './hardware.ts';
import { Hardware } from './hardware.ts';
import { MachineGroups } from './machine-groups.ts';
import { firstGroup, Program, type ProgramGroup } from './program.ts';
import { startupOptions } from './startup-options.ts';
import { StateMachineFaults } from './state-machine-faults.ts';
import { type Rot, reportsLostData, stemsFromIoError, stemsFromRot } from './storage-faults.ts';
import { successiveObservers } from './successive-observers.ts';
import type { Wiring } from './wiring.ts';
import { withoutDeleteLog } from './without-delete-log.ts';

export interface MachineOptions<Command, Result, Query, Answer> extends MachineHooks {
  readonly simulation: Simulation;
  /** Returns the cluster's extensions, which are complete by the time that the machine starts. */
  readonly extensions: () => readonly ClusterExtension<Command, Result, Query, Answer>[];
  readonly wiring: () => Wiring;
  /** Returns the current address of another machine. */
  readonly addressOf: (machine: NodeId) => string;
  /** The id of the replica. */
  readonly id: NodeId;
  /** The name of the machine, which is also its address. Default: the replica's id. */
  readonly name?: NodeId;
  readonly cluster: ClusterSpec;
  readonly disk: DiskSpec;
  /** Creates a new state machine for each start of the process. */
  readonly stateMachine: (
    replica: NodeId,
    process: SimulatedProcess,
  ) => StateMachine<Command, Result, Query, Answer>;
  /** The codec that converts commands to bytes and back. Default: the default codec of `RaftNode`. */
  readonly codec?: CommandCodec<Command> | undefined;
  /** Whether the replica accepts connections from external clients. */
  readonly servesClients: boolean;
  /** Called when a replica fails to open. Default: the simulation fails. */
  readonly refused?: (error: unknown) => void;
}

/**
 * The kinds of replica event after which the replica's log may no longer be intact: a storage failure, a
 * reopening or a stop. The machine caches whether the log is intact, and discards that result on these
 * events.
 */
const ENDS_BOOT: ReadonlySet<Observation['kind']> = new Set(['write-failed', 'opened', 'stopped']);

export const DIRECTORY = '/data';
/** The path prefix of the directories to which the storage moves damaged data (quarantine). */
const QUARANTINE_PREFIX = `${DIRECTORY}/damaged-`;
/**
 * One machine of a simulated cluster. Its clock and disk outlive the successive processes that run its
 * replica. The replica is the production `RaftNode` on the production storage.
 */
export class SimulatedMachine<Command, Result, Query, Answer> extends Hardware implements Machine {
  readonly id: NodeId;
  readonly name: NodeId;
  readonly stateMachineFaults: StateMachineFaults;
  readonly effects = new Effects();
  readonly groups: MachineGroups;
  /** Whether a replica has written to its log or hard state since the disk was last wiped. */
  hasWritten = false;
  readonly #options: MachineOptions<Command, Result, Query, Answer>;
  readonly #rotRandom: SimulatedRandom;
  /** The number of disk operations that had failed when the current process started. */
  #failedBeforeStart = 0;
  #thrownBeforeStart = 0;
  #rotsBeforeStart = 0;
  #startedAtUs = 0;
  #hasClockJumped = false;
  #process: SimulatedProcess | null = null;
  #program: Program<Command, Result, Query, Answer> | null = null;
  #subject: SubjectProgram | undefined;
  #starts = 0;
  #inheritedPaths: ReadonlySet<string> = new Set();
  readonly #rots: Rot[] = [];
  /** The number of `#rots` that a wipe has erased. */
  #wipedRots = 0;
  #moves = 0;
  /** When the last process died, in microseconds. Null if none has died yet. */
  #lastDiedAtUs: number | null = null;
  #getFlags: () => StartupFlags;
  #flags: StartupFlags | null = null;
  /**
   * The reject functions of the client calls in flight to this machine. They are called if the machine's
   * process dies.
   */
  readonly #calls = new Set<(error: Error) => void>();
  /**
   * A cache for the health check. For each Raft group whose replica on this machine was found to have a
   * non-empty, undamaged log, it holds that replica's incarnation (which changes when its storage is wiped).
   * An entry stays valid while the storage remains open.
   */
  readonly #intactIncarnations = new Map<GroupId, Incarnation>();

  constructor(options: MachineOptions<Command, Result, Query, Answer>) {
    const { simulation, id, name = id, disk } = options;
    const random = simulation.random.stream(`disk of ${name}`);
    super({ simulation, name, random, latency: rangeUs(disk.latency) });
    this.#options = { ...options, cluster: specOfMember(options.cluster, id) };
    this.#getFlags = options.flags;
    this.id = id;
    this.name = name;
    const applyRandom = simulation.random.stream(`state machine of ${name}`);
    this.stateMachineFaults = new StateMachineFaults(
      applyRandom,
      rangeUs(this.#options.cluster.applyLatency ?? { fromMs: 0, toMs: 0 }),
    );
    this.#rotRandom = random.stream('rot');
    this.groups = new MachineGroups(this.disk);
    for (const source of [this.device, this.stateMachineFaults])
      source.onEffect = (effect) => this.effects.note(effect);
  }

  /** The running replica. Null while the process is down or its storage is being opened. */
  get node(): RaftNode<Command, Result, Query, Answer> | null {
    return this.nodeOf(firstGroup);
  }

  nodeOf(group: GroupId): RaftNode<Command, Result, Query, Answer> | null {
    if (this.#subject !== undefined)
      return this.#subject.node() as RaftNode<Command, Result, Query, Answer> | null;
    return this.#program?.node(group) ?? null;
  }

  /** Whether the program has closed this group's replica while it keeps the others running. */
  hasClosed(group: GroupId): boolean {
    return this.#program?.hasClosed(group) === true;
  }

  /**
   * Whether the disk has bit rot, or a fault has failed an operation of the current process on the disk or on
   * this group's files. To judge a failure of the storage, use `explainsFailure`.
   */
  hadStorageFault(group: GroupId): boolean {
    const ownFailures = group === REGISTRY ? 0 : this.groups.faultsOf(group).failedOperations;
    return this.hasRotted || this.#hadIoError || ownFailures > 0;
  }

  /** Whether a fault can have caused this failure of a group's storage. */
  explainsFailure(group: GroupId, failure: unknown): boolean {
    const origin = this.groups.originOf(failure);
    if (origin !== undefined) return origin === group;
    if (this.#hadIoError && stemsFromIoError(failure)) return true;
    return this.#rots.slice(this.#wipedRots).some((rot) => stemsFromRot(failure, rot));
  }

  /** Whether a fault has hit the current process, and can have kept a replica from opening in this way. */
  explainsFailedStart(failure: unknown): boolean {
    if (this.hasThrown && failure instanceof StateMachineFailed) return true;
    const wasHit = this.#hadIoError || this.#rots.length > this.#rotsBeforeStart;
    if (wasHit && reportsLostData(failure)) return true;
    return (wasHit || this.#mayHaveScrubbed) && this.explainsFailure(firstGroup, failure);
  }

  /** A start that outlasts the scrub interval can meet older rot, which the next start then repairs. */
  get #mayHaveScrubbed(): boolean {
    const { cluster, simulation } = this.#options;
    const intervalUs = 1000 * cluster.scrubIntervalMs;
    return intervalUs > 0 && simulation.nowUs - this.#startedAtUs >= intervalUs;
  }

  get #hadIoError(): boolean {
    return this.device.failedOperations > this.#failedBeforeStart;
  }

  /** Fails the simulation if a storage on this machine fails, and no fault explains it. Its replica would reopen it, and so hide a bug. */
  checkStorage(observation: Observation): void {
    if (observation.kind !== 'write-failed' || this.explainsFailure(firstGroup, observation.error)) return;
    const why = this.hadStorageFault(firstGroup)
      ? 'whose faults cannot cause this failure'
      : 'which no fault had hit';
    this.#options.simulation.fail(observation.error, `the storage of ${this.name}, ${why}`);
  }

  /** The number of calls that the process has yet to settle, even if their callers have given up. */
  get unansweredCalls(): number {
    return this.#calls.size;
  }

  get hasRotted(): boolean {
    return this.#rots.length > 0;
  }

  /** Whether the machine's timers are certain to fire on time. */
  get keepsTime(): boolean {
    return this.clock.runsAtTrueRate && !this.#hasClockJumped;
  }

  get hostUsage(): HostUsage {
    return {
      groups: [...(this.#program?.host?.nodes.values() ?? [])].map(({ group }) => group),
      timers: this.#process === null ? 0 : this.clock.timersOf(this.#process),
      inheritedPaths: this.#inheritedPaths,
      // A service on this machine has a storage of its own, with groups of the same names.
      paths: this.groups.paths.filter((path) => path.startsWith(DIRECTORY)),
      removedLogs: this.groups.removedLogs,
    };
  }

  get running(): boolean {
    return this.#process?.state === 'running';
  }

  /**
   * The running replica's incarnation (which changes when its storage is wiped) if the replica is healthy: no
   * fault is active on the machine, and its log is non-empty and undamaged. Null otherwise.
   */
  get healthyIncarnation(): string | null {
    return this.healthyIncarnationIn(firstGroup);
  }

  healthyIncarnationIn(group: GroupId): string | null {
    const isHealthy =
      this.running && this.device.isHealthy && this.clock.runsAtTrueRate && this.stateMachineFaults.isHealthy;
    if (!isHealthy || !this.groups.faultsOf(group).isHealthy) return null;
    const known = this.#intactIncarnations.get(group);
    if (known !== undefined) return known;
    const status = this.nodeOf(group)?.status();
    if (status?.state !== 'running' || status.damage !== null || status.lastIndex === 0) return null;
    this.#intactIncarnations.set(group, status.incarnation);
    return status.incarnation;
  }

  /** Whether a fault has made a state machine of the latest process throw. */
  get hasThrown(): boolean {
    return this.stateMachineFaults.thrown > this.#thrownBeforeStart;
  }

  get appliesAtFullSpeed(): boolean {
    return this.stateMachineFaults.isHealthy;
  }

  livedSince(atMs: number): boolean {
    const atUs = Math.round(atMs * 1000);
    return this.#process?.alive === true || (this.#lastDiedAtUs !== null && this.#lastDiedAtUs >= atUs);
  }

  /**
   * Starts the process, unless it is already alive. If the replica fails to open and no fault explains that,
   * the simulation fails.
   */
  start(): void {
    if (this.#process?.alive === true) return;
    const { simulation } = this.#options;
    this.#starts += 1;
    if (this.#starts > 1) this.#inheritedPaths = new Set(this.groups.paths);
    const process = new SimulatedProcess(simulation, `${this.name}#${this.#starts}`);
    this.#process = process;
    this.#failedBeforeStart = this.device.failedOperations;
    this.#thrownBeforeStart = this.stateMachineFaults.thrown;
    this.#rotsBeforeStart = this.#rots.length;
    this.#startedAtUs = this.#options.simulation.nowUs;
    this.#subject = this.#options
      .extensions()
      .find(({ subject }) => subject)
      ?.subject?.start(this.name, process, (observation) => {
        if (observation.kind === 'write') this.hasWritten = true;
        this.#options.observe(observation);
      });
    if (this.#subject !== undefined) return;
    const groups = this.#groupOptions(process);
    this.groups.attach(process, (group) => this.#program?.reconcile(group));
    this.#program = new Program({
      shared: this.#sharedOptions(process, groups),
      groups,
      mayRetry: (group, error) =>
        group !== firstGroup && !(error instanceof StorageRefused) && this.explainsFailure(group, error),
      failed: (error) => {
        // Ignore a replica's failure to open if its process has already ended. With several Raft groups in
        // one process, another group's replica may have failed to open first and ended the process.
        if (this.#process !== process) return;
        if (this.explainsFailedStart(error)) this.#options.onOpenFailed();
        else if (this.#options.refused) this.#options.refused(error);
        else simulation.fail(error, `the start of ${this.name}`);
      },
    });
  }

  /** Sets how the replica bootstraps or joins from its next start on. `flags` is evaluated at that start. */
  setStartupFlags(flags: () => StartupFlags): void {
    this.#getFlags = flags;
    this.#flags = null;
  }

  /** Makes the replica listen on a new address from its next start on. */
  move(): void {
    this.#moves += 1;
  }

  get address(): string {
    return this.#options.wiring().addressOf(this.#moves === 0 ? this.name : `${this.name}.${this.#moves}`);
  }

  async close(): Promise<void> {
    await (this.#subject ?? this.#program)?.close();
  }

  /**
   * Creates a watcher that calls `ended` with null when the replica's process exits after being asked to
   * close, or with the reason it is still alive after `withinMs`. Returns null if the process is down.
   */
  closing(withinMs: number, ended: (whyStillAlive: string | null) => void): Closing | null {
    const process = this.#process;
    return process === null ? null : new Closing({ process, clock: this.clock }, withinMs, ended);
  }

  /** Kills the process, optionally with a power loss. Does nothing if the process is down. */
  crash(options: { readonly power: boolean }): void {
    const process = this.#process;
    if (process?.alive !== true) return;
    process.kill(options.power);
    this.#lastDiedAtUs = this.#options.simulation.nowUs;
    this.#process = null;
    this.#program = null;
    this.#intactIncarnations.clear();
    this.crashDisk(options);
    for (const reject of [...this.#calls]) {
      reject(new OutcomeUnknown(`the connection to ${this.name} broke: its process died`));
    }
    this.#calls.clear();
  }

  /**
   * Erases the disk.
   *
   * @throws Error if the process is alive.
   */
  wipeDisk(): void {
    this.disk.wipe();
    this.hasWritten = false;
    this.groups.removedLogs.clear();
    this.databases.wipe();
    this.#wipedRots = this.#rots.length;
  }

  override replaceDisk(copy: DiskCopy): void {
    super.replaceDisk(copy);
    // The copy may be older than the last wipe.
    this.#wipedRots = 0;
  }

  /** Takes a copy in which the next write is torn. See `SimulatedDisk.copyTorn`. */
  copyTornDisk(random: SimulatedRandom, onCopy: (copy: DiskCopy) => void): void {
    this.disk.copyTorn(random, (files) => onCopy({ files, databases: this.databases.copy() }));
  }

  /**
   * Causes bit rot in the durable data of the files selected by `what`, except those that the storage has
   * already moved aside as damaged. Returns the number of locations damaged, which is 0 if nothing is
   * durable.
   */
  rotDisk(what: RotTarget, places: RotPlaces): number {
    const damaged = this.#damage(what, places);
    if (damaged > 0) this.#rots.push({ what, places });
    return damaged;
  }

  #damage(what: RotTarget, places: RotPlaces): number {
    if (what === 'blocks' && this.#options.cluster.backend === 'level') {
      return this.databases.rot(places, this.#rotRandom, (path) => !path.startsWith(QUARANTINE_PREFIX));
    }
    const isTarget = (path: string): boolean => isRotTarget(what, path.slice(DIRECTORY.length));
    return this.disk.rot(isTarget, places, this.#rotRandom);
  }

  /** The number of bytes stored on the disk. */
  get diskBytes(): number {
    return this.disk.size + this.databases.size;
  }

  /**
   * Pauses the process until the returned function is called and no other pause is active. Does nothing if
   * the process is down.
   */
  pause(): () => void {
    return this.#process?.holdPaused() ?? (() => {});
  }

  suspend(): () => void {
    return healAll([this.clock.suspend(), this.pause()]);
  }

  failDisk(operation: DiskOperation, times: number): () => void {
    return this.device.failNext(operation, times);
  }

  hangDisk(): () => void {
    return this.device.stall();
  }

  slowDisk(latency: DurationRange): () => void {
    const operation = rangeUs(latency);
    return this.device.slow({ read: operation, write: operation, sync: operation });
  }

  fillDisk(bytesLeft: number): () => void {
    return this.device.fill(bytesLeft);
  }

  hangStateMachine(): () => void {
    return this.stateMachineFaults.hang();
  }

  slowStateMachine(latency: DurationRange): () => void {
    return this.stateMachineFaults.slow(rangeUs(latency));
  }

  failStateMachine(times: number): () => void {
    return this.stateMachineFaults.throwNext(times);
  }

  override jumpClock(byMs: number, dateMs: number): void {
    this.#hasClockJumped = true;
    super.jumpClock(byMs, dateMs);
  }

  setClockRate(perMille: number): () => void {
    return this.clock.overrideRate(perMille);
  }

  /**
   * Makes a client call over a connection to this machine. The call is delayed while the process is paused,
   * and fails if the process dies. Returns null if the replica is down, in which case the call had no effect.
   */
  call<T>(
    make: (node: RaftNode<Command, Result, Query, Answer>) => Promise<T>,
    group = firstGroup,
  ): Promise<T> | null {
    const process = this.#process;
    const node = this.nodeOf(group);
    if (process === null || node === null) return null;
    return new Promise<T>((resolve, reject) => {
      this.#calls.add(reject);
      process.deliver(`a client calls ${this.name}`, 'input', () => {
        for (const one of this.#options.extensions()) one.onCall?.(this.name, group, node);
        make(node)
          .then(resolve, reject)
          .finally(() => this.#calls.delete(reject));
      });
    });
  }

  #flagsOf(group: Pick<GroupOnMachines<Command, Result, Query, Answer>, 'isRecreated'>): StartupFlags {
    this.#flags ??= this.#getFlags();
    return group.isRecreated() ? { members: idsUpTo(this.#options.cluster.replicas) } : this.#flags;
  }

  #sharedOptions(
    process: SimulatedProcess,
    groups: ReadonlyMap<GroupId, ProgramGroup<Command, Result, Query, Answer>>,
  ): RaftHostOptions {
    const { simulation, id, cluster, wiring, extensions } = this.#options;
    const platform = this.platformFor(process);
    const { clock } = platform;
    const storage = fileStorage({
      directory: DIRECTORY,
      ...storageSettings(cluster),
      platform: { ...platform, disk: this.groups.withFaults(platform.disk, process) },
    });
    const transport = wiring().transport(process, clock, this.name, this.address);
    const options = {
      id,
      platform: { clock, random: simulation.random.stream(process.name).stream('node') },
      storage: cluster.deletesLogs === false ? withoutDeleteLog(storage) : storage,
      transport,
    };
    const starting = { machine: this.name, process, transport, groups };
    return Object.assign(options, ...extensions().map((one) => one.onProcessStart?.(starting)));
  }

  /**
   * Returns the replica options for each Raft group. Each group is bootstrapped by the next member in turn,
   * which spreads the first leaders across machines.
   */
  #groupOptions(
    process: SimulatedProcess,
  ): ReadonlyMap<GroupId, ProgramGroup<Command, Result, Query, Answer>> {
    const { cluster, codec, servesClients, stateMachine, observe, wiring, addressOf } = this.#options;
    const addresses = { original: (id: NodeId) => wiring().addressOf(id), current: addressOf };
    const extensions = this.#options.extensions();
    const groups = extensions.flatMap((one) => one.groups ?? []);
    const first: Omit<GroupOnMachines<Command, Result, Query, Answer>, 'hasCommitted'> = {
      name: firstGroup,
      stateMachine,
      observe: (_, observation) => observe(observation),
      isRecreated: () => false,
    };
    return new Map(
      [first, ...groups].map((group, position) => {
        const observerOfNextNode = successiveObservers((observation) => {
          if (!process.alive) return;
          if (observation.kind === 'write') this.hasWritten = true;
          if (ENDS_BOOT.has(observation.kind)) this.#intactIncarnations.delete(group.name);
          group.observe(this.name, observation);
          // `GroupsIsolated` checks the other groups.
          if (group === first) this.checkStorage(observation);
        });
        const options = (): GroupOptions<Command, Result, Query, Answer> => ({
          stateMachine: this.stateMachineFaults.wrap(group.stateMachine(this.name, process), process),
          codec,
          ...startupOptions(this, addresses, this.#flagsOf(group), position),
          serveClients: servesClients || extensions.some((one) => one.servesClients),
          ...nodeSettings(
            cluster,
            Object.assign({}, ...extensions.map((one) => one.raftOptions?.(process))),
            Math.max(0, idsUpTo(cluster.replicas + cluster.spares).indexOf(this.id)),
          ),
          observer: observerOfNextNode(),
        });
        return [group.name, { options, faults: this.groups.faultsOf(group.name) }];
      }),
    );
  }
}

export function rangeUs({ fromMs, toMs }: DurationRange): RangeUs {
  return { fromUs: fromMs * 1000, toUs: toMs * 1000 };
}
