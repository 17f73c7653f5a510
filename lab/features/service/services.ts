import type { NodeStatus } from '../../../src/common/status/node-status.ts';
import { messageOf } from '../../../src/platform/thrown-value.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { SqlClient } from '../../../src/sqlite/index.ts';
import type { WorldObservation } from '../../checkers/checker.ts';
import { CheckerSet } from '../../checkers/checker-set.ts';
import { DurableBeforeSend } from '../../checkers/durability/durable-before-send.ts';
import { ElectionSafety } from '../../checkers/raft/election-safety.ts';
import { LeaderCompleteness } from '../../checkers/raft/leader-completeness.ts';
import { LogMatching } from '../../checkers/raft/log-matching.ts';
import { NoFalseAlarm } from '../../checkers/raft/no-false-alarm.ts';
import { effective, type FaultHandle, skipped, type Targets } from '../../faults/active-fault.ts';
import { type FeatureFault, hasFault } from '../../scenario/fault-traits.ts';
import type { ServiceRelease, ServiceSpec } from '../../scenario/feature-specs.ts';
import { nodeSettings, storageSettings } from '../../world/node-settings.ts';
import type { GroupDriver } from '../../world/simulated/checked-group.ts';
import type { StartingProcess } from '../../world/simulated/cluster-extension.ts';
import { SimulatedClock } from '../../world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../world/simulated/engine/process.ts';
import type { Extension, SimulatedRun } from '../../world/simulated/extension.ts';
import type {
  ServiceMachine,
  SimulatedServiceOptions,
} from '../../world/simulated/service/service-process.ts';
import { SqlFiles } from '../../world/simulated/service/sql-files.ts';
import { DataLosses, LOSS_HANDLED_WITHIN_MS } from './data-losses.ts';
import { type Running, ServiceInstance } from './instance.ts';
import { JobWorkload } from './job-workload.ts';
import { MigrationsOnce } from './migrations-once.ts';
import type { ServiceDriver, ServiceRun } from './parts/contract.ts';
import { serviceParts } from './parts/list.ts';
import { Restores } from './restores.ts';
import { migrationsOf } from './schema.ts';
import { findSqlDriver } from './sql-driver.ts';
import { SqlSerializable } from './sql-serializable.ts';
import { SqlWorkload } from './sql-workload.ts';

const TTL_MS = 1500;
/** A deploy goes on with the next instance after this time, even if the last one is not ready. */
const READY_WITHIN_MS = 1500;
/** The limit for each step after the faults. A job that has lost its company waits for 30 leases. */
const STEP_WITHIN_MS = 60_000;
const POLL_US = 50_000;

/** Runs an instance of a service on each machine, carries out the deploys, and checks the service after the faults. */
export class Services implements Extension {
  readonly #run: SimulatedRun;
  readonly #spec: ServiceSpec;
  readonly #driver: string | null;
  /** The members, followed by the clients. */
  readonly #instances: readonly ServiceInstance[];
  readonly #sql: SqlWorkload;
  readonly #jobs: JobWorkload;
  readonly #serializable: SqlSerializable;
  readonly #migrations: MigrationsOnce;
  readonly #recovers = {
    name: 'service-recovers',
    property:
      'After the faults, every instance of the service is ready, serves calls, agrees with the others, and closes completely.',
    hasExamined: false,
  };
  readonly #raftCheckers = new Map(['default', 'sql'].map((group) => [group, raftCheckers()]));
  readonly #restores: Restores;
  readonly #parts: readonly ServiceDriver[];
  readonly #losses: DataLosses;
  /** The groups that have committed an entry. */
  readonly #committed = new Set<string>();
  readonly #allMigrations = new Set<number>();
  /** Resolves when the latest deploy has ended. Deploys take turns. */
  #deploys: Promise<void> = Promise.resolve();

  constructor(run: SimulatedRun, spec: ServiceSpec) {
    const { simulation, cluster, scenario } = run;
    const name = 'true date';
    const { wall } = new SimulatedClock({ simulation, name }).forProcess(
      new SimulatedProcess(simulation, name),
    );
    const hasTrueDates = !hasFault(scenario, 'clock');
    this.#run = run;
    this.#spec = spec;
    this.#losses = new DataLosses(run);
    this.#driver = spec.sql ? findSqlDriver() : null;
    this.#sql = new SqlWorkload(run, wall);
    this.#jobs = new JobWorkload(hasTrueDates ? wall : () => Number.POSITIVE_INFINITY);
    this.#serializable = new SqlSerializable(hasTrueDates);
    this.#migrations = new MigrationsOnce(cluster.bootstrapIds);
    const context: ServiceRun = {
      run,
      spec,
      hasSql: this.#driver !== null,
      instances: () => this.#instances,
      wall,
      step: (what, work) => this.#step(what, work),
      until: (condition, withinMs) => this.#until(condition, withinMs),
    };
    this.#parts = serviceParts.flatMap((part) => part.simulate?.(context) ?? []);
    this.#restores = new Restores(run, {
      ...context,
      options: () => this.#optionsOf({ migrations: [...this.#allMigrations], renamed: false }),
    });
    this.#instances = [
      ...cluster.bootstrapIds.map((id) => this.#createInstance(id)),
      ...Array.from({ length: spec.clients ?? 0 }, (_, number) => this.#createClient(number)),
    ];
  }

  drive(): GroupDriver {
    const restores = hasFault(this.#run.scenario, 'restore') ? [this.#restores.checker] : [];
    return {
      checkers: [
        this.#recovers,
        this.#jobs,
        this.#serializable,
        this.#migrations,
        ...restores,
        ...this.#parts.flatMap(({ checkers = [] }) => checkers),
      ],
      start: () => {
        if (this.#driver !== null) this.#sql.startExternalClients();
        for (const part of this.#parts) part.start?.();
      },
    };
  }

  onProcessStart({ machine, process }: StartingProcess): undefined {
    for (const instance of this.#instances) if (instance.runsOn === machine) instance.onProcessStart(process);
  }

  observe(world: WorldObservation): void {
    if (world.kind === 'replica' || world.kind === 'crashed') return;
    if (world.kind === 'rolled-back') this.#losses.onRolledBack(world.replica);
    for (const group of this.#groups) this.#check(group, world);
  }

  sample(): void {
    for (const part of this.#parts) part.sample?.();
  }

  onWiped(machine: NodeId): void {
    this.#instanceOn(machine)?.sqlFiles.delete();
  }

  copyFiles(machine: NodeId): (() => void) | undefined {
    return this.#instanceOn(machine)?.sqlFiles.copy();
  }

  hasCommitted(): boolean {
    return this.#groups.every((group) => this.#committed.has(group));
  }

  statusesOfOwnGroups(): NodeStatus[][] {
    return this.#groups.map((group) =>
      this.#instances.flatMap(({ host }) => host?.nodes.get(group)?.status() ?? []),
    );
  }

  inject(fault: FeatureFault, targets: Targets): FaultHandle | undefined {
    for (const part of this.#parts) {
      const handle = part.inject?.(fault, targets);
      if (handle !== undefined) return handle;
    }
    const { on } = targets;
    if (fault.kind === 'writer') return this.#injectIntoWriters(fault.action, on);
    if (fault.kind === 'restore') return this.#takeForRestore(fault.source, on);
    if (fault.kind === 'delete-directory') return this.#deleteDirectories(on);
    if (fault.kind !== 'deploy') return undefined;
    for (const number of fault.migrations) this.#allMigrations.add(number);
    const instances = this.#instances.filter(({ runsOn }) => on.includes(runsOn));
    // A doubtful file would hold back the initial migration too, without which the workload has no tables.
    const hasTables = this.#instances.some(
      ({ host }) => host?.nodes.get('sql')?.status().versions.migrations?.applied.length,
    );
    const release = hasTables ? fault : { ...fault, doubtful: undefined };
    this.#deploys = this.#deploys.then(() => this.#roll(instances, release, fault.losesDatabase));
    return effective();
  }

  /** The last deploy has the migrations of all releases, as if their branches had been merged, so each must then run. */
  async heal(): Promise<void> {
    const migrations = [...this.#allMigrations];
    const hasSql = this.#driver !== null;
    this.#sql.stop();
    for (const part of this.#parts) await part.heal?.();
    if (this.#losses.hasDeleted)
      await this.#step('notice a deleted directory', () =>
        this.#run.simulation.sleep(LOSS_HANDLED_WITHIN_MS * 1000),
      );
    await this.#step('finish its deploys', () => this.#deploys);
    await this.#step('answer all SQL calls', () => this.#until(() => this.#sql.isIdle));
    await this.#awaitReadiness();
    if (hasSql) await this.#step('read its migrations', () => this.#checkMigrations([]));
    await this.#step('finish the last deploy', () =>
      this.#roll(this.#instances, { migrations, renamed: false }, false),
    );
    await this.#awaitReadiness();
    const { nowMs } = this.#run.cluster;
    if (hasSql) await this.#step('apply its migrations', () => this.#checkMigrations(migrations));
    if (hasSql) await this.#step('commit a transaction', () => this.#checkBank());
    if (this.#spec.jobs)
      await this.#step('run its job', () => this.#until(() => this.#jobs.hasFinishedSince(nowMs)));
    for (const part of this.#parts) await part.check?.();
    await this.#step('agree on its state', () => this.#checkConsistency());
    await this.#restores.takeLastToken(() => this.#running[0] as Running);
    await this.#restores.takeLastCopy(this.#running, (id) => this.#losses.deleteDirectory(id));
    await this.#step('close', () => this.#close());
    await this.#restores.restoreAll();
    this.#recovers.hasExamined = !this.#run.isOver();
  }

  dispose(): void {
    for (const instance of this.#instances) instance.dispose();
    this.#restores.dispose();
  }

  #deleteDirectories(on: readonly NodeId[]): FaultHandle {
    const ready = on.filter((id) => this.#instanceOn(id)?.running);
    for (const id of ready) this.#losses.deleteDirectory(id);
    return ready.length > 0 ? effective() : skipped('no member was ready');
  }

  /** A client instance takes the backup if the machines have one. */
  #takeForRestore(source: 'backup' | 'survivor' | 'memory', on: readonly NodeId[]): FaultHandle {
    if (source === 'memory') return this.#restores.planLastCopy();
    const ready = this.#instances.filter(({ runsOn, running }) => on.includes(runsOn) && running !== null);
    if (source === 'backup') return this.#restores.backUp(ready.at(-1)?.running ?? undefined);
    return this.#restores.keepSurvivor(ready.find(({ host }) => host !== null)?.id);
  }

  #injectIntoWriters(action: 'kill' | 'fail-trial', on: readonly NodeId[]): FaultHandle {
    const writers = this.#instances.flatMap(({ id, writer }) =>
      on.includes(id) && writer?.isAlive ? writer : [],
    );
    if (writers.length === 0) return skipped('no writer was running');
    for (const writer of writers) {
      if (action === 'kill') writer.kill();
      else writer.exceedsNext = 'timeMs';
    }
    const hadEffect = (): boolean => action === 'kill' || writers.some(({ hasExceeded }) => hasExceeded);
    return { ...effective(), whyNoEffect: () => (hadEffect() ? null : 'no write was tried afterwards') };
  }

  get #groups(): string[] {
    return this.#driver === null ? ['default'] : ['default', 'sql'];
  }

  #instanceOn(machine: NodeId): ServiceInstance | undefined {
    return this.#instances.find(({ id }) => id === machine);
  }

  #createInstance(id: NodeId): ServiceInstance {
    const { cluster, report } = this.#run;
    const machine: ServiceMachine = {
      id,
      members: cluster.bootstrapIds,
      hardware: cluster.machine(id),
      network: cluster.network,
      sqlFiles: new SqlFiles(),
      observe: (group, observation) => {
        if (observation.kind === 'step' && observation.state.commitIndex > 1) this.#committed.add(group);
        this.#check(group, { atMs: cluster.nowMs, replica: id, kind: 'replica', observation });
        for (const part of this.#parts) part.observe?.(id, group, observation);
      },
    };
    return new ServiceInstance(machine, {
      optionsOf: (release) => {
        this.#migrations.onStart(id, release.migrations);
        return this.#optionsOf(release);
      },
      onReady: (running) => this.#startWorkloads(running),
      onEnded: (power) => {
        for (const group of this.#raftCheckers.keys())
          this.#check(group, { atMs: cluster.nowMs, replica: id, kind: 'crashed', power });
      },
      handleLoss: (error) => this.#losses.handle(id, error),
      onProblem: (message) => report('no-failure', message),
    });
  }

  #createClient(number: number): ServiceInstance {
    const { cluster, report } = this.#run;
    const { bootstrapIds: members, network } = cluster;
    const clientOn = members[number % members.length] as NodeId;
    const hardware = cluster.machine(clientOn);
    const machine = {
      id: `client-${number + 1}`,
      clientOn,
      members,
      hardware,
      network,
      sqlFiles: new SqlFiles(),
    };
    return new ServiceInstance(machine, {
      optionsOf: (release) => this.#optionsOf(release),
      onReady: (running) => this.#startWorkloads(running),
      onEnded: () => {},
      handleLoss: () => false,
      onProblem: (message) => report('no-failure', message),
    });
  }

  #startWorkloads(running: Running): void {
    if (this.#spec.jobs) this.#jobs.schedule(running);
    if (this.#driver !== null) this.#sql.startOn(running);
    for (const part of this.#parts) part.onReady?.(running);
  }

  #optionsOf(release: ServiceRelease): SimulatedServiceOptions {
    const cluster = { ...this.#run.scenario.cluster, hooks: undefined };
    const driver = this.#driver;
    const options: SimulatedServiceOptions = {
      coordinator: { ttlMs: TTL_MS },
      storage: storageSettings(cluster),
      node: { requestTimeoutMs: 3000, sessionWindow: 3 },
      module: { node: () => nodeSettings(cluster) },
      sql:
        driver === null
          ? undefined
          : {
              driver,
              migrations: migrationsOf(release),
              queryProcessesMax: 2,
              client: this.#sql.drawClientOptions(),
            },
    };
    return this.#parts.reduce((changed, part) => part.options?.(changed) ?? changed, options);
  }

  #check(group: string, observation: WorldObservation): void {
    const violation = this.#raftCheckers.get(group)?.observe(observation);
    if (violation)
      this.#run.report(violation.checker, `in the service's group ${group}, ${violation.message}`);
  }

  async #roll(
    instances: readonly ServiceInstance[],
    release: ServiceRelease,
    losesDatabase: boolean,
  ): Promise<void> {
    for (const instance of instances) {
      await instance.deploy(release, losesDatabase);
      await this.#until(() => instance.running !== null, READY_WITHIN_MS);
    }
  }

  /** Runs the simulation until `work` has ended, and reports a violation if it fails or takes too long. */
  async #step(what: string, work: () => Promise<unknown>): Promise<void> {
    const { simulation, cluster, runUntil, report, isOver } = this.#run;
    if (isOver()) return;
    let isDone = false;
    simulation
      .sleep(0)
      .then(work)
      .then(
        () => {
          isDone = true;
        },
        (error) => report(this.#recovers.name, `the service did not ${what}: ${messageOf(error)}`),
      );
    await runUntil(cluster.nowMs + STEP_WITHIN_MS, () => isDone);
    if (!isDone && !isOver())
      report(this.#recovers.name, `the service did not ${what} within ${STEP_WITHIN_MS} ms`);
  }

  async #until(
    condition: () => boolean | Promise<boolean>,
    withinMs = Number.POSITIVE_INFINITY,
  ): Promise<void> {
    const { cluster, simulation } = this.#run;
    const deadlineMs = cluster.nowMs + withinMs;
    while (!(await condition()) && cluster.nowMs < deadlineMs) await simulation.sleep(POLL_US);
  }

  async #awaitReadiness(): Promise<void> {
    for (const instance of this.#instances)
      await this.#step(`become ready on ${instance.id}`, () =>
        this.#until(async () => (await instance.running?.service.readiness())?.ok === true),
      );
  }

  get #running(): Running[] {
    return this.#instances.flatMap(({ running }) => running ?? []);
  }

  async #checkMigrations(due: readonly number[]): Promise<void> {
    const { threads } = this.#running[0] as Running;
    const db = new SqlClient(threads.host?.nodes.get('sql') as never, {
      timeoutMs: STEP_WITHIN_MS,
      platform: threads.worker,
    });
    let runs: number[] = [];
    await this.#until(async () => {
      runs = (await db.execute('SELECT number FROM migration_runs')).rows.map((row) => Number(row[0]));
      return runs.length >= due.length;
    }, STEP_WITHIN_MS / 3);
    db.close();
    this.#run.report(this.#migrations.name, this.#migrations.check(runs, due));
  }

  async #checkBank(): Promise<void> {
    const { bank } = this.#sql;
    for (const { service } of this.#running) {
      this.#run.report(this.#serializable.name, await this.#sql.tally.check(service.sql));
      const { outcome } = await bank.call(service.sql, 'transaction', async () => {});
      if (outcome !== 'ok' && outcome !== 'SQLITE_CONSTRAINT_CHECK')
        throw new Error(`its outcome on ${service.id} was ${outcome}`);
      this.#run.report(
        this.#serializable.name,
        this.#serializable.check(bank.calls, await bank.readFinalState(service.sql)),
      );
    }
  }

  async #checkConsistency(): Promise<void> {
    for (const group of this.#running[0]?.threads.host?.nodes.keys() ?? []) {
      const nodes = this.#running.flatMap(({ threads }) => threads.host?.nodes.get(group) ?? []);
      const findLeader = () => nodes.find((node) => node.status().role === 'leader');
      await this.#until(() => findLeader() !== undefined);
      const verdict = nodes.length === 1 ? 'agreed' : (await findLeader()?.checkConsistency())?.verdict;
      if (verdict !== 'agreed') throw new Error(`the verdict in group ${group} is ${verdict}`);
    }
  }

  async #close(): Promise<void> {
    for (const instance of this.#instances) {
      const timers = await instance.stop();
      if (timers > 0) throw new Error(`${timers} timers are still pending on ${instance.id}`);
    }
  }
}

const raftCheckers = (): CheckerSet =>
  new CheckerSet([
    new DurableBeforeSend(),
    new ElectionSafety(),
    new LogMatching(),
    new LeaderCompleteness(),
    new NoFalseAlarm(),
  ]);
