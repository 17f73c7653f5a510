// The rules of SQL for commands without a stamp, as in release 0.2.0. Their refusals must not change.
import { type RunnerRole, unlessRefused } from '../../rules/sql-runner.ts';
import { isSymbol, isWord, type ParsedStatement, type Token } from '../../rules/sql-text.ts';
import {
  kindOf,
  LIMIT,
  outerWordsOf,
  RESERVED_NAME,
  reserved,
  type StatementKind,
} from '../../rules/statement-rules.ts';

const TEMP = 'TEMP is not allowed: temporary objects are lost when a replica restarts';

/** The parts of the open database that the first rules call. */
export interface FirstRulesHost {
  changeSchema<T>(change: () => T): T;
  failed(error: unknown): void;
}

export class FirstRules implements RunnerRole {
  readonly isExact = false;
  readonly #host: FirstRulesHost;

  constructor(host: FirstRulesHost) {
    this.#host = host;
  }

  admit(statement: ParsedStatement): ParsedStatement {
    return unlessRefused(statement, whyNotInCommand(statement.tokens));
  }

  /** The first rules split the body of a temporary trigger at its semicolons. */
  countsAsSeveral({ tokens }: ParsedStatement): boolean {
    if (!isWord(tokens[1], 'temp') && !isWord(tokens[1], 'temporary')) return false;
    return tokens.some((token, at) => !isSymbol(token, ';') && isSymbol(tokens[at - 1], ';'));
  }

  around<T>(_statement: ParsedStatement, kind: StatementKind | null, run: () => T): T {
    return kind === 'schema' ? this.#host.changeSchema(run) : run();
  }

  failed(error: unknown): void {
    this.#host.failed(error);
  }
}

/** Returns the reason why a command may not run the statement under the first rules, or null if it may. */
export function whyNotInCommand(tokens: readonly Token[]): string | null {
  const kind = kindOf(tokens);
  if (kind === null)
    return `${tokens[0]?.text.toUpperCase()} is not allowed: a command can only read rows, change rows and change the schema`;
  if (isWord(tokens[0], 'create') && /^(temp|temporary)$/.test(tokens[1]?.text ?? '')) return TEMP;
  if (isWord(tokens[0], 'create') && isWord(tokens[1], 'virtual'))
    return 'CREATE VIRTUAL TABLE is not allowed: the stored content of a virtual table can differ between replicas';
  const words = outerWordsOf(tokens);
  if (kind === 'write' && !words.includes('into') && words.includes('limit')) return LIMIT;
  return whyTokenIsRefused(tokens);
}

function whyTokenIsRefused(tokens: readonly Token[]): string | null {
  for (const [position, token] of tokens.entries()) {
    const next = tokens[position + 1];
    // Commands share a transaction. These two are the only ways in which one could affect the others.
    if (isWord(token, 'rollback'))
      return 'ROLLBACK is not allowed, because it would undo other commands: use ABORT, which refuses this command';
    if (isWord(token, 'initially') && isWord(next, 'deferred'))
      return 'INITIALLY DEFERRED is not allowed: a constraint must be checked before the command returns its result';
    if (token.text === 'temp' && isSymbol(next, '.')) return TEMP;
    // SQLite accepts a string in place of a name, so strings are checked too.
    if (RESERVED_NAME.test(token.text)) return reserved(token.text);
  }
  return null;
}
