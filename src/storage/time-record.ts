import { bufferOf } from '../platform/bytes/buffer-of.ts';
import { readIntegerLE } from '../platform/bytes/read-integer.ts';
import type { ClusterId } from '../raft/identity.ts';

/**
 * A library record (see `library-format.ts`) that advances the log's time. Numbers are little-endian doubles, and
 * sizes are in bytes.
 *
 *     2, the number of the timer table 1, elapsed milliseconds 8, and optionally the settings as JSON:
 *     [cluster id, [[stream, historyEvents, historyBytes], ...]]
 */
export interface TimeRecord {
  readonly elapsedMs: number;
  /** Present in the first record of each term. */
  readonly settings: LeaderSettings | null;
}

/** The settings that all replicas must share, but cannot take from their own storage or code. */
export interface LeaderSettings {
  readonly cluster: ClusterId;
  readonly streams: readonly StreamSettings[];
}

export type StreamSettings = readonly [name: string, historyEvents: number, historyBytes: number];

// These constants are part of `TIME_FORMAT`. Replicas that disagreed on them would diverge.
export const TIMER_TABLE = 1;
export const EVENT_TABLE = 2;
/** A command follows a time record by less than this, so a timer waits this much longer than its delay. */
export const TIME_STEP_MS = 10;
/** The most timers that fire at one time record. */
export const FIRINGS_MAX = 256;

const RECORD_VERSION = 2;
const SETTINGS_AT = 10;

export function encodeTimeRecord({ elapsedMs, settings }: TimeRecord): Uint8Array {
  const text = settings === null ? '' : JSON.stringify([settings.cluster, settings.streams]);
  const bytes = Buffer.alloc(SETTINGS_AT + Buffer.byteLength(text));
  bytes[0] = RECORD_VERSION;
  bytes[1] = TIMER_TABLE;
  bytes.writeDoubleLE(elapsedMs, 2);
  bytes.write(text, SETTINGS_AT);
  return bytes;
}

/** Returns null if the payload of a session entry is not a valid time record. */
export function parseTimeRecord(payload: Uint8Array): TimeRecord | null {
  if (payload[0] !== RECORD_VERSION || payload[1] !== TIMER_TABLE || payload.length < SETTINGS_AT)
    return null;
  const elapsedMs = readIntegerLE(payload, 2);
  if (!Number.isSafeInteger(elapsedMs) || elapsedMs < 0) return null;
  if (payload.length === SETTINGS_AT) return { elapsedMs, settings: null };
  const settings = parseSettings(bufferOf(payload).toString('utf8', SETTINGS_AT));
  return settings === null ? null : { elapsedMs, settings };
}

function parseSettings(text: string): LeaderSettings | null {
  try {
    const [cluster, streams] = JSON.parse(text);
    return typeof cluster === 'string' && streams.every(isStreamSettings) ? { cluster, streams } : null;
  } catch {
    return null;
  }
}

function isStreamSettings([name, ...limits]: readonly unknown[]): boolean {
  const isLimit = (limit: unknown): boolean => Number.isSafeInteger(limit) && Number(limit) > 0;
  return typeof name === 'string' && limits.length === 2 && limits.every(isLimit);
}
