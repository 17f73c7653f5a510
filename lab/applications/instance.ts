import { InvalidOptions } from '../../src/common/errors.ts';
import { messageOf } from '../../src/platform/thrown-value.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { MemberModule } from '../../src/service/options.ts';
import type { Service } from '../../src/service/service.ts';
import { SimulatedProcess } from '../world/simulated/engine/process.ts';
import { Hardware } from '../world/simulated/hardware.ts';
import { type ServiceMachine, ServiceProcess } from '../world/simulated/service/service-process.ts';
import { SqlFiles } from '../world/simulated/service/sql-files.ts';
import { CallTracer } from './call-tracer.ts';
import { isCausedByFault } from './errors.ts';
import { type AnyRelease, type Application, isPath } from './options.ts';
import type { RunContext } from './run-context.ts';
import { enterThread } from './sandbox/context.ts';
import { tracedService } from './traced-service.ts';

/** One start of an instance. */
export interface Boot {
  readonly threads: ServiceProcess;
  readonly tracer: CallTracer;
  readonly shutdown: AbortController;
  /** Null until `start` has resolved. */
  service: Service | null;
  hasReturned: boolean;
}

/** With the default interval, heartbeats would be half of the cost of a run. */
const RAFT = { heartbeatIntervalMs: 250 };
const RESTART_DELAY_US = 1_000_000;
/** As in Kubernetes, an instance that has not shut down in this time is killed. */
const GRACE_PERIOD_MS = 30_000;

/** One instance of the application: a machine, and the supervisor that keeps a process running on it. */
export class Instance {
  readonly id: NodeId;
  readonly hardware: Hardware;
  /** The release that the next start runs. */
  release: AnyRelease;
  /** Null while the instance is down. */
  boot: Boot | null = null;
  /** Whether a fault of the disk can explain a failure of the member. */
  hadDiskFault = false;
  readonly #run: RunContext;
  readonly #machine: ServiceMachine;
  #starts = 0;

  constructor(run: RunContext, id: NodeId, release: AnyRelease) {
    const { simulation, network, observe } = run;
    this.#run = run;
    this.id = id;
    this.release = release;
    this.hardware = new Hardware({ simulation, name: id, random: simulation.random.stream(`disk of ${id}`) });
    run.setDate(this.hardware.clock);
    this.#machine = {
      id,
      members: run.ids,
      hardware: this.hardware,
      network,
      sqlFiles: new SqlFiles(),
      enter: enterThread,
      observe:
        observe &&
        ((group, observation) =>
          observe({ atMs: run.nowMs, replica: id, kind: 'replica', observation }, group)),
    };
  }

  get isReady(): boolean {
    return this.boot?.service != null;
  }

  /** Does nothing if the instance is running. */
  start(): void {
    if (this.boot !== null) return;
    const process = new SimulatedProcess(this.#run.simulation, `${this.id}#${++this.#starts}`);
    const threads = new ServiceProcess(this.#machine, process);
    const tracer = new CallTracer(this.#run, this.id, threads.app);
    const boot: Boot = {
      threads,
      tracer,
      shutdown: new AbortController(),
      service: null,
      hasReturned: false,
    };
    this.boot = boot;
    this.#launch(boot, this.release).catch((error) => this.#onMemberFailed(boot, error));
  }

  /** Call it in an event of its own, because a thread that is executing would still run its microtasks. */
  kill(power: boolean): void {
    if (this.boot === null) return;
    this.boot.threads.process.kill(power);
    this.boot = null;
    this.hardware.crashDisk({ power });
    this.#run.observe?.({ atMs: this.#run.nowMs, replica: this.id, kind: 'crashed', power }, null);
  }

  /** Aborts the application's signal. */
  signalShutdown(): void {
    const { boot } = this;
    void boot?.threads.app.run(() => boot.shutdown.abort());
  }

  /** Shuts the instance down in good order, starts `release` on it, and resolves once that is ready. */
  async deploy(release: AnyRelease): Promise<void> {
    const run = this.#run;
    await run.until(() => this.isReady);
    const [boot, deadlineMs] = [this.boot as Boot, run.nowMs + GRACE_PERIOD_MS];
    const isOver = (): boolean => this.boot !== boot || run.nowMs >= deadlineMs;
    this.release = release;
    this.signalShutdown();
    await run.until(() => boot.hasReturned || isOver());
    let isClosed = false;
    void boot.threads.app.run(async () => {
      await boot.service?.close();
      isClosed = true;
    });
    await run.until(() => isClosed || isOver());
    if (this.boot === boot) {
      this.kill(false);
      this.start();
    }
    await run.until(() => this.isReady);
  }

  /** Releases the instance's real resources. */
  dispose(): void {
    this.#machine.sqlFiles.delete();
    this.boot?.threads.process.kill();
  }

  async #launch(boot: Boot, { app, module, sql, node, coordinator, storage }: AnyRelease): Promise<void> {
    const { threads } = boot;
    const run = this.#run;
    const application = isPath(app) ? applicationIn(await run.load('app', app, threads.app)) : app;
    const exports: MemberModule | undefined = isPath(module)
      ? await run.load('module', module, threads.worker)
      : module;
    await threads.app.run(async () => {
      const service = await threads.start({
        module: exports,
        sql,
        node: { raft: RAFT, ...node },
        coordinator,
        storage,
      });
      boot.service = service.on('error', (error) => this.#onMemberFailed(boot, error));
      await this.#runApplication(boot, service, application);
    });
  }

  async #runApplication(boot: Boot, service: Service, app: Application<unknown, unknown>): Promise<void> {
    const run = this.#run;
    const {
      tracer,
      shutdown: { signal },
    } = boot;
    try {
      if (!run.isEnding)
        await app(tracedService(service, tracer), { world: run.world, outside: tracer.outside, signal });
    } catch (error) {
      const isExpected = isCausedByFault(error) && (signal.aborted || run.faults.length > 0);
      if (!isExpected) run.fail('The application threw', error);
      else if (!signal.aborted) this.#exit(boot, error);
    }
    boot.hasReturned = true;
  }

  #onMemberFailed(boot: Boot, error: unknown): void {
    const isStateMachine = Object(Object(error).cause ?? error).name === 'StateMachineFailed';
    if (this.hadDiskFault && !isStateMachine) this.#exit(boot, error);
    else this.#run.fail('A member failed', error);
  }

  /** Ends the process as an uncaught error would, and restarts it. */
  #exit(boot: Boot, error: unknown): void {
    const { simulation } = this.#run;
    simulation.schedule(0, `${this.id} exits`, () => {
      if (this.boot !== boot) return;
      this.#run.notes.push({
        atMs: this.#run.nowMs,
        text: `${this.id} exited and was restarted: ${messageOf(error)}`,
      });
      this.kill(false);
      simulation.schedule(RESTART_DELAY_US, `${this.id} restarts`, () => this.start());
    });
  }
}

function applicationIn(exports: Readonly<Record<string, unknown>>): Application<unknown, unknown> {
  const app = exports.app ?? exports.default;
  if (typeof app === 'function') return app as Application<unknown, unknown>;
  throw new InvalidOptions(['app: expected the module to export a function as `app` or by default']);
}
