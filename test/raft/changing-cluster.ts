import type { RaftEvent } from '../../src/raft/event.ts';
import type { Configuration, ConfigurationId } from '../../src/raft/membership/configuration.ts';
import { currentConfiguration } from '../../src/raft/membership/membership.ts';
import type { MembershipChange } from '../../src/raft/membership/membership-change.ts';
import type { Envelope } from '../../src/raft/message.ts';
import type { RaftOptions } from '../../src/raft/options.ts';
import { Cluster } from './cluster.ts';
import { clusterId, group, replica } from './sample-log.ts';

/**
 * A test cluster with helpers for membership changes. Each replica id is one letter. The replicas in
 * `initialVoters` start with the first configuration (entry 1), and those in `newcomers` start with an empty
 * log.
 */
export class ChangingCluster extends Cluster {
  constructor(initialVoters: string, newcomers = '', options: Partial<RaftOptions> = {}) {
    super([...initialVoters, ...newcomers], { initialVoters: [...initialVoters], options });
  }

  change(id: string, change: MembershipChange, expected: ConfigurationId | null = null) {
    const result = this.core(id).proposeMembership(this.now, change, expected);
    this.drain(this.replica(id));
    return result;
  }

  abort(id: string) {
    const result = this.core(id).abortMembership(this.now);
    this.drain(this.replica(id));
    return result;
  }

  /** Delivers a JoinRequest to `to` from the given disk generation and boot of a server, and returns the answer. */
  requestJoin(to: string, from: { id: string; generation?: number; boot?: number; address?: string }) {
    const { id, generation = 1, boot = 1, address = `${id}:1` } = from;
    this.core(to).receive(this.now, {
      clusterId,
      group,
      from: replica(id, boot, generation),
      to: { id: to, incarnation: null },
      message: { kind: 'JoinRequest', address, metadata: {}, lastLogIndex: 0 },
    });
    this.drain(this.replica(to));
    return this.eventsOf(to, 'newcomer').at(-1)?.answer;
  }

  configurationOf(id: string): Configuration {
    return currentConfiguration(this.core(id).state);
  }

  /**
   * Returns the replica's current configuration as `voters|outgoing|learners`, with one letter per member.
   */
  membersAt(id: string): string {
    return namesIn(this.configurationOf(id));
  }

  /**
   * Returns every configuration that took effect on the replica, oldest first, in the format of `membersAt`.
   */
  history(id: string): string[] {
    return this.eventsOf(id, 'configuration-changed').map(({ configuration }) => namesIn(configuration));
  }

  outcome(id: string): string | undefined {
    return this.eventsOf(id, 'membership-ended').at(-1)?.outcome;
  }

  eventsOf<Kind extends RaftEvent['kind']>(id: string, kind: Kind): Extract<RaftEvent, { kind: Kind }>[] {
    const { events } = this.replica(id);
    return events.filter((event): event is Extract<RaftEvent, { kind: Kind }> => event.kind === kind);
  }

  committedBy(id: string): number {
    return this.core(id).state.commitIndex;
  }

  /** Runs the cluster until `condition` is true. Throws after two minutes of simulated time. */
  runUntil(condition: () => boolean, passes?: (envelope: Envelope) => boolean): void {
    for (let turn = 0; !condition(); turn += 1) {
      if (turn > 12_000) throw new Error('the condition was not met within two minutes of simulated time');
      this.run(10, passes);
    }
  }
}

export function namesIn({ voters, outgoing, learners }: Configuration): string {
  return [voters, outgoing, learners].map((set) => set.map(({ id }) => id).join('')).join('|');
}

/** Returns a message filter that delivers only the messages between these replicas. */
export function among(ids: string): (envelope: Envelope) => boolean {
  return ({ from, to }) => ids.includes(from.id) && ids.includes(to.id);
}
