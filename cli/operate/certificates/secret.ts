import { newSecret } from '../../../src/transport/tcp/tls/secret.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';

/** `kontiki secret`: prints a new secret, and nothing else, so that a shell can put it into a variable. */
export function secretCommand(_args: unknown, env: CliEnvironment): ExitCode {
  env.print(`${newSecret()}\n`);
  return exitCode.ok;
}
