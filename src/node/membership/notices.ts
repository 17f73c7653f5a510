import { type NoticeReason, noticeReasons } from '../../common/status/bootstrap.ts';
import type { Clock } from '../../platform/clock.ts';
import { Timer } from '../../platform/timer.ts';
import { envelopeOf } from '../../raft/context.ts';
import type { NodeId } from '../../raft/identity.ts';
import type { Envelope, Message } from '../../raft/message.ts';
import type { Peer } from '../../transport/contract.ts';
import { memberTextMax } from '../../transport/wire/membership.ts';

/**
 * A notice tells the sender of a bootstrap query or a join request why the receiver cannot help it. Notices
 * are only for diagnostics, and no decision depends on one.
 *
 * The receiver may belong to no cluster, so it takes no extension messages. The core ignores a `JoinAnswer`
 * for another boot number. A notice therefore travels as a `JoinAnswer` for a boot number that no replica
 * reaches, with its content in the `leader` field. Each request gets at most one notice.
 */
export interface Notice {
  readonly reason: NoticeReason;
  /** The replicas that the reason refers to. */
  readonly ids: readonly NodeId[];
}

const NOTICE_BOOT = Number.MAX_SAFE_INTEGER;
/** A requester repeats its request several times within this period. */
const SWEEP_INTERVAL_MS = 1_000;
const REQUESTERS_MAX = 32;

/** Returns the notice in a message. Null for other messages, and for a reason that a later release added. */
export function noticeIn(message: Message): Notice | null {
  if (message.kind !== 'JoinAnswer' || message.boot !== NOTICE_BOOT || message.leader === null) return null;
  const { id, address } = message.leader;
  const reason = noticeReasons.find((known) => known === id);
  return reason === undefined ? null : { reason, ids: address.split(' ').filter((one) => one !== '') };
}

/** Whether the message is a request that a notice may answer. */
export const isStartupRequest = ({ kind }: Message): boolean =>
  kind === 'BootstrapQuery' || kind === 'JoinRequest';

export interface NoticeActions {
  send(envelope: Envelope): void;
  /** Called when a requester is added or removed. */
  requestersChanged(): void;
}

/**
 * Sends notices. A transport reaches only its listed peers, so each requester is listed for as long as it keeps
 * asking. The first notice may be dropped while the transport connects.
 */
export class NoticeSender {
  readonly #actions: NoticeActions;
  readonly #requesters = new Map<NodeId, { readonly peer: Peer; hasAsked: boolean }>();
  readonly #timer: Timer;
  #isStopped = false;

  constructor(clock: Clock, actions: NoticeActions) {
    this.#timer = new Timer(clock);
    this.#actions = actions;
  }

  /**
   * Returns the requesters whose ids are not in `known`. An address that a requester merely claims must not
   * compete with that of a member, because the requester may run on a copy of the member's disk.
   */
  requestersBesides(known: readonly Peer[]): Peer[] {
    const requesters = [...this.#requesters.values()].map(({ peer }) => peer);
    return requesters.filter((peer) => !known.some(({ id }) => id === peer.id));
  }

  /** @param sender - The identity and group in whose name the notice is sent. */
  answer(request: Envelope, sender: Parameters<typeof envelopeOf>[0], { reason, ids }: Notice): void {
    if (this.#isStopped) return;
    this.#addRequester(request);
    let address = ' ';
    for (const id of ids) if (address.length + id.length < memberTextMax) address += `${id} `;
    const leader = { id: reason, address };
    this.#actions.send(
      envelopeOf(sender, request.from, {
        kind: 'JoinAnswer',
        answer: 'ask-leader',
        boot: NOTICE_BOOT,
        leader,
      }),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer.stop();
    this.#requesters.clear();
  }

  #addRequester({ from: { id }, message }: Envelope): void {
    const address = addressOfSender(id, message);
    const known = this.#requesters.get(id);
    // Keep the first address of an id, so that two requesters with that id do not cause constant redialling.
    if (known !== undefined) known.hasAsked ||= known.peer.address === address;
    else if (address !== undefined && this.#requesters.size < REQUESTERS_MAX) {
      this.#requesters.set(id, { peer: { id, incarnation: null, address }, hasAsked: true });
      this.#scheduleSweep();
      this.#actions.requestersChanged();
    }
  }

  #scheduleSweep(): void {
    this.#timer.startIfIdle(SWEEP_INTERVAL_MS, () => {
      const before = this.#requesters.size;
      for (const [id, requester] of this.#requesters) {
        if (!requester.hasAsked) this.#requesters.delete(id);
        requester.hasAsked = false;
      }
      if (this.#requesters.size > 0) this.#scheduleSweep();
      if (this.#requesters.size < before) this.#actions.requestersChanged();
    });
  }
}

/** Returns the address that the sender of a bootstrap query or a join request gives for itself. */
export function addressOfSender(id: NodeId, message: Message): string | undefined {
  if (message.kind === 'JoinRequest') return message.address;
  return message.kind === 'BootstrapQuery'
    ? message.members.find((one) => one.id === id)?.address
    : undefined;
}
