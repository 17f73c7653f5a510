import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import type { StepActivation } from '../../../../src/node/base/migrations.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { ServiceGroup } from '../../../../src/service/options.ts';
import { DirectSqlClient } from '../../../../src/sqlite/database/client/client.ts';
import { SqlClient, type SqlClientOptions } from '../../../../src/sqlite/index.ts';
import { type FeatureFault, hasFault } from '../../../model/scenario/fault-traits.ts';
import type { ServiceRelease, ServiceSpec } from '../../../model/scenario/feature-specs.ts';
import { specOfMember } from '../../../model/scenario/member-settings.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import { effective, type FaultHandle, skipped, type Targets } from '../../../worlds/faults/active-fault.ts';
import { nodeSettings, storageSettings } from '../../../worlds/world/node-settings.ts';
import type { GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { StartingProcess } from '../../../worlds/world/simulated/cluster-extension.ts';
import { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { Boot, Running } from '../../../worlds/world/simulated/service/instance.ts';
import type { SimulatedServiceOptions } from '../../../worlds/world/simulated/service/service-process.ts';
import { removeDelays } from '../calls/prompt-service.ts';
import { DataLosses, LOSS_HANDLED_WITHIN_MS } from './data-losses.ts';
import { Deployment, type Instance } from './deployment.ts';
import { JobWorkload } from './job-workload.ts';
import { MigrationsOnce } from './migrations-once.ts';
import { ObservedGroup } from './observed-group.ts';
import type { ServiceDriver, ServiceRun } from './parts/contract.ts';
import { serviceParts } from './parts/list.ts';
import { followWriters } from './parts/writer-calls.ts';
import { Restores } from './restores.ts';
import { INITIAL_FILES, migrationsOf } from './schema.ts';
import { SqlSerializable } from './sql-serializable.ts';
import { SqlWorkload } from './sql-workload.ts';
import { ServiceSubject } from './subject.ts';
import { callOn, type ValidCall, validCalls } from './valid-calls.ts';

const TTL_MS = 1500;
/** The limit for each step after the faults. A job that has lost its company waits for 30 leases. */
const STEP_WITHIN_MS = 60_000;
const CHECKS_MAX = 3;
const POLL_US = 50_000;

/** Runs an instance of a service on each machine, carries out the deploys, and checks the service after the faults. */
export class Services implements Extension {
  readonly subject: ServiceSubject | undefined;
  readonly #run: SimulatedRun;
  readonly #spec: ServiceSpec;
  readonly #deployment: Deployment;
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
  readonly #groups: readonly ObservedGroup[];
  readonly #restores: Restores;
  readonly #parts: readonly ServiceDriver[];
  readonly #losses: DataLosses;
  /**
   * The release of the last deploy, which merges all earlier ones. Renamed files keep their new names. Restoring the old
   * names would hide a bug in which a rename blocks later migrations.
   */
  #lastRelease = { migrations: [] as number[], renamed: false };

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
    this.#jobs = new JobWorkload(hasTrueDates ? wall : () => Number.POSITIVE_INFINITY);
    this.#serializable = new SqlSerializable(hasTrueDates);
    this.#migrations = new MigrationsOnce(() =>
      cluster.bootstrapIds.filter((id) => !this.subject?.leavers.has(id)),
    );
    const context: ServiceRun = {
      run,
      spec,
      hasSql: spec.sql,
      instances: () => this.#instances,
      groups: () => this.#groups.map(({ view }) => view),
      viewOf: (group) => this.#group(group)?.view,
      newSqlClient: (cluster, options, access) =>
        this.#announce(new DirectSqlClient(cluster, options, access), options),
      wall,
      step: (what, work) => this.#step(what, work),
      until: (condition, withinMs) => this.#until(condition, withinMs),
    };
    this.#sql = new SqlWorkload(context);
    this.#parts = serviceParts.flatMap((part) => part.simulate?.(context) ?? []);
    this.#restores = new Restores(run, {
      ...context,
      options: (boot) => this.#optionsOf(this.#lastRelease, boot),
    });
    const groups = { default: true, sql: context.hasSql, machine: spec.machine || spec.definition };
    this.#groups = (['default', 'sql', 'machine'] as const)
      .filter((group) => groups[group])
      .map((group) => new ObservedGroup(run, group));
    this.#deployment = new Deployment(context, {
      load: ({ id, release }, boot) => {
        this.#migrations.onStart(id, release.migrations);
        this.#followActivations(boot);
        const options = this.#optionsOf(release, boot);
        return {
          options,
          app: (running) => {
            this.#restores.onStarted(running);
            return this.#startWorkloads(running, options);
          },
        };
      },
      observe: (id, group, observation) => this.#onObservation(id, group, observation),
      onEnded: (replica, power) => {
        if (spec.alone) cluster.ended(replica);
        for (const group of this.#groups)
          group.observe({ atMs: cluster.nowMs, replica, kind: 'crashed', power });
      },
      explains: (id, error) =>
        this.#losses.handle(id, error) || this.#parts.some((part) => part.explains?.(id, error)),
      wasDeleted: (id) => this.#losses.wasDeleted(id),
    });
    this.subject = spec.alone ? new ServiceSubject(context, this.#deployment, this.#groups) : undefined;
  }

  drive(): GroupDriver {
    const restores = hasFault(this.#run.scenario, 'restore') ? [this.#restores.checker] : [];
    const isStarting = (): boolean =>
      this.subject !== undefined && this.#running.length < this.#instances.length;
    const majority = this.#parts.find((part) => part.majority)?.majority;
    return {
      majority: majority && { ...majority, lightenLoad: () => this.#stopLoad() },
      get whyNotReady() {
        return isStarting() ? 'the service did not start' : null;
      },
      checkers: [
        ...(this.#group(this.subject?.group)?.listedCheckers ?? []),
        this.#recovers,
        this.#jobs,
        this.#serializable,
        this.#migrations,
        ...restores,
        ...this.#parts.flatMap(({ checkers = [] }) => checkers),
      ],
      start: () => {
        if (this.#hasBank) this.#sql.startExternalClients();
        for (const part of this.#parts) part.start?.();
      },
    };
  }

  onProcessStart({ machine, process }: StartingProcess): undefined {
    this.#deployment.onProcessStart(machine, process);
  }

  leaderOf(group: string): NodeId | null {
    // Without SQL, the clients call `default` instead of `sql`.
    return (this.#group(group) ?? this.#group('default'))?.view.leader() ?? null;
  }

  explainsStop(): boolean {
    return this.subject !== undefined;
  }

  observe(world: WorldObservation): void {
    if (world.kind === 'replica' || world.kind === 'crashed') return;
    if (world.kind === 'rolled-back') this.#losses.onRolledBack(world.replica);
    for (const group of this.#groups) group.observe(world);
  }

  sample(): void {
    for (const part of this.#parts) part.sample?.();
  }

  onWiped(machine: NodeId): void {
    this.#deployment.memberOn(machine).sqlFiles.delete();
  }

  copyFiles(machine: NodeId): (() => void) | undefined {
    return this.#deployment.memberOn(machine).sqlFiles.copy();
  }

  hasCommitted(): boolean {
    return this.#groups.every((group) => group.hasCommitted);
  }

  statusesOfOwnGroups(): NodeStatus[][] {
    return this.#groups.map((group) =>
      this.#instances.flatMap(({ host }) => host?.nodes.get(group.name)?.status() ?? []),
    );
  }

  inject(fault: FeatureFault, targets: Targets): FaultHandle | undefined {
    for (const part of this.#parts) {
      const handle = part.inject?.(fault, targets);
      if (handle !== undefined) return handle;
    }
    const { on } = targets;
    if (fault.kind === 'writer') return this.#injectIntoWriters(fault.action, on);
    if (fault.kind === 'restore') return this.#takeForRestore(fault, on);
    if (fault.kind === 'delete-directory') return this.#deleteDirectories(on);
    if (fault.kind !== 'deploy') return undefined;
    this.#lastRelease = {
      migrations: [...new Set([...this.#lastRelease.migrations, ...fault.migrations])],
      renamed: this.#lastRelease.renamed || fault.renamed,
    };
    const instances = this.#instances.filter(({ runsOn }) => fault.on.kind === 'all' || on.includes(runsOn));
    // A doubtful file would hold back the initial migration too, without which the workload has no tables.
    const hasTables = this.#instances.some(
      ({ host }) =>
        (host?.nodes.get('sql')?.status().versions.migrations?.applied.length ?? 0) >= INITIAL_FILES,
    );
    const release = hasTables ? fault : { ...fault, doubtful: undefined };
    void this.#deployment.roll(instances, release, fault.losesDatabase);
    return effective();
  }

  async heal(): Promise<void> {
    this.#stopLoad();
    for (const part of this.#parts) await part.heal?.();
    if (this.#losses.hasDeleted)
      await this.#step('notice a deleted directory', () =>
        this.#run.simulation.sleep(LOSS_HANDLED_WITHIN_MS * 1000),
      );
    await this.#step('finish its deploys', () =>
      Promise.all([this.#deployment.deploys, this.subject?.change]),
    );
    if (this.subject === undefined) await this.#checkAndClose();
  }

  /** A service that runs alone must first have served the scenario's clients to the end. */
  async finish(): Promise<void> {
    if (this.subject === undefined) return;
    this.subject.stopMeasuring();
    await this.#checkAndClose();
  }

  dispose(): void {
    for (const instance of this.#deployment.all) instance.dispose();
    this.#restores.dispose();
  }

  /** The last deploy has the migrations of all releases, as if their branches had been merged, so each must then run. */
  async #checkAndClose(): Promise<void> {
    const { migrations } = this.#lastRelease;
    const hasSql = this.#spec.sql;
    await this.#step('answer all SQL calls', () => this.#until(() => this.#sql.isIdle));
    await this.#stopRemovedMembers();
    await this.#awaitReadiness();
    if (hasSql) await this.#step('read its migrations', () => this.#checkMigrations([]));
    await this.#checkLiveInstances();
    await this.#step('finish the last deploy', () =>
      this.#deployment.roll(this.#instances, this.#lastRelease, false),
    );
    await this.#awaitReadiness();
    const { nowMs } = this.#run.cluster;
    if (hasSql) await this.#step('apply its migrations', () => this.#checkMigrations(migrations));
    if (hasSql) await this.#step('commit a transaction', () => this.#checkBank());
    for (const part of this.#parts) await part.check?.();
    if (this.#spec.jobs)
      await this.#step('run its job', () => this.#until(() => this.#jobs.hasFinishedSince(nowMs)));
    await this.#step('agree on its state', () => this.#checkConsistency());
    await this.#restores.takeLastToken(() => this.#running[0] as Running);
    await this.#restores.takeLastCopy(this.#running, (id) => this.#losses.deleteDirectory(id));
    await this.#step('close', () => this.#close());
    await this.#restores.restoreAll();
    this.#recovers.hasExamined = !this.#run.isOver();
  }

  /**
   * Stops the removed members, including those that are down. A supervisor could otherwise restart one at an address that a
   * restored member needs.
   */
  async #stopRemovedMembers(): Promise<void> {
    for (const removed of this.#deployment.all.filter((one) => !this.#instances.includes(one))) {
      if (removed.boot === null) await removed.stop();
      else
        await this.#step(
          `fail the readiness probe of the removed member ${removed.id}, and close it`,
          async () => {
            await this.#until(async () => !(await removed.isReady()));
            await removed.stop();
          },
        );
    }
  }

  /**
   * Checks the instances that have lived through the faults, because the last deploy would hide what they have got wrong in
   * memory. Some have clients with timeouts that are too short for a slow network, so the delays are removed meanwhile.
   */
  async #checkLiveInstances(): Promise<void> {
    const { cluster } = this.#run;
    const { nowMs } = cluster;
    const restoreDelays = removeDelays(cluster);
    for (const instance of this.#instances)
      for (const [name, call] of validCalls(this.#spec))
        await this.#step(`serve ${name} on ${instance.id} before its last deploy`, () =>
          this.#repeatUntilServed(instance, call),
        );
    if (this.#spec.jobs)
      await this.#step('run its job before its last deploy', () =>
        this.#until(() => this.#jobs.hasFinishedSince(nowMs)),
      );
    await this.#awaitReadiness();
    for (const part of this.#parts) await part.checkLive?.();
    await this.#step('agree on its state before its last deploy', () => this.#checkConsistency());
    restoreDelays();
  }

  /** @throws the last error, if the call keeps failing for half of a step's time. */
  async #repeatUntilServed(instance: Instance, call: ValidCall): Promise<void> {
    let failure: unknown = null;
    await this.#until(async () => {
      failure = await callOn(instance, call).then(
        () => null,
        (error: unknown) => error,
      );
      return failure === null;
    }, STEP_WITHIN_MS / 2);
    if (failure !== null) throw failure;
  }

  #deleteDirectories(on: readonly NodeId[]): FaultHandle {
    const ready = on.filter((id) => this.#deployment.memberOn(id).running);
    for (const id of ready) this.#losses.deleteDirectory(id);
    return ready.length > 0 ? effective() : skipped('no member was ready');
  }

  /** A client instance takes the backup if the machines have one. */
  #takeForRestore(
    { source, faults }: Extract<FeatureFault, { kind: 'restore' }>,
    on: readonly NodeId[],
  ): FaultHandle {
    this.#restores.hasFaults ||= faults === true;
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

  get #instances(): Instance[] {
    return this.#deployment.instances;
  }

  #group(name: string | undefined): ObservedGroup | undefined {
    return this.#groups.find((group) => group.name === name);
  }

  #onObservation(replica: NodeId, group: ServiceGroup, observation: Observation): void {
    if (observation.kind === 'alarm' && this.#parts.some((part) => part.explainsAlarm?.(group))) return;
    this.#run.cluster.lostSnapshots.observe(replica, `service/${group}`, observation);
    if (group === this.subject?.group) this.subject.observe(replica, observation);
    this.#group(group)?.observe({ atMs: this.#run.cluster.nowMs, replica, kind: 'replica', observation });
    for (const part of this.#parts) part.observe?.(replica, group, observation);
  }

  #announce(db: SqlClient, options: SqlClientOptions): SqlClient {
    for (const part of this.#parts) part.onSqlClient?.(db, options);
    return db;
  }

  #stopLoad(): void {
    this.#sql.stop();
    for (const part of this.#parts) part.stopLoad?.();
  }

  #startWorkloads(running: Running, { sql }: SimulatedServiceOptions): void {
    if (sql) this.#announce(running.service.sql, sql.client ?? {});
    if (this.#spec.jobs) this.#jobs.schedule(running);
    if (this.#hasBank) this.#sql.startOn(running);
    for (const part of this.#parts) part.onReady?.(running);
  }

  /** The bank's transactions can hold the write lock for seconds, during which no rate is served. */
  get #hasBank(): boolean {
    return this.#spec.sql && !this.#run.scenario.expect.rateRecovers;
  }

  #followActivations({ threads }: Boot): void {
    followWriters(threads.worker, () => ({
      onCall: ([, method, [activation]]) => {
        if (method !== 'activate') return;
        const { index } = activation as StepActivation;
        this.#run.report(this.#migrations.name, this.#migrations.onActivation(index));
      },
    }));
  }

  #optionsOf(release: ServiceRelease, { threads }: Boot): SimulatedServiceOptions {
    const cluster = { ...specOfMember(this.#run.scenario.cluster, threads.machine.id), hooks: undefined };
    const options: SimulatedServiceOptions = {
      coordinator: { ttlMs: TTL_MS },
      onGroupFailure: this.#spec.isolate ? 'isolate' : 'stop',
      storage: storageSettings(cluster),
      node: { requestTimeoutMs: 3000, sessionWindow: 3 },
      module: { node: () => nodeSettings(cluster) },
      sql: !this.#spec.sql
        ? undefined
        : {
            driver: process.env.KONTIKI_SQLITE,
            migrations: migrationsOf(release, this.#run.simulation.seed),
            queryProcessesMax: 2,
            client: this.#sql.drawClientOptions(),
          },
    };
    return this.#parts.reduce((changed, part) => part.options?.(changed, threads) ?? changed, options);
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
      await this.#step(`become ready on ${instance.id}`, () => this.#until(() => instance.isReady()));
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
      return due.every((number) => runs.includes(number));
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
      let verdict: string | undefined = nodes.length === 1 ? 'agreed' : 'unknown';
      // A check that meets a snapshot may end as `unknown` (docs/reference/consistency.md#check-now).
      for (let checks = 0; verdict === 'unknown' && checks < CHECKS_MAX; checks += 1)
        verdict = (await findLeader()?.checkConsistency())?.verdict;
      if (verdict !== 'agreed') throw new Error(`the verdict in group ${group} is ${verdict}`);
    }
  }

  async #close(): Promise<void> {
    for (const instance of this.#instances) {
      const timers = await instance.stop();
      if (timers) throw new Error(`${timers} timers are still pending on ${instance.id}`);
      const { leftOpen } = instance.sqlFiles;
      if (timers !== null && leftOpen > 0)
        throw new Error(`${leftOpen} files are still open on ${instance.id}`);
    }
  }
}
