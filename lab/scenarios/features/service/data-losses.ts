import { Retired, StateMachineFailed } from '../../../../src/common/errors.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { MemberFailed } from '../../../../src/service/errors.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { SERVICE_DIRECTORY } from '../../../worlds/world/simulated/service/service-process.ts';

const CHECK_INTERVAL_MS = 1000;
/** By this time, a member whose directory was deleted has noticed that, and has stopped if it is going to. */
export const LOSS_HANDLED_WITHIN_MS = 6000;

/** Decides whether a loss of data explains a service's failure. A restart must then be all that the member needs. */
export class DataLosses {
  readonly #run: SimulatedRun;
  readonly #rolledBack = new Set<NodeId>();
  readonly #deleted = new Set<NodeId>();

  constructor(run: SimulatedRun) {
    this.#run = run;
    const deletes = run.scenario.timeline.some(
      ({ fault }) =>
        fault.kind === 'delete-directory' || (fault.kind === 'restore' && fault.source === 'memory'),
    );
    if (deletes)
      for (const { disk } of run.cluster.machines.values()) disk.checkIntervalMs = CHECK_INTERVAL_MS;
  }

  get hasDeleted(): boolean {
    return this.#deleted.size > 0;
  }

  wasDeleted(id: NodeId): boolean {
    return this.#deleted.has(id);
  }

  deleteDirectory(id: NodeId): void {
    this.#deleted.add(id);
    this.#run.cluster.machine(id).disk.removeFolder(SERVICE_DIRECTORY);
  }

  onRolledBack(id: NodeId): void {
    this.#rolledBack.add(id);
  }

  /** Returns whether the failure is explained. */
  handle(id: NodeId, failure: unknown): boolean {
    const { cluster } = this.#run;
    const error = failure instanceof MemberFailed ? failure.cause : failure;
    if (error instanceof Retired && error.reason === 'rolled-back')
      return this.#rolledBack.has(id) || cluster.lostSnapshots.explains(id, error);
    if (!cluster.machine(id).hasRotted && !this.#deleted.has(id)) return false;
    if (error instanceof Retired) return error.reason === 'quarantined';
    return error instanceof StateMachineFailed && error.reason === 'snapshot-lost';
  }
}
