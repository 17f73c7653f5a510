import { weightOfEncoded } from '../../common/codec/weight.ts';
import type { WeightLimit } from '../../common/requests/weight-limit.ts';
import { parseSessionRecord } from '../../common/sessions/session-record.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';

/** A large proposal can be offered in many turns. */
const weights = new WeakMap<CommandProposal, number>();

/** Returns the weight of the command in a proposal or an entry, or 0 if it has none. */
export function weightOfProposal({ kind, payload }: CommandProposal): number {
  if (kind === 'command') return weightOfEncoded(payload);
  try {
    const record = parseSessionRecord(payload);
    return record.kind === 'command' ? weightOfEncoded(record.command) : 0;
  } catch {
    return 0;
  }
}

/**
 * Returns null if the proposal is within the limit. A leader asks this before it decodes or appends a proposal, which is the last
 * chance: a committed entry is never refused.
 *
 * @param limit - Null with a custom codec, whose commands cannot be weighed.
 */
export function refusalOfWeight(proposal: CommandProposal, limit: WeightLimit | null): Error | null {
  if (!limit?.mayExceed('command', proposal.payload.length)) return null;
  const weight = weights.get(proposal) ?? weightOfProposal(proposal);
  weights.set(proposal, weight);
  return limit.refusalOf('command', weight);
}
