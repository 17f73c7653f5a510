import { Removed } from '../../../../src/common/errors.ts';
import type { RaftHostOptions } from '../../../../src/host/host-options.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { GroupId, MemberId, NodeId } from '../../../../src/raft/identity.ts';
import { isVoter } from '../../../../src/raft/membership/configuration.ts';
import { hasFault } from '../../../model/scenario/fault-traits.ts';
import type { PlacementSpec } from '../../../model/scenario/feature-specs.ts';
import type { CheckedGroup, GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { StartingProcess } from '../../../worlds/world/simulated/cluster-extension.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { Operators } from './operators.ts';
import { PlacementChecker } from './placement-checker.ts';

/** How long the restarted hosts get to elect leaders before the last operation. */
const SETTLE_MS = 5_000;
const REBALANCE_WITHIN_MS = 60_000;

/** Makes every host open its groups through a `groups` factory, so that operators can move them. */
export class PlacedHosts implements Extension {
  readonly #run: SimulatedRun;
  readonly #spec: PlacementSpec;
  readonly #checker: PlacementChecker;
  readonly #operators: Operators;
  readonly #groups: GroupId[] = [];
  /** The identity with which each host last opened each group. */
  readonly #identities = new Map<string, MemberId>();

  constructor(run: SimulatedRun, spec: PlacementSpec) {
    const { simulation, cluster, report } = run;
    this.#run = run;
    this.#spec = spec;
    this.#checker = new PlacementChecker(cluster.bootstrapIds.length, (message) =>
      report(PlacementChecker.checker, message),
    );
    this.#operators = new Operators(run, spec, this.#checker);
    simulation.schedule(0, 'the spare hosts start', () => {
      for (const id of cluster.machineIds) cluster.restart(id);
    });
  }

  drive({ name }: CheckedGroup): GroupDriver {
    const { cluster } = this.#run;
    const isReady = (id: NodeId): boolean => cluster.machine(id).nodeOf(name)?.status().notReady === null;
    this.#groups.push(name);
    return {
      get whyNotReady() {
        return cluster.bootstrapIds.every(isReady) ? null : 'the initial members did not all get the log';
      },
      start: () => name === firstGroup && this.#operators.start(),
      observe: (world) => {
        if (world.kind === 'rolled-back') this.#checker.onRolledBack(world.replica, name);
      },
      disruptedAtMs: this.#operators.steppedAtMs,
    };
  }

  onProcessStart({ machine, groups }: StartingProcess): Partial<RaftHostOptions> {
    const members = this.#run.cluster.bootstrapIds.map((id) => ({ id, address: id }));
    const hasWipes =
      hasFault(this.#run.scenario, 'wipe', 'old-volume') || this.#run.cluster.machine(machine).hasRotted;
    this.#checker.drains.onRestart(machine, hasWipes);
    return {
      zone: this.#zoneOf(machine),
      serveAdmin: { insecure: true },
      initialGroups: this.#groups.map((name) => ({ name, members })),
      groups: (group) => {
        const options = groups.get(group)?.options();
        if (options === undefined) return null;
        const check = this.#checker.observer(machine, group);
        const observer = (observation: Observation): void => {
          if (observation.kind === 'opened') this.#onOpened(machine, group, observation.identity);
          options.observer?.(observation);
          check(observation);
        };
        return { ...options, metadata: { host: machine }, observer };
      },
      onGroupRemoved: (group) => this.#checker.onDeleted(machine, group),
    };
  }

  /** A host closes the copy that it deletes, and a replica stops when it learns that it has been moved away. */
  explainsStop(_machine: NodeId, error: unknown): boolean {
    return error === null || error instanceof Removed;
  }

  /** Restarts all hosts, and requires one `rebalance` to finish and leave nothing behind. */
  async heal(): Promise<void> {
    const { cluster, runUntil, report, isOver } = this.#run;
    await this.#operators.stop();
    for (const id of cluster.machineIds) cluster.crash(id, { power: false });
    for (const id of cluster.machineIds) cluster.restart(id);
    await runUntil(cluster.nowMs + SETTLE_MS, () => false);
    let problem: string | null | undefined;
    this.#rebalance().then((outcome) => (problem = outcome));
    await runUntil(cluster.nowMs + REBALANCE_WITHIN_MS, () => problem !== undefined);
    if (isOver()) return;
    const hosts = new Map(cluster.machineIds.map((id) => [id, cluster.machine(id).hostUsage.groups]));
    report(PlacementChecker.checker, problem === undefined ? 'the last rebalance did not end' : problem);
    if (this.#checker.hasSeenMove || this.#operators.steppedAtMs.length > 0)
      this.#run.examined.add(PlacementChecker.checker);
    this.#checker.checkLayout(this.#groups, hosts, cluster.machineIds, (id) => this.#zoneOf(id));
  }

  #zoneOf(machine: NodeId): string | undefined {
    const { zones } = this.#spec;
    return zones === undefined ? undefined : `z${this.#run.cluster.machineIds.indexOf(machine) % zones}`;
  }

  async #rebalance(): Promise<string | null> {
    const { admin } = this.#operators.connect('last operator');
    try {
      for (const { id, drained } of (await admin.hosts.list()).hosts) {
        this.#checker.drains.onRelease(id);
        if (drained !== null) await admin.hosts.release(id);
      }
      const { replicas } = this.#spec;
      if (replicas !== undefined) {
        this.#checker.counts.push(replicas);
        await admin.hosts.setReplicas(replicas, { shrink: true });
      }
      const { hosts } = await admin.hosts.rebalance();
      return hosts.some(({ leftovers }) => leftovers > 0) ? 'the last rebalance left copies behind' : null;
    } catch (error) {
      return `the last rebalance did not finish: ${messageOf(error)}`;
    } finally {
      await admin.close();
    }
  }

  /**
   * To the standard checkers, a deleted copy is a wiped disk. They are told when its successor opens, because a host
   * can crash before it reports a deletion. The loss of a voter's copy is not excused.
   */
  #onOpened(machine: NodeId, group: GroupId, identity: MemberId): void {
    const before = this.#identities.get(`${machine} ${group}`);
    this.#identities.set(`${machine} ${group}`, identity);
    if (before === undefined || before.incarnation === identity.incarnation) return;
    if (isVoter(this.#checker.committedConfiguration(group), before)) return;
    const atMs = this.#run.cluster.nowMs;
    this.#run.group(group).check({ atMs, replica: machine, kind: 'wiped', keepsDisk: true });
  }
}
