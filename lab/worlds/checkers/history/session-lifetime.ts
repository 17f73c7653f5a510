import type { SessionOutcome } from '../../../../src/common/sessions/session-outcome.ts';
import { parseSessionRecord } from '../../../../src/common/sessions/session-record.ts';
import type { Entry, Index } from '../../../../src/raft/log/entry.ts';
import { isLibraryRecord } from '../../../../src/storage/library-format.ts';
import type { Applied } from '../applied-command.ts';
import type { Checker, WorldObservation } from '../checker.ts';

interface Session {
  readonly timeoutMs: number;
  readonly lifetimeMs: number;
  activeAtMs: number;
  /** The session clock at the session's last entry, or null once that clock has expired the session. */
  clockMs: number | null;
}

/**
 * Checks that a session is not refused as expired before its timeout has passed. The idle time is counted
 * generously, from when the session's previous entry was first written until the refusal is first applied. A
 * session may lose one step of the session clock, by which the log lags behind the leader.
 *
 * An idle client notices an early expiry only if it returns at the right moment. So the checker also follows the
 * session clock in the log, and judges each session when that clock passes its timeout.
 *
 * Does not check: runs with faulty clocks, or sessions that may have been evicted.
 */
export class SessionLifetime implements Checker {
  readonly name = 'session-lifetime';
  readonly property = 'A session does not expire before it has been idle for its timeout.';
  readonly watches = ['write', 'applied'] as const;
  hasExamined = false;
  /** When each session entry that no replica has applied yet was first written, by its position. */
  readonly #writtenAtMs = new Map<string, number>();
  /** The open sessions, by the index of the entry that opened them. */
  readonly #sessions = new Map<Index, Session>();
  #clockMs = 0;
  #stepMs = 0;
  #appliedIndex: Index = 0;

  observe(world: WorldObservation): string | null {
    if (world.kind !== 'replica') return null;
    const { observation, atMs } = world;
    if (observation.kind === 'applied') return this.#checkApplied(observation, atMs);
    for (const entry of observation.kind === 'write' ? observation.write.entries : []) {
      const isNew = entry.kind === 'session' && entry.index > this.#appliedIndex;
      if (isNew && !this.#writtenAtMs.has(positionOf(entry))) this.#writtenAtMs.set(positionOf(entry), atMs);
    }
    return null;
  }

  #checkApplied({ entry, result }: Applied, atMs: number): string | null {
    if (entry.kind !== 'session' || isLibraryRecord(entry) || entry.index <= this.#appliedIndex) return null;
    this.#appliedIndex = entry.index;
    const activeAtMs = this.#writtenAtMs.get(positionOf(entry)) ?? 0;
    this.#writtenAtMs.delete(positionOf(entry));
    const record = parseSessionRecord(entry.payload);
    const early = record.kind === 'malformed' ? null : this.#advanceClock(record.stampMs, atMs);
    if (early !== null) return `entry ${entry.index} ${early}`;
    if (record.kind === 'open') {
      this.hasExamined = true;
      if (this.#sessions.size >= record.sessionsMax) this.#sessions.forEach(excuse);
      const { timeoutMs, timeStepMaxMs } = record;
      const lifetimeMs = timeoutMs - timeStepMaxMs;
      this.#stepMs = timeStepMaxMs;
      this.#sessions.set(entry.index, { timeoutMs, lifetimeMs, activeAtMs, clockMs: this.#clockMs });
    }
    if (record.kind === 'close') this.#sessions.delete(record.id.index);
    const session = record.kind === 'command' ? this.#sessions.get(record.id.index) : undefined;
    if (record.kind !== 'command' || session === undefined) return null;
    const outcome = result as SessionOutcome;
    if (outcome.kind !== 'refused' || outcome.reason !== 'session-gone') {
      session.activeAtMs = activeAtMs;
      session.clockMs = this.#clockMs;
      return null;
    }
    this.#sessions.delete(record.id.index);
    const idleMs = Math.round(atMs - session.activeAtMs);
    return idleMs >= session.lifetimeMs
      ? null
      : `entry ${entry.index} found session ${record.id.index} expired after at most ${idleMs} ms without a command; it had to last ${session.lifetimeMs} ms`;
  }

  /** Describes a session that this timestamp expires early, or returns null. */
  #advanceClock(stampMs: number, atMs: number): string | null {
    this.#clockMs = Math.max(this.#clockMs, Math.min(stampMs, this.#clockMs + this.#stepMs));
    for (const [index, session] of this.#sessions) {
      if (session.clockMs === null || this.#clockMs <= session.clockMs + session.timeoutMs) continue;
      session.clockMs = null;
      const idleMs = Math.round(atMs - session.activeAtMs);
      // A pause between stamping an entry and writing it adds a step to the half by which the clock may lag.
      if (idleMs < session.lifetimeMs - this.#stepMs / 2)
        return `expired session ${index} after at most ${idleMs} ms without a command; it had to last ${session.lifetimeMs} ms`;
    }
    return null;
  }
}

function excuse(session: Session): void {
  session.activeAtMs = Number.NEGATIVE_INFINITY;
}

function positionOf({ index, term }: Entry): string {
  return `${index}.${term}`;
}
