// The refusals of trials and of limits. Those that a query throws travel as text, as all did before command format 3.

import { SIZE_TO_WEIGHT, sizeOfText } from '../../../common/codec/answer-scale.ts';
import type { ChildExit, WorkLimits } from '../../../platform/processes.ts';
import { withRebuildAdvice } from '../../files/write-fit.ts';
import type { SharedRoom } from '../../replica/disk-usage.ts';
import type { Failure, WireResult, WireValue } from './protocol.ts';

const RAW_CODES = { ERROR: 1, BUSY: 5, INTERRUPT: 9, IOERR: 10, FULL: 13, TOOBIG: 18 } as const;
export const PREFIX = 'refused before its commit';
const REFUSAL = new RegExp(
  `^(?:no such table: |the query failed: )?${PREFIX} \\((\\w+)(?: at ([\\d,]+))?\\): (.*)$`,
  's',
);
const MISSING_FUNCTION = /(no such|unknown|wrong number of arguments to) function/;
export const MESSAGE_LENGTH_MAX = 500;

/** The replica decodes and encodes a result in one piece, on its own thread. */
const RESULT_BYTES_MAX = 16 * 1024 * 1024;
const VALUE_BYTES = 16;
/** The memory that the parts of a `ResultSet` take, which is more than they take on their way through the replica. */
const Size = { row: 150, cell: 60, fraction: 32, blob: 110 } as const;
/** No result weighs more than this multiple of its `sizeOf`. */
const WEIGHT_PER_BYTE_MAX = 32;

export interface StatementLimits extends WorkLimits {
  /** The replica's `requestWeightMax`. Heaps differ, so no statement of a committed entry has this limit. */
  readonly resultWeightMax?: number | undefined;
}

export function refusal(code: keyof typeof RAW_CODES, message: string): Failure {
  return { message, code: `SQLITE_${code}`, rawCode: RAW_CODES[code] };
}

/** Describes the end of a process that was running a statement. */
export function refusalAfter(
  { cause, exceeded }: ChildExit,
  subject: 'query' | 'write' | 'statement',
  limits: WorkLimits & { readonly room?: SharedRoom | undefined },
): Failure {
  const option = subject === 'query' ? 'queryTimeoutMs' : 'raise timeoutMs or writeTimeoutMs, or split it up';
  if (exceeded === 'timeMs')
    return refusal('INTERRUPT', `the ${subject} ran for longer than ${limits.timeMs} ms (${option})`);
  if (exceeded === 'freeBytes')
    return refusal(
      'FULL',
      withRebuildAdvice(
        `the ${subject} was about to fill the disk: change fewer rows at a time, or enlarge the disks`,
        limits.room,
      ),
    );
  if (exceeded === undefined) return refusal('INTERRUPT', `the ${subject}'s process has ended (${cause})`);
  return refusal(
    'TOOBIG',
    `the ${subject} needs more than ${limits.memoryBytes} bytes of memory (memoryBytesMax): split it up`,
  );
}

export function sizeOf(results: readonly (WireResult | Failure)[]): number {
  let bytes = 0;
  for (const result of results)
    for (const row of 'code' in result ? [] : result[2])
      for (const value of row)
        bytes += VALUE_BYTES + (((Array.isArray(value) ? value[0] : value) as string)?.length ?? 0);
  return bytes;
}

/** Returns the refusal of results that are too large, or null. */
export function refusalOfSize(
  results: readonly (WireResult | Failure)[],
  weightMax = Number.POSITIVE_INFINITY,
): Failure | null {
  const bytes = sizeOf(results);
  if (bytes > RESULT_BYTES_MAX)
    return refusal('TOOBIG', `the result is larger than ${RESULT_BYTES_MAX} bytes: read it in pages`);
  return WEIGHT_PER_BYTE_MAX * bytes > weightMax
    ? refusalOfWeight(weightOfResults(results), weightMax)
    : null;
}

/** Returns null if the weight is within the limit. */
export function refusalOfWeight(weight: number, weightMax: number): Failure | null {
  if (weight <= weightMax) return null;
  return refusal(
    'TOOBIG',
    `the result weighs ${weight} bytes in memory, more than requestWeightMax (${weightMax}): read it in pages, or give the members larger heaps`,
  );
}

/** This weight has the bounds that answer-scale.ts describes. */
export function weightOfResults(results: readonly (WireResult | Failure)[]): number {
  let size = 0;
  for (const result of results)
    for (const row of 'code' in result ? [] : result[2]) {
      size += Size.row + Size.cell * row.length;
      for (const value of row) size += sizeOfValue(value);
    }
  return Math.ceil(SIZE_TO_WEIGHT * size);
}

function sizeOfValue(value: WireValue): number {
  if (typeof value === 'string') return sizeOfText(value);
  if (typeof value === 'number') return Size.fraction;
  if (typeof value !== 'object' || value === null) return 0;
  return ArrayBuffer.isView(value) ? Size.blob + value.length : sizeOfText(value[0]);
}

/**
 * Returns a refusal if a statement has failed for lack of a function, or null. Its command must not reach the log, because
 * it would succeed on a member that has the function already, or that gets it before applying the entry.
 */
export function refusalOfMissingFunction(failure: Failure): Failure | null {
  const isMissing = failure.code.startsWith('SQLITE_ERROR') && MISSING_FUNCTION.test(failure.message);
  // The failure of a substitute quotes the original one.
  if (!isMissing || failure.isRefusal || refusalIn(failure.message) !== null) return null;
  return { ...failure, ...refusal('ERROR', failure.message) };
}

export function textOf({ code, message, statementIndex, inScript }: Failure): string {
  const place = statementIndex === undefined ? '' : ` at ${[statementIndex, ...(inScript ?? [])]}`;
  return `${PREFIX} (${code.slice('SQLITE_'.length)}${place}): ${message.slice(0, MESSAGE_LENGTH_MAX)}`;
}

/** Returns the refusal that the message of an error holds, or null. */
export function refusalIn(message: string): Failure | null {
  const [, code = '', place, why = ''] = REFUSAL.exec(message) ?? [];
  if (!Object.hasOwn(RAW_CODES, code)) return null;
  const failure = refusal(code as keyof typeof RAW_CODES, why);
  if (place === undefined) return failure;
  const [statementIndex, position = 0, offset] = place.split(',').map(Number);
  return { ...failure, statementIndex, ...(offset !== undefined && { inScript: [position, offset] }) };
}
