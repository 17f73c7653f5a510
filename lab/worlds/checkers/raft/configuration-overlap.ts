import type { WriteEffect } from '../../../../src/raft/effect.ts';
import type { NodeId, ReplicaId } from '../../../../src/raft/identity.ts';
import type { Index, Term } from '../../../../src/raft/log/entry.ts';
import {
  type Configuration,
  type ConfigurationId,
  configurationIdOf,
  emptyConfiguration,
  members,
} from '../../../../src/raft/membership/configuration.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import { type Checker, endsProcess, type WorldObservation } from '../checker.ts';
import { configurationDigest } from '../entry-digest.ts';
import { ShadowStateChecker } from '../shadow-state.ts';
import { ConfigurationLog, type LoggedConfiguration } from './configuration-log.ts';
import { disjointQuorums, identityKey, isQuorum, mayFollow } from './quorums.ts';

/**
 * Checks the conditions that make membership changes safe (dissertation, chapter 4):
 *
 * - A replica uses the latest configuration in its log, whether or not it is committed.
 * - A committed configuration is the same on all replicas, in logs, compaction points and snapshots.
 * - Each configuration is a valid successor of the previous one. A change of voters goes through a joint
 *   configuration.
 * - A leader was elected by a quorum of the configuration that it uses, counting only the listed member
 *   identities (id and incarnation). Every quorum of that configuration overlaps every quorum of the last
 *   configuration committed before the leader's term.
 * - An incarnation that was replaced is never listed again.
 *
 * Does not check: commits (commit-quorum does, with the same voter sets), or whether a requested change
 * completes.
 */
export class ConfigurationOverlap extends ShadowStateChecker implements Checker {
  readonly name = 'configuration-overlap';
  readonly property =
    'The quorums of successive configurations overlap, and all replicas agree on the configurations (dissertation 4.1 to 4.3).';
  readonly watches = ['opened', 'write', 'snapshot-stored', 'raft-event', 'sent', 'step'] as const;
  readonly #logs = new Map<NodeId, ConfigurationLog>();
  /** The committed configurations, in log order. */
  readonly #committed: LoggedConfiguration[] = [];
  #committedIndex: Index = 0;
  /** The highest term in which a replica advanced the cluster's commit index. */
  #committedTerm: Term = 0;
  /**
   * The member identities (id and incarnation) that a committed configuration lists as permanently replaced.
   * No later configuration may include them as members.
   */
  readonly #retired = new Set<string>();
  /** The member identities that granted their vote, keyed by term and candidate. */
  readonly #votes = new Map<string, Set<string>>();
  readonly #seen = new Map<NodeId, LastStep>();

  /** The state on which later verdicts depend, for `npm run explore`. */
  get memory(): unknown {
    const logs = new Map([...this.#logs].map(([id, log]) => [id, log.memory]));
    const committed = [this.#committed, this.#committedIndex, this.#committedTerm];
    return [logs, committed, this.#retired, this.#votes, this.#seen];
  }

  observe(world: WorldObservation): string | null {
    const { replica } = world;
    if (endsProcess(world)) this.#seen.delete(replica);
    if (world.kind === 'wiped' || world.kind === 'rolled-back') this.#logs.delete(replica);
    if (world.kind !== 'replica') return null;
    const { observation } = world;
    switch (observation.kind) {
      case 'opened': {
        const { recovered, appliedIndex } = observation;
        this.#logs.set(replica, new ConfigurationLog(recovered, this.#logs.get(replica)));
        this.#seen.set(replica, { commitIndex: appliedIndex, leads: null });
        const { index, configuration } = recovered.floor;
        return this.#checkCopy(`${replica} recovered a log that begins`, index, configuration);
      }
      case 'write':
        return this.#checkWrite(replica, observation.write);
      case 'snapshot-stored': {
        const { index, configuration } = observation.meta;
        return this.#checkCopy(`${replica} stored a snapshot`, index, configuration);
      }
      case 'raft-event': {
        const { event } = observation;
        if (event.kind === 'log-repaired') this.#logs.get(replica)?.repaired(event.to);
        return null;
      }
      case 'sent':
        this.#recordVote(observation.envelope);
        return null;
      case 'step':
        return this.#checkStep(replica, observation.state);
      default:
        return null;
    }
  }

  #checkWrite(replica: NodeId, write: WriteEffect): string | null {
    const { floor } = write;
    const terms = this.shadows.of(replica)?.issued;
    const replaces = floor !== undefined && terms?.termAt(floor.index) !== floor.term;
    this.#logs.get(replica)?.write(write, replaces);
    if (floor) {
      const action = `${replica} compacted its log so that it begins`;
      const message = this.#checkCopy(action, floor.index, floor.configuration);
      if (message !== null) return message;
    }
    for (const entry of write.entries) {
      if (entry.kind !== 'configuration') continue;
      const { index, configuration } = entry;
      const wrote = `${replica} wrote configuration ${configuration.id} as entry ${index} of term ${entry.term}`;
      if (configuration.id !== configurationIdOf(entry))
        return `${wrote}, but the id does not match that index and term`;
      const relisted = members(configuration).find((member) => this.#retired.has(identityKey(member)));
      if (relisted && index > this.#committedIndex) {
        return `${wrote}, and it lists ${relisted.id} as incarnation ${relisted.incarnation}, which was permanently replaced`;
      }
    }
    return null;
  }

  /**
   * Checks that a snapshot or compaction point at `index` carries the configuration that was in force at that
   * index.
   */
  #checkCopy(action: string, index: Index, configuration: Configuration | null): string | null {
    if (index === 0 || index > this.#committedIndex) return null;
    const expected = this.#committed.findLast((one) => one.index <= index)?.configuration;
    if (!expected || (configuration && sameConfiguration(expected, configuration))) return null;
    const found = configuration ? `configuration ${configuration.id}` : 'no configuration';
    return `${action} after entry ${index} with ${found}, but ${expected.id} was in force there: ${describe(expected)}`;
  }

  #recordVote({ from, to, message }: Envelope): void {
    if (message.kind !== 'VoteResponse' || !message.granted || to.incarnation === null) return;
    const key = candidacyKey(message.term, { id: to.id, incarnation: to.incarnation });
    const votes = this.#votes.get(key) ?? new Set<string>();
    this.#votes.set(key, votes.add(identityKey(from)));
  }

  #checkStep(replica: NodeId, state: RaftState): string | null {
    const log = this.#logs.get(replica);
    const seen = this.#seen.get(replica);
    if (!log || !seen) return null;
    const inForce = state.configurations.at(-1)?.configuration ?? emptyConfiguration;
    const logged = log.last ?? emptyConfiguration;
    // The checker sees only the entries that have been submitted to the storage. While the replica has
    // entries that are not submitted yet, it may use a configuration that the checker has not seen, so skip
    // the comparison.
    if (!state.unissued && inForce.id !== logged.id) {
      return `${replica} uses configuration ${inForce.id}, but the latest in its log is ${logged.id}: ${describe(logged)}`;
    }
    let message: string | null = null;
    if (state.commitIndex > seen.commitIndex) {
      message = this.#checkCommitted(replica, log.between(seen.commitIndex, state.commitIndex));
      seen.commitIndex = state.commitIndex;
    }
    const { term } = state.hardState;
    if (state.commitIndex > this.#committedIndex) {
      this.#committedIndex = state.commitIndex;
      this.#committedTerm = Math.max(this.#committedTerm, term);
    }
    if (state.role !== 'leader') seen.leads = null;
    else message ??= this.#checkLeader(replica, state.self, term, inForce, seen);
    return message;
  }

  /**
   * Records the configurations that a replica has just marked as committed, and compares them with those that
   * other replicas committed.
   */
  #checkCommitted(replica: NodeId, configurations: readonly LoggedConfiguration[]): string | null {
    for (const { index, configuration } of configurations) {
      const prefix = `${replica} marked configuration ${configuration.id} as committed`;
      if (index <= this.#committedIndex) {
        const known = this.#committed.find((one) => one.index === index);
        if (known && sameConfiguration(known.configuration, configuration)) continue;
        return `${prefix}, but entry ${index} was already committed with ${known ? `a different configuration ${known.configuration.id}` : 'no configuration'}`;
      }
      const before = this.#committed.at(-1)?.configuration;
      this.#committed.push({ index, configuration });
      if (configuration.outgoing.length === 0) {
        for (const identity of configuration.retired) this.#retired.add(identityKey(identity));
      }
      if (before && !mayFollow(before, configuration)) {
        return `${prefix}, ${describe(configuration)}, which may not follow ${before.id}: ${describe(before)}`;
      }
    }
    return null;
  }

  #checkLeader(
    replica: NodeId,
    self: ReplicaId,
    term: Term,
    inForce: Configuration,
    seen: LastStep,
  ): string | null {
    const before = seen.leads;
    const newlyElected = before?.term !== term;
    const committed = this.#committed.at(-1)?.configuration ?? emptyConfiguration;
    if (!newlyElected && before.inForce === inForce.id && before.committed === committed.id) return null;
    seen.leads = { term, inForce: inForce.id, committed: committed.id };
    const prefix = `${replica} leads term ${term} with configuration ${inForce.id}, ${describe(inForce)}`;
    if (newlyElected) {
      const votes = new Set([identityKey(self), ...(this.#votes.get(candidacyKey(term, self)) ?? [])]);
      if (!isQuorum(inForce, votes)) {
        return `${prefix}, but only ${[...votes].map(nameOf).join(', ')} voted for it`;
      }
    }
    if (term < this.#committedTerm) return null;
    const disjoint = disjointQuorums(inForce, committed);
    if (disjoint === null) return null;
    const [here, there] = disjoint.map((identities) => identities.map(nameOf).join(', '));
    return `${prefix}, but ${committed.id} is committed, ${describe(committed)}: ${here} and ${there} are disjoint quorums`;
  }
}

/**
 * The state of a replica as observed after its last step, that is, after its Raft core last processed an
 * input.
 */
interface LastStep {
  commitIndex: Index;
  /**
   * The term, the configuration in use and the latest committed configuration when this leader's quorums were
   * last checked. The check is repeated only if one of them changes. Null if the replica is not a leader.
   */
  leads: {
    readonly term: Term;
    readonly inForce: ConfigurationId;
    readonly committed: ConfigurationId;
  } | null;
}

function candidacyKey(term: Term, candidate: { id: NodeId; incarnation: string }): string {
  return `${term} ${identityKey(candidate)}`;
}

function nameOf(identity: string): string {
  return identity.slice(0, identity.indexOf('/'));
}

function sameConfiguration(a: Configuration, b: Configuration): boolean {
  return a === b || (a.id === b.id && configurationDigest(a) === configurationDigest(b));
}

function describe({ voters, outgoing, learners }: Configuration): string {
  const listIds = (set: readonly { id: NodeId }[]): string => set.map(({ id }) => id).join(' ') || 'none';
  return (
    `voters ${listIds(voters)}` +
    (outgoing.length === 0 ? '' : ` with outgoing ${listIds(outgoing)}`) +
    (learners.length === 0 ? '' : ` and learners ${listIds(learners)}`)
  );
}
