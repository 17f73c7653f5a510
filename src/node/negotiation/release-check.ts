import { PREVIOUS_RELEASE, RELEASE, UNNAMED_RELEASES } from '../../platform/release.ts';
import { type MemberId, type NodeId, type ReplicaId, sameBoot, sameMember } from '../../raft/identity.ts';
import { isMember, members } from '../../raft/membership/configuration.ts';
import { currentConfiguration } from '../../raft/membership/membership.ts';
import type { Envelope } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Emit } from '../base/events.ts';
import type { BootService } from '../base/service.ts';
import type { Features } from './feature-report.ts';
import { isFeatureQuery, type Negotiation, type PeerReport } from './negotiation.ts';

/** The range of this feature goes from the oldest release that a member works with to its own. */
const FEATURE = 'release';

/** The result of the check for one boot of a peer. */
interface Verdict {
  readonly of: ReplicaId;
  /** Null if the peer's release can share a cluster with this one. */
  readonly refusal: string | null;
}

/**
 * Announces this member's release, and refuses a peer whose release is too far from it. Without that refusal, calls
 * would wait for answers that the peer cannot give.
 *
 * Each boot of a member is asked for its report when its first message arrives, so a quiescent group stays quiescent.
 * Its messages pass until it has reported. Afterwards those of a refused member are dropped, which is safe because
 * Raft tolerates the loss of any message (dissertation 2.1).
 */
export class ReleaseCheck implements BootService {
  readonly #state: RaftState;
  readonly #negotiation: Negotiation;
  readonly #emit: Emit;
  readonly #verdicts = new Map<NodeId, Verdict>();
  /** When each peer that has not reported since was last asked. */
  readonly #askedAt = new Map<NodeId, number>();
  #hasAskedAll = false;

  constructor(state: RaftState, negotiation: Negotiation, emit: Emit) {
    this.#state = state;
    this.#negotiation = negotiation;
    this.#emit = emit;
    negotiation.offer(FEATURE, { min: numberOf(PREVIOUS_RELEASE), max: numberOf(RELEASE) });
    negotiation.onReport((report) => this.#judge(report));
  }

  /** Returns why the latest known boot of this peer is refused, or null if it is not. */
  refusalOf(id: NodeId): string | null {
    return this.#verdicts.get(id)?.refusal ?? null;
  }

  receive({ from, message }: Envelope): boolean {
    const verdict = this.#verdicts.get(from.id);
    // A refused peer may still ask for this member's release, so that its operator sees the cause too.
    if (verdict !== undefined && sameBoot(verdict.of, from))
      return verdict.refusal !== null && !isFeatureQuery(message);
    const configuration = currentConfiguration(this.#state);
    if (!isMember(configuration, from)) return false;
    // Followers do not talk to each other, so the first message of this boot has all members asked.
    for (const member of this.#hasAskedAll ? [from] : members(configuration))
      if (!sameMember(member, this.#state.self)) this.#ask(member);
    this.#hasAskedAll = true;
    return false;
  }

  /** Asks at most once per heartbeat interval. */
  #ask(peer: MemberId): void {
    const { now, options } = this.#state;
    if (now - (this.#askedAt.get(peer.id) ?? Number.NEGATIVE_INFINITY) < options.heartbeatIntervalMs) return;
    this.#askedAt.set(peer.id, now);
    this.#negotiation.ask(peer);
  }

  #judge({ from, features }: PeerReport): void {
    const known = this.#verdicts.get(from.id);
    if (known !== undefined && sameBoot(known.of, from)) return;
    const refusal = whyIncompatible(from.id, features);
    this.#verdicts.set(from.id, { of: from, refusal });
    this.#askedAt.delete(from.id);
    if (refusal !== null) this.#emit('peer-refused', { peer: from.id, message: refusal });
  }
}

function whyIncompatible(peer: NodeId, features: Features): string | null {
  const announced = features.get(FEATURE);
  if (announced === undefined) return explain(peer, UNNAMED_RELEASES);
  if (announced.max < numberOf(PREVIOUS_RELEASE)) return explain(peer, nameOf(announced.max));
  return announced.min > numberOf(RELEASE)
    ? explain(peer, nameOf(announced.max), nameOf(announced.min))
    : null;
}

function explain(peer: NodeId, release: string, between: string = PREVIOUS_RELEASE): string {
  return (
    `${peer} runs Kontiki ${release}, which cannot share a cluster with this member's ${RELEASE}: ` +
    `stop the cluster and upgrade all members together, or upgrade every member to ${between} first`
  );
}

/** Each part of a release takes three digits, so 0.12.1 is 12001. */
function numberOf(release: string): number {
  return release.split('.').reduce((number, part) => 1000 * number + Number(part), 0);
}

function nameOf(number: number): string {
  return [Math.floor(number / 1e6), Math.floor(number / 1e3) % 1000, number % 1000].join('.');
}
