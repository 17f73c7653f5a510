import type { Term } from '../../raft/log/entry.ts';
import type { Raft } from '../../raft/raft.ts';
import { encodeStampRecord, type Stamp } from '../../storage/library-format.ts';
import { newStamp, type StampSource } from './stamp-table.ts';

/**
 * Wraps the Raft core when the leader proposes a batch, and puts a stamp record before the batch, in the same
 * append. Batches of the same term and millisecond share a record.
 */
export class StampKeeper implements Pick<Raft, 'propose'> {
  /** The stamp that a batch must get, because it was tried with it. */
  tried: Stamp | null = null;
  readonly #core: Raft;
  readonly #source: StampSource;
  readonly #agreement: { readonly recordsStamps: boolean };
  #term: Term = 0;
  #time = 0;

  constructor(core: Raft, source: StampSource, agreement: { readonly recordsStamps: boolean }) {
    this.#core = core;
    this.#source = source;
    this.#agreement = agreement;
  }

  readonly propose: Raft['propose'] = (now, proposals, ...rest) => {
    const core = this.#core;
    const isFresh =
      this.tried === null &&
      this.#term === core.state.hardState.term &&
      this.#time === Math.floor(this.#source.clock.wall());
    if (isFresh || !this.#agreement.recordsStamps) return core.propose(now, proposals, ...rest);
    const stamp = this.tried ?? newStamp(this.#source);
    const result = core.propose(
      now,
      [{ kind: 'session', payload: encodeStampRecord(stamp) }, ...proposals],
      ...rest,
    );
    if (!result.accepted) return result;
    this.#term = result.term;
    this.#time = stamp.time;
    return { ...result, from: result.from + 1 };
  };
}
