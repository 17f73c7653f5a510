import { type DecodedSize, decodedSize } from '../../../common/codec/decoded-size.ts';
import { parseSessionRecord } from '../../../common/sessions/session-record.ts';
import type { CommandProposal } from '../../../raft/log/proposal.ts';

/**
 * Returns the `decodedSize` of the command in a proposal or an entry, or null if it has none. Members encode every command themselves,
 * so one that cannot be measured is the work of another codec, and also gives null.
 */
export function decodedSizeOf({ kind, payload }: CommandProposal, stopAt: number): DecodedSize | null {
  try {
    if (kind === 'command') return decodedSize(payload, stopAt);
    const record = parseSessionRecord(payload);
    return record.kind === 'command' ? decodedSize(record.command, stopAt) : null;
  } catch {
    return null;
  }
}
