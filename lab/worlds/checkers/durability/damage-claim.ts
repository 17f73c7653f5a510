import type { Index } from '../../../../src/raft/log/entry.ts';
import type { LogDamage, RecoveredLog } from '../../../../src/storage/contract.ts';
import { LogTerms } from '../log-terms.ts';

/**
 * Checks a storage's report of missing log entries against the log as it was before the damage. Returns a
 * description of the first false claim, or null if the report is accurate. Every original entry must either
 * still be held, before the first missing range (hole), or lie between that range and the log's end, which
 * must be reported correctly or as unknown.
 *
 * If the snapshot may have been lost, the log may begin before its floor (compaction point): after an older
 * snapshot, or at index 0.
 *
 * If the most recent writes are lost, they may include one that truncated the log. The truncated entries then
 * reappear, so the recovered log may also be a prefix of one of the `former` logs.
 */
export function findFalseClaim(
  recovered: RecoveredLog & { readonly damage: LogDamage },
  expected: LogTerms,
  { former, mayLackSnapshot }: { readonly former: readonly LogTerms[]; readonly mayLackSnapshot: boolean },
): string | null {
  const { damage } = recovered;
  const found = new LogTerms(recovered);
  const isEarlier = mayLackSnapshot && found.floorIndex < expected.floorIndex;
  if (!isEarlier && (found.floorIndex !== expected.floorIndex || found.floorTerm !== expected.floorTerm)) {
    return `a log that begins after entry ${found.floorIndex}, but it began after entry ${expected.floorIndex}`;
  }
  if (damage.end === null) {
    if (damage.holes.length > 0) return 'ranges of missing entries in a log whose end is unknown';
    return [expected, ...former].some((log) => isPrefixOf(found, log))
      ? null
      : describeDifference(found, expected);
  }
  if (!isPrefixOf(found, expected)) return describeDifference(found, expected);
  const { index, term } = damage.end;
  if (index !== expected.lastIndex || term !== expected.lastTerm) {
    return `an end at entry ${index} of term ${term}, but the last entry was ${expected.lastIndex} of term ${expected.lastTerm}`;
  }
  return findFalseHole(damage, found.lastIndex, expected);
}

function findFalseHole({ holes }: LogDamage, heldThrough: Index, expected: LogTerms): string | null {
  if (holes[0]?.from !== heldThrough + 1) {
    const first =
      holes[0] === undefined ? 'no missing entries' : `missing entries starting at entry ${holes[0].from}`;
    return `${first} in a log that is intact only up to ${heldThrough}`;
  }
  let after = heldThrough;
  for (const { from, to, anchor } of holes) {
    if (from <= after || to < from || to > expected.lastIndex) {
      return `missing entries ${from} to ${to}, which is not a range between entry ${after} and the last entry ${expected.lastIndex}`;
    }
    const anchored = `missing entries ${from} to ${to}, to be verified against entry ${anchor.index} of term ${anchor.term}`;
    if (anchor.index !== to && anchor.index !== to + 1) return anchored;
    const term = expected.termAt(anchor.index);
    if (anchor.index >= expected.floorIndex && !expected.mayHold(anchor.index, anchor.term)) {
      return `${anchored}, but ${term === null ? 'there was no such entry' : `that entry had term ${term}`}`;
    }
    after = to;
  }
  return null;
}

function isPrefixOf(found: LogTerms, log: LogTerms): boolean {
  return found.lastIndex <= Math.max(log.lastIndex, found.floorIndex) && differsAt(found, log) === null;
}

function differsAt(found: LogTerms, log: LogTerms): Index | null {
  return found.firstDifference(log, found.lastIndex);
}

function describeDifference(found: LogTerms, expected: LogTerms): string {
  const index = differsAt(found, expected) ?? found.lastIndex;
  const expectedTerm = expected.termAt(index);
  return `entry ${index} of term ${found.termAt(index)}, but ${expectedTerm === null ? 'there was no such entry' : `that entry had term ${expectedTerm}`}`;
}
