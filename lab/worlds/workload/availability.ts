import type { Operation } from './history.ts';

/** An interval during which clients were waiting and no operation was acknowledged. */
export interface Outage {
  readonly fromMs: number;
  readonly toMs: number;
  readonly durationMs: number;
}

/**
 * Returns the longest interval in which clients waited and no operation was acknowledged, or null if there
 * were no operations.
 */
export function longestOutage(operations: readonly Operation[], untilMs: number): Outage | null {
  let longest: Outage | null = null;
  for (const outage of outages(operations, untilMs)) {
    if (longest === null || outage.durationMs > longest.durationMs) longest = outage;
  }
  return longest;
}

/**
 * Returns all outages (intervals in which clients waited and no operation was acknowledged), in order. Only
 * an acknowledgement ends an outage, so clients that give up and pause before retrying do not make a dead
 * cluster look available. An outage starts at the last acknowledgement if a client was waiting then, and
 * otherwise at the next call. A patient call does not count as waiting, but its acknowledgement ends an outage.
 *
 * @param untilMs - The end of the observed period. Operations that are still running count as waiting until
 *   then.
 */
export function outages(operations: readonly Operation[], untilMs: number): Outage[] {
  const moments = operations.flatMap(momentsOf).sort((a, b) => a.sequence - b.sequence);

  const found: Outage[] = [];
  let waiting = 0;
  let sinceMs: number | null = null;
  let lastGaveUpMs: number | null = null;
  const close = (toMs: number): void => {
    if (sinceMs === null) return;
    // Clocks have microsecond resolution, so round away the floating-point error of the subtraction.
    found.push({ fromMs: sinceMs, toMs, durationMs: Math.round((toMs - sinceMs) * 1000) / 1000 });
  };
  for (const { atMs, kind } of moments) {
    if (kind === 'call') {
      waiting += 1;
      sinceMs ??= atMs;
      continue;
    }
    waiting -= 1;
    if (kind === 'given up') {
      lastGaveUpMs = atMs;
    } else {
      close(atMs);
      sinceMs = waiting > 0 ? atMs : null;
    }
  }
  if (waiting > 0) close(untilMs);
  else if (lastGaveUpMs !== null) close(lastGaveUpMs);
  return found;
}

interface Moment {
  readonly atMs: number;
  readonly sequence: number;
  readonly kind: 'call' | 'acknowledged' | 'given up';
}

function momentsOf({ calledAtMs, calledSequence, outcome, isPatient }: Operation): Moment[] {
  if (isPatient && outcome?.kind !== 'ok') return [];
  const call: Moment = { atMs: calledAtMs, sequence: calledSequence, kind: 'call' };
  if (outcome === null) return [call];
  const { atMs, sequence } = outcome;
  const end: Moment = { atMs, sequence, kind: outcome.kind === 'ok' ? 'acknowledged' : 'given up' };
  return [isPatient ? { ...end, kind: 'call' } : call, end];
}
