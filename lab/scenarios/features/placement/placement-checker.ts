import { indexOfConfiguration } from '../../../../src/common/placement.ts';
import type { Observation } from '../../../../src/node/base/observation.ts';
import type { ClusterId, GroupId, MemberId, NodeId } from '../../../../src/raft/identity.ts';
import {
  type Configuration,
  emptyConfiguration,
  isMember,
  isVoter,
} from '../../../../src/raft/membership/configuration.ts';
import { currentConfiguration } from '../../../../src/raft/membership/membership.ts';
import { firstGroup } from '../../../worlds/world/simulated/program.ts';
import { DrainChecker } from './drain-checker.ts';

interface GroupRecord {
  readonly clusterId: ClusterId;
  /** The latest configuration that any replica has committed. */
  committed: Configuration;
  deleted: MemberId[];
}

/**
 * Watches the replicas of hosts whose groups are being moved, and checks these properties:
 *
 * - A group is bootstrapped only once.
 * - Every committed configuration has a number of voters within the requested range.
 * - No voter's copy is deleted, and no deleted copy becomes a voter.
 * - No learner's copy is deleted once it has received the configuration that lists it.
 */
export class PlacementChecker {
  static readonly checker = 'placement';
  readonly #report: (message: string) => void;
  readonly drains: DrainChecker;
  /** The numbers of voters that the groups began with, or that an operator has asked for. */
  readonly counts: number[];
  readonly #groups = new Map<GroupId, GroupRecord>();
  /** For each copy that has stopped, its identity and whether its group needed it at that moment. */
  readonly #stopped = new Map<string, { readonly self: MemberId; readonly wasNeeded: boolean }>();

  constructor(voters: number, report: (message: string) => void) {
    this.#report = report;
    this.counts = [voters];
    this.drains = new DrainChecker(report);
  }

  get hasSeenMove(): boolean {
    return this.#groups.values().some(({ deleted }) => deleted.length > 0);
  }

  committedConfiguration(group: GroupId): Configuration {
    return this.#groups.get(group)?.committed ?? emptyConfiguration;
  }

  /** Returns the `observer` option for one opening of a replica. */
  observer(host: NodeId, group: GroupId): (observation: Observation) => void {
    let last: { readonly self: MemberId; readonly configuration: Configuration } | null = null;
    let hasCluster = false;
    this.#stopped.delete(`${host} ${group}`);
    return (observation) => {
      if (observation.kind === 'step') {
        const { state } = observation;
        hasCluster = state.clusterId !== null;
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
        // The default group has the storage's incarnation until it has joined a cluster. Such a copy has promised
        // nothing, so its successor may have the same incarnation.
        if (wasNeeded || hasCluster || group !== firstGroup)
          this.#stopped.set(`${host} ${group}`, { self, wasNeeded });
      }
    };
  }

  onDeleted(host: NodeId, group: GroupId): void {
    const copy = this.#stopped.get(`${host} ${group}`);
    if (copy === undefined) return;
    if (copy.wasNeeded) this.#report(`${host} deleted its copy of ${group} while it was a member`);
    else this.#groups.get(group)?.deleted.push(copy.self);
  }

  /** An old volume can bring back a copy that the host has deleted. That copy may then be placed again, as a learner. */
  onRolledBack(host: NodeId, name: GroupId): void {
    const group = this.#groups.get(name);
    if (group !== undefined) group.deleted = group.deleted.filter(({ id }) => id !== host);
  }

  /**
   * Checks that nothing is left of any move, and that the groups are spread evenly.
   *
   * @param hosts - The groups that each running host has open.
   * @param sharing - The hosts over which the groups should be spread. Default: all of `hosts`.
   */
  checkLayout(
    groups: readonly GroupId[],
    hosts: ReadonlyMap<NodeId, readonly GroupId[]>,
    sharing: readonly NodeId[] = [...hosts.keys()],
    zoneOf: (id: NodeId) => string | undefined = () => undefined,
  ): void {
    const replicas = new Map(sharing.map((id) => [id, 0]));
    for (const group of groups) {
      const { voters, outgoing, learners } = this.committedConfiguration(group);
      if (outgoing.length + learners.length > 0) this.#report(`a move of ${group} is unfinished`);
      if (voters.length !== this.counts.at(-1)) this.#report(`${group} ends with ${voters.length} voters`);
      const inZone = (id: NodeId): number => voters.filter((one) => zoneOf(one.id) === zoneOf(id)).length;
      const fullest = Math.max(...voters.map(({ id }) => inZone(id)));
      if (sharing.some((id) => !voters.some((one) => one.id === id) && inZone(id) + 2 <= fullest))
        this.#report(`the voters of ${group} are not spread over the zones`);
      for (const [id, open] of hosts) {
        const voter = voters.find((one) => one.id === id);
        if (voter === undefined) {
          if (open.includes(group)) this.#report(`${id} still runs ${group} without being a voter`);
          continue;
        }
        replicas.set(id, (replicas.get(id) ?? 0) + 1);
        if (!open.includes(group)) this.#report(`the voter ${id} does not run ${group}`);
        if (JSON.stringify(voter.metadata) !== JSON.stringify({ host: id }))
          this.#report(`${id} has the wrong metadata in ${group}`);
      }
    }
    for (const zone of new Set(sharing.map(zoneOf))) {
      const counts = [...replicas].filter(([id]) => zoneOf(id) === zone).map(([, count]) => count);
      if (Math.max(...counts) - Math.min(...counts) > 1)
        this.#report(`the hosts have ${counts.join(', ')} replicas`);
    }
  }

  #onCommitted(name: GroupId, clusterId: ClusterId, configuration: Configuration): void {
    const group = this.#groups.get(name) ?? { clusterId, committed: emptyConfiguration, deleted: [] };
    this.#groups.set(name, group);
    if (group.clusterId !== clusterId) {
      this.#report(`${name} was bootstrapped a second time`);
      return;
    }
    if (indexOfConfiguration(configuration) <= indexOfConfiguration(group.committed)) return;
    group.committed = configuration;
    const { length } = configuration.voters;
    if (length < Math.min(...this.counts) || length > Math.max(...this.counts))
      this.#report(`${name} has ${length} voters instead of ${[...new Set(this.counts)].join(' to ')}`);
    this.drains.onCommitted(name, configuration);
    for (const copy of group.deleted) {
      if (isVoter(configuration, copy))
        this.#report(`${copy.id} became a voter of ${name} with a copy that it had deleted`);
    }
  }
}
