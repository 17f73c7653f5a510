// The command formats of `sqlDatabase` in releases 0.3.0 and 0.4.0. Their entries must replay as they first did.
import {
  type CommandFormat,
  type Failure,
  refusalAt,
  type Ticket,
  type WireStatement,
} from '../../database/protocol/protocol.ts';
import { PREFIX, textOf } from '../../database/protocol/refusals.ts';

const SECOND: CommandFormat = {
  has: (command) =>
    command[0] === 'each'
      ? !command[2].some(refusalAt)
      : command[0] !== 'commit-turn' && command[0] !== 'refuse',
  hasTurns: false,
  locatesFailures: true,
  isTried: true,
  refusal: (failure, ticket, isCommit) =>
    isCommit
      ? ['commit', ticket as Ticket, [[refusingStatement(failure), false]]]
      : ['write', ticket, [refusingStatement(failure)]],
  refusedStatement: refusingStatement,
};

const FIRST: CommandFormat = { ...SECOND, locatesFailures: false, isTried: false };

export const earlierFormats: readonly CommandFormat[] = [FIRST, SECOND];

/** Returns a statement that every release refuses with this text, as the name of a missing table. */
function refusingStatement(failure: Failure): WireStatement {
  return [`DELETE FROM "${textOf(failure).replaceAll('"', "'").replace(/\p{C}/gu, ' ')}"`, []];
}

export function isRefusingStatement([sql]: WireStatement): boolean {
  return sql.startsWith(`DELETE FROM "${PREFIX} `) && /^[^"]*"[^"]*"$/.test(sql);
}
