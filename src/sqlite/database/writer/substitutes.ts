// The commands that a leader appends in place of those that it does not admit. See `CommandTrials`.
import { type Command, decodeCommand, statementsIn, type Work } from '../commands.ts';
import { type Failure, type SqlCommand, type Ticket, withTimeout } from '../protocol.ts';
import { isRefusingStatement, refusingStatement } from '../refusals.ts';

/** A command, and the part of it that is refused. In a group, that is the statements of some of its callers. */
export interface Refused {
  readonly command: Extract<Command, { kind: 'run' }>;
  readonly work: Work;
}

export function isSubstitute(value: unknown): boolean {
  const command = decodeCommand(value);
  return command?.kind === 'run'
    ? statementsIn(command.sql).some(isRefusingStatement)
    : command?.kind === 'unlock';
}

/** Whether work only reports a refusal, and so needs no trial. */
export function isRefusal({ sql }: Work): boolean {
  return sql.kind !== 'migrate' && statementsIn(sql).every(isRefusingStatement);
}

/** Returns a command with the answer of a held write lock, after which every client sends its write again. */
export function postponementOf({ command }: Refused): unknown {
  return ['unlock', command.ticket];
}

/** The substitute gives up the same ticket as the command would have. */
export function substituteFor(
  { command: { sql, ticket, timeoutMs }, work }: Refused,
  failure: Failure,
): SqlCommand {
  const statement = refusingStatement(failure);
  if (sql.kind === 'commit') {
    // A transaction that has caught the failure of a statement still commits. A script can have run in part.
    const { statementIndex = -1 } = failure;
    const [failed, isCaught] = sql.writes[statementIndex] ?? [];
    if (isCaught && failed?.[1] !== null)
      return withTimeout(
        ['commit', ticket as Ticket, sql.writes.with(statementIndex, [statement, true])],
        timeoutMs,
      );
    return ['commit', ticket as Ticket, [[statement, false]]];
  }
  if (sql.kind !== 'each' || work.sql.kind !== 'each') return ['write', ticket, [statement]];
  const [first, end] = [work.sql.first, work.sql.first + work.sql.statements.length];
  const statements = sql.statements.map((old, at) =>
    at < first || at >= end || isRefusingStatement(old) ? old : statement,
  );
  return withTimeout(['each', ticket, statements], timeoutMs);
}
