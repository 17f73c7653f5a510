import { Closed, OutcomeUnknown, TransferFailed } from '../../../../src/common/errors.ts';
import type { RequestedChange } from '../../../../src/common/requests/membership.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Configuration, ConfigurationId } from '../../../../src/raft/membership/configuration.ts';
import type { ResolvedChange } from '../../faults/world.ts';
import type { Machine } from '../machine.ts';

/**
 * Sends a membership change request to one replica, over a connection that breaks if the replica dies.
 * Returns null if the replica is down.
 *
 * @param incarnationOf - For an id that was removed and added again, returns the incarnation (the instance of
 *   that id) that the request refers to. Returns undefined for any other id.
 */
export function requestMembershipChange(
  machine: Pick<Machine, 'call'>,
  change: ResolvedChange,
  timeoutMs: number,
  incarnationOf: (id: NodeId) => string | undefined = () => undefined,
): Promise<Configuration> | null {
  return machine.call((node) => node.changeMembership(requestedChange(change, incarnationOf), { timeoutMs }));
}

/** Converts a change to the form of the public API. */
export function requestedChange(
  { add, addLearners, promote, demote, remove, replace, update = [] }: ResolvedChange,
  incarnationOf: (id: NodeId) => string | undefined,
): RequestedChange {
  const named = (id: NodeId) => ({ id, incarnation: incarnationOf(id) });
  return {
    add: [
      ...add.map((id) => ({ ...named(id), role: 'voter' as const })),
      ...addLearners.map((id) => ({ ...named(id), role: 'learner' as const })),
    ],
    promote,
    demote,
    remove,
    replace: replace.map(({ id, by }) => ({ id, by: named(by) })),
    update,
  };
}

/** An operator that makes some of the scenario's membership changes through the admin API. */
export interface RemoteOperator {
  /** Returns null if this change is to be made on the leader's node instead. */
  changeMembership(change: RequestedChange, expected: ConfigurationId): Promise<Configuration> | null;
}

/**
 * Returns the replica's configuration if the replica knows it to be committed and no membership change is in
 * progress. Returns null otherwise.
 */
export function settledConfiguration(machine: Pick<Machine, 'node'>): Configuration | null {
  const status = machine.node?.status();
  if (status === undefined || status.configuration.outgoing.length > 0) return null;
  // A configuration id is the string `index.term` of its log entry, so `parseInt` returns the index.
  return Number.parseInt(status.configuration.id, 10) <= status.commitIndex ? status.configuration : null;
}

/**
 * Asks a replica to transfer leadership. Ignores the errors that the API documents for a failed transfer, and
 * rethrows any other error.
 */
export async function requestLeadershipTransfer(machine: Machine, to: NodeId): Promise<void> {
  try {
    await machine.call((node) => node.transferLeadership(to));
  } catch (error) {
    const isExpected = [TransferFailed, Closed, OutcomeUnknown].some((expected) => error instanceof expected);
    if (!isExpected) throw error;
  }
}
