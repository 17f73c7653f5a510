import { indexOfConfiguration } from '../../../src/common/placement.ts';
import type { Observation } from '../../../src/node/base/observation.ts';
import type { ClusterId, GroupId, MemberId, NodeId } from '../../../src/raft/identity.ts';
import {
  type Configuration,
  emptyConfiguration,
  isMember,
  isVoter,
} from '../../../src/raft/membership/configuration.ts';
import { currentConfiguration } from '../../../src/raft/membership/membership.ts';

interface GroupRecord {
  readonly clusterId: ClusterId;
  /** The latest configuration that any replica has committed. */
  committed: Configuration;
  readonly deleted: MemberId[];
}

/**
 * Watches the replicas of hosts whose groups are being moved, and checks these properties:
 *
 * - A group is bootstrapped only once.
 * - Every committed configuration has the same number of voters.
 * - No voter's copy is deleted, and no deleted copy becomes a voter.
 * - No learner's copy is deleted once it has received the configuration that lists it.
 */
export class PlacementChecker {
  readonly violations = new Set<string>();
  readonly #voters: number;
  readonly #groups = new Map<GroupId, GroupRecord>();
  /** For each copy that has stopped, its identity and whether its group needed it at that moment. */
  readonly #stopped = new Map<string, { readonly self: MemberId; readonly wasNeeded: boolean }>();

  constructor(voters: number) {
    this.#voters = voters;
  }

  committedConfiguration(group: GroupId): Configuration {
    return this.#groups.get(group)?.committed ?? emptyConfiguration;
  }

  /** Returns the `observer` option for one opening of a replica. */
  observer(host: NodeId, group: GroupId): (observation: Observation) => void {
    let last: { readonly self: MemberId; readonly configuration: Configuration } | null = null;
    this.#stopped.delete(`${host} ${group}`);
    return (observation) => {
      if (observation.kind === 'step') {
        const { state } = observation;
        last = { self: state.self, configuration: currentConfiguration(state) };
        for (const { index, configuration } of state.configurations) {
          if (index > 0 && index <= state.commitIndex && state.clusterId !== null)
            this.#onCommitted(group, state.clusterId, configuration);
        }
      } else if (observation.kind === 'stopped' && last !== null) {
        const { self, configuration } = last;
        const committed = this.committedConfiguration(group);
        const isAdmitted = indexOfConfiguration(configuration) >= indexOfConfiguration(committed);
        const wasNeeded = isVoter(committed, self) || (isMember(committed, self) && isAdmitted);
        this.#stopped.set(`${host} ${group}`, { self, wasNeeded });
      }
    };
  }

  onDeleted(host: NodeId, group: GroupId): void {
    const copy = this.#stopped.get(`${host} ${group}`);
    if (copy === undefined) return;
    if (copy.wasNeeded) this.violations.add(`${host} deleted its copy of ${group} while it was a member`);
    else this.#groups.get(group)?.deleted.push(copy.self);
  }

  #onCommitted(name: GroupId, clusterId: ClusterId, configuration: Configuration): void {
    const group = this.#groups.get(name) ?? { clusterId, committed: emptyConfiguration, deleted: [] };
    this.#groups.set(name, group);
    if (group.clusterId !== clusterId) {
      this.violations.add(`${name} was bootstrapped a second time`);
      return;
    }
    if (indexOfConfiguration(configuration) <= indexOfConfiguration(group.committed)) return;
    group.committed = configuration;
    const { length } = configuration.voters;
    if (length !== this.#voters)
      this.violations.add(`${name} has ${length} voters instead of ${this.#voters}`);
    for (const copy of group.deleted) {
      if (isVoter(configuration, copy))
        this.violations.add(`${copy.id} became a voter of ${name} with a copy that it had deleted`);
    }
  }
}
