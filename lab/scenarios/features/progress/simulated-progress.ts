import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import { SteadyMajority } from '../../../worlds/world/availability/steady-majority.ts';
import type { CheckedGroup, GroupDriver, KvNode } from '../../../worlds/world/simulated/checked-group.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { LastingFaults } from './lasting-faults.ts';
import { OverloadCauses } from './overload-causes.ts';
import { OwedKvCalls } from './owed-calls.ts';

/** Connects the checks of progress to the key-value groups of a run. A service adds its own calls and causes. */
export class SimulatedProgress implements Extension {
  readonly servesClients: boolean;
  readonly #run: SimulatedRun;
  /** The current generation of each group. */
  readonly #groups = new Map<
    GroupId,
    { readonly group: CheckedGroup; readonly causes: OverloadCauses | null }
  >();
  readonly #majorities = new Map<string, SteadyMajority>();

  constructor(run: SimulatedRun) {
    this.#run = run;
    this.servesClients = run.scenario.expect.majorityServesWithinMs !== undefined;
  }

  drive(group: CheckedGroup): GroupDriver | undefined {
    const run = this.#run;
    const isKv = run.cluster.subject === undefined;
    const causes = isKv && run.scenario.expect.refusalsHaveCauses ? this.#causesIn(group) : null;
    const calls = isKv && this.servesClients ? new OwedKvCalls(run, group) : undefined;
    this.#groups.set(group.name, { group, causes });
    return {
      majority: calls,
      observe: (world) => causes?.observe(world),
      onConnect: (client) => causes?.onConnect(client),
      onHealed: () => calls?.close(),
    };
  }

  onCall(machine: NodeId, group: GroupId, node: KvNode): void {
    this.#groups.get(group)?.causes?.onCall(machine, node);
  }

  sample(): void {
    for (const majority of this.#majorities.values()) majority.sample();
  }

  async whileFaultsStay(): Promise<void> {
    const run = this.#run;
    const checks = [...this.#groups.values()].flatMap(({ group }) => {
      const withinMs = group.scenario.expect.majorityServesWithinMs;
      if (withinMs === undefined) return [];
      const lasting = new LastingFaults(run, group);
      this.#majorities.set(`lasting ${group.name}`, lasting.majority);
      return [() => lasting.check(withinMs)];
    });
    let isDone = false;
    run.simulation
      .sleep(0)
      .then(() => Promise.all(checks.map((check) => check())))
      .then(
        () => {
          isDone = true;
        },
        (error: unknown) => run.simulation.fail(error, 'the calls on the healthy majority'),
      );
    await run.runUntil(Number.POSITIVE_INFINITY, () => isDone);
  }

  #causesIn(group: CheckedGroup): OverloadCauses {
    const { cluster, faultTimes, scenario } = this.#run;
    const majority = new SteadyMajority(group.replicas, {
      nowMs: () => cluster.nowMs,
      changeTimes: faultTimes,
      // A disk counts as nearly full until 1.5 reserves are free.
      isHealthy: (machine) => cluster.machine(machine).device.freeBytes >= 2 * scenario.cluster.reserveBytes,
    });
    this.#majorities.set(group.name, majority);
    return new OverloadCauses(this.#run, group, majority);
  }
}
