import type { CliEnvironment } from './environment.ts';
import { type ExitCode, exitCode } from './exit-code.ts';
import { printableJson } from './operate/cluster/output.ts';
import { withoutSecrets } from './secrets.ts';

const CODES: ReadonlyMap<ExitCode, string> = new Map([
  [exitCode.badInput, 'KONTIKI_INVALID_INPUT'],
  [exitCode.interrupted, 'KONTIKI_INTERRUPTED'],
]);

/** Watches the output of any command, so that no error repeats a key, and no failure under `--json` lacks JSON. */
export class FailureOutput {
  /** The environment for the command. */
  readonly env: CliEnvironment;
  #hasPrinted = false;
  /** The latest message on stderr, unless something was printed to stdout after it. */
  #message: string | null = null;

  constructor(env: CliEnvironment) {
    this.env = Object.assign(Object.create(env), {
      print: (text: string) => {
        this.#hasPrinted = true;
        this.#message = null;
        env.print(text);
      },
      printError: (text: string) => {
        if (text.endsWith('\n')) this.#message = text;
        env.printError(withoutSecrets(text));
      },
    });
  }

  /** Prints the failure as JSON, unless the command's own JSON is its last word. Ctrl-C ends a stream normally. */
  printJson(code: ExitCode, message = this.#message): void {
    if (code === exitCode.ok || (this.#hasPrinted && (message === null || code === exitCode.interrupted)))
      return;
    const [, text = '', advice = null] = /^(.*?)(?:\n(Nothing was [^\n]*))?\n?$/s.exec(message ?? '') ?? [];
    const error = {
      code: CODES.get(code) ?? 'KONTIKI_COMMAND_FAILED',
      reason: null,
      message: withoutSecrets(text),
      advice,
    };
    this.env.print(`${printableJson({ error }, 0)}\n`);
  }
}
