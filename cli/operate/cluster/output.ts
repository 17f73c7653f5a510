import { printable } from '../../../src/platform/printable.ts';
import type { CliEnvironment } from '../../environment.ts';
import { ProgressLine } from '../../progress-line.ts';

/**
 * Returns JSON that is safe to print, and that parses to the original strings. A bigint becomes a string. With
 * an `indent` of 0, the result is one line.
 */
export function printableJson(value: unknown, indent = 2): string {
  const json = JSON.stringify(
    value ?? null,
    (_, field) => (typeof field === 'bigint' ? `${field}` : field),
    indent,
  );
  // JSON.stringify escapes line breaks in strings, so those that remain are its own formatting.
  return json.split('\n').map(printable).join('\n');
}

/**
 * The output of a command for a running cluster. Any text may come from the cluster, so every method escapes it.
 * Results go to stdout, and everything else to stderr.
 */
export class Output {
  /** Whether `--json` was given. */
  readonly isJson: boolean;
  readonly #env: CliEnvironment;
  readonly #progress: ProgressLine;

  constructor(env: CliEnvironment, isJson: boolean) {
    this.isJson = isJson;
    this.#env = env;
    this.#progress = new ProgressLine(env);
  }

  /** Prints the command's result: `json` with `--json`, and otherwise `lines`. */
  result(json: unknown, lines: readonly string[]): void {
    this.#print(this.isJson ? `${printableJson(json)}\n` : textOf(lines));
  }

  /** Like `result`, for one of a series of results. With `--json`, each is one line. */
  record(json: unknown, lines: readonly string[]): void {
    this.#print(this.isJson ? `${printableJson(json, 0)}\n` : textOf(lines));
  }

  /** Prints lines to stdout, with or without `--json`. */
  lines(lines: readonly string[]): void {
    this.#print(textOf(lines));
  }

  /** Prints lines to stderr. */
  note(...lines: readonly string[]): void {
    this.clearProgress();
    this.#env.printError(textOf(lines));
  }

  /** Announces a step of a long operation at once. On a terminal, the next progress text replaces it. */
  step(text: string): void {
    this.#progress.begin(text);
  }

  /** Shows progress within a step, unless some was shown recently. */
  progress(text: () => string): void {
    this.#progress.update(text);
  }

  clearProgress(): void {
    this.#progress.clear();
  }

  #print(text: string): void {
    this.clearProgress();
    this.#env.print(text);
  }
}

const textOf = (lines: readonly string[]): string => lines.map((line) => `${printable(line)}\n`).join('');

export const shellWord = (text: string): string =>
  /^[\w./:=,-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
