import { decodedSize } from '../../../common/codec/decoded-size.ts';
import { parseSessionRecord } from '../../../common/sessions/session-record.ts';
import type { CommandProposal } from '../../../raft/log/proposal.ts';

/**
 * Returns the `decodedSize` of the command in a proposal or an entry, or 0 if it has none. Members encode every command themselves,
 * so one that cannot be measured is the work of another codec, and also counts as 0.
 */
export function decodedBytesOf({ kind, payload }: CommandProposal, stopAt: number): number {
  try {
    if (kind === 'command') return decodedSize(payload, stopAt).bytes;
    const record = parseSessionRecord(payload);
    return record.kind === 'command' ? decodedSize(record.command, stopAt).bytes : 0;
  } catch {
    return 0;
  }
}
