// Notices, refuses and accepts a new text of an applied step. Comments and space between statements are no edit. Those inside a statement
// are, because SQLite stores the text of a `CREATE`, and the digest of a database covers it. With a journal, see `edit-effect.ts`.
import { StateMachineFailed } from '../../../common/errors.ts';
import { sha256Of } from '../../../platform/bytes/digest.ts';
import { statementsOf } from '../../rules/sql-text.ts';
import { plainTextOf, type Step } from './steps.ts';

/** Returns the hash of a step's statements. All functions have the same one. */
export function statementsHashOf(body: Step['body']): string {
  if (typeof body !== 'string') return 'function';
  return sha256Of(JSON.stringify(Array.from(statementsOf(plainTextOf(body)), ({ text }) => text)));
}

/** Whether a step has the line with which its author accepts an edit. */
export function isAccepted({ body }: Step): boolean {
  return typeof body === 'string' && body.includes(ACCEPTANCE) && body.includes(acceptanceOf(body));
}

/**
 * @param harm - What the edit would cause.
 * @param memoryPath - The file in which the member remembers its steps.
 */
export function editRefusal(
  label: string,
  { body }: Step,
  harm: string,
  memoryPath: string,
): StateMachineFailed {
  const howToAccept =
    typeof body === 'string'
      ? `begin it with the line "${acceptanceOf(body)}", or delete ${memoryPath} and restart`
      : `delete ${memoryPath} and restart`;
  return new StateMachineFailed(
    `migration ${label} was edited after it had been applied, so ${harm}. Restore its text, and put the change into a new ` +
      `migration. If the edit has no effect on the database, ${howToAccept}`,
    { reason: 'migrate-failed' },
  );
}

const ACCEPTANCE = '-- kontiki: accept edit ';

/** The line names the statements, so that it does not cover a later edit. */
function acceptanceOf(sql: string): string {
  return ACCEPTANCE + statementsHashOf(sql).slice(0, 8);
}
