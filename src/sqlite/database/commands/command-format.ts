import { earlierFormats, isRefusingStatement } from '../../legacy/commands/command-formats.ts';
import {
  type CommandFormat,
  type Failure,
  type Refusal,
  refusalAt,
  type Ticket,
  type WireStatement,
} from '../protocol/protocol.ts';
import { MESSAGE_LENGTH_MAX } from '../protocol/refusals.ts';

export const LATEST_FORMAT: CommandFormat = {
  has: () => true,
  hasTurns: true,
  locatesFailures: true,
  isTried: true,
  refusal: refusalCommand,
  refusedStatement: (failure) => refusalCommand(failure, null) as readonly unknown[] as WireStatement,
};

export function commandFormatOf(number: number): CommandFormat {
  return earlierFormats[number - 1] ?? LATEST_FORMAT;
}

/** Whether a statement is the `refusedStatement` of any format. */
export function isRefused(statement: WireStatement): boolean {
  return refusalAt(statement) !== null || isRefusingStatement(statement);
}

function refusalCommand(failure: Failure, ticket: Ticket | null): Refusal {
  // The codec refuses some of these characters, such as half of a surrogate pair.
  const message = failure.message.slice(0, MESSAGE_LENGTH_MAX).replace(/\p{C}/gu, ' ');
  return ['refuse', ticket, { ...failure, message }];
}
