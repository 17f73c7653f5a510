import { rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import type { NodeId } from '../../../src/raft/identity.ts';
import { hasFault } from '../../model/scenario/fault-traits.ts';
import type { DiskOperation, Scenario } from '../../model/scenario/scenario.ts';
import type { DurationRange } from '../../model/scenario/values/duration-range.ts';
import type { WorldObservation } from '../../worlds/checkers/checker.ts';
import { Effects } from '../../worlds/faults/effects.ts';
import { Holds } from '../../worlds/world/fault-effects/holds.ts';
import { ClockSetter } from '../../worlds/world/processes/faults/clock-setter.ts';
import { bytesIn } from '../../worlds/world/processes/faults/disk-faults.ts';
import { FaultRegistry } from '../../worlds/world/processes/faults/fault-registry.ts';
import type { ReplicaFault } from '../../worlds/world/processes/ipc/messages.ts';
import { fromRecorded } from '../../worlds/world/processes/recording/observation-record.ts';
import type { Sandbox } from '../../worlds/world/processes/sandbox.ts';
import type { Answer, Question } from '../../worlds/world/subjects/questions.ts';
import {
  GRACE_PERIOD_MS,
  type SubjectInstance,
  unsupported,
} from '../../worlds/world/subjects/service-world.ts';
import { AgentConnection, type AgentReport } from './agent-connection.ts';
import { DeathWatch } from './death-watch.ts';
import type { Deployment } from './deployment.ts';
import { ProcessGroup } from './process-group.ts';
import type { Death, Greeting, MemberSetup } from './protocol.ts';

interface InstanceOptions {
  readonly id: NodeId;
  readonly command: string;
  readonly scenario: Scenario;
  readonly seed: number;
  readonly deployment: Deployment;
  /** Whether the instance is ready only once it listens on its PORT. */
  readonly needsPort: boolean;
  readonly observe: (observation: WorldObservation, group: string | null) => void;
  /** Called if the program ends by itself. It is then restarted. */
  readonly onExit: (code: number) => void;
  /** Called if the program dies of an uncaught error that no fault excuses, or only the step `close`. */
  readonly onDeath: (death: Death, isExcusedByClosing: boolean) => void;
  readonly note: (text: string) => void;
}

/** One start of the command. */
interface Boot {
  readonly processes: ProcessGroup;
  readonly pauses: Holds;
  readonly deathWatch: DeathWatch;
  agent: AgentConnection | null;
  isClosing: boolean;
}

const RESTART_DELAY_MS = 1000;
/** The time to wait for the last reports of a member whose command has exited. The member may outlive its shell. */
const LAST_REPORTS_MS = 500;

/** Supervises one instance of the user's command, and injects faults into it. */
export class CommandInstance implements SubjectInstance {
  readonly effects = new Effects();
  readonly hangStateMachine = unsupported;
  readonly slowStateMachine = unsupported;
  readonly failStateMachine = unsupported;
  readonly setClockRate = unsupported;
  readonly suspend = unsupported;
  readonly #options: InstanceOptions;
  readonly #sandbox: Sandbox;
  readonly #setup: MemberSetup;
  readonly #clock: ClockSetter;
  readonly #faults = new FaultRegistry();
  #boot: Boot | null = null;
  #greeting: Greeting | null = null;
  #lastProcesses: ProcessGroup | null = null;
  #isWanted = false;
  #isDisposed = false;
  #diedAtMs = Number.NEGATIVE_INFINITY;
  /** Orders kills, wipes and starts, because a process holds its files and ports until it has really ended. */
  #queue: Promise<void> = Promise.resolve();

  constructor(options: InstanceOptions) {
    const { id, deployment, scenario, seed } = options;
    const { sandbox } = deployment;
    const clockFile = deployment.pathOf(`${id}.clock`);
    this.#options = options;
    this.#sandbox = sandbox;
    this.#clock = new ClockSetter(clockFile, () => sandbox.nowMs());
    this.#setup = {
      id,
      seed,
      directory: deployment.pathOf(id),
      listen: sandbox.addressOf(id),
      socket: deployment.pathOf(`${id}.sock`),
      clockFile: hasFault(scenario, 'clock') ? clockFile : null,
      deathsFile: deployment.pathOf(`${id}.deaths`),
      diskLatency: scenario.disk.latency,
    };
  }

  get isRunning(): boolean {
    return this.#boot?.pauses.held === false;
  }

  get isClosing(): boolean {
    return this.#boot?.isClosing === true;
  }

  get isService(): boolean {
    return this.#greeting?.isService === true;
  }

  /** The end of the output of the latest start. */
  get lastLines(): string[] {
    return this.#lastProcesses?.lastLines ?? [];
  }

  async open(): Promise<void> {
    await this.#options.deployment.acceptAgents(this.#setup.socket, (socket) => this.#accept(socket));
    this.start();
  }

  async dispose(): Promise<void> {
    this.#isDisposed = true;
    this.crash();
    await this.#queue;
    this.#clock.close();
  }

  start(): void {
    this.#isWanted = true;
    this.#startIfWanted();
  }

  crash(): void {
    this.#isWanted = false;
    this.#kill();
  }

  close(): void {
    const boot = this.#boot;
    this.#isWanted = false;
    if (boot === null || boot.isClosing) return;
    const end = (isLate: boolean): void => {
      if (this.#boot !== boot) return;
      if (isLate)
        this.#options.note(`was killed, because it still ran ${GRACE_PERIOD_MS / 1000} s after SIGTERM`);
      this.#kill();
      this.#startIfWanted();
    };
    boot.isClosing = true;
    boot.processes.signal('SIGTERM');
    // A shell around the program exits at once, so this waits for all processes.
    void boot.processes.ended().then(async () => {
      await this.#lastReportsOf(boot);
      const death = this.#boot === boot ? boot.deathWatch.findDeath() : null;
      if (death !== null) this.#options.onDeath(death, boot.deathWatch.isExcusedByClosing(death));
      end(false);
    });
    this.#sandbox.schedule(GRACE_PERIOD_MS, () => end(true));
  }

  wipe(): void {
    this.#enqueue(() => rmSync(this.#setup.directory, { recursive: true, force: true, maxRetries: 10 }));
  }

  pause(): () => void {
    this.#boot?.processes.signal('SIGSTOP');
    return this.#boot?.pauses.take() ?? (() => {});
  }

  livedSince(atMs: number): boolean {
    return this.#boot !== null || this.#diedAtMs >= atMs;
  }

  jumpClock(byMs: number, dateMs: number): void {
    this.#clock.jump(byMs, dateMs);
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
    return this.#inject({
      kind: 'fillDisk',
      capacityBytes: bytesIn(this.#greeting?.volume ?? this.#setup.directory) + bytesLeft,
    });
  }

  async ask<Name extends Question>(group: string, question: Name, to?: NodeId): Promise<Answer<Name>> {
    const agent = this.#boot?.agent;
    if (!agent?.isOpen || !this.isRunning) throw new Error('its member is not running');
    return agent.ask(group, question, to);
  }

  async whyNotServing(): Promise<string | null> {
    const { id, deployment, needsPort } = this.#options;
    if (this.isClosing) return 'it has not exited since SIGTERM';
    if (!this.#boot?.agent)
      return 'it has neither called start(), nor opened a RaftNode or a RaftHost over tcpTransport';
    if (!this.isRunning) return 'it is paused';
    return !needsPort || (await isListening(deployment.portOf(id)))
      ? null
      : 'it does not listen on 127.0.0.1:$PORT';
  }

  #startIfWanted(): void {
    const { id, command, deployment } = this.#options;
    this.#enqueue(() => {
      if (!this.#isWanted || this.#isDisposed || this.#boot !== null) return;
      const env = deployment.variablesOfInstance(this.#setup);
      const deathWatch = new DeathWatch(this.#setup.deathsFile);
      const processes = new ProcessGroup(this.#sandbox, {
        command,
        env,
        logFile: deployment.pathOf(`${id}.log`),
      });
      const boot: Boot = {
        processes,
        pauses: new Holds(() => processes.signal('SIGCONT')),
        deathWatch,
        agent: null,
        isClosing: false,
      };
      this.#boot = boot;
      this.#lastProcesses = processes;
      void processes.exited.then((code) => this.#onExit(boot, code));
    });
  }

  async #onExit(boot: Boot, code: number): Promise<void> {
    if (this.#boot !== boot || boot.isClosing) return;
    await this.#lastReportsOf(boot);
    if (code !== 0) this.#reportDeath(boot);
    if (this.#boot !== boot || boot.isClosing) return;
    this.#kill();
    this.#options.onExit(code);
    this.#sandbox.schedule(RESTART_DELAY_MS, () => this.#startIfWanted());
  }

  #lastReportsOf({ agent }: Boot): Promise<void> {
    return Promise.race([
      agent?.closed,
      new Promise<void>((resolve) => this.#sandbox.schedule(LAST_REPORTS_MS, resolve)),
    ]);
  }

  #reportDeath(boot: Boot): void {
    const death = this.#boot !== boot || boot.isClosing ? null : boot.deathWatch.findDeath();
    if (death !== null) this.#options.onDeath(death, false);
  }

  #kill(): void {
    const boot = this.#boot;
    if (boot === null) return;
    const { id, observe } = this.#options;
    const ended = boot.processes.kill();
    this.#enqueue(() => ended);
    boot.agent?.close();
    this.#boot = null;
    this.#diedAtMs = this.#sandbox.nowMs();
    if (!this.#isDisposed)
      observe({ atMs: this.#diedAtMs, replica: id, kind: 'crashed', power: false }, null);
  }

  #enqueue(task: () => void | Promise<void>): void {
    this.#queue = this.#queue.then(task).catch((error) => this.#sandbox.fail(error));
  }

  #accept(socket: Socket): void {
    const boot = this.#boot;
    const agent: AgentConnection = new AgentConnection(
      socket,
      (report) => this.#boot?.agent === agent && this.#onReport(report),
    );
    // A second member in one instance fails by itself, on the lock of the directory.
    if (boot !== null && !boot.agent?.isOpen) {
      boot.agent = agent;
      // The command may hide the exit code, or restart the program by itself.
      void agent.closed.then(() => this.#reportDeath(boot));
    }
    for (const request of this.#faults.requests) agent.send({ kind: 'inject', ...request });
    agent.send({ kind: 'start' });
  }

  #onReport(report: AgentReport): void {
    const { id, observe } = this.#options;
    this.#boot?.deathWatch.observe(report);
    if (report.kind === 'greeting') this.#greeting = report;
    else if (report.kind === 'effect') this.effects.note(report.effect);
    else if (report.kind === 'fault-fired') this.#faults.countDown(report.id);
    else {
      const observation = fromRecorded(report.observation);
      observe({ atMs: this.#sandbox.nowMs(), replica: id, kind: 'replica', observation }, report.group);
    }
  }

  #inject(fault: ReplicaFault): () => void {
    const id = this.#faults.add(fault);
    this.#boot?.agent?.send({ kind: 'inject', id, fault });
    return () => {
      this.#faults.end(id);
      this.#boot?.agent?.send({ kind: 'heal', id });
    };
  }
}

function isListening(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port }, () => {
      socket.resume().end();
      resolve(true);
    }).on('error', () => resolve(false));
  });
}
