import type { GroupId } from '../../../../src/raft/identity.ts';
import { hasFault, isBaselineCalm } from '../../../model/scenario/fault-traits.ts';
import { baselinesOf } from '../../../model/scenario/link-settings.ts';
import type { Checker } from '../../../worlds/checkers/checker.ts';
import { restWithinMs } from '../../../worlds/checkers/liveness/cluster-at-rest.ts';
import {
  findExcess,
  findLeftovers,
  type GroupProgress,
  hostsAtRest,
  WakesAtRest,
  watchAtRestMs,
} from '../../../worlds/checkers/liveness/hosts-at-rest.ts';
import { usesClientProtocol } from '../../../worlds/workload/external-clients.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { BACKOFF_MS_MAX } from '../../../worlds/world/simulated/network/stream.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { FreshReplica } from './fresh-replica.ts';
import { delaysMessagesLong, groupName, messageDelayMaxMs, undisturbedForMs } from './group-scenario.ts';
import { GroupsIsolated } from './groups-isolated.ts';
import { Quiescence } from './quiescence.ts';

/** A replica on a quick disk closes, and its host sends the notice, within this time. */
const NOTICE_MS = 20;

/** Connects the checkers of hosts to a simulated cluster whose processes run several groups. */
export class HostChecks {
  readonly #run: SimulatedRun;
  readonly #atRest = { ...hostsAtRest, watches: [], hasExamined: false };
  readonly #groups = new Map<GroupId, Quiescence>();
  readonly #checkers = new Map<GroupId, readonly Checker[]>();
  /** When every group first had a leader, or null until then. No fault is injected earlier. */
  #formedAtMs: number | null = null;

  constructor(run: SimulatedRun) {
    this.#run = run;
  }

  /** Returns the host checkers of one group, which follow it through all its generations. */
  checkersOf(group: GroupId): readonly Checker[] {
    return this.#checkers.getOrInsertComputed(group, () => this.#newCheckers(group));
  }

  #newCheckers(group: GroupId): readonly Checker[] {
    const { scenario, cluster } = this.#run;
    const quiescence = new Quiescence({
      wakesWithinMs: 2 * scenario.cluster.electionTimeout.toMs + messageDelayMaxMs(scenario),
      isRunning: (id) => cluster.machine(id).running,
      keepsTime: (id) => cluster.machine(id).keepsTime,
      areConnected: (one, other) => cluster.areConnected(one, other),
    });
    const forMs = undisturbedForMs(scenario, group);
    const isolated = new GroupsIsolated({
      explainsFailure: (id, failure) => cluster.machine(id).explainsFailure(group, failure),
      isUndisturbed: (atMs) => atMs < (this.#formedAtMs ?? Number.NEGATIVE_INFINITY) + forMs,
    });
    this.#groups.set(group, quiescence);
    return [isolated, new FreshReplica(), quiescence, this.#atRest];
  }

  /** Runs the checks that depend on the passing of time. Call it at short intervals. */
  sample(): void {
    const { cluster } = this.#run;
    const hasLeader = (group: GroupId): boolean => this.#run.group(group).replicas.leader() !== null;
    if (this.#formedAtMs === null && [...this.#groups.keys()].every(hasLeader))
      this.#formedAtMs = cluster.nowMs;
    for (const [group, quiescence] of this.#groups) {
      const message = quiescence.sample(cluster.nowMs);
      if (message !== null) this.#report(message, group, quiescence.name);
    }
  }

  /** Keeps the cluster running without faults or load, and checks that its hosts come to rest. */
  async checkAtRest(): Promise<void> {
    this.#atRest.hasExamined = true;
    const { scenario, cluster, runUntil } = this.#run;
    // A late message rightly wakes its group, and may be in flight for hours.
    if (delaysMessagesLong(scenario)) cluster.network.dropDelayedFrames();
    // A request that a fault held up is still retransmitted after its client has given up, and wakes its group.
    const losesData = scenario.timeline.some(
      ({ fault }) => fault.kind === 'partition' || fault.kind === 'network',
    );
    if (losesData && usesClientProtocol(scenario.workload) && this.#mustStayQuiescent)
      await runUntil(cluster.nowMs + BACKOFF_MS_MAX + messageDelayMaxMs(scenario), () => false);
    const wakes = new WakesAtRest();
    let excused: number;
    do {
      excused = wakes.excused;
      if (!(await this.#comesToRest()) || !this.#mustStayQuiescent) return;
      await this.#watch(wakes);
    } while (wakes.excused > excused);
    if (await this.#closeQuiescentFollower()) await this.#comesToRest();
  }

  /**
   * Closes a follower of the second group until its leader has woken, which `Quiescence` requires. During the
   * timeline, a request or a fault usually wakes the leader first. Returns false if there is no such follower.
   */
  async #closeQuiescentFollower(): Promise<boolean> {
    const { scenario, cluster, runUntil } = this.#run;
    const group = groupName(1);
    const follower = [...cluster.machines.values()].find(
      (machine) => machine.appliesAtFullSpeed && machine.nodeOf(group)?.status().role === 'follower',
    );
    if (follower === undefined || this.#awakeIn(group) !== undefined) return false;
    // The notice of the close is lost, because it would wake the leader before the host's heartbeats have to.
    const restoreLinks = cluster.network.override(
      cluster.machineIds.map((to) => ({ from: follower.id, to })),
      { lossPerMille: 1000 },
    );
    const reopen = follower.groups.faultsOf(group).keepClosed();
    await runUntil(cluster.nowMs + NOTICE_MS, () => false);
    restoreLinks();
    const hasWoken = (id: string): boolean =>
      id !== follower.id && this.#groups.get(group)?.isQuiescent(id) !== true;
    await runUntil(cluster.nowMs + restWithinMs(scenario), () => cluster.machineIds.some(hasWoken));
    reopen();
    return true;
  }

  async #comesToRest(): Promise<boolean> {
    const { scenario, cluster, runUntil } = this.#run;
    const withinMs = restWithinMs(scenario);
    const whyNot = (): string | null => this.#findAwake() ?? this.#findExcess();
    await runUntil(cluster.nowMs + withinMs, () => whyNot() === null);
    if (whyNot() !== null && baselinesOf(scenario).some(({ lossPerMille }) => lossPerMille > 0)) {
      // Lost host heartbeats wake groups, so on a lossy network they may never all be quiescent at once.
      const links = cluster.machineIds.flatMap((from) => cluster.machineIds.map((to) => ({ from, to })));
      const restoreLoss = cluster.network.override(links, { lossPerMille: 0 });
      await runUntil(cluster.nowMs + withinMs, () => whyNot() === null);
      restoreLoss();
    }
    const why = whyNot();
    if (why !== null) this.#report(`${withinMs} ms after the last request, ${why}`);
    return why === null;
  }

  /** Lost heartbeats, a failure that awaits the next disk operation, or unread bit rot may still wake a group. */
  get #mustStayQuiescent(): boolean {
    const { scenario, cluster } = this.#run;
    const machines = [...cluster.machines.values()];
    return isBaselineCalm(scenario) && machines.every((one) => one.device.isHealthy && !one.hasRotted);
  }

  /** Watches the quiescent groups until one wakes, or for long enough to show that none will. */
  async #watch(wakes: WakesAtRest): Promise<void> {
    const { scenario, cluster, runUntil } = this.#run;
    const before = new Map([...this.#groups.keys()].map((group) => [group, this.#progressOf(group)]));
    const forMs = watchAtRestMs(scenario.cluster, [...before.values()]);
    await runUntil(cluster.nowMs + forMs, () => this.#findAwake() !== null);
    const awake = [...before].filter(([group]) => this.#awakeIn(group) !== undefined);
    // An entry that woke a group needs a moment to be applied.
    if (awake.length > 0)
      await runUntil(cluster.nowMs + scenario.cluster.electionTimeout.fromMs, () => false);
    for (const [group, progress] of awake) {
      const message = wakes.check(group, progress, this.#progressOf(group));
      if (message !== null) this.#report(message, group);
    }
  }

  #progressOf(group: GroupId): GroupProgress {
    const { machineIds } = this.#run.cluster;
    const statuses = machineIds.flatMap((id) => this.#run.cluster.machine(id).nodeOf(group)?.status() ?? []);
    return {
      sessions: Math.min(...statuses.map(({ sessions }) => sessions)),
      lastIndex: Math.max(...statuses.map(({ lastIndex }) => lastIndex)),
    };
  }

  #awakeIn(group: GroupId): string | undefined {
    const quiescence = this.#groups.get(group);
    return this.#run.cluster.machineIds.find((id) => quiescence?.isQuiescent(id) !== true);
  }

  #findAwake(): string | null {
    for (const group of this.#groups.keys()) {
      const id = this.#awakeIn(group);
      if (id !== undefined) return `the replica of group ${group} on ${id} is not quiescent`;
    }
    return null;
  }

  #findExcess(): string | null {
    const { scenario, cluster } = this.#run;
    const groups = [...this.#groups.keys()];
    const connections = cluster.wiring.timersPerPeer * (cluster.machines.size - 1);
    for (const machine of cluster.machines.values()) {
      const { id, hostUsage } = machine;
      const withCopies = groups.filter((group) => machine.nodeOf(group)?.status().quarantined !== undefined);
      // A replica on a rolled-back volume quarantines its log, and must report that copy.
      const keepsRolledBackLog = (group: GroupId): boolean =>
        hasFault(scenario, 'old-volume') && withCopies.includes(group);
      const mayKeepFiles = (group: GroupId): boolean =>
        scenario.cluster.deletesLogs === false || machine.hadStorageFault(group) || keepsRolledBackLog(group);
      const message =
        findExcess(id, groups, hostUsage, connections + withCopies.length) ??
        findLeftovers(id, hostUsage, mayKeepFiles);
      if (message !== null) return message;
    }
    return null;
  }

  #report(message: string, group = firstGroup, checker: string = hostsAtRest.name): void {
    this.#run.group(group).found({ checker, message, atMs: this.#run.cluster.nowMs });
  }
}
