import { KontikiError, Overloaded } from '../../common/errors.ts';
import { Histogram } from '../../metrics/histogram.ts';
import type { Clock } from '../../platform/clock.ts';
import { isInstance } from '../../platform/thrown-value.ts';
import type { DropReason } from '../../raft/event.ts';
import type { Index, Term } from '../../raft/log/entry.ts';
import { termAt } from '../../raft/log/log.ts';
import type { RaftState } from '../../raft/state.ts';
import { channels, type NodeMessage, type ProposeMessage, type RangeMessage } from './channels.ts';
import { EntryTimes } from './entry-times.ts';

/** Counters for one kind of request. Each request in `total` is pending, has succeeded or has failed. */
export interface RequestTally {
  total: number;
  succeeded: number;
  failed: number;
  readonly failedBy: Map<string, number>;
}

type Drops = RaftState['drops'];

/** The part of the core's state that `Instruments` reads. */
type ObservedState = Pick<RaftState, 'commitIndex' | 'durable' | 'log' | 'drops'>;

interface Observed {
  readonly state: ObservedState;
  durableIndex: Index;
  commitIndex: Index;
}

export type RequestKind = 'proposal' | 'read';

/**
 * Collects a node's counters and latencies, using only the platform clock, and publishes to the diagnostics
 * `channels`. The measurements survive a reopening of the storage.
 */
export class Instruments {
  readonly node: NodeMessage;
  readonly clock: Clock;
  readonly latencies = {
    proposal: new Histogram(),
    read: new Histogram(),
    append: new Histogram(),
    commit: new Histogram(),
    apply: new Histogram(),
    stateMachine: new Histogram(),
    storageWrite: new Histogram(),
  };
  readonly requests: Readonly<Record<RequestKind, RequestTally>> = {
    proposal: noRequests(),
    read: noRequests(),
  };
  /** The number of entries that peers supplied to replace those lost on disk. */
  repairedEntries = 0;
  readonly handlerFailures = new Map<string, number>();
  readonly #appending = new EntryTimes(this.latencies.append);
  readonly #committing = new EntryTimes(this.latencies.commit);
  readonly #applying = new EntryTimes(this.latencies.apply);
  readonly #dropsBefore: Drops = {};
  /**
   * The Raft core's state at the last `observe` call, with its durable and commit indexes at that time. The
   * next call compares with them to find the newly durable and committed entries.
   */
  #observed: Observed | null = null;

  constructor(node: NodeMessage, clock: Clock) {
    this.node = node;
    this.clock = clock;
  }

  // ---- requests

  /**
   * Counts the start of a request in the metrics.
   *
   * @returns The start time, to pass to `requestEnded`.
   */
  requestBegan(kind: RequestKind): number {
    this.requests[kind].total += 1;
    return this.clock.now();
  }

  requestEnded(kind: RequestKind, beganAt: number, failure: { readonly error: unknown } | null): void {
    if (failure === null) {
      this.requests[kind].succeeded += 1;
      this.latencies[kind].observe(this.clock.now() - beganAt);
    } else this.#countFailure(kind, failure.error);
  }

  /** Counts a request that was refused before it started. */
  requestRefused(kind: RequestKind, error: unknown): void {
    this.requests[kind].total += 1;
    this.#countFailure(kind, error);
  }

  #countFailure(kind: RequestKind, error: unknown): void {
    const tally = this.requests[kind];
    const reason = failureReason(error);
    tally.failed += 1;
    tally.failedBy.set(reason, (tally.failedBy.get(reason) ?? 0) + 1);
  }

  // ---- entry latencies

  /** Records that the core, as leader, appended `count` commands starting at index `from`. */
  appended(count: number, { from, term }: { readonly from: Index; readonly term: Term }): void {
    if (count === 0) return;
    const batch = { from, to: from + count - 1, term, count, since: this.clock.now() };
    this.#appending.begin(batch);
    this.#committing.begin(batch);
  }

  /** Records the log position of a traced proposal and publishes it on `kontiki:append`. */
  tracedAppend(message: ProposeMessage, entry: { readonly index: Index; readonly term: Term }): void {
    message.entry = entry;
    channels.append.publish(message);
  }

  /**
   * Records which entries have become durable or committed. Called once per batch of the Raft core's effects,
   * before any of them is executed.
   */
  observe(state: ObservedState): void {
    const { commitIndex, durable, log } = state;
    const observed = this.#observed?.state === state ? this.#observed : this.#track(state);
    const hasChanges =
      commitIndex > observed.commitIndex ||
      durable.index !== observed.durableIndex ||
      this.#appending.nextIndex <= durable.index ||
      this.#committing.nextIndex <= commitIndex ||
      this.#applying.nextIndex <= log.floorIndex;
    if (!hasChanges) return;
    const now = this.clock.now();
    const term = (index: Index): Term | null => termAt(log, index);
    if (this.#appending.nextIndex <= durable.index) this.#appending.reach(durable.index, now, term);
    if (this.#committing.nextIndex <= commitIndex) this.#committing.reach(commitIndex, now, term);
    // Entries at or below the compaction point that are still waiting to be applied were replaced by a
    // snapshot. They will never be applied, so no apply latency is recorded for them.
    if (this.#applying.nextIndex <= log.floorIndex) this.#applying.reach(log.floorIndex, now, () => null);
    if (durable.index > observed.durableIndex && channels.persist.hasSubscribers)
      this.#publish('persist', state, observed.durableIndex + 1, durable.index);
    if (commitIndex > observed.commitIndex) {
      this.#waitForApply(state, observed.commitIndex + 1, now);
      if (channels.commit.hasSubscribers)
        this.#publish('commit', state, observed.commitIndex + 1, commitIndex);
    }
    observed.durableIndex = durable.index;
    observed.commitIndex = commitIndex;
  }

  /** Records that the state machine finished applying this entry. */
  applied(index: Index): void {
    if (this.#applying.nextIndex <= index) this.#applying.reach(index, this.clock.now(), null);
  }

  entriesRepaired(count: number): void {
    this.repairedEntries += count;
  }

  /**
   * Returns the number of dropped messages by reason, summed over the current Raft core and those that ran
   * before the storage was reopened.
   */
  drops(): Drops {
    const drops = { ...this.#dropsBefore };
    addDrops(drops, this.#observed?.state.drops ?? {});
    return drops;
  }

  /** Starts observing the state of a new Raft core. */
  #track(state: ObservedState): Observed {
    addDrops(this.#dropsBefore, this.#observed?.state.drops ?? {});
    this.#observed = { state, durableIndex: state.durable.index, commitIndex: state.commitIndex };
    return this.#observed;
  }

  #waitForApply({ log, commitIndex }: ObservedState, firstIndex: Index, now: number): void {
    const from = Math.max(firstIndex, log.floorIndex + 1);
    const term = termAt(log, commitIndex);
    if (from > commitIndex || term === null) return;
    this.#applying.begin({ from, to: commitIndex, term, count: commitIndex - from + 1, since: now });
  }

  /**
   * Publishes on a diagnostics channel that the entries `from` to `to` became durable or committed. There is
   * one message per term in that range, so that a subscriber can distinguish an entry from one that overwrote
   * it.
   */
  #publish(stage: 'persist' | 'commit', { log }: ObservedState, from: Index, to: Index): void {
    for (const [position, { term, firstIndex }] of log.runs.entries()) {
      const lastIndex = (log.runs[position + 1]?.firstIndex ?? log.lastIndex + 1) - 1;
      const range = { from: Math.max(from, firstIndex), to: Math.min(to, lastIndex) };
      if (range.from > range.to) continue;
      const message: RangeMessage = {
        id: this.node.id,
        group: this.node.group,
        from: range.from,
        to: range.to,
        term,
      };
      channels[stage].publish(message);
    }
  }
}

function noRequests(): RequestTally {
  return { total: 0, succeeded: 0, failed: 0, failedBy: new Map() };
}

function addDrops(to: Drops, more: Readonly<Drops>): void {
  for (const [reason, count] of Object.entries(more) as [DropReason, number][]) {
    to[reason] = (to[reason] ?? 0) + count;
  }
}

/**
 * Returns the reason why a request failed as a metric label from a bounded set. For an overload, the label
 * names the limit that was reached. `other` stands for an error thrown by the state machine.
 */
function failureReason(error: unknown): string {
  if (isInstance(error, Overloaded)) return `overloaded-${error.reason}`;
  if (!isInstance(error, KontikiError)) return 'other';
  if ('reason' in error && error.reason === 'not-allowed') return error.reason;
  return error.code
    .replace(/^KONTIKI_/, '')
    .toLowerCase()
    .replaceAll('_', '-');
}
