import { messageOf } from '../../../../src/platform/thrown-value.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { Checker, WorldObservation } from '../../../worlds/checkers/checker.ts';

export interface IsolationSources {
  /** Whether a fault of the machine's disk, or of this group's own files there, can have caused a failure. */
  readonly explainsFailure: (machine: NodeId, failure: unknown) => boolean;
  /** Whether the group must have a stable leader at this time, because only other groups have had faults. */
  readonly isUndisturbed: (atMs: number) => boolean;
}

/**
 * Checks, for one group of a host, that it does not notice what happens to the others: their failures, and
 * their being closed, removed or recreated. The group's storage fails only through a fault of its own or of the
 * shared disk, and it holds no election until a fault affects the group, a machine or the network.
 *
 * Does not check: that the group's clients are served (serves-while-it-can does), that its replicas do not stop
 * (no-failure) or that its data is intact (persisted-survives).
 */
export class GroupsIsolated implements Checker {
  readonly name = 'groups-isolated';
  readonly property =
    "One group's faults cause neither a storage failure nor an election in another group of the host (docs/reference/groups.md).";
  readonly watches = ['write-failed', 'raft-event'] as const;
  readonly #sources: IsolationSources;

  constructor(sources: IsolationSources) {
    this.#sources = sources;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation, atMs } = world;
    if (observation.kind === 'write-failed' && !this.#sources.explainsFailure(replica, observation.error)) {
      return `the storage of ${replica} failed, but no fault had hit this group or the disk that could cause this:\n${messageOf(observation.error)}`;
    }
    const event = observation.kind === 'raft-event' ? observation.event : null;
    const campaigns = event?.kind === 'role-changed' && event.role === 'candidate';
    return campaigns && this.#sources.isUndisturbed(atMs)
      ? `${replica} started an election, but no fault had hit this group, a machine or the network`
      : null;
  }
}
