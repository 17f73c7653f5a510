// Inspects what SQLite compiles a statement to. Unlike a query plan, the bytecode shows triggers, defaults and functions.
import { type Connect, type DriverConnection, prepare } from '../../base/driver.ts';
import { dateRulesOf } from '../../rules/changed-dates.ts';
import { DATE_FUNCTIONS } from '../../rules/date-functions.ts';
import { isSymbol, isWord, type ParsedStatement, statementsOf, type Token } from '../../rules/sql-text.ts';
import { kindOf } from '../../rules/statement-rules.ts';
import { isLight } from './small-writes.ts';

interface Instruction {
  readonly addr: bigint;
  readonly opcode: string;
  readonly p1: bigint;
  readonly p2: bigint;
  readonly p4: string | null;
}

export interface FunctionNames {
  readonly all: readonly string[];
  /**
   * The functions that the driver's module defines. Both lists also have each of its overloads, as in `slug/2`, and the
   * date rules of its version of SQLite.
   */
  readonly own: readonly string[];
}

const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

/** Each of these touches one row or value, and makes no value larger. Any other opcode, also a future one, needs a trial. */
const BOUNDED_OPCODES =
  words(`Add AddImm Affinity And BeginSubrtn BitAnd BitNot BitOr Blob Cast Close CollSeq Column Copy
  CursorLock CursorUnlock DeferredSeek Delete Divide EndCoroutine Eq Explain FilterAdd Filter FinishSeek FkCheck FkCounter FkIfZero
  Found Ge Goto Gt Halt HaltIfNull IdxDelete IdxGE IdxGT IdxInsert IdxRowid If IfNot InitCoroutine Insert Int64 IntCopy Integer
  IsNull IsTrue IsType Le Lt MakeRecord MemMax Multiply MustBeInt Ne NewRowid NoConflict Noop Not NotExists NotFound NotNull
  Null NullRow Once OpenEphemeral OpenRead OpenWrite Or Param Program Real RealAffinity Remainder ResetCount ResultRow Return
  Rewind RowData Rowid RowSetAdd RowSetRead SCopy SeekGE SeekHit SeekRowid SoftNull String8 Subtract TableLock Trace Transaction
  TypeCheck Variable Yield ZeroOrNull`);
const BOUNDED_FUNCTIONS =
  words(`abs current_date current_time current_timestamp date datetime julianday last_insert_rowid
  length lower max min nullif random round time typeof unixepoch upper`);
const EXTENSION_FUNCTIONS =
  /^(bm25|fts\d.*|geopoly.*|highlight|match|matchinfo|offsets|optimize|rtree.*|snippet)$/;
const INSTRUCTIONS_MAX = 5000;

export function functionsOf(connect: Connect): FunctionNames {
  const connection = connect(':memory:');
  try {
    const list = 'SELECT lower(name) AS name, narg, builtin FROM pragma_function_list ORDER BY 1, 2';
    const rows = prepare(connection, list).all();
    const own = rows
      .filter(({ name, builtin }) => builtin === 0n && !EXTENSION_FUNCTIONS.test(String(name)))
      .flatMap(({ name, narg }) => [String(name), `${name}/${narg}`])
      .concat(dateRulesOf(String(prepare(connection, 'SELECT sqlite_version() AS version').get()?.version)));
    return { all: [...new Set([...rows.map(({ name }) => String(name)), ...own])], own: [...new Set(own)] };
  } finally {
    connection.close();
  }
}

/**
 * Returns the number of instructions of a *small* statement, and null for any other. A small one changes only the rows
 * that its own text lists, by their unique keys, so it ends soon on any data. The verdict holds for the current schema.
 */
export function weightOf(connection: DriverConnection, sql: string, own: readonly string[]): number | null {
  const [statement, another] = statementsOf(sql);
  if (statement === undefined || another !== undefined || !hasSmallForm(statement.tokens)) return null;
  // Each parameter takes an instruction, and a command holds its text. Listing so many takes longer than the trial.
  if (!isLight(statement.parameters.length, sql.length)) return null;
  const program = programOf(connection, statement);
  if (program === null || program.length > INSTRUCTIONS_MAX) return null;
  const sequence = prepare(
    connection,
    "SELECT rootpage FROM sqlite_schema WHERE name = 'sqlite_sequence'",
  ).get();
  const isBounded = (instruction: Instruction, at: number): boolean => {
    const { opcode, p4 } = instruction;
    const name = calledBy(instruction);
    if (name !== null) return /Func/.test(opcode) && BOUNDED_FUNCTIONS.has(name) && !own.includes(name);
    // The programs of triggers and of the actions of foreign keys follow that of the statement.
    if (opcode === 'Init') return at === 0 || /^-- TRIGGER kontiki_guard_/.test(p4 ?? '');
    return opcode === 'Next'
      ? isBoundedLoop(program, instruction, sequence?.rootpage)
      : BOUNDED_OPCODES.has(opcode);
  };
  return program.every(isBounded) ? program.length : null;
}

/** Returns the names of the functions that a script may call, or put into the schema. */
export function functionsCalledBy(connection: DriverConnection, script: string): string[] {
  const names = new Set<string>();
  for (const statement of statementsOf(script)) {
    const kind = kindOf(statement.tokens);
    const program = kind === 'read' || kind === 'write' ? programOf(connection, statement) : null;
    for (const name of program?.flatMap((one) => calledBy(one) ?? []) ?? []) names.add(name);
    // SQLite also needs the functions that it inlines or optimizes away, which the bytecode does not show.
    for (const name of callsIn(statement.tokens)) names.add(name);
  }
  return [...names];
}

export function callsDateFunction(connection: DriverConnection, script: string): boolean {
  return functionsCalledBy(connection, script).some((name) => DATE_FUNCTIONS.includes(name));
}

/** Without subqueries and joins, no two loops are nested. */
function hasSmallForm(tokens: readonly Token[]): boolean {
  const has = (word: string, from = 0): boolean =>
    tokens.some((token, at) => at >= from && isWord(token, word));
  const lists = tokens.flatMap((token, at) => (isWord(token, 'in') ? [tokens[at + 1]] : []));
  if (kindOf(tokens) !== 'write' || has('select') || has('with') || has('from', 2)) return false;
  if (lists.length > 1 || lists.some((next) => !isSymbol(next, '('))) return false;
  return !tokens.some(({ text }) => text === 'sqlite_sequence');
}

/** A loop may run over the statement's own rows, over the AUTOINCREMENT counters, or to resolve violations of a foreign key. */
function isBoundedLoop(program: readonly Instruction[], next: Instruction, sequencePage: unknown): boolean {
  const before = program.slice(0, program.indexOf(next));
  const opens = ({ opcode, p1 }: Instruction): boolean => opcode.startsWith('Open') && p1 === next.p1;
  // A program's first instruction jumps to its end, where the cursor for RETURNING is opened.
  const opened = before.findLast(opens) ?? program.find(opens);
  if (opened !== undefined && (opened.opcode === 'OpenEphemeral' || opened.p2 === sequencePage)) return true;
  const guard = before.find(
    ({ opcode, addr, p2 }) => opcode === 'FkIfZero' && addr < next.p2 && p2 > next.addr,
  );
  if (guard === undefined) return false;
  // After one violation, each new parent row looks for its children. A loop without a filter has an index, and visits only
  // rows that lacked their parent. Any other scans a table, so it must be impossible for a violation to be pending.
  const body = before.slice(Number(next.p2 - next.addr));
  if (body.every(({ opcode }) => /^(IdxGT|DeferredSeek|FkCounter)$/.test(opcode))) return true;
  // An earlier statement of the command can have violated a deferred key.
  const isDeferred = guard.p1 !== 0n;
  return !isDeferred && !program.some(({ opcode, p2 }) => opcode === 'FkCounter' && p2 > 0n);
}

function programOf(connection: DriverConnection, { sql, parameters }: ParsedStatement): Instruction[] | null {
  try {
    return prepare(connection, `EXPLAIN ${sql}`).all(
      ...parameters.map(() => null),
    ) as unknown as Instruction[];
  } catch {
    return null;
  }
}

function calledBy({ opcode, p4 }: Instruction): string | null {
  return /^(Function|PureFunc|Agg)/.test(opcode)
    ? String(p4)
        .replace(/\(-?\d+\)$/, '')
        .toLowerCase()
    : null;
}

function callsIn(tokens: readonly Token[]): string[] {
  const isIndex = tokens.slice(0, 3).some((token) => isWord(token, 'index'));
  return tokens.flatMap((token, at) => {
    const before = tokens[at - 1]?.text ?? '';
    const isTable = before === 'on' ? isIndex : /^(table|exists|into|references|view|\.)$/.test(before);
    return (isSymbol(tokens[at + 1], '(') && !isTable) || isWord(token, 'regexp') ? token.text : [];
  });
}
