import type { SessionOutcome } from '../../../src/common/sessions/session-outcome.ts';
import { parseSessionRecord } from '../../../src/common/sessions/session-record.ts';
import type { Observation } from '../../../src/node/base/observation.ts';

/** The observation of an applied entry, with the result that the replica reported for it. */
export type Applied = Extract<Observation, { readonly kind: 'applied' }>;

/**
 * Returns the command that the replica reports having passed to its state machine for this entry, or null if
 * it passed none.
 */
export function appliedCommand({ entry, result }: Applied): Uint8Array | null {
  if (entry.kind === 'command') return entry.payload;
  if (entry.kind !== 'session' || (result as SessionOutcome | null)?.kind !== 'executed') return null;
  return commandIn(entry.payload);
}

/**
 * Returns the user's command inside the payload of a client-session log entry, whether or not the command was
 * executed. Returns null if the entry carries no command.
 */
export function commandIn(payload: Uint8Array): Uint8Array | null {
  const record = parseSessionRecord(payload);
  return record.kind === 'command' ? record.command : null;
}
