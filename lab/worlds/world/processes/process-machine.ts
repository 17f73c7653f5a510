import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { StateMachineFailed } from '../../../../src/common/errors.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { BootstrapMember } from '../../../../src/raft/message.ts';
import type { DiskOperation, RotPlaces, RotTarget, Scenario } from '../../../model/scenario/scenario.ts';
import type { DurationRange } from '../../../model/scenario/values/duration-range.ts';
import { Effects } from '../../faults/effects.ts';
import type { Machine, MachineHooks, OperatedNode, StartupFlags } from '../machine.ts';
import { SimulatedRandom } from '../simulated/engine/random.ts';
import type { ClosingProcess } from '../supervisor.ts';
import { ownBuild } from './builds.ts';
import { ClockSetter } from './faults/clock-setter.ts';
import { bytesIn } from './faults/disk-faults.ts';
import { FaultRegistry } from './faults/fault-registry.ts';
import { rot } from './faults/rot.ts';
import { loseUnsynced } from './faults/undo-log.ts';
import type { Guardian } from './guardian.ts';
import type { ReplicaFault, ReplicaMessage, ReplicaSetup, Routes } from './ipc/messages.ts';
import { type RemoteNode, remoteNode } from './ipc/remote-node.ts';
import { fromRecorded } from './recording/observation-record.ts';
import type { SchedulingDelay } from './recording/scheduling-delay.ts';
import type { ReplicaProcessOptions } from './replica-process.ts';
import { ReplicaProcess } from './replica-process.ts';
import { isLocked } from './second-start.ts';

export interface ProcessMachineOptions extends MachineHooks {
  readonly id: NodeId;
  readonly scenario: Scenario;
  readonly seed: number;
  /**
   * The directories of the Kontiki versions that this machine runs, in order. Each graceful close of the
   * replica switches to the next version, as in a rolling upgrade.
   */
  readonly builds: readonly string[];
  /** The directory that holds all of this machine's files. */
  readonly folder: string;
  readonly startedAtNs: bigint;
  readonly nowMs: () => number;
  readonly modules: ReplicaProcessOptions['modules'];
  readonly guardian: Guardian;
  /** Returns the advertised address of a machine's replica. */
  readonly addressOf: (machine: NodeId) => string;
  /** Gives the machine a new address. Resolves once the other machines can reach it there. */
  readonly moved: (machine: NodeId) => Promise<void>;
  /**
   * Sets whether this machine's connections stay open on the peers' side when its process dies, as after a
   * power loss. Resolves once the setting is in effect.
   */
  readonly hideDisconnects: (isHidden: boolean) => Promise<void>;
  readonly routes: () => Routes;
  /**
   * Called at each process start with the path of the file in which that process records its replica's
   * events.
   */
  readonly onRecordFile: (path: string) => void;
  /**
   * Called when the operating system was slow to run this machine's process, and no injected fault was the
   * cause.
   */
  readonly schedulingDelay: (schedulingDelay: SchedulingDelay) => void;
  /** Called when the process fails in a way that no injected fault explains. */
  readonly failed: (message: string) => void;
  /**
   * If set, a second process tries once to lock the storage of the running replica, and this callback is
   * called if it wrongly succeeds. If null, no attempt is made.
   */
  readonly onDoubleOpen: (() => void) | null;
}

const POLL_INTERVAL_MS = 100;

/** A machine that runs its replica in an operating-system process, with its own directory and address. */
export class ProcessMachine implements Machine {
  readonly effects = new Effects();
  readonly id: NodeId;
  readonly #options: ProcessMachineOptions;
  readonly #random: SimulatedRandom;
  readonly #clock: ClockSetter;
  #process: ReplicaProcess | null = null;
  /** Whether a process is running or about to start. */
  #shouldRun = false;
  #isClosing = false;
  #starts = 0;
  #closes = 0;
  #diedAtMs: number | null = null;
  /**
   * When the replica's process was spawned, for measuring how long it takes to start. Null once the process
   * has reported that it has started.
   */
  #spawnedAtMs: number | null = null;
  #getFlags: () => StartupFlags;
  #flags: StartupFlags | null = null;
  #hasThrown = false;
  readonly #faults = new FaultRegistry();
  readonly #pauses: { fromMs: number; toMs: number }[] = [];
  #onChecksDone: () => void = () => {};
  /**
   * Resolves when this machine's next process may start: the previous one has exited, and any wipe or
   * simulated power loss has been applied to the disk.
   */
  #ready: Promise<void> = Promise.resolve();

  constructor(options: ProcessMachineOptions) {
    this.#options = options;
    this.id = options.id;
    this.#getFlags = options.flags;
    this.#random = SimulatedRandom.fromSeed(options.seed).stream(`machine ${options.id}`);
    mkdirSync(this.#storage, { recursive: true });
    this.#clock = new ClockSetter(join(options.folder, 'clock'), options.nowMs);
  }

  get address(): string {
    return this.#options.addressOf(this.id);
  }

  get running(): boolean {
    return this.#shouldRun && this.#process?.isPaused !== true;
  }

  get node(): Pick<OperatedNode, 'status'> | null {
    const status = this.#process?.status;
    return status ? { status: () => status } : null;
  }

  get healthyIncarnation(): string | null {
    const status =
      this.running && this.#faults.isEmpty && this.#clock.runsAtTrueRate ? this.node?.status() : undefined;
    if (status?.state !== 'running' || status.damage !== null || status.lastIndex === 0) return null;
    return status.incarnation;
  }

  get hasThrown(): boolean {
    return this.#hasThrown;
  }

  get appliesAtFullSpeed(): boolean {
    return !this.#faults.delaysStateMachine;
  }

  livedSince(atMs: number): boolean {
    return this.#shouldRun || (this.#diedAtMs !== null && this.#diedAtMs >= atMs);
  }

  start(): void {
    if (this.#shouldRun) return;
    this.#shouldRun = true;
    this.#starts += 1;
    const start = this.#starts;
    this.#after(() => {
      if (this.#shouldRun && this.#starts === start) this.#begin();
    });
  }

  async close(): Promise<void> {
    this.#process?.send({ kind: 'close' });
  }

  crash({ power }: { readonly power: boolean }): void {
    if (!this.#shouldRun) return;
    this.#shouldRun = false;
    this.#diedAtMs = this.#options.nowMs();
    this.#recordStartupDelay(0);
    const process = this.#process;
    this.#process = null;
    const isSettled = this.#options.hideDisconnects(power);
    // The kernel closes a killed process's connections, but a real power loss sends nothing to the peers. For
    // a power loss, therefore, delay the kill until the network proxies are set to keep the peers' side of
    // those connections open.
    process?.kill(power ? isSettled : undefined);
    this.#after(async () => {
      await process?.ended;
      if (power) loseUnsynced(this.#storage, this.#undo);
    });
  }

  wipeDisk(): void {
    this.#after(() => {
      for (const folder of [this.#storage, this.#undo]) rmSync(folder, { recursive: true, force: true });
      mkdirSync(this.#storage, { recursive: true });
    });
  }

  setStartupFlags(flags: () => StartupFlags): void {
    this.#getFlags = flags;
    this.#flags = null;
  }

  move(): void {
    this.#after(() => this.#options.moved(this.id));
  }

  closing(withinMs: number, ended: (whyStillAlive: string | null) => void): ClosingProcess | null {
    const process = this.#process;
    if (process === null) return null;
    return {
      restartOnExit: false,
      begin: (close) => {
        void this.#options.hideDisconnects(false);
        this.#isClosing = true;
        this.#closes += 1;
        let remainingMs = withinMs;
        // Count down the time limit for closing only while the process runs, because a paused process
        // receives the close request only when it resumes.
        const countdown = setInterval(() => {
          if (!process.isPaused) remainingMs -= POLL_INTERVAL_MS;
          if (remainingMs > 0) return;
          clearInterval(countdown);
          ended('its process has not exited');
        }, POLL_INTERVAL_MS);
        process.ended.then(() => {
          clearInterval(countdown);
          if (this.#process === process) ended(null);
        });
        close();
      },
    };
  }

  call<T>(make: (node: RemoteNode) => Promise<T>): Promise<T> | null {
    const process = this.#process;
    return process?.status ? make(remoteNode(process)) : null;
  }

  failDisk(operation: DiskOperation, times: number): () => void {
    return this.#inject({ kind: 'failDisk', operation, times });
  }

  hangDisk(): () => void {
    return this.#inject({ kind: 'hangDisk' });
  }

  slowDisk(latency: DurationRange): () => void {
    return this.#inject({ kind: 'slowDisk', latency });
  }

  fillDisk(bytesLeft: number): () => void {
    return this.#inject({ kind: 'fillDisk', capacityBytes: bytesIn(this.#storage) + bytesLeft });
  }

  rotDisk(what: RotTarget, places: RotPlaces): number {
    const { backend } = this.#options.scenario.cluster;
    return rot({ directory: this.#storage, backend }, what, places, this.#random);
  }

  hangStateMachine(): () => void {
    return this.#inject({ kind: 'hangStateMachine' });
  }

  slowStateMachine(latency: DurationRange): () => void {
    return this.#inject({ kind: 'slowStateMachine', latency });
  }

  failStateMachine(times: number): () => void {
    return this.#inject({ kind: 'failStateMachine', times });
  }

  jumpClock(byMs: number, dateMs: number): void {
    this.#clock.jump(byMs, dateMs);
    this.#process?.send({ kind: 'clock-changed' });
  }

  setClockRate(perMille: number): () => void {
    const end = this.#clock.overrideRate(perMille / 1000);
    this.#process?.send({ kind: 'clock-changed' });
    return () => {
      end();
      this.#process?.send({ kind: 'clock-changed' });
    };
  }

  pause(): () => void {
    const resume = this.#process?.pause();
    if (resume === undefined) return () => {};
    const interval = { fromMs: this.#options.nowMs(), toMs: Number.POSITIVE_INFINITY };
    this.#pauses.push(interval);
    return () => {
      resume();
      interval.toMs = this.#options.nowMs();
    };
  }

  /** Whether a fault had paused the process at any time during this interval. */
  wasPausedDuring({ fromMs, toMs }: SchedulingDelay): boolean {
    return this.#pauses.some((one) => one.fromMs < toMs && one.toMs > fromMs);
  }

  suspend(): () => void {
    const process = this.#process;
    const resume = this.#clock.suspend();
    const end = this.pause();
    return () => {
      // Resume the machine's clock before the process, so that the process's first clock read is correct.
      resume();
      end();
      process?.send({ kind: 'clock-changed' });
    };
  }

  /**
   * Sends this machine's replica process the current map from each peer's address to the network proxy that
   * leads to it. Called after another machine has changed its address.
   */
  sendRoutes(): void {
    this.#process?.send({ kind: 'routes', routes: this.#options.routes() });
  }

  /**
   * Makes the replica's process run its end-of-run checks. Resolves once it has recorded any violation, or
   * has exited.
   */
  async runFinalChecks(): Promise<void> {
    const process = this.#process;
    if (!process?.status) return;
    const checksDone = new Promise<void>((resolve) => {
      this.#onChecksDone = resolve;
    });
    process.send({ kind: 'run-final-checks' });
    await Promise.race([checksDone, process.ended]);
  }

  /** Kills the process, and resolves once it has exited and all pending changes to the disk are done. */
  async end(): Promise<void> {
    this.crash({ power: false });
    await this.#ready;
    this.#clock.close();
  }

  get #storage(): string {
    return join(this.#options.folder, 'storage');
  }

  get #undo(): string {
    return join(this.#options.folder, 'undo');
  }

  #after(next: () => void | Promise<void>): void {
    this.#ready = this.#ready.then(next).catch((error: unknown) => {
      this.#options.failed(`a lifecycle step of machine ${this.id} failed: ${String(error)}`);
    });
  }

  #begin(): void {
    const { guardian, onRecordFile } = this.#options;
    const setup = this.#setup();
    onRecordFile(setup.paths.record);
    this.#isClosing = false;
    const failuresBefore = this.#faults.failures;
    this.#spawnedAtMs = this.#options.nowMs();
    this.#process = new ReplicaProcess({
      setup,
      modules: this.#options.modules,
      faults: this.#faults.requests,
      guardian,
      onReport: (report) => {
        if (report.kind === 'opened' && this.#starts === 1) this.#probeStorageLock();
        this.#onReport(report, failuresBefore);
      },
      onEnd: (how) => {
        if (!this.#isClosing) this.#options.failed(`the process of ${this.id} exited unexpectedly, ${how}`);
      },
    });
  }

  /**
   * Reports the time that the process took to start, minus the CPU time that it used, as time for which the
   * operating system did not schedule it. This is also done if the process is killed before it has finished
   * starting.
   */
  #recordStartupDelay(cpuMs: number): void {
    if (this.#spawnedAtMs === null) return;
    const schedulingDelay = { fromMs: this.#spawnedAtMs + cpuMs, toMs: this.#options.nowMs() };
    this.#spawnedAtMs = null;
    if (schedulingDelay.fromMs < schedulingDelay.toMs && !this.wasPausedDuring(schedulingDelay))
      this.#options.schedulingDelay(schedulingDelay);
  }

  #probeStorageLock(): void {
    const { onDoubleOpen } = this.#options;
    if (onDoubleOpen === null) return;
    const running = this.#process;
    const tried = isLocked(this.#storage).then((isRefused) => {
      // Report that a second process acquired the storage lock only if the replica's process, which should
      // hold that lock, is still alive. If it has died in the meantime, the lock was rightly free.
      if (!isRefused && this.#process === running) onDoubleOpen();
    });
    this.#after(() => tried);
  }

  #onReport(report: Exclude<ReplicaMessage, { readonly kind: 'answer' }>, failuresBefore: number): void {
    switch (report.kind) {
      case 'begun':
        this.#recordStartupDelay(report.cpuMs);
        break;
      case 'seen':
        this.#onObservation(fromRecorded(report.observation));
        break;
      case 'effect':
        this.effects.note(report.effect);
        break;
      case 'fault-fired':
        this.#faults.countDown(report.id);
        break;
      case 'refused': {
        const { name, message } = report.error;
        if (this.#faults.failures > failuresBefore) this.#options.onOpenFailed();
        else this.#options.failed(`${this.id} failed to open: ${name}: ${message}`);
        break;
      }
      case 'no-route':
        this.#options.failed(`${this.id} tried to reach ${report.address}, which has no proxy`);
        break;
      case 'final-checks-done':
        this.#onChecksDone();
        break;
      default:
    }
  }

  #onObservation(observation: Observation): void {
    if (observation.kind === 'stopped' && observation.error instanceof StateMachineFailed) {
      this.#hasThrown = this.#faults.countThrow() || this.#hasThrown;
    }
    this.#options.observe(observation);
  }

  #inject(fault: ReplicaFault): () => void {
    const id = this.#faults.add(fault);
    this.#process?.send({ kind: 'inject', id, fault });
    return () => {
      this.#faults.end(id);
      this.#process?.send({ kind: 'heal', id });
    };
  }

  #setup(): ReplicaSetup {
    const { scenario, seed, builds, folder, addressOf, routes, startedAtNs } = this.#options;
    this.#flags ??= this.#getFlags();
    const at = (id: NodeId): BootstrapMember => ({ id, address: addressOf(id) });
    const losesPower = scenario.timeline.some(({ fault }) => fault.kind === 'crash' && fault.power);
    return {
      id: this.id,
      build: builds[Math.min(this.#closes, builds.length - 1)] ?? ownBuild,
      scenario,
      flags:
        'members' in this.#flags
          ? { bootstrap: { members: this.#flags.members.map(at) } }
          : { join: { seeds: this.#flags.seeds.map(at) } },
      address: this.address,
      routes: routes(),
      random: { seed, stream: `${this.id}#${this.#starts}` },
      startedAtNs,
      paths: {
        storage: this.#storage,
        record: join(folder, `record-${this.#starts}`),
        log: join(folder, 'log'),
        clock: join(folder, 'clock'),
        undo: losesPower ? this.#undo : null,
      },
    };
  }
}
