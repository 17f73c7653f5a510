import { CommandRefused } from '../../common/errors.ts';
import { messageOf } from '../../platform/thrown-value.ts';
import {
  type DriverConnection,
  type DriverStatement,
  extendedCodeOf,
  prepare,
  quoteName,
} from '../base/driver.ts';
import { DATE_FUNCTIONS } from './date-functions.ts';
import { DeferredKeys } from './deferred-keys.ts';
import { type Determinism, ROWID_MAX } from './determinism.ts';
import { sortsByRank, withoutRankSorter } from './ranked-search.ts';
import { type RunnerRole, unlessRefused } from './sql-runner.ts';
import { isSymbol, isWord, type ParsedStatement, statementsOf, type Token } from './sql-text.ts';
import {
  IGNORED_PRAGMAS,
  introspectionOf,
  isIgnored,
  isOn,
  kindOf,
  pragmaOf,
  ROLLBACK_MARK,
  type StatementKind,
  whyNotUnderSecondRules,
  withoutRollback,
} from './statement-rules.ts';

/** The operations of `OpenState` that the rules need. */
export interface Transactions {
  /** Moves the current command, which has changed nothing, to a transaction without foreign keys. */
  turnKeysOff(): void;
  /** Runs a statement and its checks atomically. */
  changeSchema<T>(change: () => T): T;
  /** Called when a rollback may have changed the schema. */
  undone(): void;
  vacuum(): void;
  failed(error: unknown): void;
}

/** The facts about the schema that the rules depend on. */
interface Schema {
  readonly shadows: ReadonlySet<string>;
  readonly indexed: ReadonlySet<string>;
  readonly hasDeferredKeys: boolean;
  readonly hasTemporaries: boolean;
  /** Whether an FTS5 table has the option `content`, with which its index can contradict its rows. */
  readonly hasExternalContent: boolean;
  readonly mentionsRank: boolean;
  /** Each returns a row if a virtual table, which cannot have a trigger as a guard, has too great a rowid. */
  readonly rowidChecks: readonly DriverStatement[];
}

/** The state of one command. No part of it may outlast the command, because a restart would lose it. */
class Command {
  hasChanged = false;
  hasBegun = false;
  mayTurnKeysOff = true;
  areKeysOff = false;
  /** Whether the SQL itself has turned the keys off. They stay off in the connection until the command ends. */
  expectsKeysOff = false;
  needsKeyCheck = false;
  /** Whether a statement could defer a violation. SQLite still counts it after its column has been dropped. */
  hadDeferredKeys = false;
  /** The refusal of a `ROLLBACK` conflict resolution, which the command cannot catch. */
  rolledBack: CommandRefused | null = null;
  readonly pragmas = new Set<string>();
}

/** A dump sets `writable_schema` around its AUTOINCREMENT counters. Writes to the schema table stay refused. */
const KEY_VIOLATED = { code: 'SQLITE_CONSTRAINT_FOREIGNKEY', rawCode: 787 };

/**
 * The rules of commands that have a stamp. The outcome of a command must not depend on which others share its
 * transaction, because replicas batch entries differently. So its own transaction statements become savepoints,
 * `ROLLBACK` resolutions become `ABORT`, and deferred keys are checked when it ends.
 */
export class SecondRules implements RunnerRole {
  readonly isExact = true;
  readonly failed: (error: unknown) => void;
  readonly #connection: DriverConnection;
  readonly #determinism: Determinism;
  readonly #transactions: Transactions;
  readonly #deferred: DeferredKeys;
  #command = new Command();
  #knownSchema: Schema | null = null;

  constructor(connection: DriverConnection, determinism: Determinism, transactions: Transactions) {
    this.#connection = connection;
    this.#determinism = determinism;
    this.#transactions = transactions;
    this.failed = transactions.failed;
    this.#deferred = new DeferredKeys(connection);
  }

  /** A timer may not turn the keys off, because it can share its entry with others. A migration runs without them. */
  begin(call: 'command' | 'hook' | 'migration'): void {
    const command = new Command();
    command.mayTurnKeysOff = call === 'command';
    command.areKeysOff = command.needsKeyCheck = call === 'migration';
    this.#command = command;
  }

  /** @throws CommandRefused if the command may not end here. */
  check(): void {
    const { rolledBack, hasBegun, hasChanged, needsKeyCheck, hadDeferredKeys, pragmas } = this.#command;
    if (rolledBack !== null) throw rolledBack;
    if (hasBegun)
      throw new CommandRefused('BEGIN has no COMMIT in the same command: the script may be cut short');
    if (!hasChanged) return;
    // Otherwise the next command or the commit would write this one's index, and get its errors and its `changes()`.
    if (this.#schema.shadows.size > 0) this.#flushVirtualTables();
    if (hadDeferredKeys || this.#schema.hasDeferredKeys || pragmas.has('defer_foreign_keys'))
      this.#checkDeferredKeys();
    const orphan = needsKeyCheck
      ? prepare(this.#connection, 'SELECT * FROM pragma_foreign_key_check ORDER BY 1, 2, 3').get()
      : undefined;
    if (orphan !== undefined)
      throw new CommandRefused(
        `FOREIGN KEY constraint failed: a row of ${orphan.table} refers to a missing row of ${orphan.parent}`,
        KEY_VIOLATED,
      );
    if (this.#schema.rowidChecks.some((statement) => statement.get() !== undefined)) throw rowidRefusal();
  }

  /** Drops the temporary objects of a command that has passed `check`. */
  dropTemporaries(): void {
    if (!this.#schema.hasTemporaries) return;
    this.#transactions.changeSchema(() => {
      // Temporary tables can refer only to each other, so no violation remains when all are gone.
      this.#setPragma('defer_foreign_keys', true);
      for (const { type, name } of prepare(this.#connection, `${TEMPORARIES} ORDER BY type DESC`).all())
        this.#connection.exec(`DROP ${type} IF EXISTS temp.${quoteName(name)}`);
    });
  }

  /** Restores the settings of the connection, however the command has ended. */
  end(): void {
    for (const name of this.#command.pragmas) this.#connection.exec(`PRAGMA ${name} = OFF`);
  }

  forgetSchema(): void {
    this.#knownSchema = null;
  }

  /** Schema tools turn the keys off in the middle of a script, which SQLite allows only between transactions. */
  beforeScript(sql: string): void {
    if (this.#command.hasChanged || !/foreign_keys/i.test(sql)) return;
    for (const { tokens } of statementsOf(sql)) {
      const pragma = pragmaOf(tokens);
      if (pragma?.name !== 'foreign_keys' || pragma.value === null || isOn(pragma.value)) continue;
      this.#turnKeysOff();
      return;
    }
  }

  admit(statement: ParsedStatement): ParsedStatement | (() => void) {
    const { tokens, text } = statement;
    if (isIgnored(tokens)) return () => {};
    if (kindOf(tokens) === null) return introspectionOf(statement) ?? this.#actionOf(statement);
    unlessRefused(null, whyNotUnderSecondRules(tokens, this.#schema.shadows));
    const { hasExternalContent, mentionsRank } = this.#schema;
    const maySort = hasExternalContent && kindOf(tokens) !== 'schema' && (mentionsRank || /rank/i.test(text));
    const aborting = tokens.some((token) => isWord(token, 'rollback')) ? withoutRollback(text) : text;
    const sql = maySort ? withoutRankSorter(aborting) : aborting;
    const [rewritten = statement] = sql === text ? [] : statementsOf(sql);
    if (maySort && sortsByRank(this.#connection, rewritten))
      throw new CommandRefused(
        'a command may not sort by the rank of FTS5 through a view, a trigger, an alias or a column number: write ORDER BY bm25(table)',
      );
    return rewritten;
  }

  around<T>({ tokens, sql }: ParsedStatement, kind: StatementKind | null, run: () => T): T {
    const command = this.#command;
    if (command.rolledBack !== null) throw command.rolledBack;
    const { indexed, hasDeferredKeys, shadows } = this.#schema;
    this.#determinism.beginStatement();
    this.#determinism.indexed =
      kind === 'schema' ? new Set([...indexed, ...indexedFunctionsOf(tokens)]) : indexed;
    if (kind === 'read') return run();
    command.hasChanged = true;
    command.hadDeferredKeys ||= hasDeferredKeys;
    command.needsKeyCheck ||= command.areKeysOff && !command.expectsKeysOff;
    try {
      const setsOption = kind === 'write' && shadows.size > 0 && isFts5Option(tokens, shadows);
      if (kind === 'write' && !setsOption && !/sqlite_sequence/i.test(sql)) return run();
      return this.#transactions.changeSchema(() => {
        // FTS5 keeps an option in memory after a rollback, unless the schema has changed and is therefore reloaded.
        if (setsOption)
          this.#connection.exec('CREATE TEMP VIEW kontiki_reload AS SELECT 1; DROP VIEW temp.kontiki_reload');
        const result = run();
        // A new FTS5 table ignores a rollback until it has seen a savepoint, and would later write to its lost tables.
        this.#flushVirtualTables();
        this.#checkSchema();
        return result;
      });
    } catch (error) {
      const code = extendedCodeOf(error);
      if (code?.code.startsWith('SQLITE_CONSTRAINT') && this.#rollsBack(sql, messageOf(error)))
        command.rolledBack = new CommandRefused(messageOf(error), code);
      throw error;
    }
  }

  #actionOf({ tokens, sql }: ParsedStatement): () => void {
    const action = this.#controlOf(tokens, sql);
    if (action !== null) return action;
    const name = tokens.slice(0, isWord(tokens[0], 'pragma') ? 2 : 1).map(({ text }) => text);
    throw new CommandRefused(`${name.join(' ').toUpperCase()} is not allowed in a command in this form`);
  }

  #controlOf(tokens: readonly Token[], sql: string): (() => void) | null {
    const { name, value } = pragmaOf(tokens) ?? {};
    if (name !== undefined) {
      if (IGNORED_PRAGMAS.test(name)) return () => {};
      if (typeof value !== 'string') return null;
      if (name === 'foreign_keys')
        return () => {
          if (!isOn(value)) this.#turnKeysOff();
          this.#command.expectsKeysOff = !isOn(value);
        };
      return /^(defer_foreign_keys|legacy_alter_table)$/.test(name)
        ? () => this.#setPragma(name, isOn(value))
        : null;
    }
    const words = tokens.map(({ text }) => text).join(' ');
    if (/^vacuum( main)?$/.test(words)) return () => this.#transactions.vacuum();
    if (/^begin( deferred| immediate| exclusive)?( transaction)?$/.test(words))
      return () => this.#transact('begin');
    if (/^(commit|end)( transaction)?$/.test(words)) return () => this.#transact('commit');
    if (/^rollback( transaction)?$/.test(words)) return () => this.#transact('rollback');
    const isOwn = /^kontiki(_|$)/.test(tokens.at(-1)?.text ?? '');
    return /^(savepoint|release|rollback( transaction)? to) /.test(words) && !isOwn
      ? () => this.#savepoint(sql)
      : null;
  }

  #transact(step: 'begin' | 'commit' | 'rollback'): void {
    const command = this.#command;
    if (command.hasBegun === (step === 'begin'))
      throw new CommandRefused(
        command.hasBegun
          ? 'cannot start a transaction within a transaction'
          : `cannot ${step} - no transaction is active`,
      );
    if (step === 'rollback') this.#savepoint('ROLLBACK TO kontiki_script');
    this.#savepoint(step === 'begin' ? 'SAVEPOINT kontiki_script' : 'RELEASE kontiki_script');
    command.hasBegun = step === 'begin';
  }

  #savepoint(sql: string): void {
    this.#command.hasChanged = true;
    this.#connection.exec(sql);
    if (/^rollback/i.test(sql)) this.#transactions.undone();
  }

  /** SQLite ignores this pragma inside a transaction, and a rebuild of a table then deletes its children. */
  #turnKeysOff(): void {
    const command = this.#command;
    if (command.areKeysOff) return;
    if (command.hasChanged || !command.mayTurnKeysOff)
      throw new CommandRefused(
        'PRAGMA foreign_keys = OFF must precede all changes of a command, and is not allowed in a hook',
      );
    this.#transactions.turnKeysOff();
    command.areKeysOff = true;
  }

  #setPragma(name: string, isEnabled: boolean): void {
    // Turning this pragma off would make SQLite forget the violations, so it stays on until the command ends.
    if (name === 'defer_foreign_keys' && !isEnabled) return;
    this.#command.pragmas.add(name);
    this.#connection.exec(`PRAGMA ${name} = ${isEnabled}`);
  }

  /** FTS5 keeps new words in memory until a savepoint begins. */
  #flushVirtualTables(): void {
    this.#connection.exec('SAVEPOINT kontiki_virtual; RELEASE kontiki_virtual');
  }

  /** The probe changes `last_insert_rowid()` and `changes()`, so it must be the last step of a command. */
  #checkDeferredKeys(): void {
    if (this.#deferred.areViolated()) throw new CommandRefused('FOREIGN KEY constraint failed', KEY_VIOLATED);
  }

  #checkSchema(): void {
    const exists = (sql: string): boolean => prepare(this.#connection, sql).get() !== undefined;
    if (
      exists(
        `SELECT 1 FROM temp.sqlite_schema WHERE name = 'sqlite_sequence' OR type = 'table' AND rootpage = 0`,
      )
    )
      throw new CommandRefused('a temporary table may not be virtual, or use AUTOINCREMENT');
    // Their order follows a hash table that also holds the guards of rowids, whose names change with a restart.
    if (exists(`${TEMPORARIES} AND type = 'trigger' GROUP BY lower(tbl_name) HAVING count(*) > 1`))
      throw new CommandRefused(
        'a table may have only one temporary trigger: merge them, or use ordinary triggers',
      );
    const isTooGreat = `SELECT 1 FROM main.sqlite_sequence WHERE max(rowid, ifnull(CAST(seq AS INTEGER), 0)) > ${ROWID_MAX}`;
    if (exists(`SELECT 1 FROM main.sqlite_schema WHERE name = 'sqlite_sequence'`) && exists(isTooGreat))
      throw rowidRefusal();
  }

  /** Whether a violated constraint asks for `ROLLBACK`. A table counts if any of its constraints does. */
  #rollsBack(sql: string, message: string): boolean {
    const marked = `SELECT 1 FROM main.sqlite_schema WHERE instr(sql, '${ROLLBACK_MARK}') AND instr(
      iif(type = 'table', ?, sql), iif(type = 'table', 'failed: ' || name || '.', quote(?)))`;
    return (
      sql.includes(ROLLBACK_MARK) || prepare(this.#connection, marked).get(message, message) !== undefined
    );
  }

  get #schema(): Schema {
    this.#knownSchema ??= schemaOf(this.#connection);
    return this.#knownSchema;
  }
}

const TEMPORARIES = `SELECT type, name FROM temp.sqlite_schema WHERE type <> 'index' AND name NOT GLOB 'kontiki_*'`;
const OBJECTS = `SELECT sql FROM (SELECT name, sql FROM main.sqlite_schema UNION ALL SELECT name, sql FROM temp.sqlite_schema)
  WHERE name NOT GLOB 'kontiki_*' AND sql NOT NULL`;

function schemaOf(connection: DriverConnection): Schema {
  const texts = prepare(connection, OBJECTS)
    .all()
    .map(({ sql }) => String(sql));
  const shadows = prepare(connection, `SELECT name FROM pragma_table_list WHERE type = 'shadow'`)
    .all()
    .map(({ name }) => String(name));
  const dated = texts.filter(
    (sql) => /(date|time|day|epoch|diff)\W*\(/i.test(sql) || sql.includes('/*') || sql.includes('--'),
  );
  return {
    shadows: new Set(shadows.map((name) => name.toLowerCase())),
    indexed: new Set(
      dated.flatMap((sql) => [...statementsOf(sql)].flatMap(({ tokens }) => indexedFunctionsOf(tokens))),
    ),
    hasDeferredKeys: texts.some((sql) => /deferred/i.test(sql)),
    hasExternalContent: texts.some((sql) => /^CREATE VIRTUAL TABLE.*content/is.test(sql)),
    mentionsRank: texts.some((sql) => /^CREATE (VIEW|TRIGGER).*rank/is.test(sql)),
    hasTemporaries: prepare(connection, TEMPORARIES).get() !== undefined,
    rowidChecks: shadows
      .filter((name) => /_(content|docsize|rowid)$/.test(name))
      .map((name) =>
        prepare(connection, `SELECT 1 FROM main.${quoteName(name)} WHERE _rowid_ > ${ROWID_MAX}`),
      ),
  };
}

/** Returns the date functions in an index, or in the generated columns of a table. */
function indexedFunctionsOf(tokens: readonly Token[]): string[] {
  const isIndex = tokens.slice(1, 3).some((token) => isWord(token, 'index'));
  if (!isIndex && !tokens.slice(1, 3).some((token) => isWord(token, 'table'))) return [];
  let depth = 0;
  return tokens.flatMap((token, at) => {
    if (isSymbol(token, '(') && (depth > 0 || isWord(tokens[at - 1], 'as'))) depth += 1;
    else if (isSymbol(token, ')') && depth > 0) depth -= 1;
    return (isIndex || depth > 0) && DATE_FUNCTIONS.includes(token.text) && isSymbol(tokens[at + 1], '(')
      ? token.text
      : [];
  });
}

/** Whether a statement has the form `INSERT INTO f (f, rank)`, which sets an option of the FTS5 table `f`. */
function isFts5Option(tokens: readonly Token[], shadows: ReadonlySet<string>): boolean {
  const open = tokens.findIndex((token) => isSymbol(token, '('));
  const columns = [tokens[open + 1]?.text, tokens[open + 3]?.text];
  return columns.includes('rank') && columns.some((name) => shadows.has(`${name}_config`));
}

const rowidRefusal = (): CommandRefused => new CommandRefused(`a rowid above ${ROWID_MAX} is not allowed`);
