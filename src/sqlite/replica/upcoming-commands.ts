import type { CommandCodec } from '../../common/codec/command-codec.ts';
import { parseSessionRecord, type SessionCommand } from '../../common/sessions/session-record.ts';
import type { UpcomingEntries } from '../../node/apply/applier.ts';
import { stampOfCall } from '../../node/time/stamp-table.ts';
import type { AppliedVersions } from '../../node/versions/applied-versions.ts';
import type { CommandProposal } from '../../raft/log/proposal.ts';
import { parseStampRecord } from '../../storage/library-format.ts';
import { DecodingBudget } from './decoding-budget.ts';
import type { PlacedCommand } from './writer-hooks.ts';

export interface DecodedCommand {
  readonly command: unknown;
  /** The session's record around the command, if it has one. */
  readonly record: SessionCommand | null;
}

/** Returns the command in a proposal or entry, or null if it holds none. An invalid one fails when it is applied. */
export function commandIn(
  { kind, payload }: CommandProposal,
  codec: CommandCodec<unknown>,
): DecodedCommand | null {
  try {
    const record = kind === 'session' ? parseSessionRecord(payload) : null;
    if (record !== null && record.kind !== 'command') return null;
    return { command: codec.decode(record?.command ?? payload), record };
  } catch {
    return null;
  }
}

/** Yields the commands from a position in a batch on, up to the first entry that is neither a command nor a stamp. */
export function* upcomingCommands(
  { entries, from }: UpcomingEntries,
  versions: AppliedVersions,
  codec: CommandCodec<unknown>,
): Generator<PlacedCommand> {
  const budget = new DecodingBudget();
  let stamp = versions.stamps.latest;
  for (let position = from; position < entries.length && stamp !== null; position += 1) {
    const entry = entries[position];
    if (entry?.kind !== 'command' && entry?.kind !== 'session') return;
    if (!budget.takes(entry)) return;
    const { index, term, payload } = entry;
    const recorded = entry.kind === 'session' ? parseStampRecord(payload) : null;
    const decoded = recorded === null ? commandIn(entry, codec) : null;
    if (decoded === null) stamp = recorded;
    else {
      const meta = { index, term, version: versions.active.stateMachine, stamp: stampOfCall(stamp, index) };
      yield { command: decoded.command, bytes: payload.length, meta };
    }
  }
}
