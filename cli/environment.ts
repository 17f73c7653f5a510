import { statSync } from 'node:fs';
import type { Readable } from 'node:stream';
import type { ClientOptions } from '../src/client/index.ts';
import { NotUtf8 } from '../src/platform/bytes/utf8-text.ts';
import { hideCredentials, hidePassphrases } from '../src/platform/hidden-credentials.ts';
import { printableBlock } from '../src/platform/printable.ts';
import { type ExitCode, exitCode } from './exit-code.ts';

/**
 * A command's access to its process: output, files, time and signals. Tests substitute their own
 * implementation.
 */
export interface CliEnvironment {
  /**
   * Writes to stdout. Use it for output that the user may want to keep, such as the results of runs and
   * schemas.
   */
  print(text: string): void;
  /** Resolves once stdout has room for more, so that a long output does not pile up in memory. */
  drained?(signal: AbortSignal): Promise<void>;
  /** Writes to stderr. Use it for progress and error messages. */
  printError(text: string): void;
  /**
   * The width of the terminal on which a progress line can be redrawn, or null if there is no such terminal.
   */
  readonly terminalColumns: number | null;
  /** Whether stdout is a terminal whose screen can be cleared. */
  readonly isOutputTerminal: boolean;
  /** Returns stdin, for a command that was given `-` or no other input. `echo` shows what is typed, and is null for a pipe or file. */
  openInput?(): { readonly input: Readable; readonly echo: NodeJS.WritableStream | null };
  /** Whether output may be coloured. */
  readonly colour: boolean;
  /** The number of CPU cores available. */
  readonly cores: number;
  /** The environment variables. */
  readonly variables: Readonly<Record<string, string | undefined>>;
  /** Replaces the clock and the network of the commands for a running cluster. Default: the real ones. */
  readonly clientPlatform?: ClientOptions<unknown, unknown, unknown, unknown>['platform'];
  /** Wall time in milliseconds. The results of a run never depend on it. */
  now(): number;
  /**
   * Returns the contents of a text file in UTF-8.
   *
   * @param format - Selects the default of `bytesMax`. Default: `yaml`.
   * @param bytesMax - Default: 1 MiB for `text`, 16 MiB for `yaml` and 256 MiB for `json`.
   * @throws FileRefused if the file cannot be read, is too large, or is not UTF-8 text.
   */
  readText(path: string, format?: 'yaml' | 'json' | 'text', bytesMax?: number): string;
  /**
   * Checks that a file can be written, so that a command can fail early, before the work that produces the
   * file's contents. An existing file is unchanged until `commit` is called on the returned object.
   *
   * @throws FileRefused
   */
  prepareFile(path: string): PreparedFile;
  /**
   * Writes the text to a new file, creating the folder if needed. If the name is taken, a number is appended.
   *
   * @returns The path of the file.
   * @throws FileRefused
   */
  writeNewFile(folder: string, name: string, text: string): string;
  /**
   * Calls back on the first Ctrl-C or other termination signal; a second signal kills the process. Returns a
   * function that removes the listener.
   */
  onInterrupt(callback: () => void): () => void;
}

/**
 * Returns whether an output would replace a regular file whose text `isInput` recognizes. A file in another encoding
 * counts too, because it cannot be an earlier output.
 */
export function replacesInput(
  path: string,
  env: CliEnvironment,
  isInput: (text: string) => boolean,
): boolean {
  try {
    // Reading a pipe or a device could block.
    return statSync(path).isFile() && isInput(env.readText(path, 'json'));
  } catch (error) {
    return error instanceof FileRefused && error.cause instanceof NotUtf8;
  }
}

export interface PreparedFile {
  /**
   * Writes `text` atomically to the output file that `prepareFile` checked.
   *
   * @throws FileRefused if the file cannot be written.
   */
  commit(text: string): void;
  /**
   * Cancels the writing of an output file, and deletes the temporary file that `prepareFile` created for it.
   * Does nothing after `commit`.
   */
  abandon(): void;
}

/**
 * The error for a file that cannot be read or written. The message names the file, the reason and the remedy.
 */
export class FileRefused extends Error {
  constructor(message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.name = 'FileRefused';
  }
}

/** Runs `work` with a signal that Ctrl-C aborts. */
export async function interruptible<T>(
  env: CliEnvironment,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const interrupt = new AbortController();
  const stopListening = env.onInterrupt(() => interrupt.abort());
  try {
    return await work(interrupt.signal);
  } finally {
    stopListening();
  }
}

/**
 * Prints why a command's input is invalid, one problem per line, and returns the exit code for invalid input.
 *
 * @param verb - The last word of the printed sentence "Nothing was ...", such as `run` or `created`.
 */
export function refuse(
  env: CliEnvironment,
  command: string,
  problems: readonly string[],
  verb = 'run',
): ExitCode {
  env.printError(
    `${problems.map((problem) => printableBlock(hideSettings(problem, env))).join('\n')}\nNothing was ${verb}. See \`kontiki ${command} --help\` for usage.\n`,
  );
  return exitCode.badInput;
}

/** Hides whatever could be a misplaced secret in a message about the settings. */
export function hideSettings(message: string, { variables }: CliEnvironment): string {
  return hidePassphrases(hideCredentials(message), variables);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/**
 * Runs `work` with a signal that Ctrl-C aborts. If `work` throws after Ctrl-C, returns `exitCode.interrupted`
 * instead of rethrowing.
 */
export function untilInterrupted(
  env: CliEnvironment,
  work: (signal: AbortSignal) => Promise<ExitCode>,
): Promise<ExitCode> {
  return interruptible(env, (signal) =>
    work(signal).catch((error: unknown) => {
      if (signal.aborted) return exitCode.interrupted;
      throw error;
    }),
  );
}
