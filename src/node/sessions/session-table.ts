import { LinkedList, type ListNode } from '../../common/collections/linked-list.ts';
import { RenewedMap } from '../../common/collections/renewed-map.ts';
import type { SessionOutcome, SessionRefusal } from '../../common/sessions/session-outcome.ts';
import type {
  MalformedRecord,
  SessionCommand,
  SessionId,
  SessionRecord,
} from '../../common/sessions/session-record.ts';
import { runAtOnce, type Steps, sortInSteps } from '../../platform/steps.ts';
import type { Index } from '../../raft/log/entry.ts';
import {
  bytesOfKept,
  type KeptAnswer,
  type KeptResult,
  type SessionChanges,
  type SessionContent,
  type SessionTableContent,
} from './session-content.ts';

/**
 * The session table's decision on an entry: either its final outcome, or a command to execute now. After
 * executing the command, call `keep` with its result.
 */
export type SessionVerdict =
  SettledOutcome | { readonly kind: 'execute'; readonly command: Uint8Array; keep(answer: KeptAnswer): void };

type SettledOutcome = Exclude<SessionOutcome, { readonly kind: 'executed' }>;

/**
 * Counters of session expiries, evictions and retries since the node was opened. They are local, and not part
 * of the replicated session table.
 */
export interface SessionCounts {
  expired: number;
  evicted: number;
  /** The number of retries that were answered with the first attempt's result. */
  repeated: number;
}

interface Session {
  readonly id: SessionId;
  readonly timeoutMs: number;
  readonly window: number;
  lastActiveMs: number;
  /**
   * The lowest sequence number whose result the client has not acknowledged. Results below it are discarded,
   * so every stored result has `lowestUnanswered <= sequence < lowestUnanswered + window`.
   */
  lowestUnanswered: number;
  readonly results: RenewedMap<number, StoredResult>;
}

interface StoredResult extends KeptResult {
  /** The index of the entry that opened the result's session. */
  readonly session: Index;
  bytes: KeptAnswer['bytes'];
  isRefusal: boolean;
  /**
   * This result's node in the table's eviction list, which holds the results whose encoded bytes are still
   * stored. Null once the bytes are dropped.
   */
  listNode: ListNode<StoredResult> | null;
}

/**
 * The cluster's client sessions and their stored results (dissertation 6.3). The table is a pure function of
 * the log, so it is identical on every replica that has applied the same index. It never reads a clock or a
 * local option; see `SessionLimits`.
 *
 * **At most once.** A command is executed only if its session is in the table, its sequence number is not
 * below `lowestUnanswered`, and no result is recorded for it. Executing it records a result. An
 * acknowledgement removes that record but raises `lowestUnanswered` above it. Expiry, eviction and closing
 * remove the session, whose id is never reused. In either case every later attempt is refused. Dropping a
 * result's bytes keeps the record. So an executed command can never be executed again.
 *
 * **Time.** Replicated time advances by the timestamps in entries. It never goes backwards, and one entry
 * advances it by at most `timeStepMaxMs`, which is at most a quarter of any session's timeout
 * (session-limits.ts). However wrong a leader's clock is, one entry therefore cannot expire a recently active
 * session. The leader also counts a jump of its clock as one such step (leader-time.ts), so a jump of any
 * size costs a session at most that much of its timeout. Only a clock that runs fast continuously makes
 * sessions expire early, in proportion to its error.
 *
 * **Bounds.** The table holds at most `sessionsMax` sessions, `window` results per session, and
 * `resultBytesMax` bytes of results in total.
 */
export class SessionTable {
  /** Null unless a persistent state machine stores the table. */
  changes: SessionChanges | null = null;
  readonly #counts: SessionCounts;
  /**
   * The sessions, least recently active first. The key is the log index of the entry that opened the session.
   */
  readonly #sessions = new RenewedMap<Index, Session>();
  /**
   * The most recently active session. It is already last in `#sessions`, which is ordered by activity, so its
   * next command need not move it.
   */
  #latest: Session | null = null;
  /**
   * The results whose encoded bytes are still stored, in log order. The oldest are dropped first when the
   * byte limit is exceeded.
   */
  readonly #kept = new LinkedList<StoredResult>();
  #resultBytes = 0;
  #timeMs = 0;
  #timeStepMaxMs = 0;
  #resultBytesMax = 0;
  /**
   * A lower bound on the time at which the next session expires, which avoids scanning all sessions for every
   * entry. It is a cache, not replicated state.
   */
  #nextExpiryMs = Number.POSITIVE_INFINITY;

  constructor(counts: SessionCounts) {
    this.#counts = counts;
  }

  static *restored(content: SessionTableContent, counts: SessionCounts): Steps<SessionTable> {
    const table = new SessionTable(counts);
    table.#timeMs = content.timeMs;
    table.#timeStepMaxMs = content.timeStepMaxMs;
    table.#resultBytesMax = content.resultBytesMax;
    const all: StoredResult[] = [];
    for (const { results, ...one } of content.sessions) {
      const session: Session = { ...one, results: new RenewedMap() };
      table.#sessions.set(one.id.index, session);
      for (const { sequence, index, bytes, isRefusal } of results) {
        const result = {
          session: one.id.index,
          sequence,
          index,
          bytes,
          isRefusal,
          isLoose: false,
          listNode: null,
        };
        session.results.set(sequence, result);
        all.push(result);
      }
      yield;
    }
    for (const result of yield* sortInSteps(all, (a, b) => a.index - b.index)) {
      table.#track(result);
      yield;
    }
    table.#nextExpiryMs = table.#earliestExpiry();
    return table;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /**
   * The session clock in milliseconds, by which sessions expire. It advances only through timestamps in log
   * entries, and is not tied to any real clock.
   */
  get timeMs(): number {
    return this.#timeMs;
  }

  /**
   * The most that one entry can advance the session clock: the smallest `timeStepMaxMs` of any session opened
   * since the table was last empty, or 0 before the first session.
   */
  get timeStepMaxMs(): number {
    return this.#timeStepMaxMs;
  }

  /** No session expires until the session clock has passed this time. */
  get nextExpiryMs(): number {
    return this.#nextExpiryMs;
  }

  /** The limit on `resultBytes`, which the latest session to open has set. */
  get resultBytesMax(): number {
    return this.#resultBytesMax;
  }

  /** The total size of the stored results. */
  get resultBytes(): number {
    return this.#resultBytes;
  }

  /**
   * Returns a copy of the table that later changes do not affect. The bytes of results are shared, not
   * copied. No entry may be applied until the last step.
   */
  *content(): Steps<SessionTableContent> {
    const sessions: SessionContent[] = [];
    for (const session of this.#sessions.values()) {
      const results = Array.from(session.results.values(), ({ sequence, index, bytes, isRefusal }) => ({
        sequence,
        index,
        bytes,
        isRefusal,
      }));
      sessions.push({ ...session, results });
      yield;
    }
    return {
      timeMs: this.#timeMs,
      timeStepMaxMs: this.#timeStepMaxMs,
      resultBytesMax: this.#resultBytesMax,
      sessions,
    };
  }

  /**
   * Returns the steps that remove the sessions that `record` will expire or evict, or null if there are none. One
   * entry can remove them all. `apply` gives the same table whether or not the steps have run before it.
   */
  sweepFor(record: SessionRecord | MalformedRecord): Steps | null {
    if (record.kind === 'malformed') return null;
    const mayExpire = record.stampMs > this.#nextExpiryMs;
    return mayExpire || (record.kind === 'open' && this.size > record.sessionsMax)
      ? this.#sweep(record)
      : null;
  }

  *#sweep(record: SessionRecord): Steps {
    const to = Math.min(record.stampMs, this.#timeMs + this.#timeStepMaxMs);
    if (to > this.#timeMs && to > this.#nextExpiryMs) yield* this.#expire(to);
    if (record.kind !== 'open') return;
    // The order is that of `#open`: evicting first would leave room for results that it drops.
    this.#resultBytesMax = record.resultBytesMax;
    this.#enforceResultLimit();
    // The table must not become empty here, because that would reset `timeStepMaxMs`.
    yield* this.#evict(Math.max(1, record.sessionsMax));
  }

  /** Whether a command would be executed if it were the next entry, unless that entry expires its session. */
  wouldExecute({ id, sequence }: SessionCommand): boolean {
    const session = this.#find(id);
    return (
      session !== undefined &&
      sequence >= session.lowestUnanswered &&
      session.results.get(sequence) === undefined
    );
  }

  /** @param index - The log index of the entry that contains the record. */
  apply(index: Index, record: SessionRecord | MalformedRecord): SessionVerdict {
    if (record.kind === 'malformed') return refused('malformed', `the entry is malformed: ${record.reason}`);
    this.#advance(record.stampMs);
    switch (record.kind) {
      case 'time':
        return { kind: 'timed' };
      case 'open':
        return this.#open(index, record);
      case 'close':
        return this.#close(record.id);
      case 'command':
        return this.#command(index, record);
    }
  }

  #advance(stampMs: number): void {
    const latest = this.#timeMs + this.#timeStepMaxMs;
    const to = stampMs < latest ? stampMs : latest;
    if (to <= this.#timeMs) return;
    this.#timeMs = to;
    if (to > this.#nextExpiryMs) runAtOnce(this.#expire(to));
  }

  *#expire(timeMs: number): Steps {
    for (const session of this.#sessions.values()) {
      if (timeMs <= expiryOf(session)) continue;
      this.#remove(session);
      this.#counts.expired += 1;
      yield;
    }
    this.#nextExpiryMs = this.#earliestExpiry();
  }

  *#evict(sessionsMax: number): Steps {
    for (const oldest of this.#sessions.values()) {
      if (this.#sessions.size <= sessionsMax) break;
      this.#remove(oldest);
      this.#counts.evicted += 1;
      yield;
    }
  }

  /**
   * Opens a session, and evicts the least recently active ones if there are too many, but never the new one.
   * If sessions differ in `timeStepMaxMs` (the most that one entry advances the session clock), the smallest
   * applies, because it was chosen for the shortest timeout.
   */
  #open(index: Index, record: Extract<SessionRecord, { kind: 'open' }>): SettledOutcome {
    const { salt, timeoutMs, window, sessionsMax, resultBytesMax, timeStepMaxMs } = record;
    if (this.#sessions.size === 0 || timeStepMaxMs < this.#timeStepMaxMs) {
      this.#timeStepMaxMs = timeStepMaxMs;
    }
    this.#resultBytesMax = resultBytesMax;
    this.#enforceResultLimit();
    const session: Session = {
      id: { index, salt },
      timeoutMs,
      window,
      lastActiveMs: this.#timeMs,
      lowestUnanswered: 1,
      results: new RenewedMap(),
    };
    this.#sessions.set(index, session);
    this.#latest = session;
    this.changes?.sessionChanged(session, index);
    if (expiryOf(session) < this.#nextExpiryMs) this.#nextExpiryMs = expiryOf(session);
    runAtOnce(this.#evict(sessionsMax));
    return { kind: 'opened', id: session.id, window };
  }

  #close(id: SessionId): SettledOutcome {
    const session = this.#find(id);
    if (session === undefined) return gone(id);
    this.#remove(session);
    return { kind: 'closed' };
  }

  #command(index: Index, record: SessionCommand): SessionVerdict {
    const { id, sequence, lowestUnanswered, command } = record;
    const session = this.#find(id);
    if (session === undefined) return gone(id);
    this.#touch(session);
    this.changes?.sessionChanged(session, index);
    this.#acknowledge(session, lowestUnanswered);
    if (sequence < session.lowestUnanswered) {
      const why = `sequence ${sequence} was already acknowledged, like every sequence below ${session.lowestUnanswered}`;
      return refused('acknowledged', why);
    }
    const known = session.results.get(sequence);
    if (known !== undefined) return this.#repeat(known);
    if (sequence >= session.lowestUnanswered + session.window) {
      const why = `sequence ${sequence} is outside the window of ${session.window} commands that starts at sequence ${session.lowestUnanswered}`;
      return refused('beyond-window', why);
    }
    return {
      kind: 'execute',
      command,
      keep: ({ bytes, isRefusal, isLoose = false }) =>
        this.#keep(session, {
          session: id.index,
          sequence,
          index,
          bytes,
          isRefusal,
          isLoose,
          listNode: null,
        }),
    };
  }

  #repeat({ sequence, index, bytes, isRefusal, isLoose }: KeptResult): SettledOutcome {
    if (bytes === null) {
      const why = `sequence ${sequence} was applied at log index ${index}, but its result is not stored`;
      return { kind: 'refused', reason: 'result-dropped', why, index };
    }
    this.#counts.repeated += 1;
    return {
      kind: 'repeated',
      result: bytesOfKept(bytes),
      isRefusal,
      index,
      ...(isLoose === true && { isLoose }),
    };
  }

  /**
   * Looks up a session by the log index that opened it. The random salt in the id must match too, because a
   * session of another cluster can have the same index.
   */
  #find({ index, salt }: SessionId): Session | undefined {
    const session = this.#sessions.get(index);
    return session?.id.salt === salt ? session : undefined;
  }

  #touch(session: Session): void {
    session.lastActiveMs = this.#timeMs;
    if (session === this.#latest) return;
    const { index } = session.id;
    this.#sessions.delete(index);
    this.#sessions.set(index, session);
    this.#latest = session;
  }

  #acknowledge(session: Session, below: number): void {
    const { lowestUnanswered, results } = session;
    if (below <= lowestUnanswered) return;
    session.lowestUnanswered = below;
    // Fast path: most commands acknowledge exactly one earlier result, so remove that one directly instead of
    // scanning all of the session's stored results.
    if (below === lowestUnanswered + 1) {
      const result = results.get(lowestUnanswered);
      if (result !== undefined) this.#deleteResult(session, result);
      return;
    }
    for (const result of results.values()) {
      if (result.sequence < below) this.#deleteResult(session, result);
    }
  }

  /**
   * Stores a command's result for retries. If that result alone exceeds `resultBytesMax`, the limit for all
   * stored results, its bytes are dropped instead of evicting the others.
   */
  #keep(session: Session, result: StoredResult): void {
    session.results.set(result.sequence, result);
    this.changes?.resultChanged(result);
    this.#track(result);
    if (result.bytes === null || result.bytes.length > this.#resultBytesMax) this.#dropBytes(result);
    this.#enforceResultLimit();
  }

  #track(result: StoredResult): void {
    if (result.bytes === null) return;
    result.listNode = this.#kept.append(result);
    this.#resultBytes += result.bytes.length;
  }

  #enforceResultLimit(): void {
    while (this.#resultBytes > this.#resultBytesMax && this.#kept.first !== null)
      this.#dropBytes(this.#kept.first.value);
  }

  /**
   * Drops only a result's bytes. The record that the command was executed stays, as does the order of the
   * session's results.
   */
  #dropBytes(result: StoredResult): void {
    if (result.listNode !== null) this.#kept.remove(result.listNode);
    this.#resultBytes -= result.bytes?.length ?? 0;
    result.listNode = null;
    result.bytes = null;
    result.isRefusal = false;
    this.changes?.resultChanged(result);
  }

  #remove(session: Session): void {
    for (const result of session.results.values()) this.#deleteResult(session, result);
    this.#sessions.delete(session.id.index);
    if (session === this.#latest) this.#latest = null;
    this.changes?.sessionRemoved(session.id.index);
  }

  #deleteResult(session: Session, result: StoredResult): void {
    session.results.delete(result.sequence);
    this.#dropBytes(result);
    this.changes?.resultRemoved(result.index);
  }

  #earliestExpiry(): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const session of this.#sessions.values()) {
      if (expiryOf(session) < earliest) earliest = expiryOf(session);
    }
    return earliest;
  }
}

/** Returns the last time on the session clock (`timeMs`) at which the session has not yet expired. */
function expiryOf({ lastActiveMs, timeoutMs }: Session): number {
  return lastActiveMs + timeoutMs;
}

function gone({ index }: SessionId): SettledOutcome {
  return refused('session-gone', `session ${index} was closed, expired or evicted, or was never opened`);
}

function refused(reason: SessionRefusal, why: string): SettledOutcome {
  return { kind: 'refused', reason, why };
}
