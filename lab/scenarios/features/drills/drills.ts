import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import { RecoveryRefused } from '../../../../src/storage/errors.ts';
import type { Drill } from '../../../model/scenario/feature-specs.ts';
import { CoreInvariants } from '../../../worlds/checkers/raft/core-invariants.ts';
import { ElectionSafety } from '../../../worlds/checkers/raft/election-safety.ts';
import { ReplicaEquality } from '../../../worlds/checkers/raft/replica-equality.ts';
import { StateMachineSafety } from '../../../worlds/checkers/raft/state-machine-safety.ts';
import type { FaultHandle } from '../../../worlds/faults/active-fault.ts';
import { allAgree, describeMembers } from '../../../worlds/world/availability/agreement.ts';
import type { CheckedGroup, GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import type { DiskCopy } from '../../../worlds/world/simulated/hardware.ts';
import { DIRECTORY } from '../../../worlds/world/simulated/machine.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { checkSuccession, closeHolder, type DrillHolder } from '../coordination/drill-holder.ts';
import { SimulatedCoordination } from '../coordination/simulated-coordination.ts';
import { expectClusterChanged, useFormerCluster, useNewCluster } from './new-cluster-calls.ts';
import { type NewDirectories, OfflineOperator } from './offline-operator.ts';
import { drillChecker, entriesToRecover, FormerCluster, RebuiltCluster, type RebuiltLog } from './rebuild.ts';
import { findFalseDamage, findFalseVerdict, type Salvaged } from './verify-directory.ts';
import { combine, folderOf, hasFiles } from './workbench.ts';

/** A drill that has its data, and can replace the cluster. */
interface Rebuild {
  readonly drill: Drill;
  readonly former: FormerCluster;
  /** Returns null if the data allows no new cluster. */
  create(operator: OfflineOperator): Promise<(NewDirectories & RebuiltLog) | null>;
}

/** The numbers of the drill's external clients, which are above those of any workload. */
const OLD_CLIENT = 1_000_000;
const NEW_CLIENT = 1_000_001;
const FIRST_HOLDER = 1_000_010;
/** The most clients that a drill with lock holders has at once. */
const CONNECTIONS = 5;
/** How long the members stay down before they bootstrap again. A late message of the former cluster would prevent that. */
const DOWNTIME_MS = 5000;
const NO_DATA = { last: { index: 0, term: 0 }, required: [], diskOf: () => combine([]) };
/** The number of writes after the start of a drill for which each directory is also copied with that write torn. */
const TORN_COPIES = 3;

/**
 * The recovery drills of a run. A drill takes its data in the middle of the run, when logs diverge and writes
 * are in flight. The tools run afterwards, so that the other checkers see one cluster with a complete history.
 */
export class Drills {
  readonly #run: SimulatedRun;
  readonly #random: SimulatedRandom;
  /** For each generation of a group, the record that its drills are checked against. */
  readonly #records = new Map<CheckedGroup, FormerCluster>();
  readonly #copies: { readonly copy: Salvaged; readonly group: GroupId; readonly former: FormerCluster }[] =
    [];
  /** Directories without bit rot, as a power loss in the middle of a write would leave them. */
  readonly #torn: Pick<Salvaged, 'directory' | 'disk'>[] = [];
  #rebuild: Rebuild | null = null;

  constructor(run: SimulatedRun) {
    this.#run = run;
    this.#random = run.simulation.random.stream('drills');
  }

  drive(group: CheckedGroup): GroupDriver {
    const former = new FormerCluster((machine) => group.stateMachineOf(machine));
    this.#records.set(group, former);
    return { checkers: [former] };
  }

  /** Takes the data for a drill from these machines. */
  begin(drill: Drill, on: readonly NodeId[]): FaultHandle {
    const copiesBefore = this.#copies.length;
    this.#takeData(drill, on);
    const hasCopied = this.#copies.length > copiesBefore;
    return {
      heal: () => {},
      whyNoEffect: () =>
        hasCopied || this.#rebuild?.drill === drill ? null : 'it got no data, or a later drill replaced it',
    };
  }

  #takeData(drill: Drill, on: readonly NodeId[]): void {
    const group = this.#run.group(drill.group ?? firstGroup);
    const { name, replicas } = group;
    const former = this.#records.get(group);
    if (former === undefined) return;
    if (drill.action === 'empty') {
      this.#rebuild = { drill, former, create: async () => (this.#hasMovedMember ? null : NO_DATA) };
      return;
    }
    if (drill.action === 'restore') {
      this.#takeBackup(drill, former, on);
      return;
    }
    for (const id of on) this.#takeTornCopies(id);
    const salvaged = on.map((id) => this.#salvage(id, name, former));
    for (const copy of salvaged)
      if (hasFiles(copy.disk, `${copy.directory}/identity`)) this.#copies.push({ copy, group: name, former });
    if (drill.action === 'verify' || former.applied.index === 0) return;
    const holdings = salvaged.flatMap(({ holding }) => holding ?? []);
    const before = { applied: former.applied, configurations: replicas.configurations };
    const create: Rebuild['create'] = async (operator) => {
      const created = await operator.recover(salvaged, this.#members, name);
      return created && { ...created, required: entriesToRecover(holdings, before, created.last) };
    };
    this.#rebuild = { drill, former, create };
  }

  /** Runs the tools, and replaces the cluster if a drill asks for that. Call it after all other checks. */
  async finish(): Promise<void> {
    const { cluster, isOver } = this.#run;
    const rebuild = this.#rebuild;
    const operator = new OfflineOperator(this.#random, rebuild?.drill.interrupted === true);
    try {
      for (const { copy, group, former } of this.#copies) {
        const { value } = await operator.run(copy.disk, (platform) =>
          findFalseVerdict(platform, copy, group, former),
        );
        former.hasExamined = true;
        if (value !== null) throw new Error(value);
      }
      for (const { directory, disk } of this.#torn) {
        const { value } = await operator.run(disk, (platform) => findFalseDamage(platform, directory));
        if (value !== null) throw new Error(value);
      }
      if (rebuild === null) return;
      rebuild.former.hasExamined = true;
      await this.#replaceCluster(rebuild, operator);
    } catch (error) {
      const violation = { checker: drillChecker.name, message: messageOf(error), atMs: cluster.nowMs };
      if (!isOver()) this.#run.group(firstGroup).found(violation);
    }
  }

  get #members(): { id: NodeId; address: string }[] {
    const { cluster } = this.#run;
    return cluster.members.map((id) => ({ id, address: cluster.machine(id).address }));
  }

  /** A bootstrap list has the members' first addresses. */
  get #hasMovedMember(): boolean {
    return this.#members.some(({ id, address }) => address.startsWith(`${id}.`));
  }

  #salvage(id: NodeId, group: GroupId, former: FormerCluster): Salvaged {
    const machine = this.#run.cluster.machine(id);
    const { hasRotted } = machine;
    const directory = `/${id}`;
    const isCertain = !hasRotted && !machine.groups.faultsOf(group).isRemovalDue;
    const disk = folderOf(machine.copyDisk(), DIRECTORY, directory);
    return { directory, disk, hasRotted, holding: isCertain ? former.holdingOf(id) : null };
  }

  /** A real power loss rarely tears a write, because few writes are in flight and most fit into one sector. */
  #takeTornCopies(id: NodeId): void {
    const machine = this.#run.cluster.machine(id);
    const random = this.#random.stream(`torn writes of ${id}`);
    const directory = `/${id}`;
    for (let copies = 0; copies < TORN_COPIES; copies += 1) {
      machine.copyTornDisk(random, (copy) => {
        const disk = folderOf(copy, DIRECTORY, directory);
        if (!machine.hasRotted && hasFiles(disk, `${directory}/identity`))
          this.#torn.push({ directory, disk });
      });
    }
  }

  #takeBackup(drill: Drill, former: FormerCluster, on: readonly NodeId[]): void {
    const { cluster, scenario } = this.#run;
    for (const id of on) {
      const taking = cluster.machine(id).call(async (node) => {
        const { appliedIndex } = node.status();
        const chunks: Uint8Array[] = [];
        for await (const chunk of node.backup()) chunks.push(chunk);
        const create: Rebuild['create'] = async (operator) => {
          const created = await operator.restore(Buffer.concat(chunks), this.#members, scenario.cluster);
          if (created.last.index >= appliedIndex && former.stateAt(created.last) !== undefined)
            return { ...created, required: [] };
          throw new Error(
            `the backup of ${id} was restored at entry ${created.last.index} of term ${created.last.term}, which is not an applied entry from ${appliedIndex} on`,
          );
        };
        this.#rebuild = { drill, former, create };
      }, drill.group ?? firstGroup);
      // A fault can make a backup fail. The errors of backups are checked with `workload.calls`.
      taking?.catch(() => {});
    }
  }

  async #replaceCluster(rebuild: Rebuild, operator: OfflineOperator): Promise<void> {
    const { scenario } = this.#run;
    const { drill } = rebuild;
    const timeoutMs = scenario.expect.recoveryWithinMs;
    let created = await rebuild.create(operator);
    if (created === null) return;
    const group = this.#run.group(drill.group ?? firstGroup);
    const members = this.#members;
    group.replaceCheckers([]);
    const coordination = group.drivers.find((driver) => driver instanceof SimulatedCoordination);
    const checkCoordination = coordination?.beforeRebuild(created.last.index);
    const mode = drill.client;
    const client = mode && group.connect(OLD_CLIENT, { members, whenClusterChanges: mode });
    if (client !== null) await this.#await(useFormerCluster(client, timeoutMs).catch(() => {}));
    const hasRoom = (scenario.network.tcp?.transport.clientConnectionsMax ?? CONNECTIONS) >= CONNECTIONS;
    const takeLock = async (round: number): Promise<DrillHolder | null> => {
      if (mode === null || !hasRoom || coordination === undefined) return null;
      const own = group.connect(FIRST_HOLDER + round, { members, whenClusterChanges: mode });
      return this.#await(coordination.takeLock(own, timeoutMs));
    };
    let holder = await takeLock(0);
    // Two clusters that are created from the same data issue the same lease ids, tokens and revisions.
    const rounds = holder === null ? 1 : 2;
    for (let round = 1; round <= rounds; round += 1) {
      if (round > 1) created = await rebuild.create(operator);
      if (created === null || !(await this.#startNewCluster(rebuild, created, operator))) return;
      if (client !== null && mode === 'fail') await this.#await(expectClusterChanged(client, timeoutMs));
      const user =
        client !== null && mode === 'follow' ? client : group.connect(NEW_CLIENT + round - 1, { members });
      await this.#await(useNewCluster(user, timeoutMs));
      if (checkCoordination !== undefined) await this.#await(checkCoordination(user, timeoutMs));
      const next = await takeLock(round);
      if (holder !== null && next !== null) await this.#await(checkSuccession(holder, next, timeoutMs));
      holder = next;
    }
    if (holder !== null) await this.#await(closeHolder(holder));
    await this.#awaitAgreement(group);
  }

  /** Kills all replicas, and starts the members on new directories. Returns false if a host cannot use its own. */
  async #startNewCluster(
    { drill, former }: Rebuild,
    created: NewDirectories & RebuiltLog,
    operator: OfflineOperator,
  ): Promise<boolean> {
    const { cluster, runUnsampled } = this.#run;
    const group = this.#run.group(drill.group ?? firstGroup);
    const members = this.#members.map(({ id }) => id);
    group.replaceCheckers([]);
    const releases = new Map(cluster.machineIds.map((id) => [id, cluster.keepDown(id)]));
    for (const id of cluster.machineIds) cluster.crash(id, { power: false });
    for (const id of members) {
      const disk = await this.#newDiskOf(id, created.diskOf(id), operator);
      if (disk === null) return false;
      cluster.machine(id).replaceDisk(disk);
    }
    const isEmpty = drill.action === 'empty';
    if (isEmpty) {
      for (const id of members) cluster.machine(id).setStartupFlags(() => ({ members }));
      await runUnsampled(cluster.network.queuesEmptyAtUs / 1000 + DOWNTIME_MS, () => false);
    }
    group.onClusterReplaced(cluster.members, created.last.index);
    const digestOf = (id: NodeId): ReturnType<CheckedGroup['stateMachineOf']> => group.stateMachineOf(id);
    group.replaceCheckers([
      ...(isEmpty ? [] : [new RebuiltCluster(former, created, digestOf)]),
      new CoreInvariants(),
      new ElectionSafety(),
      new StateMachineSafety(),
      new ReplicaEquality(digestOf),
    ]);
    for (const id of members) releases.get(id)?.();
    await this.#awaitAgreement(group);
    return true;
  }

  /** Returns null if bit rot has made a host's directory unusable. */
  async #newDiskOf(id: NodeId, created: DiskCopy, operator: OfflineOperator): Promise<DiskCopy | null> {
    const { scenario, cluster } = this.#run;
    if ((scenario.cluster.groups ?? 1) === 1) return created;
    const host = cluster.machine(id);
    return operator.adopt(created, host.copyDisk()).catch((error: unknown) => {
      if (host.hasRotted && error instanceof RecoveryRefused && error.reason === 'damaged') return null;
      throw error;
    });
  }

  async #awaitAgreement({ replicas }: CheckedGroup): Promise<void> {
    const { scenario, cluster, runUnsampled } = this.#run;
    await runUnsampled(cluster.nowMs + scenario.expect.recoveryWithinMs, () => allAgree(replicas));
    if (!allAgree(replicas))
      throw new Error(`the new cluster did not converge: ${describeMembers(replicas)}`);
  }

  /** Runs the simulation until calls that have timeouts of their own have ended. */
  async #await<Result>(calls: Promise<Result>): Promise<Result> {
    const { scenario, cluster, runUnsampled } = this.#run;
    let hasEnded = false;
    void Promise.allSettled([calls]).then(() => {
      hasEnded = true;
    });
    await runUnsampled(cluster.nowMs + 10 * scenario.expect.recoveryWithinMs, () => hasEnded);
    if (!hasEnded) throw new Error('a call of a client did not end');
    return calls;
  }
}
