import { Retired, StateMachineFailed } from '../../../src/common/errors.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { MemberFailed } from '../../../src/service/errors.ts';
import { StorageRefused } from '../../../src/storage/errors.ts';
import type { SimulatedRun } from '../../world/simulated/extension.ts';

/** Decides whether a loss of data explains a service's failure, and does what the error asks of an operator. */
export class DataLosses {
  readonly #run: SimulatedRun;
  readonly #rolledBack = new Set<NodeId>();

  constructor(run: SimulatedRun) {
    this.#run = run;
  }

  onRolledBack(id: NodeId): void {
    this.#rolledBack.add(id);
  }

  /** Returns whether the failure is explained. */
  handle(id: NodeId, failure: unknown): boolean {
    const { cluster, simulation } = this.#run;
    const error = failure instanceof MemberFailed ? failure.cause : failure;
    if (error instanceof Retired && error.reason === 'rolled-back') return this.#rolledBack.has(id);
    if (!cluster.machine(id).hasRotted) return false;
    if (error instanceof Retired) return error.reason === 'quarantined';
    if (error instanceof StateMachineFailed) return error.reason === 'snapshot-lost';
    if (!isHostLost(error)) return false;
    simulation.schedule(0, `the operator empties ${id}`, () => {
      cluster.wipe(id);
      cluster.restart(id);
    });
    return true;
  }
}

/** A host must quarantine a single group by itself. It gives up only if its identity or its list of groups is lost. */
function isHostLost(error: unknown): boolean {
  const isDamaged = error instanceof StorageRefused && error.reason === 'damaged';
  return isDamaged && !/group (default|sql)/.test(error.lostPromises?.what ?? '');
}
