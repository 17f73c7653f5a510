import type { Command } from 'commander';
import type { CliEnvironment } from './environment.ts';
import type { ExitCode } from './exit-code.ts';
import type { Runner } from './scenarios/runner.ts';

/** The context that a command receives when it registers itself. */
export interface Cli {
  readonly env: CliEnvironment;
  readonly loadRunner: () => Promise<Runner>;
  /** Adds a subcommand with this name. The caller then defines its options and help. */
  command(name: string): Command;
  /** Sets the exit code of the program. */
  exitWith(code: ExitCode): void;
}
