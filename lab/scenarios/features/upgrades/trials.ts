import type { Migration } from '../../../../src/node/base/state-machine.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { MigrationSpec } from '../../../model/scenario/feature-specs.ts';
import { TrialWaits } from '../../../worlds/checkers/liveness/trial-waits.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { rangeUs } from '../../../worlds/world/simulated/machine.ts';
import type { ApplyingProcess } from '../../../worlds/world/simulated/state-machine-faults.ts';
import { MigrationTrials } from './checkers/migration-trials.ts';
import type { TriedMigration } from './versioned-kv.ts';

/** Makes the trials of the first group's migration take time or fail, as `cluster.hooks.migration` says. */
export class Trials {
  readonly checker: MigrationTrials;
  readonly waits = new TrialWaits();
  /** Whether the code that starts from now on has a migration that cannot fail. */
  isCorrected = false;
  readonly #run: SimulatedRun;
  readonly #spec: MigrationSpec;

  constructor(run: SimulatedRun, spec: MigrationSpec) {
    const { scenario, cluster } = run;
    this.#run = run;
    this.#spec = spec;
    this.checker = new MigrationTrials(scenario);
    cluster.awaitsTrial = (id) => this.checker.isTrying(id) || this.waits.isWaiting(id, cluster.nowMs);
  }

  /** Returns the migration of a state machine that is being created. */
  migrationFor(machine: NodeId): TriedMigration {
    const { checker } = this;
    checker.onStarted(machine);
    this.#run.cluster.machine(machine).stateMachineFaults.aroundTrial = (migration, process, trial) =>
      this.#runTrial(machine, migration, process, trial);
    return {
      failsPerMille: this.isCorrected ? 0 : this.#spec.failsPerMille,
      onStep: (migration, state) => this.#report(checker.checkStep(machine, migration, state)),
      onRead: (call) =>
        this.#report(checker.isTrying(machine) ? `${machine} called ${call} during a trial` : null),
    };
  }

  async #runTrial(
    machine: NodeId,
    migration: Migration,
    process: ApplyingProcess,
    trial: () => unknown,
  ): Promise<void> {
    const { cluster } = this.#run;
    this.#report(this.checker.checkBegun(machine, migration, cluster.nowMs));
    const [outcome] = await Promise.allSettled([(async () => trial())()]);
    await this.#takeTime(machine, process);
    this.checker.onEnded(machine, migration, outcome.status === 'rejected', cluster.nowMs);
    if (outcome.status === 'rejected') throw outcome.reason;
  }

  /** A blocking trial ends as synchronous code does: its caller continues before any timer or message that waited. */
  #takeTime(id: NodeId, process: ApplyingProcess): Promise<void> {
    const machine = this.#run.cluster.machine(id);
    const { simulation } = machine.device;
    const label = `${process.name} ends a trial at ${simulation.nowUs}`;
    const resume = this.#spec.blocks ? machine.pause() : null;
    return new Promise((resolve) => {
      simulation.schedule(simulation.random.stream(label).duration(rangeUs(this.#spec.takes)), label, () => {
        process.schedule(0, label, 'timer', resolve);
        resume?.();
      });
    });
  }

  #report(message: string | null): void {
    this.#run.report(this.checker.name, message);
  }
}
