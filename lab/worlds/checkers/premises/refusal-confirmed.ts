import type { MemberId, NodeId } from '../../../../src/raft/identity.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { identityKey, isQuorum } from '../raft/quorums.ts';

/** The greatest age of a confirmation, in minimum election timeouts. The core allows one, on a clock that may be slow. */
const AGE_MAX = 2;

/** The messages that one boot of a replica has sent and received. */
class Boot {
  state: RaftState | null = null;
  readonly configurations = new Set<Configuration>();
  term = 0;
  /** When each heartbeat round of `term` was sent. */
  readonly rounds = new Map<number, number>();
  /** For each member: when the latest round of `term` that it acknowledged was sent. */
  readonly acknowledged = new Map<string, number>();
  /** When the oldest unanswered join request of each server and boot arrived. */
  readonly requests = new Map<string, number>();
}

/**
 * Checks the grounds of the answers to a join request that can stop the requester. A deposed leader may have an
 * outdated configuration, and would then stop a valid member.
 *
 * Does not check: which configuration the quorum is of, because a confirmation outlasts a membership change.
 */
export class RefusalConfirmed implements Checker {
  readonly name = 'refusal-confirmed';
  readonly property = 'A leader refuses a newcomer only if a quorum has recently confirmed it.';
  readonly watches = ['opened', 'step', 'sent', 'received'] as const;
  hasExamined = false;
  readonly #isTimed: boolean;
  readonly #boots = new Map<NodeId, Boot>();

  /** @param isTimed - Whether the age of a confirmation is checked. No clock may then run at under half speed. */
  constructor(isTimed: boolean) {
    this.#isTimed = isTimed;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation: seen, atMs } = world;
    if (seen.kind === 'opened') this.#boots.set(replica, new Boot());
    const boot = this.#boots.get(replica);
    if (boot === undefined) return null;
    if (seen.kind === 'step') {
      boot.state = seen.state;
      for (const { configuration } of seen.state.configurations) boot.configurations.add(configuration);
    } else if (seen.kind === 'received') onReceived(boot, seen.envelope, atMs);
    return seen.kind === 'sent' ? this.#onSent(boot, seen.envelope, atMs) : null;
  }

  #onSent(boot: Boot, { from, to, message }: Envelope, atMs: number): string | null {
    if (message.kind === 'Heartbeat') {
      if (message.term !== boot.term) {
        boot.term = message.term;
        boot.rounds.clear();
        boot.acknowledged.clear();
      }
      if (!boot.rounds.has(message.round)) boot.rounds.set(message.round, atMs);
    }
    if (message.kind !== 'JoinAnswer') return null;
    const request = `${identityKey(to as MemberId)} ${message.boot}`;
    const askedAtMs = boot.requests.get(request);
    boot.requests.delete(request);
    const { state } = boot;
    const isRefusal = message.answer === 'retired' || message.answer === 'waiting-for-operator';
    if (!isRefusal || message.leader?.id !== from.id || state === null || askedAtMs === undefined)
      return null;
    this.hasExamined = true;
    const sinceMs = this.#isTimed ? askedAtMs - AGE_MAX * state.options.electionTimeoutMinMs : -Infinity;
    const confirming = new Set([identityKey(from)]);
    for (const [member, sentAtMs] of boot.acknowledged) if (sentAtMs >= sinceMs) confirming.add(member);
    const known = [...boot.configurations, ...state.configurations.map((one) => one.configuration)];
    if (known.some((one) => one.voters.length > 0 && isQuorum(one, confirming))) return null;
    return `${from.id} answered the join request of ${to.id} with ${message.answer}, but only ${[...confirming].join(', ')} had recently confirmed it as the leader`;
  }
}

function onReceived(boot: Boot, { from, message }: Envelope, atMs: number): void {
  if (message.kind === 'JoinRequest') {
    const request = `${identityKey(from)} ${from.boot}`;
    if (!boot.requests.has(request)) boot.requests.set(request, atMs);
  } else if (message.kind === 'HeartbeatResponse' && message.term === boot.term) {
    const member = identityKey(from);
    const sentAtMs = boot.rounds.get(message.round);
    if (sentAtMs !== undefined)
      boot.acknowledged.set(member, Math.max(sentAtMs, boot.acknowledged.get(member) ?? 0));
  }
}
