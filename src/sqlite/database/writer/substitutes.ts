// The commands that a leader appends in place of those that it does not admit. See `CommandTrials`.

import { isRefused } from '../commands/command-format.ts';
import { type Command, decodeCommand, statementsIn, type Work } from '../commands/commands.ts';
import {
  type CommandFormat,
  commitCommand,
  type Failure,
  type SqlCommand,
  type Ticket,
  type WireStatement,
  withTimeout,
} from '../protocol/protocol.ts';

/** A command, and the part of it that is refused. In a group, that is the statements of some of its callers. */
export interface Refused {
  readonly command: Extract<Command, { kind: 'run' }>;
  readonly work: Work;
}

/**
 * Each refusal makes the trial of a group start again. After this many, the later statements that are like the refused one
 * share its refusal. Otherwise a burst of inserts into a full database would keep all other writes out until they time out.
 */
const SINGLE_REFUSALS_MAX = 4;
const INSERTION = /^(insert|replace)/i;

export function isSubstitute(value: unknown): boolean {
  const command = decodeCommand(value);
  return command?.kind === 'run'
    ? statementsIn(command.sql).some(isRefused)
    : command?.kind === 'unlock' || command?.kind === 'refuse';
}

/** Whether work only reports a refusal, and so needs no trial. */
export function isRefusal({ sql }: Work): boolean {
  return sql.kind !== 'migrate' && statementsIn(sql).every(isRefused);
}

/** The substitute gives up the same ticket as the command would have. It ends a shared hold, so the successors fail too. */
export function substituteFor(
  { command: { sql, ticket, timeoutMs }, work }: Refused,
  failure: Failure,
  format: CommandFormat,
): SqlCommand {
  const statement = format.refusedStatement(failure);
  if (sql.kind === 'commit') {
    // A transaction that has caught the failure of a statement still commits. A script can have run in part.
    const { statementIndex = -1 } = failure;
    const [failed, isCaught] = sql.writes[statementIndex] ?? [];
    if (isCaught && failed?.[1] !== null)
      return withTimeout(
        commitCommand(
          ticket as Ticket,
          sql.writes.with(statementIndex, [statement, true]),
          sql.turn,
          sql.next,
        ),
        timeoutMs,
      );
    return format.refusal(failure, ticket, true);
  }
  if (sql.kind !== 'each' || work.sql.kind !== 'each') return format.refusal(failure, ticket, false);
  const [first, end] = [work.sql.first, work.sql.first + work.sql.statements.length];
  const isShared = sql.statements.filter(isRefused).length >= SINGLE_REFUSALS_MAX;
  const isAffected = (old: WireStatement, at: number): boolean =>
    at < end ? at >= first : isShared && failAlike(old, sql.statements[first] as WireStatement, failure);
  const statements = sql.statements.map((old, at) =>
    isAffected(old, at) && !isRefused(old) ? statement : old,
  );
  return withTimeout(['each', ticket, statements], timeoutMs);
}

function failAlike([one]: WireStatement, [other]: WireStatement, { code }: Failure): boolean {
  return one === other || (code === 'SQLITE_FULL' && INSERTION.test(one) && INSERTION.test(other));
}
