import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Checker, WorldObservation } from '../../../checkers/checker.ts';
import type { Targets } from '../../../faults/active-fault.ts';
import type { OperatorStep } from '../../../faults/world.ts';
import { VersionedKv } from '../../../workload/versioned-kv.ts';
import { Divergence } from './divergence.ts';
import type { OperatorOptions } from './persist.ts';
import { Rollout } from './rollout.ts';

/** Carries out the `upgrade` and `consistency` steps of a scenario. See docs/upgrade-scenarios.md. */
export class Upgrades {
  readonly #options: OperatorOptions;
  readonly #rollout: Rollout;
  readonly #divergence: Divergence;
  readonly #stateMachines = new Map<NodeId, VersionedKv>();

  constructor(options: OperatorOptions) {
    const stateMachineOf = (machine: NodeId): VersionedKv | null => this.#stateMachines.get(machine) ?? null;
    this.#options = options;
    this.#rollout = new Rollout(options, stateMachineOf);
    this.#divergence = new Divergence(options, stateMachineOf);
  }

  get checkers(): Checker[] {
    return [this.#rollout.checker, this.#divergence.checker];
  }

  newStateMachine(machine: NodeId): VersionedKv {
    const divergence = this.#divergence;
    const stateMachine = new VersionedKv({
      versions: this.#rollout.versionsOf(machine),
      hasDigest: this.#options.scenario.cluster.hooks?.digest === true,
      onWrongVersion: (message) => this.#rollout.report(`on ${machine}, ${message}`),
      onQuery: () => divergence.report(divergence.checker.checkServing(machine, 'answered a query')),
    });
    this.#stateMachines.set(machine, stateMachine);
    return stateMachine;
  }

  act(step: OperatorStep, { on, from }: Targets): void {
    if (step.action === 'corrupt' || step.action === 'misapply') {
      this.#divergence.corrupt(on, step.action === 'misapply');
      return;
    }
    for (const id of on) {
      const source = from?.find((other) => other !== id);
      if (step.action === 'deploy') this.#rollout.deploy(id, step.version);
      else if (step.action === 'activate') void this.#rollout.activate(id, step.version);
      else if (step.action === 'check') void this.#divergence.check(id);
      else if (source !== undefined) void this.#divergence.repair(id, source);
    }
  }

  explainsStop(machine: NodeId, error: unknown): boolean {
    return this.#rollout.explainsStop(machine, error);
  }

  observe(world: WorldObservation): void {
    if (world.kind !== 'replica') return;
    const { replica, observation } = world;
    if (observation.kind === 'alarm') this.#divergence.tryIsolated(replica);
    if (observation.kind !== 'raft-event') return;
    const { event } = observation;
    if (event.kind === 'snapshot-transfer' && event.phase === 'failed')
      this.#divergence.onSnapshotNotSent(replica, event.peer);
  }

  /** Completes the upgrade, and repairs every diverged replica. Call it when all faults have healed. */
  async finish(): Promise<void> {
    await this.#rollout.finish();
    if (this.#options.scenario.timeline.some(({ fault }) => fault.kind === 'consistency'))
      await this.#divergence.finish();
  }
}
