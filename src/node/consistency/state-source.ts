import type { Clock } from '../../platform/clock.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import { Timer } from '../../platform/timer.ts';
import type { MemberId } from '../../raft/identity.ts';
import { keyOf, type MemberKey } from '../../raft/identity.ts';
import type { RaftOptions } from '../../raft/options.ts';
import { type BackupParts, type PinnedSnapshot, pinSnapshot } from '../snapshots/backup.ts';
import type { SnapshotTaker } from '../snapshots/snapshot-taker.ts';
import type { StateAnswer, StateRequest } from './messages.ts';
import type { PeerChannel } from './peer-channel.ts';

export interface StateSourceParts extends BackupParts {
  readonly clock: Clock;
  readonly settings: BackupParts['settings'] & { readonly raft: RaftOptions };
  readonly taker: SnapshotTaker;
}

/** A snapshot that was taken for one repair of one member. */
interface Offer {
  readonly id: string;
  /** Null while the snapshot is being written. */
  held: PinnedSnapshot | null;
  /** The reason why the offer has failed, or null. */
  failure: string | null;
  isReading: boolean;
  readonly expiry: Timer;
}

/** An offer is released after this many `electionTimeoutMaxMs` without a request. */
const EXPIRY_TIMEOUTS = 30;

/**
 * Serves a fresh snapshot to a member whose operator has named this replica as the source of a repair. Any member
 * can be the source, even an isolated one, because the operator may know that the majority is wrong.
 */
export class StateSource {
  readonly #parts: StateSourceParts;
  readonly #channel: PeerChannel;
  readonly #whyUnable: () => string | null;
  readonly #offers = new Map<MemberKey, Offer>();

  constructor(parts: StateSourceParts, channel: PeerChannel, whyUnable: () => string | null) {
    this.#parts = parts;
    this.#channel = channel;
    this.#whyUnable = whyUnable;
  }

  onRequest(from: MemberId, { id, indexMin, offset }: StateRequest): void {
    const answer = (message: StateAnswer): void => this.#channel.send([from], message);
    const refuse = (why: string, isFinal = true): void => answer({ kind: 'state-refused', id, why, isFinal });
    const { applier, settings } = this.#parts;
    const key = keyOf(from);
    const known = this.#offers.get(key);
    if (known?.id !== id) {
      const why = offset > 0 ? 'it no longer holds the snapshot' : this.#whyUnable();
      if (why !== null) return void refuse(why);
      if (applier.appliedIndex < indexMin)
        return void refuse(`it has applied only ${applier.appliedIndex} of ${indexMin} entries`, false);
    }
    const offer = known?.id === id ? known : this.#begin(key, id);
    offer.expiry.start(EXPIRY_TIMEOUTS * settings.raft.electionTimeoutMaxMs, () => this.#release(key));
    if (offer.failure !== null) refuse(offer.failure);
    else if (offer.held === null) answer({ kind: 'state-preparing', id });
    else if (!offer.isReading) {
      const { meta: snapshot, snapshots } = offer.held;
      offer.isReading = true;
      snapshots
        .read(snapshot, { offset, length: settings.raft.snapshotChunkBytes })
        .then(
          (data) => answer({ kind: 'state-chunk', id, snapshot, offset, data }),
          (error: unknown) => refuse(`it cannot read its snapshot: ${messageOf(error)}`),
        )
        .finally(() => {
          offer.isReading = false;
        });
    }
  }

  onDone(from: MemberId, id: string): void {
    if (this.#offers.get(keyOf(from))?.id === id) this.#release(keyOf(from));
  }

  /** Releases all snapshots. Called when the storage closes. */
  end(): void {
    for (const key of this.#offers.keys()) this.#release(key);
  }

  #begin(key: MemberKey, id: string): Offer {
    this.#release(key);
    const offer: Offer = {
      id,
      held: null,
      failure: null,
      isReading: false,
      expiry: new Timer(this.#parts.clock),
    };
    this.#offers.set(key, offer);
    pinSnapshot(this.#parts, () => this.#parts.taker.takeFresh()).then(
      (held) => {
        if (this.#offers.get(key) === offer) offer.held = held;
        else held.release();
      },
      (error: unknown) => {
        offer.failure = `it cannot take a snapshot: ${messageOf(error)}`;
      },
    );
    return offer;
  }

  #release(key: MemberKey): void {
    const offer = this.#offers.get(key);
    if (offer === undefined) return;
    this.#offers.delete(key);
    offer.held?.release();
    offer.expiry.stop();
  }
}
