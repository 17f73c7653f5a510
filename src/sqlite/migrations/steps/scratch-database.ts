import {
  type Connect,
  type DriverConnection,
  type DriverRow,
  prepare,
  quoteName,
} from '../../base/driver.ts';
import { Determinism } from '../../rules/determinism.ts';
import { statementsOf } from '../../rules/sql-text.ts';
import { isIgnored, kindOf, pragmaOf } from '../../rules/statement-rules.ts';
import { casedWordsOf, wordsOf } from './spelling.ts';

/** Maps each table, view and trigger to a text that is equal for equal ones. */
export type Description = ReadonlyMap<string, string>;

const OBJECTS = `
  SELECT s.type, s.name, s.sql, t.type AS kind, t.wr, t.strict
  FROM sqlite_schema s LEFT JOIN pragma_table_list t ON t.schema = 'main' AND t.name = s.name
  WHERE s.type <> 'index' AND s.name NOT GLOB 'sqlite_*' AND t.type IS NOT 'shadow'`;
const COLUMNS =
  'SELECT name, type, "notnull", dflt_value, pk, hidden FROM pragma_table_xinfo(?) ORDER BY cid';
const INDEXES = `
  SELECT i.name, s.sql, i."unique", i.partial,
    (SELECT json_group_array(json_array(name, "desc", lower(coll))) FROM pragma_index_xinfo(i.name) WHERE key) AS columns,
    EXISTS (SELECT 1 FROM pragma_index_xinfo(i.name) WHERE cid = -2) AS hasExpression
  FROM pragma_index_list(?) i LEFT JOIN sqlite_schema s ON s.name = i.name AND s.type = 'index'`;
const FOREIGN_KEYS = `
  SELECT lower(json_group_array(json_array("from", "table", on_update, on_delete,
    ifnull("to", (SELECT name FROM pragma_table_info(k."table") WHERE pk = k.seq + 1))))) AS key
  FROM pragma_foreign_key_list(?) k GROUP BY id`;

/** A database in memory, in which steps run only to show what they do. */
export class ScratchDatabase implements Disposable {
  readonly #db: DriverConnection;
  readonly #builtIns: DriverConnection;
  readonly #hasRows: boolean;

  /** @param hasRows - If false, only the statements that change the schema run. */
  constructor(connect: Connect, hasRows: boolean) {
    this.#db = connect(':memory:');
    this.#builtIns = connect(':memory:');
    this.#hasRows = hasRows;
    this.#db.exec('PRAGMA foreign_keys = OFF; PRAGMA trusted_schema = ON');
    // Two such databases must get the same times and random values.
    if (hasRows) new Determinism(this.#db, this.#builtIns).useStamp({ time: 0, seed: '' });
  }

  /** Runs steps in order. Returns false if one has no text, or fails. */
  run(steps: readonly unknown[]): boolean {
    try {
      return steps.every((step) => typeof step === 'string' && this.#runStep(step));
    } catch {
      return false;
    }
  }

  /** Undoes whatever `work` changes. */
  attempt<T>(work: () => T): T {
    this.#db.exec('SAVEPOINT attempt');
    try {
      return work();
    } finally {
      this.#db.exec('ROLLBACK TO attempt; RELEASE attempt');
    }
  }

  /** Returns the names of all tables, indexes, views and triggers, in lower case. */
  names(): ReadonlySet<unknown> {
    return new Set(this.#all('SELECT name FROM sqlite_schema').map(({ name }) => String(name).toLowerCase()));
  }

  /** @param hasLayout - Whether the order of columns and the names of indexes count. */
  describe(hasLayout: boolean): Description {
    return new Map(
      this.#all(OBJECTS).map((object) => {
        const { type, name, sql, kind } = object;
        const parts = kind === 'table' ? this.#partsOf(object, hasLayout) : [wordsOf(String(sql))];
        const rows = this.#hasRows && type === 'table' ? this.#all(`SELECT * FROM ${quoteName(name)}`) : [];
        const texts = [...parts, ...rows.map((row) => Object.entries(row).sort())].map(textOf);
        return [`the ${type} ${String(name).toLowerCase()}`, texts.sort().join('\n')];
      }),
    );
  }

  [Symbol.dispose](): void {
    this.#db.close();
    this.#builtIns.close();
  }

  #runStep(step: string): true {
    this.#db.exec('PRAGMA legacy_alter_table = OFF');
    for (const { sql, tokens } of statementsOf(step)) {
      const kind = isIgnored(tokens) ? null : kindOf(tokens);
      const isSetting = pragmaOf(tokens)?.name === 'legacy_alter_table';
      if (kind === 'schema' || isSetting || (kind === 'write' && this.#hasRows)) this.#db.exec(sql);
    }
    for (const { type, name } of this.#all("SELECT type, name FROM temp.sqlite_schema WHERE type <> 'index'"))
      this.#db.exec(`DROP ${type} IF EXISTS temp.${quoteName(name)}`);
    return true;
  }

  /** The text of a table depends on its history, and a constraint has several forms. So the pragmas describe whatever they can. */
  #partsOf({ name = null, sql, wr, strict }: DriverRow, hasLayout: boolean): unknown[] {
    const columns = this.#all(COLUMNS, name);
    return [
      { wr, strict, order: hasLayout && columns.map((column) => column.name) },
      ...columns.map(({ type, dflt_value: fallback, ...column }) => ({
        ...column,
        type: wordsOf(String(type)),
        fallback: wordsOfDefault(String(fallback ?? 'NULL')),
      })),
      ...this.#all(INDEXES, name).map(({ name: own, sql: text, ...index }) => {
        const words = wordsOf(String(text ?? ''));
        const definition = (index.partial || index.hasExpression) && words.slice(words.indexOf('('));
        return { ...index, definition, name: hasLayout && text !== null && String(own).toLowerCase() };
      }),
      ...this.#all(FOREIGN_KEYS, name),
      ...definitionsIn(wordsOf(String(sql))).flatMap(clausesOf),
    ];
  }

  #all(sql: string, ...values: DriverRow[string][]): DriverRow[] {
    return prepare(this.#db, sql).all(...values);
  }
}

/** A default that is a name stands for that string, so its case counts. That of a keyword or a function does not. */
function wordsOfDefault(sql: string): string[] {
  return /^(null|true|false|current_(date|time|timestamp))$|^\w+\s*\(/i.test(sql)
    ? wordsOf(sql)
    : casedWordsOf(sql);
}

function textOf(value: unknown): string {
  return JSON.stringify(value, (_, part) => (typeof part === 'bigint' ? `${part}n` : part));
}

/** Returns the columns and the constraints of a `CREATE TABLE`. Whatever is in further parentheses becomes one word. */
function definitionsIn(words: readonly string[]): string[][] {
  const definitions: string[][] = [[]];
  let depth = 0;
  for (const word of words) {
    const definition = definitions.at(-1) as string[];
    if (depth > 1) definition.push(`${definition.pop()} ${word}`);
    else if (depth === 1 && /^[,)]$/.test(word)) definitions.push([]);
    else if (depth === 1) definition.push(word);
    depth += Number(word === '(') - Number(word === ')');
  }
  return definitions;
}

/** Returns the clauses of a definition that no pragma shows. A constraint may be written with its column or by itself. */
function clausesOf(definition: readonly string[]): string[] {
  return definition.flatMap((word, at) => {
    const [previous, next] = [definition[at - 1], definition[at + 1]];
    if (word === 'as' || word === 'collate') return `${definition[0]} ${word} ${next}`;
    if (word === 'check' || (word === 'conflict' && previous === 'on')) return `${word} ${next}`;
    if (word === 'deferred' && previous === 'initially') return word;
    return /^(\(.* )?autoincrement( \))?$/.test(word) ? 'autoincrement' : [];
  });
}
