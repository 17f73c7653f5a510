import { type Admin, connectAdmin } from '../../../src/client/index.ts';
import { type AdminLevel, hasAdminGrant } from '../../../src/platform/grants.ts';
import { callerOfCredential, isCredential } from '../../../src/transport/tcp/tls/credential.ts';
import { secretsIn } from '../../../src/transport/tcp/tls/secret.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import type { GroupView } from '../cluster/cluster-view.ts';
import type { ConnectionOptions, ResolvedConnection } from '../cluster/connection.ts';
import { type Note, needsAttention, queueNotes, queueSourceOf } from '../cluster/diagnosis/queue-findings.ts';
import { formatBytes } from '../cluster/formats.ts';
import { shellWord } from '../cluster/output.ts';
import {
  connectionFlagsOf,
  readStatus,
  STATUS_TIMEOUT_MS,
  type StatusReport,
} from '../cluster/status-report.ts';
import { roleOf } from '../cluster/status-text.ts';
import { Inspector } from '../inspection/inspector.ts';
import { isUpgradeNeeded } from '../inspection/needs-upgrade.ts';
import { StoreInspector } from '../inspection/store-inspector.ts';
import {
  type Sample,
  type Samples,
  sampleMetrics,
  type Traffic,
  trafficBetween,
} from '../inspection/traffic.ts';
import { ownGroup } from '../tasks/listing.ts';
import type { webConsole } from './commands.ts';
import type { Advised, GroupLine, Snapshot } from './protocol.ts';
import { StatusPoll } from './status-poll.ts';
import { Timeline } from './timeline.ts';

export type Arguments = ArgumentsOf<typeof webConsole>;

/** How often an open page has the groups of a service looked up again. */
const SEARCH_MS = 10_000;

/** The connections to one cluster or service, and what the console remembers of it. */
export class Watch implements AsyncDisposable {
  readonly args: Arguments;
  readonly context: ClusterContext;
  readonly #admin: Admin;
  readonly #inspectors = new Map<string, Inspector>();
  readonly #polls = new Map<string | undefined, StatusPoll>();
  readonly #timeline = new Timeline();
  #service: ClusterContext['service'];
  #searchedAt: number;
  #store: StoreInspector | undefined;
  #storeClusterId: string | undefined;
  #storeQueries: 'none' | 'running' | 'ended' = 'none';
  #hasStore: boolean | undefined;
  #samples: readonly Sample[] = [];
  #report: StatusReport | undefined;
  /** The last group that has shown a definition. It is kept through an outage, so that the views stay. */
  #definition:
    | { readonly group: string; readonly hasTables: boolean; readonly hasQueues: boolean }
    | undefined;

  constructor(args: Arguments, context: ClusterContext) {
    this.args = args;
    this.context = context;
    this.#admin = connectAdmin(context.connection);
    this.#service = context.service;
    this.#searchedAt = context.clock.now();
  }

  /** Leads to the group that has the tables. */
  get machineConnection(): ConnectionOptions {
    return this.#connectionTo(this.#definition?.group);
  }

  get machine(): Inspector {
    return this.#inspectorOf(this.#definition?.group);
  }

  /** The member that describes the tables and queues from its own state, and so without a quorum. */
  get source(): string | undefined {
    return queueSourceOf(this.#report?.groups.flatMap(({ members }) => members) ?? [])?.id;
  }

  get store(): StoreInspector {
    this.#store ??= new StoreInspector({
      ...this.context,
      connection: forReads(this.#connectionTo(undefined)),
    });
    return this.#store;
  }

  get clusterId(): string | undefined {
    return this.#report?.clusterId ?? undefined;
  }

  get advisedGroup(): string | undefined {
    return ownGroup(this.context);
  }

  /** The flags that lead a command to the same cluster. */
  get flags(): string {
    const { group } = this.args;
    return `${group === undefined ? '' : ` --group ${shellWord(group)}`}${connectionFlagsOf(this.args)}`;
  }

  /** The members enforce the grants. The console reads them from its credential only to explain a refusal before it happens. */
  get cannot(): Snapshot['cannot'] {
    const { conflict, connection } = this.context;
    const [secret = ''] = secretsIn(connection.secret ?? []);
    const caller = isCredential(secret) ? callerOfCredential(secret) : null;
    const lacking = (level: AdminLevel, need: string): Advised | null =>
      caller === null || hasAdminGrant(caller, level)
        ? null
        : {
            message: `${need} the grant admin:${level}, which the caller ${caller.name} lacks.`,
            advice: 'Start the console with a credential that has it, from `kontiki credential`.',
          };
    const doubt = conflict && {
      message: `Actions are off, because ${conflict}.`,
      advice: 'Correct the endpoints.',
    };
    return { read: lacking('read', 'Rows and payloads need'), act: doubt || lacking('*', 'Actions need') };
  }

  async snapshot(): Promise<Omit<Snapshot, 'choices'>> {
    const report = await this.#read();
    const { verdict, health, clusterId, problems, notes, groups, queues, archives, callers } = report;
    const [sampled] = await Promise.all([
      Promise.all(groups.map(({ group, members }) => sampleMetrics(this.#inspectorOf(group), members))),
      this.#findStore(report),
    ]);
    const dateMs = this.context.clock.wall();
    const { calls } = this.#record(report, sampled, dateMs);
    const failures = sampled.flatMap((one) => one.failures);
    const timers = groups.flatMap(({ members }) =>
      members.flatMap(({ status }) => status?.definition?.failingTimers ?? []),
    );
    return {
      ...{ dateMs, verdict, health, clusterId, problems, queues, archives, callers, calls },
      subject: report.isService ? 'service' : 'cluster',
      attention: notes.filter(needsAttention).map((note) => ({ ...note, tasks: tasksOf(note, queues) })),
      notes: notes.filter((note) => !needsAttention(note)),
      groups: groups.map((group, at) => lineOf(group, sampled[at] as Samples)),
      failingTimers: timers[0] ?? null,
      unmeasured: [...new Map(failures.map((one) => [one.member, one])).values()].map(
        ({ member, message }) => ({
          message: `The rates leave out ${member}: ${message}.`,
          advice: null,
        }),
      ),
      points: this.#timeline.points,
      elections: this.#timeline.elections,
      has: {
        definition: this.#definition !== undefined,
        tables: this.#definition?.hasTables === true,
        queues: this.#definition?.hasQueues === true,
        store: this.#hasStore === true,
        archive: this.args.backup !== undefined,
      },
      cannot: this.cannot,
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const inspector of this.#inspectors.values()) inspector[Symbol.dispose]();
    await Promise.all([this.#closeStore(), this.#admin.close()]);
  }

  async #read(): Promise<StatusReport> {
    const wasService = this.#report?.isService === true;
    await this.#searchAgain();
    const context = { ...this.context, service: this.#service };
    const report = await readStatus(this.#admin, this.args, context, (group) => this.#pollOf(group).read());
    this.#remember(report);
    // A service that has started after the console is not degraded merely because no search has run yet.
    return report.isService && !wasService && context.service === null ? this.#read() : report;
  }

  #remember(report: StatusReport): void {
    this.#report = report;
    for (const { group, members } of report.groups) {
      if (members.some(({ status }) => status?.definition))
        this.#definition = {
          group,
          hasTables: queueSourceOf(members) !== undefined,
          hasQueues: report.queues.length > 0,
        };
    }
  }

  #record({ groups, queues }: StatusReport, sampled: readonly Samples[], dateMs: number): Traffic {
    const samples = sampled.flatMap((own, at) =>
      own.samples.map((one) => ({ ...one, member: `${groups[at]?.group} ${one.member}` })),
    );
    const traffic = trafficBetween(this.#samples, samples);
    const isMeasured = samples.some(({ member, boot, timeMs }) =>
      this.#samples.some((one) => one.member === member && one.boot === boot && one.timeMs < timeMs),
    );
    const backlogs = queues.flatMap(({ name, waiting, running, dead }) =>
      Object.entries({ waiting, running, dead }).map(
        ([state, count]) => [`${state} ${name}`, count] as const,
      ),
    );
    this.#samples = samples;
    this.#timeline.noteLeaders(groups, dateMs);
    this.#timeline.add({
      dateMs,
      values: Object.fromEntries([...(isMeasured ? seriesOf(traffic) : []), ...backlogs]),
    });
    return traffic;
  }

  /** A service may have started, or gained a group. Only a snapshot that lacks the groups waits for the search. */
  async #searchAgain(): Promise<void> {
    const { clock, findService } = this.context;
    const isMissing = this.#service === null;
    if (!this.#report?.isService || (!isMissing && clock.now() < this.#searchedAt + SEARCH_MS)) return;
    this.#searchedAt = clock.now();
    const searching = findService().then(
      (found) => {
        this.#service = found ?? this.#service;
      },
      // The report names the members that do not answer.
      () => {},
    );
    if (isMissing) await searching;
  }

  /** Only a query reveals whether a group holds keys and locks, so one is sent as soon as the group has a leader. */
  async #findStore({ isService, clusterId, groups: [first] }: StatusReport): Promise<void> {
    // A client stays with its first cluster, which a restore replaces.
    if (clusterId !== null && clusterId !== this.#storeClusterId) {
      this.#storeClusterId = clusterId;
      this.#hasStore = undefined;
      await this.#closeStore();
    }
    if (isService) this.#hasStore = true;
    if (this.#hasStore !== undefined || first.leader === null || this.#definition !== undefined) return;
    // A silent endpoint can make every query time out, so only the first delays a snapshot.
    if (this.#storeQueries === 'running') return;
    const isFirst = this.#storeQueries === 'none';
    const querying = this.#queryStore();
    if (isFirst) await querying;
  }

  async #queryStore(): Promise<void> {
    const { store } = this;
    this.#storeQueries = 'running';
    const hasStore = await store.sizes().then(
      (sizes) => sizes !== null,
      (error) => (Object(error).reason === 'timed-out' ? undefined : false),
    );
    this.#storeQueries = 'ended';
    if (store !== this.#store) return;
    this.#hasStore ??= hasStore;
    if (this.#hasStore === false) await this.#closeStore();
  }

  async #closeStore(): Promise<void> {
    const store = this.#store;
    this.#store = undefined;
    await store?.[Symbol.asyncDispose]();
  }

  #pollOf(group: string | undefined): StatusPoll {
    return this.#polls.getOrInsertComputed(
      group,
      () => new StatusPoll(group === undefined ? this.#admin : this.#admin.group(group), this.context),
    );
  }

  #inspectorOf(group: string | undefined): Inspector {
    const connection = forReads(this.#connectionTo(group));
    return this.#inspectors.getOrInsertComputed(
      JSON.stringify([connection.group, connection.clusterId]),
      () => new Inspector({ ...this.context, connection }),
    );
  }

  /** The connection is pinned to the cluster that the page shows, so that an action reaches no other. */
  #connectionTo(group: string | undefined): ResolvedConnection {
    const clusterId = this.#report?.groups.find((one) => one.group === group)?.reference?.clusterId;
    const inService = this.#service?.groups.find((one) => one.group === group);
    return { ...this.context.connection, ...(clusterId && { clusterId }), ...inService };
  }
}

/** A page repeats its reads, so they give up as soon as `kontiki status` does. */
function forReads(connection: ResolvedConnection): ResolvedConnection {
  return { ...connection, requestTimeoutMs: connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS };
}

/** Returns the list of tasks that a note is about. */
function tasksOf(
  { kind, message }: Note,
  queues: StatusReport['queues'],
): Snapshot['attention'][number]['tasks'] {
  const queue = queues.find((one) => queueNotes(one).some((note) => message.includes(note.message)));
  const state = { 'tasks-dead': 'dead', 'tasks-hung': 'running' }[kind] ?? 'waiting';
  return queue === undefined ? null : { queue: queue.name, state };
}

function seriesOf(traffic: Traffic): (readonly [string, number])[] {
  const series = {
    writes: traffic.writesPerSecond,
    reads: traffic.readsPerSecond,
    failures: traffic.failuresPerSecond,
    writeP99: traffic.writeLatency.p99Ms,
    readP99: traffic.readLatency.p99Ms,
  };
  return Object.entries(series).flatMap(([name, value]) =>
    value === null ? [] : [[name, Number(value.toFixed(2))] as const],
  );
}

function lineOf({ group, leader, members }: GroupView, { samples, failures }: Samples): GroupLine {
  const lines = members.map((member) => {
    const { id, address, lag, status } = member;
    const { disk, memory } = status ?? {};
    const isOld = failures.some((failure) => failure.member === id && isUpgradeNeeded(failure));
    return {
      ...{ id: id || address, address, lag },
      role: roleOf(member),
      isUp: status?.state === 'running',
      diskFree: disk ? formatBytes(disk.freeBytes) : null,
      memory: memory
        ? {
            share: memory.usedBytes / memory.capacityBytes || 0,
            text: `${formatBytes(memory.usedBytes)} of ${formatBytes(memory.capacityBytes)}`,
          }
        : null,
      release: samples.find((sample) => sample.member === id)?.release ?? (isOld ? '0.13 or earlier' : null),
    };
  });
  return { group, leader, members: lines };
}
