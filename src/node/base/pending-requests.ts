import { RenewedMap } from '../../common/collections/renewed-map.ts';
import type { OutcomeUnknownReason, ReasonOptions } from '../../common/error-reasons.ts';
import { OutcomeUnknown, ProposalDropped } from '../../common/errors.ts';
import type { Entry, Index, Term } from '../../raft/log/entry.ts';

/** A local caller that waits for an entry to be applied on this replica. */
export interface Waiter {
  /** Called when the entry was applied. `result` is the value that the state machine returned. */
  succeed(result: unknown): void;
  fail(error: Error): void;
}

type Position = Pick<Entry, 'index' | 'term'>;

interface Registered extends Position {
  readonly waiter: Waiter;
}

interface AppliedOutcome {
  readonly term: Term;
  readonly result: unknown;
  /** The error with which the state machine refused the command, or null. If set, there is no result. */
  readonly refusal: Error | null;
}

/**
 * The maximum number of apply outcomes cached for forwarded proposals whose log index is not known yet. The
 * oldest are evicted, because results are user values and may be large.
 */
export const CACHED_OUTCOMES_MAX = 10_000;

/**
 * Maps log entries to the callers that wait for them. An entry is identified by (index, term), because this
 * replica may propose at the same index again in a later term while the outcome of the first proposal is
 * still unknown.
 */
export class PendingRequests {
  /** See `NodeParts.forCaller`. */
  forCaller = (value: unknown): unknown => value;
  readonly #byIndex = new RenewedMap<Index, Registered>();
  /**
   * Callers still waiting for an entry at an index where this replica has since proposed another entry, in a
   * later term. Their entries may yet be committed by another leader. Nearly always empty.
   */
  #displaced: Registered[] = [];
  #lastAppliedTerm: Term = 0;
  #lastAppliedIndex: Index = 0;
  /**
   * The outcomes of recently applied entries, kept for forwarded proposals whose log index the leader has not
   * reported yet (see `registerLate`). Null while no forwarded batch is in flight.
   */
  #recent: RenewedMap<Index, AppliedOutcome> | null = null;

  /**
   * The number of proposals waiting for their entry to be applied. Includes those that timed out or were
   * aborted, because their entries may still be applied.
   */
  get size(): number {
    return this.#byIndex.size + this.#displaced.length;
  }

  register(index: Index, term: Term, waiter: Waiter): void {
    const earlier = this.#byIndex.get(index);
    if (earlier !== undefined) this.#displaced.push(earlier);
    this.#byIndex.set(index, { index, term, waiter });
  }

  /**
   * Starts caching the outcomes of applied entries, because a forwarded proposal may be applied here before
   * the leader reports its log index.
   */
  startCachingOutcomes(): void {
    this.#recent ??= new RenewedMap();
  }

  /**
   * Drops the cached outcomes of applied entries. Called once no forwarded proposal is waiting to learn its
   * log index.
   */
  stopCachingOutcomes(): void {
    this.#recent = null;
  }

  /**
   * Registers a caller to wait for a forwarded proposal, once the leader has reported the entry's index and
   * term. That report may arrive after the entry, or a conflicting one, was applied here. In that case the
   * caller is settled immediately, with the outcome that it would have received.
   */
  registerLate(index: Index, term: Term, waiter: Waiter): void {
    const last = { index: this.#lastAppliedIndex, term: this.#lastAppliedTerm };
    if (index > last.index) {
      if (term < last.term) waiter.fail(droppedError(last));
      else this.register(index, term, waiter);
      return;
    }
    const outcome = this.#recent?.get(index);
    if (outcome === undefined)
      waiter.fail(
        outcomeUnknownError(`the result of entry ${index} is no longer cached on this replica`, {
          reason: 'result-unavailable',
        }),
      );
    else if (outcome.term !== term) waiter.fail(droppedError({ index, term: outcome.term }));
    else if (outcome.refusal !== null) waiter.fail(outcome.refusal);
    else waiter.succeed(outcome.result);
  }

  /**
   * Settles the waiters whose outcome is decided by an applied, and therefore committed, entry.
   *
   * - The waiter for this entry receives the result.
   * - A waiter for an entry of a *lower* term, at this index or above, is dropped. Terms never decrease along
   *   a log, so no log can hold both entries, and every future leader's log holds this one (Leader
   *   Completeness, 5.4.3).
   * - A waiter for any other entry at this same index is dropped, even if its term is *higher*. A log holds
   *   one entry per index, and a later leader that never saw the waiter's entry may have committed this older
   *   one.
   *
   * No weaker evidence proves that a proposal was dropped.
   *
   * @param refusal - The error with which the state machine refused the command. If set, there is no result.
   */
  onApplied(entry: Entry, returned: unknown, refusal: Error | null = null): void {
    this.#lastAppliedIndex = entry.index;
    // The copy is made now, because a later command may change what `apply` has returned. A session decodes its own.
    const isCopied = entry.kind === 'command' && (this.#recent !== null || this.#byIndex.has(entry.index));
    const result = isCopied && refusal === null ? this.forCaller(returned) : returned;
    if (isCopied && refusal !== null && 'details' in refusal)
      Reflect.set(refusal, 'details', this.forCaller(refusal.details));
    this.#recent?.set(entry.index, { term: entry.term, result, refusal });
    this.#recent?.delete(entry.index - CACHED_OUTCOMES_MAX);
    if (entry.term > this.#lastAppliedTerm) {
      this.#lastAppliedTerm = entry.term;
      this.#dropExcludedBy(entry);
    }
    const registered = this.#byIndex.get(entry.index);
    if (registered === undefined) return;
    if (registered.term !== entry.term) {
      this.#drop(entry, ({ index }) => index === entry.index);
      return;
    }
    this.#byIndex.delete(entry.index);
    if (refusal === null) registered.waiter.succeed(result);
    else registered.waiter.fail(refusal);
  }

  /**
   * Settles the callers that wait for entries, after the state machine was restored from a snapshot that ends
   * at `last`. Each entry that the snapshot covers was either applied elsewhere or overwritten, and its
   * result is not known on this replica.
   */
  onRestored(last: Position): void {
    this.#lastAppliedIndex = last.index;
    if (last.term > this.#lastAppliedTerm) {
      this.#lastAppliedTerm = last.term;
      this.#dropExcludedBy(last);
    }
    const why = `this replica restored a snapshot up to entry ${last.index} instead of applying the entry`;
    this.#failAsUnknown((registered) => registered.index <= last.index, why, {
      reason: 'result-unavailable',
    });
  }

  /**
   * Rejects all callers that wait for an entry with `OutcomeUnknown`. Called when this replica will apply no
   * more entries.
   */
  failAll(why: string, cause?: unknown): void {
    this.#failAsUnknown(() => true, why, { reason: 'stopped', cause });
  }

  #failAsUnknown(
    matches: (registered: Registered) => boolean,
    why: string,
    options: ReasonOptions<OutcomeUnknownReason>,
  ): void {
    for (const { waiter } of this.#remove(matches)) waiter.fail(outcomeUnknownError(why, options));
  }

  #remove(matches: (registered: Registered) => boolean): Registered[] {
    const removed = [...this.#byIndex.values(), ...this.#displaced].filter(matches);
    this.#displaced = this.#displaced.filter((registered) => !matches(registered));
    for (const registered of removed) {
      if (this.#byIndex.get(registered.index) === registered) this.#byIndex.delete(registered.index);
    }
    return removed;
  }

  #dropExcludedBy(entry: Position): void {
    this.#drop(entry, ({ index, term }) => index >= entry.index && term < entry.term);
  }

  #drop(entry: Position, excluded: (registered: Registered) => boolean): void {
    for (const { waiter } of this.#remove(excluded)) waiter.fail(droppedError(entry));
  }
}

function outcomeUnknownError(why: string, options: ReasonOptions<OutcomeUnknownReason>): OutcomeUnknown {
  return new OutcomeUnknown(`the command may or may not be applied: ${why}`, options);
}

function droppedError({ index, term }: Position): ProposalDropped {
  return new ProposalDropped(
    `the command will never be applied: entry ${index} of term ${term} was committed instead`,
    { reason: 'overwritten' },
  );
}
