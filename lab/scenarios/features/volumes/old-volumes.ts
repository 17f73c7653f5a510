import { Retired } from '../../../../src/common/errors.ts';
import type { NodeStatus } from '../../../../src/common/status/node-status.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import type { FeatureFault } from '../../../model/scenario/fault-traits.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import { type FaultHandle, healAll, type Targets } from '../../../worlds/faults/active-fault.ts';
import type { CheckedGroup, GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';

const POLL_US = 50_000;
const POLLS_MAX = 200;

/**
 * Puts machines back to earlier copies of their disks, and acts as their supervisor and operator.
 *
 * Kontiki cannot detect every rollback (docs/internals/identity.md), and an undetected one may lose what only a bare majority
 * held. So a machine stays down until no vote or entry depends on its disk. From then on, all checkers apply.
 */
export class OldVolumes implements Extension {
  readonly #run: SimulatedRun;
  readonly #groups = new Set<GroupId>();
  /** For each machine, the function that puts its latest copy back. */
  readonly #copies = new Map<NodeId, () => void>();
  readonly #disruptedAtMs: number[] = [];
  #waiting = 0;

  constructor(run: SimulatedRun) {
    this.#run = run;
  }

  drive({ name }: CheckedGroup): GroupDriver {
    this.#groups.add(name);
    return { observe: (world) => this.#restartIfRetired(world), disruptedAtMs: this.#disruptedAtMs };
  }

  inject(fault: FeatureFault, { on }: Targets): FaultHandle | undefined {
    if (fault.kind !== 'old-volume') return undefined;
    let isRestored = false;
    const ends = on.map((id) => {
      const restore = (fault.again && this.#copies.get(id)) || this.#copy(id);
      this.#copies.set(id, restore);
      return () =>
        void this.#whileDispensable(id, () => {
          isRestored = true;
          restore();
        });
    });
    return {
      heal: healAll(ends),
      whyNoEffect: () =>
        isRestored ? null : 'the other voters never held all that the machine had acknowledged',
    };
  }

  heal(): Promise<void> {
    return this.#run.runUntil(Number.POSITIVE_INFINITY, () => this.#waiting === 0);
  }

  #copy(id: NodeId): () => void {
    const { cluster } = this.#run;
    const disk = cluster.machine(id).copyDisk();
    const restoreFiles = healAll(cluster.extensions.flatMap((one) => one.copyFiles?.(id) ?? []));
    return () => {
      cluster.rollBack(id, disk);
      restoreFiles();
    };
  }

  /** Crashes a machine, calls `action` if all groups soon cease to depend on its disk, and restarts it. */
  async #whileDispensable(id: NodeId, action: () => void): Promise<void> {
    const { cluster, simulation } = this.#run;
    const restart = cluster.keepDown(id);
    const isReady = (): boolean => this.#statuses().every((group) => isDispensable(id, group));
    this.#waiting += 1;
    cluster.crash(id, { power: false });
    for (let polls = 0; polls < POLLS_MAX && !isReady(); polls += 1) await simulation.sleep(POLL_US);
    if (isReady()) action();
    this.#disruptedAtMs.push(cluster.nowMs);
    restart();
    this.#waiting -= 1;
  }

  #statuses(): NodeStatus[][] {
    const { machines, extensions } = this.#run.cluster;
    const statusesOf = (group: GroupId): NodeStatus[] =>
      [...machines.values()].flatMap((machine) => machine.nodeOf(group)?.status() ?? []);
    return [
      ...[...this.#groups].map(statusesOf),
      ...extensions.flatMap((one) => one.statusesOfOwnGroups?.() ?? []),
    ];
  }

  /** Follows the advice in the error: a restart, for which a replaced server needs an empty directory. */
  #restartIfRetired(world: WorldObservation): void {
    if (world.kind !== 'replica' || world.observation.kind !== 'stopped') return;
    const {
      replica,
      observation: { error },
    } = world;
    if (!(error instanceof Retired) || !this.#copies.has(replica)) return;
    const { cluster, simulation } = this.#run;
    simulation.schedule(0, `${replica} is retired`, () => {
      this.#disruptedAtMs.push(cluster.nowMs);
      if (error.reason === 'replaced') cluster.emptyDirectory(replica);
      else cluster.restartIfAlive(replica);
    });
  }
}

/** Whether all other voters of a group are in one leader's term, and have its whole log on their disks. */
function isDispensable(id: NodeId, replicas: readonly NodeStatus[]): boolean {
  const leader = replicas.find(({ role }) => role === 'leader');
  if (leader === undefined) return false;
  const { voters, outgoing } = leader.configuration;
  const others = voters.filter((voter) => voter.id !== id);
  const hasAll = (replica: NodeStatus): boolean =>
    replica.state === 'running' &&
    replica.damage === null &&
    replica.term === leader.term &&
    Math.min(replica.commitIndex, replica.durableIndex) >= leader.lastIndex;
  return (
    outgoing.length === 0 &&
    2 * others.length > voters.length &&
    others.every(({ incarnation }) => replicas.some((one) => one.incarnation === incarnation && hasAll(one)))
  );
}
