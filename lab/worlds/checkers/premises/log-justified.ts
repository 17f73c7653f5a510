import type { WriteEffect } from '../../../../src/raft/effect.ts';
import type { MemberId, NodeId } from '../../../../src/raft/identity.ts';
import type { ConfigurationEntry, Index, Term } from '../../../../src/raft/log/entry.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { identityKey } from '../raft/quorums.ts';
import { ShadowStateChecker } from '../shadow-state.ts';

interface Acknowledgement {
  readonly term: Term;
  readonly boot: number;
  readonly matchIndex: Index;
}

/**
 * Checks the grounds of the decisions about the log that commit-quorum and configuration-overlap judge only by their
 * outcome.
 *
 * - A leader counts no more for a peer than the peer has acknowledged in this term and since its last restart.
 * - A leader appends a configuration only after it has committed the previous one and an entry of its own term. It
 *   may abort a change sooner, but only one that it started itself.
 * - A replica compacts only entries that a durable snapshot covers.
 */
export class LogJustified extends ShadowStateChecker implements Checker {
  readonly name = 'log-justified';
  readonly property =
    'Match indexes, membership changes and compactions rest on what was acknowledged, committed or stored (paper 5.3, 7; dissertation 4).';
  readonly watches = ['opened', 'received', 'write', 'step'] as const;
  /** The live state of each running replica, and the latest acknowledgements that it received, by incarnation. */
  readonly #replicas = new Map<
    NodeId,
    { state: RaftState | null; readonly received: Map<string, Acknowledgement> }
  >();

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation: seen } = world;
    if (seen.kind === 'opened') this.#replicas.set(replica, { state: null, received: new Map() });
    const known = this.#replicas.get(replica);
    if (known === undefined) return null;
    if (seen.kind === 'received') record(known.received, seen.envelope);
    if (seen.kind === 'write') return this.#checkWrite(replica, known.state, seen.write);
    if (seen.kind !== 'step') return null;
    known.state = seen.state;
    for (const { member, matchIndex } of seen.state.progress) {
      const latest = known.received.get(member.incarnation);
      const acknowledged = latest?.term === seen.state.hardState.term ? latest.matchIndex : 0;
      if (matchIndex > acknowledged)
        return `${replica} counts entry ${matchIndex} as stored on ${member.id}, which has acknowledged only entry ${acknowledged} in this term and boot`;
    }
    return null;
  }

  #checkWrite(replica: NodeId, state: RaftState | null, { floor, entries }: WriteEffect): string | null {
    const shadow = this.shadows.of(replica);
    if (shadow === null) return null;
    if (floor !== undefined && floor.index > shadow.snapshot.index)
      return `${replica} compacted its log up to entry ${floor.index}, but its durable snapshot ends at ${shadow.snapshot.index}`;
    if (state?.role !== 'leader') return null;
    for (const entry of entries) {
      if (entry.kind !== 'configuration' || entry.term !== state.hardState.term) continue;
      const fault =
        shadow.issued.termAt(state.commitIndex) === entry.term
          ? checkChange(state, entry)
          : 'had committed no entry of its term';
      if (fault !== null) return `${replica} appended configuration ${entry.configuration.id}, but ${fault}`;
    }
    return null;
  }
}

function record(received: Map<string, Acknowledgement>, { from, message }: Envelope): void {
  if (message.kind !== 'HeartbeatResponse' && message.kind !== 'AppendEntriesResponse') return;
  const latest = {
    term: message.term,
    boot: from.boot,
    matchIndex: 'matchIndex' in message ? message.matchIndex : 0,
  };
  const known = received.get(from.incarnation) ?? { term: 0, boot: 0, matchIndex: 0 };
  if ((latest.term - known.term || latest.boot - known.boot || latest.matchIndex - known.matchIndex) > 0)
    received.set(from.incarnation, latest);
}

function checkChange({ configurations, commitIndex }: RaftState, entry: ConfigurationEntry): string | null {
  const previous = configurations.findLast(({ index }) => index < entry.index);
  if (previous === undefined) return null;
  const { id, voters, outgoing } = previous.configuration;
  const keyOf = (set: readonly MemberId[]): string => set.map(identityKey).sort().join();
  const keepsOldVoters = keyOf(entry.configuration.voters) === keyOf(outgoing.length > 0 ? outgoing : voters);
  const isOwn = id.endsWith(`.${entry.term}`);
  if (keepsOldVoters && isOwn) return null;
  if (keepsOldVoters && outgoing.length > 0)
    return `this aborts ${id}, which another leader may have completed`;
  return previous.index > commitIndex ? `had not committed ${id}` : null;
}
