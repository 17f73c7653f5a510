import type { Entry, Term } from '../raft/log/entry.ts';
import type { LogHole } from './contract.ts';
import { validateEntryOrder } from './validate-write.ts';

/**
 * Validates entries that are meant to fill the end of a hole. Returns a description of the problem, or null
 * if they are valid. The last entry must lie within the hole.
 *
 * @param termBefore - The term of the entry before the hole.
 */
export function validateRepair(
  entries: readonly Entry[],
  hole: LogHole,
  termBefore: Term | null,
): string | null {
  const { from, to, anchor } = hole;
  const [first, last] = [entries[0], entries.at(-1)];
  if (first === undefined || last === undefined) return null;
  if (last.index !== to) return `a repair ends at entry ${last.index}; the hole is from ${from} to ${to}`;
  if (first.index < from) return `a repair begins at entry ${first.index}; the hole is from ${from} to ${to}`;
  const problem = validateEntryOrder(entries, { index: first.index - 1, term: termBefore ?? 0 });
  if (problem !== null) return problem;
  const { index, term } = last;
  const fits = anchor.index === index ? term === anchor.term : term <= anchor.term;
  if (fits) return null;
  return `entry ${index} is of term ${term}, but entry ${anchor.index} is of term ${anchor.term}`;
}
