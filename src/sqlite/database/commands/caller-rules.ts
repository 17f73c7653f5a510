import { type CallerRules, NotAllowed, requireGrant } from '../../../node/base/caller-rules.ts';
import { type NamedCaller, patternsOf } from '../../../platform/grants.ts';
import { piecesOf, statementsOf } from '../../rules/sql-text.ts';
import type { WireStatement } from '../protocol/protocol.ts';
import { decodeCommand, decodeQuery, statementsIn, type TransactionStep } from './commands.ts';

/** Each level includes those before it. */
const LEVELS = ['read', 'write', '*'] as const;
type Level = (typeof LEVELS)[number];

/** The first words of the statements that cannot change the schema, or turn its constraints off. */
const ROW_WORD =
  /^(select|values|with|insert|replace|update|delete|begin|commit|end|savepoint|release|rollback)$/i;

/** A query process cannot write, so only the statements for the writer are read here. Every transaction takes the write lock. */
export function sqlRules(caller: NamedCaller): CallerRules {
  const granted = patternsOf(caller, 'sql');
  const highest = LEVELS.findLastIndex((level) => granted.includes(level));
  const checked = (call: unknown, levelOf: (call: unknown) => Level): unknown => {
    if (LEVELS[highest] === '*') return call;
    const level = levelOf(call);
    requireGrant(LEVELS.indexOf(level) <= highest, 'sql', level);
    return call;
  };
  return {
    command: (command) => checked(command, levelOfCommand),
    query: (query) => checked(query, levelOfQuery),
    subscription: (stream) => void checked(stream, () => '*'),
  };
}

function levelOfCommand(value: unknown): Level {
  const command = decodeCommand(value) ?? refuseUnknown();
  if (command.kind !== 'run') return 'write';
  return command.sql.kind === 'migrate' ? '*' : levelOf(statementsIn(command.sql));
}

function levelOfQuery(value: unknown): Level {
  const query = decodeQuery(value) ?? refuseUnknown();
  switch (query.kind) {
    case 'read':
    case 'each':
      return 'read';
    case 'wait':
      return 'write';
    // The steps that go straight to the writer pass no gate.
    case 'step':
      return query.wantsPermit ? '*' : levelOf(statementsOfStep(query));
    case 'direct-outcome':
      return '*';
  }
}

function statementsOfStep({ statement, following = [], writes }: TransactionStep): WireStatement[] {
  return [
    ...(statement === null ? [] : [statement]),
    ...following,
    ...(writes ?? []).map(([write]) => write),
  ];
}

function levelOf(statements: readonly WireStatement[]): Level {
  return statements.every(keepsSchema) ? 'write' : '*';
}

/** The writer refuses a text with values unless it has a single statement, so its first word decides. */
function keepsSchema([sql, values]: WireStatement): boolean {
  if (values === null) return statementsOf(sql).every(({ tokens }) => ROW_WORD.test(tokens[0]?.text ?? ''));
  return ROW_WORD.test(
    piecesOf(sql).find(({ isSpace, source }) => !isSpace && source !== ';')?.source ?? 'select',
  );
}

function refuseUnknown(): never {
  throw new NotAllowed('may make only the calls of SqlClient in this group');
}
