import type { LogHole, LogPosition } from '../../contract.ts';
import type { NumberRange, OpenVerdict, RefusedVerdict } from './recover.ts';

/** Describes the damage that recovery found, for an operator. */
export function describeVerdict(verdict: Exclude<OpenVerdict, { kind: 'clean' }> | RefusedVerdict): string {
  switch (verdict.kind) {
    case 'holes':
      return describeHoles(verdict.holes, verdict);
    case 'tail-lost':
      return (
        `missing or corrupt at the end of the log: ${describeRange(verdict.lost)}, after index ` +
        `${verdict.lastIndex}. Cause: ${verdict.why}`
      );
    case 'hard-state-lost':
      return `term and vote are lost: ${verdict.why}`;
    case 'floor-lost':
      return verdict.why;
  }
}

/**
 * Describes, for an operator, the ranges of entries lost from the middle of a log.
 *
 * @param missing - The numbers of the missing blocks, as far as they are known.
 */
export function describeHoles(
  holes: readonly LogHole[],
  { end, missing }: { readonly end: LogPosition; readonly missing: readonly NumberRange[] },
): string {
  const entries = holes.map(({ from, to }) => `entries ${from} to ${to}`).join(', ');
  const blocks = missing.length === 0 ? '' : ` (${missing.map(describeRange).join(', ')})`;
  return `missing or corrupt in the middle of the log: ${entries}${blocks}. The log continues to index ${end.index}`;
}

/** Describes, for an operator, that the snapshot preceding a compacted log is lost. */
export function describeLostSnapshot({ index }: Pick<LogPosition, 'index'>): string {
  return `the log begins after entry ${index}, but there is no intact snapshot at or after that index`;
}

function describeRange({ from, to }: NumberRange): string {
  return from === to ? `block ${from}` : `blocks ${from} to ${to}`;
}
