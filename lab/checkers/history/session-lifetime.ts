import type { SessionOutcome } from '../../../src/common/sessions/session-outcome.ts';
import { parseSessionRecord } from '../../../src/common/sessions/session-record.ts';
import type { Entry, Index } from '../../../src/raft/log/entry.ts';
import { isLibraryRecord } from '../../../src/storage/library-format.ts';
import type { Applied } from '../applied-command.ts';
import type { Checker, WorldObservation } from '../checker.ts';

/**
 * Checks that a session is not refused as expired before its timeout has passed. The idle time is counted
 * generously, from when the session's previous entry was first written until the refusal is first applied. A
 * session may lose one step of the session clock, by which the log lags behind the leader.
 *
 * Does not check: runs with faulty clocks, or sessions that may have been evicted.
 */
export class SessionLifetime implements Checker {
  readonly name = 'session-lifetime';
  readonly property = 'A session does not expire before it has been idle for its timeout.';
  readonly watches = ['write', 'applied'] as const;
  /** When each session entry that no replica has applied yet was first written, by its position. */
  readonly #writtenAtMs = new Map<string, number>();
  /** The open sessions, by the index of the entry that opened them. */
  readonly #sessions = new Map<Index, { readonly lifetimeMs: number; activeAtMs: number }>();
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
    if (record.kind === 'open') {
      if (this.#sessions.size >= record.sessionsMax) this.#sessions.forEach(excuse);
      this.#sessions.set(entry.index, { lifetimeMs: record.timeoutMs - record.timeStepMaxMs, activeAtMs });
    }
    if (record.kind === 'close') this.#sessions.delete(record.id.index);
    const session = record.kind === 'command' ? this.#sessions.get(record.id.index) : undefined;
    if (record.kind !== 'command' || session === undefined) return null;
    const outcome = result as SessionOutcome;
    if (outcome.kind !== 'refused' || outcome.reason !== 'session-gone') {
      session.activeAtMs = activeAtMs;
      return null;
    }
    this.#sessions.delete(record.id.index);
    const idleMs = Math.round(atMs - session.activeAtMs);
    return idleMs >= session.lifetimeMs
      ? null
      : `entry ${entry.index} found session ${record.id.index} expired after at most ${idleMs} ms without a command; it had to last ${session.lifetimeMs} ms`;
  }
}

function excuse(session: { activeAtMs: number }): void {
  session.activeAtMs = Number.NEGATIVE_INFINITY;
}

function positionOf({ index, term }: Entry): string {
  return `${index}.${term}`;
}
