import type { NodeId } from '../../../../src/raft/identity.ts';
import type { FeatureFault } from '../../../model/scenario/fault-traits.ts';
import { hasFault } from '../../../model/scenario/fault-traits.ts';
import type { WorldObservation } from '../../../worlds/checkers/checker.ts';
import { effective, type FaultHandle, skipped, type Targets } from '../../../worlds/faults/active-fault.ts';
import type { CheckedGroup, GroupDriver } from '../../../worlds/world/simulated/checked-group.ts';
import type { Extension, SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { RefusedTimers } from './checkers/refused-timers.ts';
import { Stamps } from './checkers/stamps.ts';
import { Divergence } from './divergence.ts';
import { KvTimers } from './kv-timers.ts';
import { Rollout } from './rollout.ts';
import { Trials } from './trials.ts';
import { VersionedKv } from './versioned-kv.ts';

/** Carries out the `upgrade` and `consistency` steps of a scenario. */
export class Upgrades implements Extension {
  readonly #run: SimulatedRun;
  readonly #rollout: Rollout;
  readonly #divergence: Divergence;
  readonly #trials: Trials | undefined;
  readonly #timers: RefusedTimers | undefined;
  #stamps: Stamps | undefined;
  /** The machines that a drill has given a new cluster. Another machine may then run either cluster. */
  #replaced: readonly NodeId[] | null = null;
  readonly #stateMachines = new Map<NodeId, VersionedKv>();

  constructor(run: SimulatedRun) {
    const stateMachineOf = (machine: NodeId): VersionedKv | null => this.#stateMachines.get(machine) ?? null;
    this.#run = run;
    const { migration, refusedTimersPerMille } = run.scenario.cluster.hooks ?? {};
    this.#trials = migration && new Trials(run, migration);
    if (refusedTimersPerMille !== undefined)
      this.#timers = new RefusedTimers(
        (machine) => stateMachineOf(machine)?.timers ?? null,
        (machine) => run.cluster.machine(machine).node,
      );
    if (run.scenario.cluster.hooks?.stamps === true) this.#stamps = new Stamps();
    this.#rollout = new Rollout(run, stateMachineOf, this.#trials);
    this.#divergence = new Divergence(run, stateMachineOf);
  }

  drive({ name }: CheckedGroup): GroupDriver | undefined {
    if (name !== firstGroup) return undefined;
    return {
      checkers: [
        this.#rollout.checker,
        this.#divergence.checker,
        this.#trials?.checker ?? [],
        this.#timers ?? [],
        this.#stamps ?? [],
      ].flat(),
      newStateMachine: (machine) => this.#newStateMachine(machine),
      // An isolated replica serves no call (docs/reference/consistency.md#isolation). `TrueVerdicts` objects if it has no cause.
      majority: {
        isHealthy: (machine) => !this.#run.cluster.machine(machine).node?.status().consistency.isolated,
      },
      // The new cluster uses the indexes again that the former one had after its backup or its survivors.
      onClusterReplaced: (machines) => {
        this.#stamps &&= new Stamps();
        this.#replaced = machines;
      },
    };
  }

  #newStateMachine(machine: NodeId): VersionedKv {
    const divergence = this.#divergence;
    const { scenario, report } = this.#run;
    const { digest = false, refusedTimersPerMille = 0 } = scenario.cluster.hooks ?? {};
    const timers = this.#timers;
    const stamps = this.#stamps;
    const isChecked = this.#replaced?.includes(machine) ?? true;
    const stateMachine = new VersionedKv({
      versions: this.#rollout.versionsOf(machine),
      hasDigest: digest,
      migration: this.#trials?.migrationFor(machine),
      timers:
        timers &&
        new KvTimers(refusedTimersPerMille, (message) => report(timers.name, `on ${machine}, ${message}`)),
      onStamp:
        stamps &&
        ((meta) => {
          const violation = isChecked ? stamps.onApply(meta) : null;
          if (violation !== null) report(stamps.name, `on ${machine}, ${violation}`);
        }),
      onWrongVersion: (message) => this.#rollout.report(`on ${machine}, ${message}`),
      onQuery: () => divergence.report(divergence.checker.checkServing(machine, 'answered a query')),
    });
    this.#stateMachines.set(machine, stateMachine);
    return stateMachine;
  }

  inject(step: FeatureFault, { on, from }: Targets): FaultHandle | undefined {
    if (step.kind !== 'upgrade' && step.kind !== 'consistency') return undefined;
    const handle = this.#handleOf(step, { on, from });
    if (step.action === 'corrupt' || step.action === 'misapply') {
      this.#divergence.corrupt(on, step.action === 'misapply');
      return handle;
    }
    for (const id of on) {
      const source = from?.find((other) => other !== id);
      if (step.action === 'deploy') this.#rollout.deploy(id, step.version);
      else if (step.action === 'activate') void this.#rollout.activate(id, step.version);
      else if (step.action === 'dry-run') void this.#rollout.activate(id, step.version, true);
      else if (step.action === 'check') void this.#divergence.check(id);
      else if (source !== undefined) void this.#divergence.repair(id, source);
    }
    return handle;
  }

  /** A deploy also changes a machine that is down. Every other step needs a running replica. */
  #handleOf({ action }: { readonly action: string }, { on, from }: Targets): FaultHandle {
    const running = on.filter((id) => this.#run.cluster.machine(id).node !== null);
    if (action !== 'deploy' && running.length === 0) return skipped('no replica was running');
    const hasSource = running.some((id) => from?.some((other) => other !== id));
    return action === 'repair' && !hasSource ? skipped('a replica cannot repair itself') : effective();
  }

  explainsStop(machine: NodeId, error: unknown): boolean {
    return this.#rollout.explainsStop(machine, error);
  }

  observe(world: WorldObservation): void {
    this.#trials?.waits.observe(world);
    if (world.kind !== 'replica') return;
    const { replica, observation } = world;
    if (observation.kind === 'alarm') this.#divergence.tryIsolated(replica);
    if (observation.kind !== 'raft-event') return;
    const { event } = observation;
    if (event.kind === 'snapshot-transfer' && event.phase === 'failed')
      this.#divergence.onSnapshotNotSent(replica, event.peer);
  }

  /** Completes the upgrade, and repairs every diverged replica. */
  async heal(): Promise<void> {
    await this.#rollout.finish();
    if (hasFault(this.#run.scenario, 'consistency')) await this.#divergence.finish();
  }
}
