import type { MemberId, NodeId, RequestId } from '../../../../src/raft/identity.ts';
import type { Position, Term } from '../../../../src/raft/log/entry.ts';
import type { Configuration } from '../../../../src/raft/membership/configuration.ts';
import type { Envelope } from '../../../../src/raft/message.ts';
import type { RaftState } from '../../../../src/raft/state.ts';
import type { Checker, WorldObservation } from '../checker.ts';
import { identityKey, isQuorum } from '../raft/quorums.ts';
import { ShadowStateChecker } from '../shadow-state.ts';

/** The simulated clock rounds its readings to microseconds. */
export const ROUNDING_MS = 0.01;

/** When an event was observed. `order` also orders the events of one instant. */
interface Moment {
  readonly order: number;
  readonly atMs: number;
}

/** A read, a ReadIndexRequest, or a follower's timestamp that the leader is to confirm. */
interface Request extends Moment {
  lease: boolean;
  /** The position in `Boot.configurations` of the configuration in force when the request arrived. */
  readonly configuration: number;
}

/** The messages that one boot of a replica has sent and received. */
class Boot {
  /** The live state, from which the checker reads only the identity, role, term and configuration. */
  state: RaftState | null = null;
  readonly configurations: Configuration[] = [];
  readonly requests = new Map<string, Request>();
  /** The ReadIndexRequests received, each as its name in `requests` and its term, with the sender. */
  readonly requesters = new Map<string, string>();
  /** As a follower: the highest heartbeat round received in each term. */
  readonly heard = new Map<Term, number>();
  /** As a follower: the order of the latest ReadIndexRequest that was answered, and of the latest without a lease. */
  answered = { lease: 0, round: 0 };
  leadership = new Leadership(0);
}

class Leadership {
  readonly term: Term;
  readonly rounds = new Map<number, Moment>();
  /** For each member: when the latest round that it acknowledged was sent, and until when it promised not to vote. */
  readonly acknowledged = new Map<string, Moment>();
  timeoutNowOrder = Number.POSITIVE_INFINITY;

  constructor(term: Term) {
    this.term = term;
  }
}

/**
 * Checks the grounds on which each read is granted, from the messages alone. A read without them is stale only
 * if another leader happens to commit at that moment, which few runs arrange.
 *
 * - A leader needs a committed entry of its own term, and acknowledgements by a quorum of voters of a heartbeat
 *   round that it sent after the request. The same holds before it returns a follower's timestamp.
 * - A ReadIndexRequest of the leader's term stands in for its sender's acknowledgement, for that request alone.
 * - For a lease read, it is enough that a quorum's promises outlast the request, unless the leader sent TimeoutNow.
 * - A follower needs the response to a ReadIndexRequest that it sent after the read was requested.
 */
export class ReadConfirmed extends ShadowStateChecker implements Checker {
  readonly name = 'read-confirmed';
  readonly property =
    'A read is granted only after a quorum has confirmed the leader since the request, or under its lease (dissertation 6.4).';
  readonly watches = ['opened', 'step', 'sent', 'received', 'read-requested', 'read-granted'] as const;
  hasExamined = false;
  readonly #isTimed: boolean;
  readonly #boots = new Map<NodeId, Boot>();
  #order = 0;

  /** @param isTimed - Whether the end of a lease is checked. No clock may then run faster than the observer's. */
  constructor(isTimed: boolean) {
    super();
    this.#isTimed = isTimed;
  }

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { replica, observation: seen, atMs } = world;
    if (seen.kind === 'opened') this.#boots.set(replica, new Boot());
    const boot = this.#boots.get(replica);
    if (boot === undefined) return null;
    this.#order += 1;
    if (seen.kind === 'step') {
      boot.state = seen.state;
      const inForce = seen.state.configurations.at(-1)?.configuration;
      if (inForce !== undefined && inForce !== boot.configurations.at(-1)) boot.configurations.push(inForce);
    } else if (seen.kind === 'received') this.#onReceived(boot, seen.envelope, atMs);
    else if (seen.kind === 'sent') return this.#onSent(replica, boot, seen.envelope, atMs);
    else if (seen.kind === 'read-requested')
      this.#request(boot, `read ${idOf(seen.readId)}`, seen.lease, atMs);
    else if (seen.kind === 'read-granted') {
      const name = `read ${idOf(seen.readId)}`;
      const { order = 0, lease = false } = boot.requests.get(name) ?? {};
      if (order < (lease ? boot.answered.lease : boot.answered.round)) return null;
      return this.#checkGrant(replica, boot, name, {
        index: seen.index,
        term: boot.state?.hardState.term ?? 0,
      });
    }
    return null;
  }

  /** Records a request, unless it repeats an earlier one. */
  #request(boot: Boot, name: string, lease: boolean, atMs: number): void {
    const known = boot.requests.get(name);
    const configuration = Math.max(0, boot.configurations.length - 1);
    if (known === undefined) boot.requests.set(name, { order: this.#order, atMs, lease, configuration });
    else known.lease ||= lease;
  }

  #onReceived(boot: Boot, { from, message }: Envelope, atMs: number): void {
    if (message.kind === 'Heartbeat')
      boot.heard.set(message.term, Math.max(message.round, boot.heard.get(message.term) ?? 0));
    else if (message.kind === 'ReadIndexRequest') {
      const name = `read ${idOf(message.readId)} of ${identityKey(from)}`;
      this.#request(boot, name, message.lease, atMs);
      boot.requesters.set(`${name} ${message.term}`, identityKey(from));
    } else if (message.kind === 'ReadIndexResponse') {
      const { order = 0, lease = true } = boot.requests.get(`request ${idOf(message.readId)}`) ?? {};
      boot.answered.lease = Math.max(boot.answered.lease, order);
      if (!lease) boot.answered.round = Math.max(boot.answered.round, order);
    } else if (message.kind === 'HeartbeatResponse' && message.term === boot.leadership.term) {
      const { rounds, acknowledged } = boot.leadership;
      const round = rounds.get(message.round);
      if (round === undefined) return;
      const { promiseMs } = message;
      const member = identityKey(from);
      const { order = 0, atMs: untilMs = 0 } = acknowledged.get(member) ?? {};
      const promisedUntilMs = this.#isTimed ? round.atMs + promiseMs + ROUNDING_MS : Number.POSITIVE_INFINITY;
      acknowledged.set(member, {
        order: Math.max(order, round.order),
        atMs: Math.max(untilMs, promiseMs > 0 ? promisedUntilMs : 0),
      });
      this.#request(boot, `the timestamp ${message.stamp} of ${member} in boot ${from.boot}`, false, atMs);
    }
  }

  #onSent(replica: NodeId, boot: Boot, { to, message }: Envelope, atMs: number): string | null {
    switch (message.kind) {
      case 'Heartbeat': {
        if (message.term !== boot.leadership.term) boot.leadership = new Leadership(message.term);
        const { rounds } = boot.leadership;
        if (!rounds.has(message.round)) rounds.set(message.round, { order: this.#order, atMs });
        if (message.freshness === null) return null;
        const { stamp, index, boot: stampedIn } = message.freshness;
        const name = `the timestamp ${stamp} of ${identityKey(to as MemberId)} in boot ${stampedIn}`;
        return this.#checkGrant(replica, boot, name, { index, term: message.term });
      }
      case 'HeartbeatResponse':
        if (message.round <= (boot.heard.get(message.term) ?? 0)) return null;
        return `${replica} acknowledged heartbeat round ${message.round} of term ${message.term}, which it had not received`;
      case 'TimeoutNow':
        boot.leadership.timeoutNowOrder = Math.min(boot.leadership.timeoutNowOrder, this.#order);
        return null;
      case 'ReadIndexRequest':
        this.#request(boot, `request ${idOf(message.readId)}`, message.lease, atMs);
        return null;
      case 'ReadIndexResponse': {
        const name = `read ${idOf(message.readId)} of ${identityKey(to as MemberId)}`;
        return this.#checkGrant(replica, boot, name, message);
      }
      default:
        return null;
    }
  }

  #checkGrant(replica: NodeId, boot: Boot, name: string, { index, term }: Position): string | null {
    const { state, leadership } = boot;
    const log = this.shadows.of(replica)?.issued;
    // A sole voter can grant a read before its first step is observed.
    if (state === null || log === undefined) return null;
    this.hasExamined = true;
    const fault = (why: string): string =>
      `${replica} granted ${name} at index ${index} in term ${term}, but ${why}`;
    const request = boot.requests.get(name);
    if (request === undefined) return fault('it had not been requested');
    if (index >= log.floorIndex && log.termAt(index) !== term) return fault('that entry is of another term');
    const mayUseLease = request.lease && request.order < leadership.timeoutNowOrder;
    const confirming = new Set([identityKey(state.self)]);
    const requester = boot.requesters.get(`${name} ${term}`);
    if (requester !== undefined) confirming.add(requester);
    for (const [member, { order, atMs }] of leadership.term === term ? leadership.acknowledged : [])
      if (order > request.order || (mayUseLease && atMs > request.atMs)) confirming.add(member);
    const latest = state.configurations.at(-1)?.configuration;
    const isConfirmed = (one: Configuration | undefined): boolean =>
      one !== undefined && isQuorum(one, confirming);
    if (isConfirmed(latest) || boot.configurations.slice(request.configuration).some(isConfirmed))
      return null;
    const grounds = `acknowledged a round that was sent after the request${mayUseLease ? ', or promised not to vote' : ''}`;
    return fault(`only ${[...confirming].join(', ')} had ${grounds}`);
  }
}

function idOf({ boot, sequence }: RequestId): string {
  return `${boot}.${sequence}`;
}
