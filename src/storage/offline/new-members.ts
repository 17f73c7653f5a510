import { fileNameProblem } from '../../platform/file-names.ts';
import { RecoveryRefused } from '../errors.ts';

/** A member of the cluster that is being created. */
export interface NewMember {
  /** The member's id: 1 to 64 characters of `A-Z a-z 0-9 . _ -`. */
  readonly id: string;
  /**
   * The address on which the member's transport will listen, in that transport's notation (`host:port` for
   * TCP).
   */
  readonly address: string;
}

const ID = /^[A-Za-z0-9._-]{1,64}$/;

/**
 * Validates the member list of a new cluster.
 *
 * @throws RecoveryRefused (`wrong-options`), listing every problem.
 */
export function refuseBadMembers(members: readonly NewMember[]): void {
  const problems: string[] = [];
  if (members.length === 0) problems.push('- members: expected at least one');
  for (const [position, { id, address }] of members.entries()) {
    const at = `members[${position}]`;
    const before = members.slice(0, position);
    if (!ID.test(id) || /^\.+$/.test(id)) {
      problems.push(
        `- ${at}.id: ${JSON.stringify(id)} is not a valid id; expected 1 to 64 characters of A-Z a-z 0-9 . _ -`,
      );
    } else if (before.some((one) => one.id === id)) problems.push(`- ${at}.id: ${id} is listed twice`);
    const problem = fileNameProblem(id);
    if (problem !== null) problems.push(`- ${at}.id: ${id} cannot name its directory, because ${problem}`);
    if (typeof address !== 'string' || address === '') {
      problems.push(`- ${at}.address: expected the address on which its transport will listen`);
    } else if (before.some((one) => one.address === address)) {
      problems.push(`- ${at}.address: ${address} is listed twice`);
    }
  }
  if (problems.length === 0) return;
  throw new RecoveryRefused('wrong-options', `invalid members:\n${problems.join('\n')}`);
}
