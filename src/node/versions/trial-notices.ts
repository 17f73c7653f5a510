import type { Clock } from '../../platform/clock.ts';
import type { MemberId, NodeId, ReplicaId } from '../../raft/identity.ts';
import type { Term } from '../../raft/log/entry.ts';
import type { Envelope } from '../../raft/message.ts';
import type { RaftState } from '../../raft/state.ts';
import type { BootActions } from '../base/boot.ts';
import type { BootService } from '../base/service.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';

/** A leader's announcement that it may be silent for `waitMs`. A notice with a wait of 0 ends the trial. */
interface Notice {
  readonly term: Term;
  /** Tells the trials of one term apart. */
  readonly trial: number;
  readonly waitMs: number;
}

const TOPIC = 'migration-trial';
/** A notice is its three fields as little-endian doubles. A follower confirms it by sending it back. */
const NOTICE_BYTES = 24;

/**
 * Keeps the followers from deposing a leader whose event loop is blocked by the trial of a migration. A trial that
 * cost its leader the term would be repeated by every successor, and a slow migration could never be activated.
 *
 * A follower only delays its own campaign and drops pre-vote requests, so safety is unaffected (paper 5.6). The delay covers
 * only the silence that directly follows a notice: any later heartbeat restarts the usual election timer. It also
 * ends if the transport reports that the leader's process is gone, or if the leader shows that it no longer leads.
 */
export class TrialNotices implements BootService {
  readonly receives = ['RequestPreVote', 'RequestVote', 'JoinRequest'] as const;
  /** Called on the leader when a member has confirmed a notice. */
  onConfirmed: (from: NodeId, trial: number) => void = () => {};
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #negotiation: Negotiation;
  readonly #actions: BootActions;
  /** The notice that this follower obeys, and when it arrived. */
  #obeyed: (Notice & { readonly leader: NodeId; readonly at: number }) | null = null;

  constructor(state: RaftState, clock: Clock, negotiation: Negotiation, actions: BootActions) {
    this.#state = state;
    this.#clock = clock;
    this.#negotiation = negotiation;
    this.#actions = actions;
    negotiation.handle(TOPIC, (from, body) => this.#onNotice(from, body));
  }

  get isObeying(): boolean {
    return this.#obeyed !== null;
  }

  /** Sends a notice to those of the members that understand it, and returns their ids. */
  send(members: readonly MemberId[], trial: number, waitMs: number): NodeId[] {
    const { self, hardState } = this.#state;
    const body = Buffer.alloc(NOTICE_BYTES);
    for (const [at, value] of [hardState.term, trial, waitMs].entries()) body.writeDoubleLE(value, 8 * at);
    const peers = members.filter((one) => one.id !== self.id);
    for (const { id, incarnation } of peers) this.#negotiation.send({ id, incarnation }, TOPIC, body);
    return peers.map(({ id }) => id);
  }

  /** @returns true if the envelope is to be dropped. */
  receive({ from, message: { kind } }: Envelope): boolean {
    if (this.#obeyed === null) return false;
    if (from.id !== this.#obeyed.leader)
      return kind === 'RequestPreVote' && this.#clock.now() < this.#obeyed.at + this.#obeyed.waitMs;
    this.#obey(null);
    return false;
  }

  afterDrain(): boolean {
    const obeyed = this.#obeyed;
    if (obeyed === null) return false;
    const { hardState, leader, timers, now, options } = this.#state;
    if (hardState.term !== obeyed.term || leader === null) this.#obey(null);
    else if (timers.election !== null && timers.election <= now + 2 * options.electionTimeoutMaxMs) {
      // A message that the leader sent before its trial began has restarted the timer.
      if (this.#clock.now() - obeyed.at <= options.electionTimeoutMinMs) this.#postpone(obeyed.waitMs);
      else this.#obeyed = null;
    }
    return true;
  }

  #onNotice(from: ReplicaId, body: Uint8Array): void {
    if (body.length < NOTICE_BYTES) return;
    const bytes = Buffer.from(body);
    const [term = 0, trial = 0, waitMs = 0] = [0, 8, 16].map((at) => bytes.readDoubleLE(at));
    const { hardState, role, leader, options } = this.#state;
    if (term !== hardState.term || !Number.isFinite(waitMs)) return;
    if (role === 'leader') this.onConfirmed(from.id, trial);
    else if (from.id !== leader?.id) return;
    else if (waitMs <= 2 * options.electionTimeoutMaxMs) this.#obey(null);
    else {
      this.#obey({ term, trial, waitMs }, from.id);
      this.#negotiation.send(from, TOPIC, bytes);
    }
  }

  #obey(notice: Notice | null, leader: NodeId = ''): void {
    if (notice === null && this.#obeyed === null) return;
    this.#obeyed = notice && { ...notice, leader, at: this.#clock.now() };
    this.#actions.schedule(this);
    this.#postpone(notice?.waitMs ?? 0);
  }

  #postpone(byMs: number): void {
    this.#actions.input((now, core) => core.postponeElection(now, byMs));
  }
}
