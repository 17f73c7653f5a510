import { messageOf } from '../../../src/platform/thrown-value.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Service } from '../../../src/service/service.ts';
import type { ServiceRelease } from '../../scenario/feature-specs.ts';
import type { SimulatedProcess } from '../../world/simulated/engine/process.ts';
import {
  type ServiceMachine,
  ServiceProcess,
  type SimulatedServiceOptions,
} from '../../world/simulated/service/service-process.ts';
import { SimulatedThread } from '../../world/simulated/service/thread.ts';

/** A service that has become ready. */
export interface Running {
  readonly service: Service;
  readonly threads: ServiceProcess;
  /** Aborts just before the service is closed. */
  readonly signal: AbortSignal;
}

export interface InstanceHooks {
  optionsOf(release: ServiceRelease): SimulatedServiceOptions;
  /** Called on the application's thread. */
  onReady(running: Running): void;
  onEnded(power: boolean): void;
  /** Returns whether a loss of data explains why the service failed. The service is then restarted. */
  handleLoss(error: unknown): boolean;
  /** Called with a failure that no fault explains. */
  onProblem(message: string): void;
}

const RESTART_DELAY_US = 500_000;

/** Keeps a service running inside each process of a machine, so that the scenario's faults affect it too. */
export class ServiceInstance {
  readonly id: NodeId;
  /** The machine whose faults and deploys affect the instance. */
  readonly runsOn: NodeId;
  release: ServiceRelease = { migrations: [], renamed: false };
  running: Running | null = null;
  readonly #machine: ServiceMachine;
  readonly #hooks: InstanceHooks;
  #parent: SimulatedProcess | null = null;
  #threads: ServiceProcess | null = null;
  #shutdown = new AbortController();
  #starts = 0;
  #isStopped = false;

  constructor(machine: ServiceMachine, hooks: InstanceHooks) {
    this.id = machine.id;
    this.runsOn = machine.clientOn ?? machine.id;
    this.#machine = machine;
    this.#hooks = hooks;
  }

  get writer(): ServiceMachine['sqlFiles']['writer'] {
    return this.#machine.sqlFiles.writer;
  }

  get sqlFiles(): ServiceMachine['sqlFiles'] {
    return this.#machine.sqlFiles;
  }

  /** Null unless the member is running. It does so before the service is ready. */
  get host(): ServiceProcess['host'] {
    return this.#threads?.host ?? null;
  }

  onProcessStart(process: SimulatedProcess): void {
    this.#parent = process;
    this.#start();
  }

  /** Closes the service, and starts `release`. A machine that is down starts it when it returns. */
  async deploy(release: ServiceRelease, losesDatabase: boolean): Promise<void> {
    await this.stop();
    if (losesDatabase) this.#machine.sqlFiles.delete();
    this.release = release;
    this.#isStopped = false;
    this.#start();
  }

  /** Closes the service until the next deploy, or kills it if it is not ready. Resolves with the number of timers that it left. */
  async stop(): Promise<number> {
    this.#isStopped = true;
    const [threads, service] = [this.#threads, this.running?.service];
    if (threads === null) return 0;
    const { process, app, worker } = threads;
    const close = (): Promise<void> | undefined => {
      this.#shutdown.abort();
      return service?.close();
    };
    await Promise.race([app.run(close), new Promise((resolve) => process.onKill(resolve))]);
    await process.simulation.sleep(0);
    const { clock } = this.#machine.hardware;
    const timers = clock.timersOf(app) + clock.timersOf(worker);
    process.kill();
    return timers;
  }

  dispose(): void {
    this.#machine.sqlFiles.delete();
    this.#threads?.process.kill();
  }

  #start(): void {
    if (this.#isStopped || this.#threads !== null || this.#parent?.alive !== true) return;
    const { clock, device } = this.#machine.hardware;
    const process = new SimulatedThread(this.#parent, `service ${++this.#starts}`, clock);
    const threads = new ServiceProcess(this.#machine, process);
    const { failedOperations } = device;
    this.#threads = threads;
    this.#shutdown = new AbortController();
    process.onKill((power) => {
      [this.#threads, this.running] = [null, null];
      this.#hooks.onEnded(power);
    });
    threads.app
      .run(() => this.#run(threads))
      .catch((error) => {
        if (!this.#hooks.handleLoss(error) && device.failedOperations === failedOperations)
          this.#hooks.onProblem(`the service on ${this.id} did not start: ${messageOf(error)}`);
        this.#restartLater(process);
      });
  }

  #restartLater(process: SimulatedProcess): void {
    process.simulation.schedule(RESTART_DELAY_US, `${process.name} restarts`, () => {
      process.kill();
      this.#start();
    });
  }

  async #run(threads: ServiceProcess): Promise<void> {
    const service = await threads.start(this.#hooks.optionsOf(this.release));
    service.on('error', (error) => {
      this.#shutdown.abort();
      if (this.#hooks.handleLoss(error)) this.#restartLater(threads.process);
      else this.#hooks.onProblem(`the service on ${this.id} failed: ${error.message}`);
    });
    this.running = { service, threads, signal: this.#shutdown.signal };
    this.#hooks.onReady(this.running);
  }
}
