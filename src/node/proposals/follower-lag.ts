import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import type { Clock } from '../../platform/clock.ts';
import type { RaftState } from '../../raft/state.ts';
import type { Negotiation } from '../negotiation/negotiation.ts';
import type { ApplyPace } from './apply-pace.ts';

/** The topic of an extension message with the leader's applied index, as a little-endian double. */
const APPLIED_TOPIC = 'applied-index';
/** A leader reports this often in one `electionTimeoutMaxMs`, which is as often as `ApplyPace` takes a sample. */
const REPORTS_PER_TIMEOUT = 10;

/**
 * Measures by how many entries a follower's state machine trails the leader's, while the leader's gate is closed.
 *
 * The members compete for room in the log, so they must agree on its length. A follower learns of a commit up to a heartbeat
 * later than the leader, and it can be paused. Under lasting load neither state machine is ever idle, so an equally fast follower
 * never makes that time up. If it counted its lag as part of the log, even an import with minutes to spare would go first.
 */
export class FollowerLag {
  readonly #state: RaftState;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #pace: ApplyPace;
  readonly #negotiation: Negotiation;
  #sentAt = Number.NEGATIVE_INFINITY;
  #measured = { entries: 0, at: Number.NEGATIVE_INFINITY };

  constructor(state: RaftState, clock: Pick<Clock, 'now'>, pace: ApplyPace, negotiation: Negotiation) {
    this.#state = state;
    this.#clock = clock;
    this.#pace = pace;
    this.#negotiation = negotiation;
    negotiation.handle(APPLIED_TOPIC, (_leader, body) => this.#onReport(body));
  }

  /**
   * The lag, or 0 without a current report. It counts up to an election timeout of work. A follower that trails by more is far
   * behind, and would fill the log with commands whose callers it cannot answer in time.
   */
  get entries(): number {
    const { role, options } = this.#state;
    const { entries, at } = this.#measured;
    if (role === 'leader' || Math.abs(this.#clock.now() - at) >= options.electionTimeoutMaxMs) return 0;
    return Math.min(entries, Math.floor(options.electionTimeoutMaxMs / this.#pace.msPerEntry));
  }

  /** Sends this leader's applied index to its peers, unless it has just done so. */
  report(): void {
    const { progress, options } = this.#state;
    const now = this.#clock.now();
    if (Math.abs(now - this.#sentAt) < options.electionTimeoutMaxMs / REPORTS_PER_TIMEOUT) return;
    this.#sentAt = now;
    const body = Buffer.alloc(8);
    body.writeDoubleLE(this.#pace.appliedIndex);
    for (const { member } of progress) this.#negotiation.send(member, APPLIED_TOPIC, body);
  }

  #onReport(body: Uint8Array): void {
    const index = body.length < 8 ? Number.NaN : bufferOf(body).readDoubleLE();
    if (!Number.isSafeInteger(index)) return;
    const entries = Math.min(index, this.#state.log.lastIndex) - this.#pace.appliedIndex;
    this.#measured = { entries: Math.max(0, entries), at: this.#clock.now() };
  }
}
