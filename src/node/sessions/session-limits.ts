import { aPositiveInteger } from '../../common/option-checks.ts';
import type { SessionLimits } from '../../common/sessions/session-record.ts';
import { andThen, isIntegerIn, type OptionTable } from '../../raft/option-validation.ts';

/**
 * Limits on client sessions. A session is opened with the settings of the leader at that time. They are
 * recorded in the log, so replicas with other settings still apply it identically. Use the same settings
 * everywhere nevertheless; otherwise a session's limits depend on which replica is the leader.
 */
export interface SessionSettings {
  /**
   * A session that sends nothing for longer than this many milliseconds expires. Default 3,600,000 (an hour).
   */
  readonly sessionTimeoutMs?: number | undefined;
  /** The maximum number of sessions. Opening one more evicts the least recently active. Default 10,000. */
  readonly sessionsMax?: number | undefined;
  /** The maximum number of unanswered commands per session, at most 65,536. Default 128. */
  readonly sessionWindow?: number | undefined;
  /**
   * The maximum bytes of results stored for retries, across all sessions. The oldest results are dropped
   * first. Default 64 MiB.
   */
  readonly sessionResultBytesMax?: number | undefined;
  /**
   * The most that one log entry can advance the session clock, in milliseconds. That clock is kept in the log
   * and decides when sessions expire. The value must not exceed a quarter of `sessionTimeoutMs`. While
   * sessions exist but are idle, the leader appends a small entry at half this interval. On a `RaftHost` it
   * defers these entries for up to 60 times this interval, so that the group can stay quiescent. Default
   * 10,000, or a quarter of `sessionTimeoutMs` if that is less.
   */
  readonly sessionTimeStepMaxMs?: number | undefined;
}

const WINDOW_MAX = 65_536;
const TIMEOUT_MS = 3_600_000;
/**
 * One entry may advance the session clock by at most a quarter of the timeout, so that no single entry can
 * expire a recently active session. That step must be at least 1 ms.
 */
const TIMEOUT_STEPS_MIN = 4;

export function resolveSessionLimits(settings: SessionSettings): SessionLimits {
  const timeoutMs = settings.sessionTimeoutMs ?? TIMEOUT_MS;
  return {
    timeoutMs,
    window: settings.sessionWindow ?? 128,
    sessionsMax: settings.sessionsMax ?? 10_000,
    resultBytesMax: settings.sessionResultBytesMax ?? 64 * 1024 * 1024,
    timeStepMaxMs:
      settings.sessionTimeStepMaxMs ?? Math.min(10_000, Math.floor(timeoutMs / TIMEOUT_STEPS_MIN)),
  };
}

export const sessionOptions: OptionTable<SessionSettings> = {
  sessionTimeoutMs: andThen(aPositiveInteger, (name, ms) =>
    Number(ms) < TIMEOUT_STEPS_MIN ? [`${name}: ${ms} is less than ${TIMEOUT_STEPS_MIN}`] : [],
  ),
  sessionsMax: aPositiveInteger,
  sessionWindow: andThen(aPositiveInteger, (name, window) =>
    Number(window) > WINDOW_MAX ? [`${name}: ${window} is more than ${WINDOW_MAX}`] : [],
  ),
  sessionResultBytesMax: aPositiveInteger,
  sessionTimeStepMaxMs: andThen(aPositiveInteger, (name, stepMs, { sessionTimeoutMs }: SessionSettings) => {
    const timeoutMs = sessionTimeoutMs ?? TIMEOUT_MS;
    if (!isIntegerIn(timeoutMs, TIMEOUT_STEPS_MIN) || Number(stepMs) * TIMEOUT_STEPS_MIN <= timeoutMs)
      return [];
    return [`${name}: ${stepMs} is more than a quarter of sessionTimeoutMs (${timeoutMs})`];
  }),
};
