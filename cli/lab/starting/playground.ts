import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { packageFolder } from '../../../src/tooling/package.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';

/**
 * `kontiki playground`: prints the URL of the playground page. Browsers open it as a local file, so no server
 * is needed.
 */
export function playgroundCommand(_args: unknown, env: CliEnvironment): ExitCode {
  const page = join(packageFolder, 'docs', 'playground.html');
  if (!existsSync(page)) {
    env.printError(`${page} does not exist yet; run \`npm run build\` to create it.\n`);
    return exitCode.badInput;
  }
  env.print(`Open this in a browser:

  ${pathToFileURL(page).href}

The page is a single file and makes no network requests, so you can copy it to any machine with a browser.
`);
  return exitCode.ok;
}
