import { RELEASE } from '../../../src/platform/release.ts';
import { CommandFailed } from '../cluster/failures.ts';

const REASON = 'needs-upgrade';

/** The failure of a call that a member of 0.13.0 does not know. */
export function needsUpgrade(cause: unknown, member = 'the member that answered'): CommandFailed {
  const message = `this needs Kontiki ${RELEASE}, but ${member} runs an earlier release. Upgrade the members: see docs/guide/upgrades.md`;
  return new CommandFailed('KONTIKI_ADMIN_REFUSED', message, { reason: REASON, cause });
}

export const isUpgradeNeeded = (error: unknown): boolean => Object(error).reason === REASON;
