import type { Index } from '../../raft/log/entry.ts';
import type { Answer } from '../answer.ts';
import { RenewedMap } from '../renewed-map.ts';
import { type Place, Row } from '../row.ts';
import type { MalformedRecord, SessionCommand, SessionId, SessionRecord } from './session-record.ts';

/** What became of a session entry when it was applied; equal on every replica. */
export type SessionOutcome =
  | { readonly kind: 'opened'; readonly id: SessionId; readonly window: number }
  /** The state machine answered the command with this entry; `result` is what is kept for retries, null: nothing. */
  | {
      readonly kind: 'executed';
      readonly result: Uint8Array | null;
      /** It is no more than something like the answer. */
      readonly isLoose?: boolean;
      readonly answer: Answer;
    }
  /** The entry `index` did before. This is what was kept of the answer then, and nothing was applied now. */
  | {
      readonly kind: 'repeated';
      readonly result: Uint8Array;
      readonly isRefusal: boolean;
      readonly isLoose?: boolean;
      readonly index: Index;
    }
  | { readonly kind: 'closed' }
  | { readonly kind: 'timed' }
  /** Nothing was applied now; with `result-dropped` the entry `index` did before. */
  | {
      readonly kind: 'refused';
      readonly reason: SessionRefusal;
      readonly why: string;
      readonly index?: Index;
    };

/**
 * - `session-gone`: never opened, closed, expired, or evicted: the table has no way to tell which.
 * - `acknowledged`: the client itself said before that it wants no answer to this sequence any more.
 * - `result-dropped`: it was applied, once; the result could not be kept, or had to make place for later ones.
 * - `other-command`: another one was applied under this sequence. The table does not know: whoever answers looks.
 * - `beyond-window`, `malformed`: no correct client sends that.
 */
export type SessionRefusal =
  | 'session-gone'
  | 'acknowledged'
  | 'result-dropped'
  | 'other-command'
  | 'beyond-window'
  | 'malformed';

/** Either what became of the entry, or a command that is to be applied now; then call `keep` with what came of it. */
export type SessionVerdict =
  | SettledOutcome
  | { readonly kind: 'execute'; readonly command: Uint8Array; keep(answer: KeptAnswer): void };

type SettledOutcome = Exclude<SessionOutcome, { readonly kind: 'executed' }>;

/** What was done since the node was opened. No part of the table. */
export interface SessionCounts {
  expired: number;
  evicted: number;
  /** Retries answered with the result of the first attempt. */
  repeated: number;
}

/** The whole table as plain data, in its order: least recently active first. Never changed once made. */
export interface SessionTableContent {
  readonly timeMs: number;
  readonly timeStepMaxMs: number;
  readonly resultBytesMax: number;
  readonly sessions: readonly SessionContent[];
}

export interface SessionContent {
  readonly id: SessionId;
  readonly timeoutMs: number;
  readonly window: number;
  readonly lastActiveMs: number;
  readonly lowestUnanswered: number;
  /** In the order they were executed. */
  readonly results: readonly KeptResult[];
}

export interface KeptAnswer {
  /** null: none, or dropped. That it was executed is still known. */
  readonly bytes: Uint8Array | null;
  /** The state machine refused the command: the bytes are those of a refusal, not of a result. */
  readonly isRefusal: boolean;
  /** The bytes are no more than something like the result. No part of the table: only who executed the command knows. */
  readonly isLoose?: boolean;
}

export interface KeptResult extends KeptAnswer {
  readonly sequence: number;
  /** Of the entry that executed it. */
  readonly index: Index;
}

interface Session {
  readonly id: SessionId;
  readonly timeoutMs: number;
  readonly window: number;
  lastActiveMs: number;
  /** Nothing below is kept; `lowestUnanswered <= sequence < lowestUnanswered + window` for all that is. */
  lowestUnanswered: number;
  readonly results: RenewedMap<number, HeldResult>;
}

interface HeldResult extends KeptResult {
  bytes: Uint8Array | null;
  isRefusal: boolean;
  /** Among those that have bytes. */
  place: Place<HeldResult> | null;
}

/**
 * The sessions of the cluster's clients and what they were answered (dissertation 6.3): pure, and a function of
 * the log alone, so that it is the same on every replica that applied the same index. It is never given a clock
 * or an option; see `SessionLimits`.
 *
 * **At most once.** A command is executed only while its session is in the table, its sequence is not below
 * `lowestUnanswered`, and there is no result of it. When it is executed, one is kept. What takes it away again
 * (an acknowledgement, expiry, eviction, closing) leaves behind a `lowestUnanswered` above it, or no session of
 * that id for ever, since ids never recur: either refuses every later attempt. Bytes that are dropped leave the
 * fact behind. So no path leads from "executed" back to "execute".
 *
 * **Time.** Replicated time moves by stamps in entries: never back, and by `timeStepMaxMs` at most in one entry,
 * which is no more than a quarter of any timeout it was opened with (session-limits.ts). However wrong the clock of a
 * leader is, one entry therefore expires nobody who was active a little before; and since the leader's own
 * reckoning takes a jump of its clock for one such step (leader-time.ts), a jump of any size costs a session at
 * most that much of its timeout. Only a clock that runs too fast all the time makes sessions expire early, by as
 * much as it is too fast.
 *
 * **Bounds.** `sessionsMax` sessions, `window` results each, `resultBytesMax` bytes in all of them.
 */
export class SessionTable {
  readonly #counts: SessionCounts;
  /** By the index of their ids, for no two share one. Least recently active first. */
  readonly #sessions = new RenewedMap<Index, Session>();
  /** The one at the end of them, whose next command moves nothing. */
  #latest: Session | null = null;
  /** The results that have bytes, in the order of the entries that executed them. */
  readonly #kept = new Row<HeldResult>();
  #resultBytes = 0;
  #timeMs = 0;
  #timeStepMaxMs = 0;
  #resultBytesMax = 0;
  /** No session expires before; a bound that spares a look at each of them, and no state. */
  #nextExpiryMs = Number.POSITIVE_INFINITY;

  constructor(counts: SessionCounts) {
    this.#counts = counts;
  }

  static restored(content: SessionTableContent, counts: SessionCounts): SessionTable {
    const table = new SessionTable(counts);
    table.#timeMs = content.timeMs;
    table.#timeStepMaxMs = content.timeStepMaxMs;
    table.#resultBytesMax = content.resultBytesMax;
    const all: HeldResult[] = [];
    for (const { results, ...one } of content.sessions) {
      const session: Session = { ...one, results: new RenewedMap() };
      table.#sessions.set(one.id.index, session);
      for (const { sequence, index, bytes, isRefusal } of results) {
        const result = { sequence, index, bytes, isRefusal, isLoose: false, place: null };
        session.results.set(sequence, result);
        all.push(result);
      }
    }
    for (const result of all.sort((a, b) => a.index - b.index)) table.#hold(result);
    table.#nextExpiryMs = table.#earliestExpiry();
    return table;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Replicated time: milliseconds of no clock in particular. */
  get timeMs(): number {
    return this.#timeMs;
  }

  /** The smallest that any session was opened with since there were none. 0 before the first. */
  get timeStepMaxMs(): number {
    return this.#timeStepMaxMs;
  }

  /** Of results kept. */
  get resultBytes(): number {
    return this.#resultBytes;
  }

  /** As it is now; what is done later does not show in it. The bytes of results are shared, not copied. */
  content(): SessionTableContent {
    return {
      timeMs: this.#timeMs,
      timeStepMaxMs: this.#timeStepMaxMs,
      resultBytesMax: this.#resultBytesMax,
      sessions: [...this.#sessions.values()].map((session) => ({
        ...session,
        results: [...session.results.values()].map(({ sequence, index, bytes, isRefusal }) => ({
          sequence,
          index,
          bytes,
          isRefusal,
        })),
      })),
    };
  }

  /** @param index - of the entry. */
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
    if (to <= this.#nextExpiryMs) return;
    for (const session of this.#sessions.values()) {
      if (to <= expiryOf(session)) continue;
      this.#remove(session);
      this.#counts.expired += 1;
    }
    this.#nextExpiryMs = this.#earliestExpiry();
  }

  /**
   * The new session is the one active last, so it is never evicted by its own opening. Where sessions were
   * opened with different steps, the smallest holds, for it was made for the shortest timeout.
   */
  #open(index: Index, record: Extract<SessionRecord, { kind: 'open' }>): SettledOutcome {
    const { salt, timeoutMs, window, sessionsMax, resultBytesMax, timeStepMaxMs } = record;
    if (this.#sessions.size === 0 || timeStepMaxMs < this.#timeStepMaxMs) {
      this.#timeStepMaxMs = timeStepMaxMs;
    }
    this.#resultBytesMax = resultBytesMax;
    this.#fitResults();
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
    if (expiryOf(session) < this.#nextExpiryMs) this.#nextExpiryMs = expiryOf(session);
    for (const oldest of this.#sessions.values()) {
      if (this.#sessions.size <= sessionsMax) break;
      this.#remove(oldest);
      this.#counts.evicted += 1;
    }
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
    this.#acknowledge(session, lowestUnanswered);
    if (sequence < session.lowestUnanswered) {
      const why = `sequence ${sequence} was acknowledged: all below ${session.lowestUnanswered} are`;
      return refused('acknowledged', why);
    }
    const known = session.results.get(sequence);
    if (known !== undefined) return this.#repeat(known);
    if (sequence >= session.lowestUnanswered + session.window) {
      const why = `sequence ${sequence} is beyond the window of ${session.window} from ${session.lowestUnanswered}`;
      return refused('beyond-window', why);
    }
    return {
      kind: 'execute',
      command,
      keep: ({ bytes, isRefusal, isLoose = false }) =>
        this.#keep(session, { sequence, index, bytes, isRefusal, isLoose, place: null }),
    };
  }

  #repeat({ sequence, index, bytes, isRefusal, isLoose }: KeptResult): SettledOutcome {
    if (bytes === null) {
      const why = `sequence ${sequence} was applied with entry ${index}, and its result is not kept`;
      return { kind: 'refused', reason: 'result-dropped', why, index };
    }
    this.#counts.repeated += 1;
    return { kind: 'repeated', result: bytes, isRefusal, index, ...(isLoose === true && { isLoose }) };
  }

  /** The salt of another cluster's session is another. */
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
    // Most commands answer for the one before them, and a window of results stands behind that.
    if (below === lowestUnanswered + 1) {
      const result = results.get(lowestUnanswered);
      if (result !== undefined) this.#forget(session, result);
      return;
    }
    for (const result of results.values()) {
      if (result.sequence < below) this.#forget(session, result);
    }
  }

  /** One that is larger than all may be together makes no place for itself by driving out the others. */
  #keep(session: Session, result: HeldResult): void {
    session.results.set(result.sequence, result);
    this.#hold(result);
    if (result.bytes === null || result.bytes.length > this.#resultBytesMax) this.#drop(result);
    this.#fitResults();
  }

  #hold(result: HeldResult): void {
    if (result.bytes === null) return;
    result.place = this.#kept.join(result);
    this.#resultBytes += result.bytes.length;
  }

  #fitResults(): void {
    while (this.#resultBytes > this.#resultBytesMax && this.#kept.first !== null)
      this.#drop(this.#kept.first.value);
  }

  /** Its bytes alone: that it was executed stays, and so does the order of its session's results. */
  #drop(result: HeldResult): void {
    if (result.place !== null) this.#kept.leave(result.place);
    this.#resultBytes -= result.bytes?.length ?? 0;
    result.place = null;
    result.bytes = null;
    result.isRefusal = false;
  }

  #remove(session: Session): void {
    for (const result of session.results.values()) this.#forget(session, result);
    this.#sessions.delete(session.id.index);
    if (session === this.#latest) this.#latest = null;
  }

  #forget(session: Session, result: HeldResult): void {
    session.results.delete(result.sequence);
    this.#drop(result);
  }

  #earliestExpiry(): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const session of this.#sessions.values()) {
      if (expiryOf(session) < earliest) earliest = expiryOf(session);
    }
    return earliest;
  }
}

/** The last moment of replicated time at which it lives. */
function expiryOf({ lastActiveMs, timeoutMs }: Session): number {
  return lastActiveMs + timeoutMs;
}

function gone({ index }: SessionId): SettledOutcome {
  return refused('session-gone', `session ${index} is closed, expired, evicted, or never was`);
}

function refused(reason: SessionRefusal, why: string): SettledOutcome {
  return { kind: 'refused', reason, why };
}
