import type { BootActions } from '../../../../node/base/boot.ts';
import { type BootService, Change } from '../../../../node/base/service.ts';
import { WakeTimer } from '../../../../node/base/wake-timer.ts';
import type { Clock } from '../../../../platform/clock.ts';
import type { NodeId } from '../../../../raft/identity.ts';
import type { Index } from '../../../../raft/log/entry.ts';
import type { Envelope } from '../../../../raft/message.ts';
import type { RaftState } from '../../../../raft/state.ts';

/** A caller on the same network makes its next write within this time. */
const DELAY_MS = 5;

/**
 * Sends a leader's commit index to the peers to which no other message has carried it within `DELAY_MS`. In a quiet cluster,
 * their watches would otherwise wait for the next heartbeat. Without the delay, a caller that makes one write after another
 * would pay for an announcement with each.
 *
 * The announcement is an AppendEntries without entries. If it is lost, a heartbeat replaces it.
 */
export class CommitAnnouncer implements BootService {
  readonly watches: number = Change.log;
  readonly #state: RaftState;
  readonly #clock: Clock;
  readonly #input: BootActions['input'];
  readonly #timer: WakeTimer;
  /** The commit index for which the timer runs, or ran last. One timer at a time keeps a busy leader's cost low. */
  #index: Index = 0;
  #isWaiting = false;
  /** The highest commit index that each peer has been sent. */
  readonly #sent = new Map<NodeId, Index>();

  constructor(state: RaftState, clock: Clock, input: BootActions['input']) {
    this.#state = state;
    this.#clock = clock;
    this.#input = input;
    this.#timer = new WakeTimer(clock, () => this.#announce());
  }

  onSent({ to, message }: Envelope): void {
    if (message.kind !== 'AppendEntries' && message.kind !== 'Heartbeat') return;
    if (message.leaderCommit > (this.#sent.get(to.id) ?? 0)) this.#sent.set(to.id, message.leaderCommit);
  }

  afterDrain(): boolean {
    const { role, commitIndex, progress } = this.#state;
    if (this.#isWaiting || role !== 'leader' || commitIndex <= this.#index || progress.length === 0)
      return false;
    this.#index = commitIndex;
    this.#isWaiting = true;
    this.#timer.arm(this.#clock.now() + DELAY_MS);
    return false;
  }

  #announce(): void {
    // A peer that has not been sent the entry yet gets the commit index with it.
    const uninformed = this.#state.progress.filter(
      ({ member, nextIndex }) => nextIndex > this.#index && (this.#sent.get(member.id) ?? 0) < this.#index,
    );
    if (uninformed.length > 0) this.#input((_now, core) => core.announceCommit(uninformed));
    this.#isWaiting = false;
    this.afterDrain();
  }
}
