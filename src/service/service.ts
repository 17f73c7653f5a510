import { EventEmitter } from 'node:events';
import { MessageChannel } from 'node:worker_threads';
import type {
  CoordinatorMetricsSource,
  MetricsSource,
  ServiceMetricsSource,
} from '../adapters/metrics-source.ts';
import { Client, ROUTE_READER, type Route, STREAMS_READER } from '../client/client.ts';
import { Closed, InvalidOptions } from '../common/errors.ts';
import { giveHome } from '../common/leases/holder-home.ts';
import { guardedLogger, type PlainLogger } from '../common/plain-logger.ts';
import type { RequestOptions } from '../common/requests/request.ts';
import { WeightLimit, weightLimits } from '../common/requests/weight-limit.ts';
import { Coordinator } from '../coordination/coordinator.ts';
import type { RaftHostEvents, RaftNodeEvents } from '../index.ts';
import type { Clock } from '../platform/clock.ts';
import { writeIgnoreFile } from '../platform/files/own-folder.ts';
import { labHooks } from '../platform/lab-hooks.ts';
import { onAbort } from '../platform/on-abort.ts';
import { dialChild } from '../platform/system/node-direct.ts';
import { nodeHeap } from '../platform/system/node-heap.ts';
import { processName } from '../platform/system/node-machine.ts';
import { nodeRandom } from '../platform/system/node-random.ts';
import { messageOf } from '../platform/thrown-value.ts';
import { sleep } from '../platform/timer.ts';
import { DirectSqlClient, type SqlClient } from '../sqlite/database/client/client.ts';
import type { AddressOf } from '../sqlite/database/protocol/direct-address.ts';
import type { Dial } from '../transport/client-channel.ts';
import { InstanceBackups } from './backup/instance-backups.ts';
import { type MemberFailed, unpackErrors } from './errors.ts';
import { protectDirectory } from './inputs/data-directory.ts';
import { loadModule } from './inputs/module.ts';
import { checkNames } from './inputs/module-exports.ts';
import { OWN_SECRET_FILE } from './inputs/own-secret.ts';
import { deleteStandaloneFile, writeStandaloneFile } from './inputs/standalone-file.ts';
import { createTemporaryDirectory } from './inputs/temporary-directory.ts';
import type { Answers, Opened } from './messages.ts';
import { CallCounter } from './monitoring/call-counter.ts';
import { defaultLogger } from './monitoring/default-logger.ts';
import { HealthMonitor, type Observed } from './monitoring/health-monitor.ts';
import { logProcessWarnings } from './monitoring/process-warnings.ts';
import {
  type ArchiveOptions,
  type MachineTypes,
  type MemberModule,
  runsOnMain,
  type ServiceGroup,
  type ServiceOptions,
} from './options.ts';
import type { ServicePlatform } from './platform.ts';
import { realClock } from './real-time.ts';
import { MemberThread } from './roles/member-thread.ts';
import { RemoteMembers } from './roles/remote-members.ts';
import { RemovedWatches } from './roles/removed-watches.ts';
import type { AnyClient, AnyClientSettings, Role } from './roles/role.ts';
import { isForDevelopment, type MemberSettings, memberSettings } from './settings.ts';

/** The answer to a probe. Send `status` as the HTTP status, and `reason` as the body. */
export interface Health {
  readonly ok: boolean;
  readonly status: 200 | 503;
  readonly reason: string;
}

type MemberEvents = RaftNodeEvents & RaftHostEvents;

/** The events that a `Service` emits, mapping each name to its listener's arguments. */
export interface ServiceEvents {
  /**
   * The member has failed, and the service has closed itself. Without a listener the error is uncaught, so the process
   * ends and its supervisor restarts it.
   */
  error: [error: MemberFailed];
  /** An event of one of the nodes, or of their host if `group` is null. */
  event: [
    {
      [Name in keyof MemberEvents]: {
        readonly group: ServiceGroup | null;
        readonly name: Name;
        readonly event: MemberEvents[Name][0];
      };
    }[keyof MemberEvents],
  ];
}

/**
 * Starts this process's member of a cluster, and resolves once it is ready. The first start of a cluster waits for all
 * members, and a later one for a majority. With KONTIKI_ROLE=client, it connects to the members instead.
 * See docs/guide/service.md.
 *
 * ```ts
 * const cluster = await start();
 * await cluster.locks.request('report', async () => {});
 * ```
 *
 * @typeParam Value - The type of the values in the key-value store.
 * @typeParam Module - The type of the `module`, as in `typeof import('./counter.js')`. It gives `machine()` its types.
 * @throws InvalidOptions naming each invalid option or environment variable.
 * @throws MemberFailed if the worker cannot start, or the member fails before it is ready.
 * @throws StorageRefused or TransportFailed if the directory or the port cannot be used.
 */
export function start<Value = unknown, Module = unknown>(
  options: ServiceOptions = {},
): Promise<Service<Value, Module>> {
  return Service.start(options);
}

/** The key of an internal option of `start`, whose value is a `ServicePlatform`. */
const PLATFORM = Symbol('service platform');

/** Like `start`, but on another platform. It is not public. */
export function startOn<Value>(platform: ServicePlatform, options: ServiceOptions): Promise<Service<Value>> {
  return Service.start({ ...options, ...{ [PLATFORM]: platform } });
}

const SIGNALS = ['SIGINT', 'SIGTERM'] as const;
const WARNING_INTERVAL_MS = 5000;
/** The reason of `readiness` from the call of `close` on, unless the member has failed. */
export const SERVICE_CLOSED = 'the service is closed';

/** A running instance, and the clients through which the application uses the cluster. Create it with `start`. */
export class Service<Value = unknown, Module = unknown>
  extends EventEmitter<ServiceEvents>
  implements AsyncDisposable
{
  /** The name of this instance. For a member, it is its id in the cluster. */
  readonly id: string;
  /** The owner of `kv`, `locks`, `leases`, `elections` and `jobs`. It runs on the application's thread, so an application that hangs loses its locks. */
  readonly coordinator: Coordinator<Value>;
  /** A watched key-value store, with revisions and transactions. See docs/guide/keys-and-watches.md. */
  readonly kv: Coordinator<Value>['kv'];
  /** Named locks with fencing tokens, in the shape of the Web Locks API. See docs/guide/locks-and-jobs.md. */
  readonly locks: Coordinator['locks'];
  /** Leases, which delete their keys and release their locks when they are no longer renewed. */
  readonly leases: Coordinator['leases'];
  /** Leader elections among your own processes. The winner publishes a value, such as its address. */
  readonly elections: Coordinator['elections'];
  /** Scheduled jobs. Each occurrence runs on one of the instances that have scheduled the job. See docs/guide/locks-and-jobs.md. */
  readonly jobs: Coordinator['jobs'];
  readonly #settings: MemberSettings;
  readonly #options: ServiceOptions;
  readonly #logger: PlainLogger;
  readonly #platform: ServicePlatform;
  readonly #clock: Clock;
  readonly #member: Role;
  readonly #clients = new Map<ServiceGroup, AnyClient>();
  readonly #routes = new Map<ServiceGroup, Route>();
  readonly #stoppedBy = new Map<ServiceGroup, unknown>();
  readonly #removedWatches = new RemovedWatches();
  readonly #calls = new CallCounter();
  /** Ends the workers and the leases of the definition. */
  readonly #beforeClose = new Set<() => Promise<void>>();
  readonly #monitor: HealthMonitor;
  readonly #stopLogging: (() => void) | undefined;
  #sql: SqlClient | null = null;
  #machine: AnyClient | null = null;
  #opened: Opened | null = null;
  #deleteDirectory: (() => void) | null = null;
  #backups: InstanceBackups | null = null;
  readonly #archives = new Set<Promise<void>>();
  readonly #archivesEnd = new AbortController();
  #areClientsClosed = false;
  #isStarted = false;
  #failure: MemberFailed | null = null;
  #closing: Promise<void> | null = null;

  /** The same as the function `start`. */
  static async start<Value, Module = unknown>(options: ServiceOptions): Promise<Service<Value, Module>> {
    const platform: ServicePlatform | undefined = Object(options)[PLATFORM];
    if (platform !== undefined)
      return Service.#start(platform, memberSettings(options, platform.variables), options);
    // This precedes the first wait, because the caller may then change the options or variables for another member.
    const settings = memberSettings(options, process.env);
    labHooks()?.checkService(settings);
    const hasReplicasHere = settings.role !== 'client' && runsOnMain(options);
    return Service.#start(nodePlatform(await realClock(hasReplicasHere)), settings, options);
  }

  static async #start<Value>(
    platform: ServicePlatform,
    settings: MemberSettings,
    options: ServiceOptions,
  ): Promise<Service<Value>> {
    const module = settings.role === 'client' ? await loadModule(settings, options) : {};
    options.signal?.throwIfAborted();
    const service = new Service<Value>(settings, options, platform, module);
    const stopListening = onAbort(options.signal, () => void service.close());
    try {
      await service.#open(settings);
      if (options.waitUntilReady !== false) await service.#waitUntilReady();
      const announced = service.#announce();
      if (options.waitUntilReady !== false) await announced;
      if (service.#closing !== null) throw new Closed();
      service.#isStarted = true;
      service.#monitor.start(options.waitUntilReady !== false);
      return service;
    } catch (error) {
      await service.close();
      options.signal?.throwIfAborted();
      throw service.#failure ?? error;
    } finally {
      stopListening();
    }
  }

  private constructor(
    settings: MemberSettings,
    options: ServiceOptions,
    platform: ServicePlatform,
    module: MemberModule,
  ) {
    super();
    this.#platform = platform;
    this.#clock = platform.clock;
    this.id = settings.id;
    this.#settings = settings;
    this.#options = options;
    this.#logger = guardedLogger(options.logger ?? defaultLogger());
    // A member checks its module on the thread that loads it.
    if (settings.role === 'client') checkNames(module, (message) => this.#logger.warn({}, message));
    this.#member =
      settings.role === 'client'
        ? new RemoteMembers(platform, { settings, module, clients: this.#clients, logger: this.#logger })
        : this.#createMemberThread();
    this.#monitor = new HealthMonitor(this.id, this.#clock, this.#logger, () => this.#observe());
    this.#stopLogging = platform.logProcessWarnings?.(this.#logger);
    try {
      const coordinator = new Coordinator<Value>(this.#connect('default'), {
        logger: this.#logger,
        platform,
        ...options.coordinator,
        owner: options.coordinator?.owner ?? platform.processName,
      });
      this.coordinator = this.#calls.countedCoordinator(coordinator);
    } catch (error) {
      void this.#closeMember();
      throw error;
    }
    ({
      kv: this.kv,
      locks: this.locks,
      leases: this.leases,
      elections: this.elections,
      jobs: this.jobs,
    } = this.coordinator);
  }

  /** The `HOST:PORT` at which the other members and the command line reach this member. It is empty for an instance without a port. */
  get address(): string {
    return this.#opened?.address ?? '';
  }

  /** The client of the SQL database. Drizzle, Kysely and Prisma accept it in place of libSQL's. */
  get sql(): SqlClient {
    if (this.#sql === null) throw new InvalidOptions(['sql: the service was started without this option']);
    return this.#sql;
  }

  /** Returns the client of the state machine that `module` exports. Its types default to those in `Module`. */
  machine<
    Command = MachineTypes<Module>['command'],
    Result = MachineTypes<Module>['result'],
    Query = MachineTypes<Module>['query'],
    Answer = MachineTypes<Module>['answer'],
  >(): Client<Command, Result, Query, Answer> {
    if (this.#machine !== null) return this.#machine as never;
    throw new InvalidOptions([
      this.#settings.role === 'client'
        ? "module: this client instance needs one that exports `machine`; pass the members' module to start() here too"
        : 'module: the service has no module that exports `machine`',
    ]);
  }

  /**
   * Saves all groups of the service in one backup, for `kontiki restore`. It holds every write that was acknowledged before
   * the call, and needs a majority. See docs/guide/backup-and-recovery.md.
   *
   * @param to - A file, which appears only once the backup is complete and verified. It replaces an earlier backup of this
   *   cluster, and any other file is moved aside. Or a function that reads the backup to its end, for example to upload it.
   * @param options - The timeout limits each wait for the cluster, and not the transfer.
   * @throws BackupFailed, AdminFailed, AdminRefused, ReadFailed, or the error of the file system or of the function.
   */
  async backup(
    to: string | URL | ((chunks: AsyncIterable<Uint8Array>) => Promise<unknown>),
    options: RequestOptions = {},
  ): Promise<void> {
    if (this.#areClientsClosed) throw new Closed();
    const { requestTimeoutMs } = this.#options.node ?? {};
    const settings = this.#member.clientSettings({ requestTimeoutMs }, this.id);
    this.#backups ??= new InstanceBackups(settings, {
      groups: [...this.#clients.keys()],
      allMembers: () => this.#reachAllMembers(settings),
      warn: (message) => this.#logger.warn({}, message),
      memberFor: async (name, limits) => {
        const group = this.#clients.has(name as ServiceGroup) ? (name as ServiceGroup) : 'default';
        const [client, route] = [this.#clients.get(group) as AnyClient, this.#routes.get(group) as Route];
        return this.#member.backupSource?.(client, route, limits) ?? { id: this.id, address: this.address };
      },
    });
    return this.#backups.take(to, options);
  }

  /**
   * Keeps backups and every later entry in a folder, so that an operator can return to any second, or undo a command. It outlasts
   * outages, and waits while another archive has the folder. See docs/guide/backup-and-recovery.md.
   *
   * @returns a promise that resolves once the signal or `close` has stopped the archive.
   * @throws RecoveryRefused or the error of the file system if the folder cannot be used, or AdminRefused if the members refuse an archive.
   */
  archive(directory: string | URL, options: ArchiveOptions = {}): Promise<void> {
    const running = this.#archive(directory, options);
    this.#archives.add(running);
    return running.finally(() => this.#archives.delete(running));
  }

  async #archive(directory: string | URL, options: ArchiveOptions): Promise<void> {
    const closing = this.#archivesEnd.signal;
    if (closing.aborted) throw new Closed();
    const { archiveFrom } = await import('./archive/instance-archive.ts');
    const settings = await this.#withOtherMembers(this.#member.clientSettings({}, this.id));
    return archiveFrom({ settings, logger: this.#logger, closing }, directory, options);
  }

  /**
   * Reports whether the instance should get traffic: its replicas know a leader, and have caught up. In a rolling
   * restart, wait for this before you stop the next instance. A client is ready while the cluster answers it. Never rejects.
   */
  async readiness(): Promise<Health> {
    const problems = await this.#member.problems(this.#probeTimeoutMs);
    return healthOf(this.#closing !== null || problems === null ? this.#whyNoAnswer : (problems[0] ?? null));
  }

  /** Reports whether the member runs and its thread answers. It does not depend on the other members. Never rejects. */
  async liveness(): Promise<Health> {
    if (!this.#member.hasReplicas) return healthOf(null);
    const isSilent = (await this.#ask('problems')) === null && this.#closing === null;
    return healthOf(isSilent || this.#failure !== null ? this.#whyNoAnswer : null);
  }

  /** The sources of all metrics. To export them, call `collectMetrics({ registry, ...cluster.metrics })`. */
  get metrics(): {
    nodes(): Promise<MetricsSource[]>;
    readonly coordinators: CoordinatorMetricsSource[];
    readonly services: ServiceMetricsSource[];
  } {
    const { id, coordinator } = this;
    const nodes = async (): Promise<MetricsSource[]> => {
      if (!this.#member.hasReplicas) return [];
      const running = new Map(await this.#ask('metrics'));
      // An alert cannot fire on a series that has disappeared.
      const stopped = { raft_running: 0 } as never;
      return [...this.#clients.keys()].map((group) => ({
        id,
        group,
        metrics: () => running.get(group) ?? stopped,
      }));
    };
    const ofService: ServiceMetricsSource['metrics'] = () => ({
      service_ready: Number(this.#monitor.isReady),
      ...this.#calls.metrics(),
      ...this.#member.metrics?.(),
    });
    return {
      nodes,
      coordinators: [{ id, group: 'default', metrics: () => coordinator.metrics() }],
      services: [{ id, group: '', metrics: ofService }],
    };
  }

  /**
   * Waits for the tasks of queues, stops the jobs, releases the locks once their callbacks have returned, transfers leadership, and ends the worker.
   * It is idempotent, and never rejects.
   */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** The same as `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #createMemberThread(): MemberThread {
    return new MemberThread(this.#platform, {
      onReport: (report) => {
        if (report.kind === 'log') this.#logger[report.level](unpackErrors(report.fields), report.text);
        else {
          const { group, name } = report;
          const event = unpackErrors(report.event);
          if (group === 'machine') this.#removedWatches.onEvent(name, event);
          this.emit('event', { group, name, event } as never);
        }
      },
      onFailed: (error) => this.#fail(error),
      onIsolated: (group, error) => this.#isolate(group, error),
    });
  }

  async #open(settings: MemberSettings): Promise<void> {
    const options = this.#options;
    // The listener stays, because `npm start` repeats a Ctrl-C. It comes first, so that it sees a `once` of the application.
    for (const signal of options.handleSignals ? SIGNALS : [])
      process.prependListener(signal, this.#onSignal);
    if (settings.sql !== null) this.#sql = this.#calls.countedSql(this.#connectSql());
    if (settings.isTemporary) this.#deleteDirectory = createTemporaryDirectory(settings.directory);
    // The file precedes the data, because a watcher keeps the files that it has once found.
    if (settings.isDefaultDirectory) this.#platform.writeIgnoreFile?.(settings.directory);
    this.#opened = await this.#member.open(settings, options);
    const { address, groups, hasCodecs } = this.#opened;
    const { codecs } = hasCodecs ? await loadModule(settings, options) : { codecs: {} };
    if (this.#closing !== null) throw new Closed();
    if (this.#member.hasReplicas) this.#platform.protectDirectory?.(settings.directory, groups);
    // The member holds its directory by now, so the file cannot be that of a running member.
    if (this.#member.hasReplicas && !isForDevelopment(settings))
      this.#platform.deleteStandaloneFile?.(settings.directory);
    if (groups.includes('machine') && !this.#clients.has('machine')) this.#connect('machine', codecs);
    if (settings.members === null && options.allowStandalone !== true && !settings.isTemporary) {
      this.#logger.warn(
        {},
        `Kontiki runs as one standalone member, ${this.id}=${address}, with its data in ${settings.directory}. ` +
          'Its locks exclude no other instance. Set KONTIKI_ENDPOINTS to form a cluster',
      );
    }
  }

  async #waitUntilReady(): Promise<void> {
    let warnedAt = this.#clock.now();
    while (this.#closing === null) {
      const { ok, reason } = await this.readiness();
      if (ok) return;
      if (this.#options.onGroupFailure === 'isolate' && (await this.#ask('obstacles'))?.length === 0) return;
      if (this.#clock.now() - warnedAt >= WARNING_INTERVAL_MS) {
        warnedAt = this.#clock.now();
        this.#logger.warn({}, `${this.id} is waiting to become ready: ${reason}`);
      }
      await sleep(this.#clock, this.#member.pollIntervalMs);
    }
  }

  /** Lets the command line find a standalone member in development. The member works without that, so this never rejects. */
  async #announce(): Promise<void> {
    const write = this.#platform.writeStandaloneFile;
    if (write === undefined || !isForDevelopment(this.#settings)) return;
    const client = this.#clients.get('default') as AnyClient;
    try {
      await client.waitForLeader();
      if (this.#areClientsClosed || client.clusterId === null) return;
      const connection = { endpoints: `${this.id}=${this.address}`, clusterId: client.clusterId };
      write(this.#settings.directory, {
        ...connection,
        ...(this.#opened?.hasOwnSecret && { secretFile: OWN_SECRET_FILE }),
      });
    } catch (error) {
      if (this.#closing === null)
        this.#logger.warn({}, `the command line will need --endpoints for this member: ${messageOf(error)}`);
    }
  }

  async #observe(): Promise<Observed> {
    const [{ ok, reason }, answer] = await Promise.all([this.readiness(), this.#ask('metrics')]);
    const running = new Map(answer);
    const replicas = answer && [...this.#clients.keys()].map((group) => [group, running.get(group)] as const);
    const certificates = this.#member.certificates?.() ?? [];
    return { problem: ok ? null : reason, replicas, certificates, coordinator: this.coordinator.metrics() };
  }

  /** A member calls the others only if its directory is lost, because one of them may then have later writes. */
  async #reachAllMembers(own: AnyClientSettings): Promise<AnyClientSettings | null> {
    if (!this.#member.hasReplicas || this.#settings.members === null) return own;
    const isLost = (await this.#ask('metrics'))?.some(([, metrics]) => metrics.raft_directory_lost === 1);
    return isLost ? this.#withOtherMembers(own) : null;
  }

  async #withOtherMembers(own: AnyClientSettings): Promise<AnyClientSettings> {
    const settings = this.#settings;
    if (!this.#member.hasReplicas || settings.members === null) return own;
    const module = await loadModule(settings, this.#options);
    const instance = { settings, module, clients: this.#clients, logger: this.#logger };
    const remote = new RemoteMembers(this.#platform, instance).clientSettings({});
    const dial: Dial = (to, request, owner) => (to.id === this.id ? own : remote).dial(to, request, owner);
    const members = remote.members.toSorted((a, b) => Number(b.id === this.id) - Number(a.id === this.id));
    return { ...own, members, dial };
  }

  #connectSql(): SqlClient {
    const progress = { seenIndex: 0 };
    const dial = this.#member.dialChild;
    const options = { platform: this.#platform, ...this.#options.sql?.client };
    const addressOf: AddressOf = (target) => this.#ask(target);
    const access = dial && { addressOf, dial, progress };
    return new DirectSqlClient(this.#connect('sql', {}, progress), options, access);
  }

  #connect(group: ServiceGroup, codecs: object = {}, progress?: AnyClientSettings['progress']): AnyClient {
    const { requestTimeoutMs, pendingRequestsMax, requestWeightMax } = this.#options.node ?? {};
    const options = { ...codecs, group, requestTimeoutMs, pendingRequestsMax };
    const stoppedBy = (): unknown => this.#stoppedBy.get(group);
    const own = {
      progress,
      stoppedBy,
      heap: this.#platform.heap ?? null,
      [ROUTE_READER]: (route: Route) => this.#routes.set(group, route),
      [STREAMS_READER]: group === 'machine' ? this.#removedWatches.attach : undefined,
    };
    const client = new Client({ ...this.#member.clientSettings(options, this.id), ...own });
    this.#clients.set(group, client);
    // This thread collects the pages of keys and the results of a transaction's batch, and would end its member with them.
    if (group !== 'machine' && !(this.#member instanceof RemoteMembers))
      weightLimits.set(client, new WeightLimit(own.heap, requestWeightMax));
    if (group !== 'machine') return client;
    this.#machine = this.#calls.counted(group, client, ['propose', 'read']);
    const { clock, random } = this.#platform;
    giveHome(this.#machine, { clock, random, logger: this.#logger, beforeClose: this.#beforeClose });
    return client;
  }

  #ask<Question extends keyof Answers>(question: Question): Promise<Answers[Question] | null> {
    return this.#member.ask(question, this.#probeTimeoutMs);
  }

  get #probeTimeoutMs(): number {
    return this.#options.probeTimeoutMs ?? 5000;
  }

  get #whyNoAnswer(): string {
    return this.#failure?.message ?? (this.#closing === null ? 'the worker does not answer' : SERVICE_CLOSED);
  }

  #isolate(group: ServiceGroup, error: unknown): void {
    this.#logger.error(
      { group, err: error },
      `the replica of group ${group} has stopped, and its calls fail until ${this.id} is restarted. The other groups keep running: ${messageOf(error)}`,
    );
    const client = this.#clients.get(group) ?? this.#connect(group);
    this.#stoppedBy.set(group, error);
    void client.close();
  }

  #fail(error: MemberFailed): void {
    if (this.#failure !== null) return;
    this.#failure = error;
    this.#logger.error({ err: error }, error.message);
    const isClosedByCaller = this.#closing !== null;
    // Without a worker, the clients can only wait for their timeouts.
    if (error.reason === 'worker-crashed') for (const client of this.#clients.values()) void client.close();
    void this.close().then(() => {
      if (this.#isStarted && !isClosedByCaller) queueMicrotask(() => this.emit('error', error));
    });
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    const isAlone = process.listenerCount(signal) === 1;
    void this.close().then(() => isAlone && process.exit());
  };

  async #close(): Promise<void> {
    this.#monitor.stop();
    // Tasks may still use the coordinator, and the callbacks of locks and jobs the other clients.
    if (this.#beforeClose.size > 0) await Promise.all([...this.#beforeClose].map((end) => end()));
    await this.coordinator.close();
    this.#archivesEnd.abort();
    if (this.#archives.size > 0) await Promise.allSettled(this.#archives);
    await this.#closeMember();
  }

  async #closeMember(): Promise<void> {
    this.#areClientsClosed = true;
    this.#backups?.close();
    this.#sql?.close();
    await Promise.all([...this.#clients.values()].map((client) => client.close()));
    await this.#member.close();
    this.#stopLogging?.();
    this.#deleteDirectory?.();
    for (const signal of SIGNALS) process.off(signal, this.#onSignal);
  }
}

const nodePlatform = (clock: Clock): ServicePlatform => ({
  clock,
  random: nodeRandom(),
  variables: { ...process.env },
  processName: processName(),
  logProcessWarnings,
  writeStandaloneFile,
  deleteStandaloneFile,
  writeIgnoreFile,
  protectDirectory,
  channel: () => new MessageChannel(),
  dialChild,
  heap: nodeHeap,
});

const healthOf = (problem: string | null): Health =>
  problem === null ? { ok: true, status: 200, reason: 'ok' } : { ok: false, status: 503, reason: problem };
