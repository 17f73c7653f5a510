import { weightOfEncoded } from '../../common/codec/weight.ts';
import type { WeightLimit } from '../../common/requests/weight-limit.ts';
import { parseSessionRecord } from '../../common/sessions/session-record.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';

/** A large proposal can be offered in many turns. */
const weights = new WeakMap<CommandProposal, number>();

/** Returns the weight of a proposal's command, or 0 if it has none. With `limit`, a heavier value in that command counts instead. */
export function weightOfProposal({ kind, payload }: CommandProposal, limit?: WeightLimit): number {
  try {
    const record = kind === 'command' ? { kind, command: payload } : parseSessionRecord(payload);
    if (record.kind !== 'command') return 0;
    const weight = weightOfEncoded(record.command);
    const values = limit && weight <= limit.maxOf('command') ? limit.valuesIn(record.command) : [];
    return values.reduce((most, value) => Math.max(most, weightOfEncoded(value)), weight);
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
  const weight = weights.getOrInsertComputed(proposal, () => weightOfProposal(proposal, limit));
  return limit.refusalOf('command', weight);
}
