import { InvalidOptions } from '../../../src/common/errors.ts';
import { parseRecord } from '../../../src/coordination/jobs/job-record.ts';
import { scheduleOf } from '../../../src/coordination/jobs/schedule.ts';
import type { Service } from '../../../src/service/service.ts';
import type { WorldObservation } from '../../worlds/checkers/checker.ts';
import { SimulationFailed } from '../../worlds/world/simulated/engine/simulation.ts';
import type { Running } from '../../worlds/world/simulated/service/instance.ts';
import { Timeline } from '../../worlds/world/timeline.ts';
import { AimedFaults } from '../programs/aimed-faults.ts';
import { placeOf } from '../programs/calls.ts';
import type { RunPlan } from '../programs/planning/plan.ts';
import { EVENTUALLY_MS, Properties } from '../programs/properties.ts';
import type { Observer, RunContext } from '../programs/run-context.ts';
import type { UserProgram } from '../programs/user-program.ts';
import { NotSimulated } from '../sandbox/application/refusal.ts';
import { formatLength } from '../search/print.ts';
import { type AnyOptions, DURATION_MS } from './options.ts';
import { ScenarioFaults } from './scenario/scenario-faults.ts';
import { ServiceCluster } from './service-cluster.ts';

export interface RunSettings {
  readonly observe?: Observer;
  /** Abandons the run. It is asked every few thousand events, and once more before the check. */
  readonly isCancelled?: (run: RunContext) => boolean;
}

/** These are multiples of `outlastMs`. Leases do not age without a quorum, so they may expire only after the faults. */
const SETTLING = 1.2;
const PATIENCE = 12;
const EVENTS_PER_SLICE = 2000;

/** Runs the application once with the faults of a plan, lets it recover and return, and then calls `check`. */
export class ApplicationRun {
  readonly context: RunContext;
  /** Undefined unless the plan has a scenario. */
  readonly scenarioFaults: ScenarioFaults | undefined;
  /** Whether the run was abandoned without a verdict. */
  wasCancelled = false;
  readonly #options: AnyOptions;
  readonly #settings: RunSettings;
  readonly #cluster: ServiceCluster;
  /** The instances, and then the workers. */
  readonly #programs: readonly UserProgram[];
  readonly #properties: Properties;
  readonly #aimed: AimedFaults;
  #hasEnded = false;

  constructor(options: AnyOptions, plan: RunPlan, settings: RunSettings = {}) {
    const observe: Observer = (observation, group) => {
      this.scenarioFaults?.observe(observation, group);
      settings.observe?.(observation, group);
      if (group === 'machine') this.#followMachine(observation);
    };
    const cluster = new ServiceCluster(
      options,
      plan,
      plan.scenario || options.always || options.eventually ? observe : settings.observe,
    );
    this.context = cluster.run;
    this.#options = options;
    this.#settings = settings;
    this.#cluster = cluster;
    this.#programs = [...cluster.byId.values()];
    this.#properties = new Properties(cluster.run);
    if (options.always) this.#properties.always((state) => options.always?.(state, cluster.run.world));
    this.#aimed = new AimedFaults(cluster, timelineOf(cluster));
    this.scenarioFaults = plan.scenario && new ScenarioFaults(plan.scenario, cluster);
  }

  /** @throws InvalidOptions if a module cannot be loaded, or `start` refuses an option. */
  async execute(): Promise<this> {
    const run = this.context;
    void this.#script().then(() => {
      this.#hasEnded = true;
    });
    const dispose = (): void => {
      for (const { instance } of this.#programs) instance.dispose();
    };
    // A test runner abandons a test that has timed out, and exits.
    process.on('exit', dispose);
    try {
      await this.#simulate();
    } catch (error) {
      if (!(error instanceof SimulationFailed)) throw error;
      // The application may have failed only because it was refused.
      if (error.cause instanceof NotSimulated)
        run.failure = { heading: 'The application was refused', error: error.cause };
      else run.fail('An error was not caught', error.cause);
    } finally {
      process.off('exit', dispose);
      this.scenarioFaults?.end();
      dispose();
    }
    if (run.failure?.error instanceof InvalidOptions && run.faults.length === 0) throw run.failure.error;
    return this;
  }

  async #simulate(): Promise<void> {
    const run = this.context;
    const isOver = (): boolean => {
      if (run.hasLaunched) this.#properties.check();
      return this.#hasEnded || run.failure !== null;
    };
    while (!isOver() && !this.#isCancelled()) {
      await run.simulation.run({
        when: () => isOver() || run.realWork.isBusy,
        eventsMax: EVENTS_PER_SLICE,
      });
      await run.realWork.drain();
    }
  }

  #isCancelled(): boolean {
    this.wasCancelled ||= this.#settings.isCancelled?.(this.context) === true;
    return this.wasCancelled;
  }

  async #script(): Promise<void> {
    const run = this.context;
    const { world, previous, durationMs = DURATION_MS } = this.#options;
    run.world = await run.worldThread.run(() => world?.());
    for (const { instance } of this.#cluster.instances) instance.start();
    if (this.#cluster.workers.length > 0) void this.#startWorkers();
    if (previous !== undefined)
      run.simulation.schedule(durationMs * 250, 'deploy', () => this.#aimed.deploy());
    // A fault during a call can begin just after the window. A short scenario must not end the run before its jobs are due.
    await Promise.all([
      this.scenarioFaults?.play(),
      run.simulation.sleep((run.plan.window.toMs + 10) * 1000),
    ]);
    await this.#recover();
    await this.#awaitEventually();
    await this.#stopApplications();
    await this.#restartClosed();
    if (!this.#isCancelled()) await this.#check();
  }

  /** The instances serve their hosts by then. A worker that a fault keeps down already starts when that ends. */
  async #startWorkers(): Promise<void> {
    const { instances, workers } = this.#cluster;
    await this.context.until(() => instances.every(({ isReady }) => isReady) || this.context.hasHadFault);
    for (const { machine } of workers) machine.startUnlessKeptDown();
  }

  #followMachine(world: WorldObservation): void {
    if (world.kind !== 'replica') return;
    const index = world.observation.kind === 'applied' ? world.observation.entry.index : 0;
    this.#properties.onApplied(index, () => this.#cluster.byId.get(world.replica)?.stateMachine);
    // One event can apply several entries, and `always` must see the state after each.
    if (index > 0 && this.context.hasLaunched) this.#properties.check();
  }

  async #awaitEventually(): Promise<void> {
    const run = this.context;
    const { eventually } = this.#options;
    if (eventually === undefined || run.failure !== null) return;
    await this.#properties.eventually(eventually, {
      withinMs: EVENTUALLY_MS,
      sleep: (ms) => run.simulation.sleep(ms * 1000),
      call: (state) => this.#onFirstInstance((service) => eventually(state, run.world, service)),
    });
  }

  get #patienceMs(): number {
    return PATIENCE * Math.max(this.context.outlastMs, 10_000);
  }

  async #recover(): Promise<void> {
    const run = this.context;
    const areReady = (): boolean => this.#programs.every(({ isReady }) => isReady);
    const isHealed = (): boolean => areReady() && run.faults.every(({ healedAtMs }) => healedAtMs !== null);
    const patienceMs = this.#patienceMs * (1 + run.ids.length);
    if (!(await run.until(isHealed, patienceMs)))
      run.fail(
        'The cluster did not recover',
        new Error(`not all instances were ready after ${formatLength(patienceMs)}`),
      );
    const dueBy = run.worldThread.clock.wall();
    await run.until(() =>
      run.faults.every(({ healedAtMs }) => run.nowMs >= (healedAtMs ?? 0) + SETTLING * run.outlastMs),
    );
    // A job that is stuck is left to `check`.
    await run.until(async () => areReady() && (await this.#haveJobsFinished(dueBy)), this.#patienceMs);
  }

  /** Whether every occurrence up to a date has been run or skipped. */
  async #haveJobsFinished(dueBy: number): Promise<boolean> {
    const names = new Set(
      this.#programs.flatMap(
        ({ instance }) => instance.running?.service.jobs.list().map(({ name }) => name) ?? [],
      ),
    );
    const isFinished = async ({ kv }: Service, name: string): Promise<boolean> => {
      const record = parseRecord((await kv.get(`.kontiki/jobs/${name}`))?.value);
      if (record === null) return false;
      return (
        (record.current?.scheduledFor ??
          record.waiting[0] ??
          scheduleOf(record.schedule).after(record.through)) > dueBy
      );
    };
    const answers = this.#onFirstInstance((service) =>
      Promise.all([...names].map((name) => isFinished(service, name))),
    );
    return answers.then(
      (all) => all.every(Boolean),
      () => false,
    );
  }

  async #stopApplications(): Promise<void> {
    const run = this.context;
    run.isEnding = true;
    for (const { instance } of this.#programs) instance.signalShutdown();
    // The listeners of the signals run in events of their own, and can start work even if `app` has returned.
    await run.simulation.sleep(1);
    const findBusy = (): UserProgram | undefined =>
      this.#programs.find(({ instance }) => instance.boot?.hasReturned !== true);
    await run.until(() => findBusy() === undefined, this.#patienceMs);
    const busy = findBusy();
    if (busy !== undefined) {
      const call = [...(busy.tracer?.pending ?? [])].at(-1);
      const where = call === undefined ? '' : `, in ${placeOf(call)}`;
      const why = `${busy.instance.id} was still running ${formatLength(this.#patienceMs)} after its \`signal\` was aborted${where}`;
      run.fail(`${busy.victim === 'worker' ? 'A worker' : 'The application'} did not return`, new Error(why));
    }
    // Work in the background, such as a job's handler, gets time to finish. A campaign may wait for ever.
    const isIdle = ({ tracer }: UserProgram): boolean =>
      [...(tracer?.pending ?? [])].every(({ shape }) => shape.startsWith('elections.campaign'));
    await run.until(() => this.#programs.every(isIdle), this.#patienceMs);
  }

  /** `check` needs a quorum and open clients. An instance that starts now does not run the application. */
  async #restartClosed(): Promise<void> {
    const run = this.context;
    const { instances } = this.#cluster;
    for (const program of instances)
      if (program.tracer?.hasClosed) void program.deploy(program.instance.release);
    const isOpen = ({ isReady, tracer }: UserProgram): boolean => isReady && !tracer?.hasClosed;
    if (!(await run.until(() => instances.every(isOpen), this.#patienceMs)))
      run.fail('The cluster did not recover', new Error('an instance that was closed did not start again'));
  }

  async #check(): Promise<void> {
    const run = this.context;
    if (run.failure !== null) return;
    if (run.successes === 0 && run.plan.faults.length === 0) {
      const why =
        'none of its calls to `cluster`, `fetch` or `outside` succeeded, and no job completed. Make `app` generate some load';
      return run.fail('The application did nothing', new Error(why));
    }
    try {
      const verdict = await this.#onFirstInstance((service) => this.#options.check?.(service, run.world));
      if (verdict === false) throw new Error('it returned false');
    } catch (error) {
      run.fail('The check failed', error);
    }
  }

  #onFirstInstance<Result>(work: (service: Service) => Result | Promise<Result>): Promise<Result> {
    const { threads, service } = (this.#programs[0] as UserProgram).instance.running as Running;
    const { simulation } = this.context;
    return new Promise((resolve, reject) => {
      const timeout = simulation.schedule(this.#patienceMs * 1000, 'timeout', () =>
        reject(new Error(`it did not return within ${formatLength(this.#patienceMs)}`)),
      );
      void threads.app
        .run(() => work(service))
        .then(resolve, reject)
        .then(() => simulation.cancel(timeout));
    });
  }
}

/** A scenario has a timeline of its own, which also judges how the cluster recovers from each step. */
function timelineOf({ run, world }: ServiceCluster): Timeline {
  const { simulation } = run;
  return new Timeline({
    world,
    random: simulation.random.stream('aimed steps'),
    recoveryWithinMs: PATIENCE * run.outlastMs,
    nowMs: () => run.nowMs,
    schedule: (delayMs, label, callback) => simulation.schedule(delayMs * 1000, label, callback),
    onInject: () => {},
    onMissed: () => {},
  });
}
