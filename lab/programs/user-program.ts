import { InvalidOptions } from '../../src/common/errors.ts';
import { messageOf } from '../../src/platform/thrown-value.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { MemberModule } from '../../src/service/options.ts';
import { fetchRoutes } from '../sandbox/application/fetch.ts';
import { enterThread } from '../sandbox/application/thread-environment.ts';
import { Hardware } from '../world/simulated/hardware.ts';
import {
  type Boot,
  type LoadedApplication,
  ServiceInstance,
  type ServiceProgram,
} from '../world/simulated/service/instance.ts';
import type { ServiceMachine } from '../world/simulated/service/service-process.ts';
import { SqlFiles } from '../world/simulated/service/sql-files.ts';
import { GRACE_PERIOD_MS } from '../world/subjects/service-world.ts';
import { type AnyRelease, type Application, isPath } from './application.ts';
import { isBug, isCausedByFault } from './errors.ts';
import { lacksTimer, watchHandlers } from './handler-failures.ts';
import { OutsideWorld } from './outside/outside-world.ts';
import type { RunContext } from './run-context.ts';
import { SimulatedInstance } from './simulated-instance.ts';
import { CallTracer } from './tracing/call-tracer.ts';
import { tracedService } from './tracing/traced-service.ts';

/** With the default interval, heartbeats would be half of the cost of a run. A scenario measures time, so it keeps them. */
const RAFT = { heartbeatIntervalMs: 250 };

/** A user's application on one machine. This loads its modules, traces its calls, and judges its failures. */
export class UserProgram implements ServiceProgram<AnyRelease> {
  readonly instance: ServiceInstance<AnyRelease>;
  /** The instance, as the steps of a timeline act on it. */
  readonly machine: SimulatedInstance;
  /** Null while the instance is down. */
  tracer: CallTracer | null = null;
  readonly #run: RunContext;

  constructor(run: RunContext, id: NodeId, release: AnyRelease) {
    const { simulation, network, observe } = run;
    const hardware = new Hardware({
      simulation,
      name: id,
      random: simulation.random.stream(`disk of ${id}`),
    });
    run.setDate(hardware.clock);
    const machine: ServiceMachine = {
      id,
      members: run.ids,
      hardware,
      network,
      wiring: run.wiring,
      sqlFiles: new SqlFiles(),
      enter: enterThread,
      observe:
        observe &&
        ((group, observation) =>
          observe({ atMs: run.nowMs, replica: id, kind: 'replica', observation }, group)),
    };
    this.#run = run;
    this.instance = new ServiceInstance(machine, release, this);
    this.machine = new SimulatedInstance(this.instance);
  }

  get isReady(): boolean {
    return this.instance.running !== null;
  }

  /** Shuts the instance down in good order, starts `release` on it, and resolves once that is ready. */
  async deploy(release: AnyRelease): Promise<void> {
    await this.#run.until(() => this.isReady);
    this.instance.release = release;
    await this.instance.restart(GRACE_PERIOD_MS);
    await this.#run.until(() => this.isReady);
  }

  async load(
    { app, module, sql, node, coordinator, storage }: AnyRelease,
    boot: Boot,
  ): Promise<LoadedApplication> {
    const { threads } = boot;
    const run = this.#run;
    const tracer = new CallTracer(run, this.instance.id, threads.app);
    const outsideWorld = new OutsideWorld(run, tracer, threads.app);
    fetchRoutes.set(threads.app, outsideWorld.fetch);
    this.tracer = tracer;
    watchHandlers(threads.worker, (error) => this.#onHandlerFailed(error, module));
    const application = isPath(app) ? applicationIn(await run.load('app', app, threads.app)) : app;
    const exports: MemberModule | undefined = isPath(module)
      ? await run.load('module', module, threads.worker)
      : (module as MemberModule | undefined);
    return {
      options: {
        module: exports,
        sql,
        node: { raft: run.plan.scenario ? {} : RAFT, ...node },
        coordinator,
        storage,
      },
      app: async ({ service, signal }) => {
        try {
          if (!run.isEnding)
            await application(tracedService(service, tracer), {
              world: run.world,
              outside: outsideWorld.outside,
              signal,
            });
        } catch (error) {
          const followsRequest = !isBug(error) && outsideWorld.hasFailedRecently;
          const isExpected =
            followsRequest || (isCausedByFault(error) && (signal.aborted || run.faults.length > 0));
          if (!isExpected) run.fail('The application threw', error);
          else if (!signal.aborted) this.#exit(boot, error);
        }
      },
      onFailed: (error) => {
        const isStateMachine = Object(Object(error).cause ?? error).name === 'StateMachineFailed';
        if (this.machine.hadDiskFault && !isStateMachine) this.#exit(boot, error);
        else run.fail('A member failed', error);
      },
    };
  }

  onEnded(power: boolean): void {
    this.tracer?.onEnded();
    this.tracer = null;
    this.machine.diedAtMs = this.#run.nowMs;
    this.#run.observe?.({ atMs: this.#run.nowMs, replica: this.instance.id, kind: 'crashed', power }, null);
  }

  /** The previous release may lack a new timer, which is retried until the new release leads. */
  #onHandlerFailed(error: Error, module: AnyRelease['module']): void {
    if (lacksTimer(error) && module !== this.#run.latest.module) return;
    this.#run.fail('A handler of the state machine failed', error.cause ?? error);
  }

  #exit(boot: Boot, error: unknown): void {
    const text = `${this.instance.id} exited and was restarted: ${messageOf(error)}`;
    this.instance.exit(boot, () => this.#run.notes.push({ atMs: this.#run.nowMs, text }));
  }
}

function applicationIn(exports: Readonly<Record<string, unknown>>): Application<unknown, unknown> {
  const app = exports.app ?? exports.default;
  if (typeof app === 'function') return app as Application<unknown, unknown>;
  throw new InvalidOptions(['app: expected the module to export a function as `app` or by default']);
}
