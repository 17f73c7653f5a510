import { roleOf } from '../../../src/sqlite/database/protocol/statements.ts';
import { isWord, lineAt, type ParsedStatement, statementsOf } from '../../../src/sqlite/rules/sql-text.ts';
import { InvalidInput } from '../cluster/failures.ts';

/** A statement or a dot command of a script. */
export interface Step {
  readonly sql: string;
  /** Its offset in the script. */
  readonly start: number;
  /** How its result is printed: as a table or a count of changes, as the text of each row, or not at all. */
  readonly shown: 'result' | 'text' | 'nothing';
}

export const isDotCommand = (text: string): boolean => text.trimStart().startsWith('.');
export const isQuit = (line: string): boolean => /^(\.?(quit|exit)|[.\\]q);?$/i.test(line.trim());

/** Returns the query for `.tables` or `.schema`. As in SQLite's shell, the argument is a pattern for LIKE. */
export function queryOf(command: string, place = ''): string {
  const [, name, , pattern] = /^(\.\w+)[ \t]*(['"]?)(.*?)\2;?$/.exec(command.trim()) ?? [];
  const objects = `FROM sqlite_schema WHERE name NOT GLOB 'sqlite_*' AND tbl_name LIKE '${(pattern || '%').replaceAll("'", "''")}'`;
  if (name === '.tables') return `SELECT name ${objects} AND type IN ('table', 'view') ORDER BY name`;
  if (name === '.schema') return `SELECT sql || ';' ${objects} ORDER BY tbl_name, name <> tbl_name, name`;
  throw new InvalidInput(
    `${place}unknown command ${name ?? '.'}: only .tables, .schema [TABLE] and .quit are supported`,
  );
}

/** Returns null also for a statement that only begins with such a word, as it does after a forgotten semicolon. */
export function controlOf({ tokens }: ParsedStatement): 'begin' | 'commit' | 'rollback' | null {
  const words = tokens
    .slice(0, 4)
    .map(({ text }) => text)
    .join(' ');
  if (/^begin( deferred| immediate| exclusive)?( transaction)?$/.test(words)) return 'begin';
  if (/^(commit|end)( transaction)?$/.test(words)) return 'commit';
  return /^rollback( transaction)?$/.test(words) ? 'rollback' : null;
}

/** Whether a script must run in steps. As one text it would return no rows, and its dot commands would be errors. */
export function needsSteps(script: string): boolean {
  for (const { text, tokens } of statementsOf(script))
    if (isDotCommand(text) || roleOf(text) === 'query' || tokens.some((token) => isWord(token, 'returning')))
      return true;
  return false;
}

/** A batch is a transaction already, so those of a script become savepoints, as they do in `executeMultiple`. */
const SAVEPOINTS = {
  begin: ['SAVEPOINT piped_script'],
  commit: ['RELEASE piped_script'],
  rollback: ['ROLLBACK TO piped_script', 'RELEASE piped_script'],
};

/** Turns a script into statements that a batch accepts. @throws InvalidInput */
export function stepsOf(script: string): Step[] {
  const steps: Step[] = [];
  const placeOf = (start: number): string => `line ${lineAt(script, start)}: `;
  let begunAt: number | null = null;
  for (const statement of partsOf(script)) {
    const { text, start } = statement;
    const control = controlOf(statement);
    if (isDotCommand(text)) steps.push({ sql: queryOf(text, placeOf(start)), start, shown: 'text' });
    else if (control === null) steps.push({ sql: text, start, shown: 'result' });
    else if ((control === 'begin') !== (begunAt === null))
      throw new InvalidInput(`${placeOf(start)}each BEGIN needs exactly one COMMIT or ROLLBACK after it`);
    else {
      begunAt = control === 'begin' ? start : null;
      steps.push(...SAVEPOINTS[control].map((sql) => ({ sql, start, shown: 'nothing' as const })));
    }
  }
  if (begunAt !== null)
    throw new InvalidInput(`${placeOf(begunAt)}BEGIN has no COMMIT: the script may be cut short`);
  return steps;
}

/** A write cannot read the schema, so the dot commands around it are reads of their own. @throws InvalidInput */
export function batchesOf(script: string, steps: Step[]): Step[][] {
  const isSql = ({ shown }: Step): boolean => shown !== 'text';
  if (steps.every(({ sql }) => roleOf(sql) === 'query')) return [steps];
  const [from, to] = [steps.findIndex(isSql), steps.findLastIndex(isSql) + 1];
  const inner = steps.slice(from, to).find((step) => !isSql(step));
  if (inner !== undefined)
    throw new InvalidInput(
      `line ${lineAt(script, inner.start)}: the script writes atomically, so move this command to its start or end`,
    );
  return [steps.slice(0, from), steps.slice(from, to), steps.slice(to)].filter(({ length }) => length > 0);
}

/** Yields the statements and dot commands before `.quit`. A dot command ends with its line, and not at a semicolon. */
function* partsOf(script: string): Generator<ParsedStatement> {
  for (let at = 0; ;) {
    const [next] = statementsOf(script.slice(at));
    if (next === undefined) return;
    const start = at + next.start;
    const text = isDotCommand(next.text) ? (script.slice(start).split('\n', 1)[0] as string) : next.text;
    if (isQuit(text)) return;
    yield { ...next, text, start };
    at = start + text.length;
  }
}
