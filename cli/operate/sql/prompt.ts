import { createInterface } from 'node:readline';
import { onAbort } from '../../../src/platform/on-abort.ts';
import { roleOf, SqlError } from '../../../src/sqlite/database/protocol/statements.ts';
import { excerptOf, isWord, type ParsedStatement, statementsOf } from '../../../src/sqlite/rules/sql-text.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { InvalidInput } from '../cluster/failures.ts';
import type { Output } from '../cluster/output.ts';
import { controlOf, isDotCommand, isQuit } from './script.ts';
import type { SqlSession } from './session.ts';

const HELP = 'End each statement with a semicolon. The commands are .tables, .schema [TABLE] and .quit.';
const SETS_KEYS = /^pragma (main \. )?foreign_keys [=(] (on|off|0|1|true|false|yes|no)( \))?$/;

const malformed = (text: string): InvalidInput =>
  new InvalidInput(`syntax error, or a missing semicolon, in: ${excerptOf(text)}`);

/** Reads SQL from a terminal until Ctrl-D. An error of SQL is printed, and any other error ends the prompt. */
export async function runPrompt(
  session: SqlSession,
  { input, echo }: { readonly input: NodeJS.ReadableStream; readonly echo: NodeJS.WritableStream },
  { output, signal }: ClusterContext,
): Promise<void> {
  const typed = new TypedSql(session, output);
  const lines = createInterface({ input, output: echo, prompt: typed.prompt });
  let [isOpen, isRunning] = [true, false];
  const prompt = (): void => {
    lines.setPrompt(typed.prompt);
    if (isOpen) lines.prompt();
  };
  lines.on('close', () => {
    isOpen = false;
  });
  // Readline takes Ctrl-C from the terminal. It discards the input, or interrupts a running statement as usual.
  lines.on('SIGINT', () => {
    if (isRunning) return void process.emit('SIGINT');
    for (const name of ['e', 'u']) lines.write(null, { ctrl: true, name });
    output.note('^C (Ctrl-D or .quit ends the prompt)');
    typed.cancelStatement();
    prompt();
  });
  const stopListening = onAbort(signal, () => lines.close());
  try {
    signal.throwIfAborted();
    output.note(HELP);
    prompt();
    for await (const line of lines) {
      isRunning = true;
      if (signal.aborted || !(await typed.add(line))) break;
      isRunning = false;
      prompt();
    }
    signal.throwIfAborted();
    if (typed.isUnfinished) output.note('The unfinished input was not run.');
  } finally {
    stopListening();
    lines.close();
  }
}

/** Joins lines into statements, and statements into transactions. */
class TypedSql {
  readonly #session: SqlSession;
  readonly #output: Output;
  #text = '';
  /** The statements since BEGIN. They are sent at COMMIT, because the cluster's write lock must not wait for a typist. */
  #held: string[] | null = null;

  constructor(session: SqlSession, output: Output) {
    this.#session = session;
    this.#output = output;
  }

  get prompt(): string {
    return `${this.#text === '' ? 'sql' : '...'}${this.#held === null ? '' : '*'}> `;
  }

  get isUnfinished(): boolean {
    return this.#text !== '' || this.#held !== null;
  }

  cancelStatement(): void {
    this.#text = '';
  }

  /** Returns false if the line ends the prompt. */
  async add(line: string): Promise<boolean> {
    if (this.#text === '' && isQuit(line)) return false;
    try {
      if (this.#text !== '' || !isDotCommand(line)) await this.#addSql(line);
      else if (line.trim() === '.help') this.#output.note(HELP);
      else await this.#session.describe(line);
    } catch (error) {
      this.#report(error);
    }
    return true;
  }

  async #addSql(line: string): Promise<void> {
    // Parsing after every line of a long pasted statement would take quadratic time.
    const mayEnd = this.#text === '' || /;|\*\//.test(line);
    this.#text += `${line}\n`;
    if (!mayEnd) return;
    // The marker is a statement of its own only if no statement, quote, comment or trigger is still open.
    const statements = [...statementsOf(`${this.#text}marker`)];
    if (statements.pop()?.start !== this.#text.length) return;
    this.#text = '';
    // A BEGIN must take effect even after a failed statement on its line.
    for (const statement of statements) await this.#take(statement).catch((error) => this.#report(error));
  }

  async #take(statement: ParsedStatement): Promise<void> {
    const { text, tokens } = statement;
    const [role, words] = [roleOf(text), tokens.map((token) => token.text)];
    if (role === 'transaction') return this.#control(statement);
    if (words[0] === 'savepoint' && this.#held === null) this.#begin();
    if (this.#held !== null) this.#held.push(text);
    else if (SETS_KEYS.test(words.join(' '))) this.#session.areKeysOff = role === 'connection';
    else if (words[0] === 'pragma' && words.includes('foreign_keys') && role !== 'query')
      throw malformed(text);
    else await this.#session.run([text]);
  }

  async #control(statement: ParsedStatement): Promise<void> {
    const [control, held] = [controlOf(statement), this.#held];
    if (isWord(statement.tokens[0], 'begin')) {
      this.#begin();
      // The rest of a pasted transaction must not run by itself, so a malformed BEGIN is kept to fail the COMMIT.
      if (control === null) this.#held?.push(statement.text);
    }
    if (control === null) throw malformed(statement.text);
    if (control === 'begin') return;
    if (held === null) throw new InvalidInput('no transaction is active');
    this.#held = null;
    if (control === 'rollback' || held.length === 0) return;
    if (held.some((text) => roleOf(text) === 'transaction'))
      throw new InvalidInput('the transaction was discarded, because its BEGIN has a syntax error');
    await this.#session.run(held);
  }

  #begin(): void {
    this.#held ??= [];
    this.#output.note('The next statements run together at COMMIT. ROLLBACK discards them.');
  }

  #report(error: unknown): void {
    if (!(error instanceof SqlError || error instanceof InvalidInput)) throw error;
    this.#output.note(error.message);
  }
}
