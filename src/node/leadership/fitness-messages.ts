import { bufferOf } from '../../platform/bytes/buffer-of.ts';
import { FULLY_FIT } from '../../raft/election/fitness.ts';
import { type FitnessReport, Grade } from '../../raft/election/state.ts';
import type { Term } from '../../raft/log/entry.ts';

/** The topic of a member's fitness in a term. A follower answers the report of its leader with its own. */
export const REPORT_TOPIC = 'fitness';
/**
 * The topic with which a leader announces that it has chosen the receiver to lead a term. The body is that
 * term.
 */
export const HEIR_TOPIC = 'heir';

/** A term is a big-endian double. */
export function encodeTerm(term: Term): Uint8Array {
  const body = Buffer.alloc(8);
  body.writeDoubleBE(term);
  return body;
}

/** Returns null if the body does not begin with a term. */
export function parseTerm(body: Uint8Array): Term | null {
  const term = body.length < 8 ? null : bufferOf(body).readDoubleBE();
  return Number.isSafeInteger(term) ? term : null;
}

/**
 * A report is the term, and then one byte for each field. A later release may append more.
 *
 * @param isAboutSpace - From a leader, it asks the receiver to measure its disk before it answers. That answer has it too, except in 0.13.0.
 */
export function encodeReport(
  term: Term,
  { grade, priority, isBusy, reachesQuorum }: FitnessReport,
  isAboutSpace = false,
): Uint8Array {
  const fields = [grade, priority, Number(isBusy), Number(reachesQuorum), ...(isAboutSpace ? [1] : [])];
  return Uint8Array.of(...encodeTerm(term), ...fields);
}

/** Returns null if the body is malformed. */
export function parseReport(
  body: Uint8Array,
): { readonly term: Term; readonly report: FitnessReport; readonly isAboutSpace: boolean } | null {
  const term = parseTerm(body);
  const [code, priority = 0, isBusy, reachesQuorum, isAboutSpace] = body.subarray(8);
  const grade = Object.values(Grade).find((one) => one === code);
  if (term === null || grade === undefined || priority > FULLY_FIT.priority || reachesQuorum === undefined)
    return null;
  const report = { grade, priority, isBusy: isBusy === 1, reachesQuorum: reachesQuorum === 1 };
  return { term, report, isAboutSpace: isAboutSpace === 1 };
}
