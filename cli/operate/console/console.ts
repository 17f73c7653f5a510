import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageFolder } from '../../../src/tooling/package.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { integerOption } from '../../option-values.ts';
import { adminCommand } from '../cluster/admin-command.ts';
import { isArchive } from '../past/open-backup.ts';
import { Desk } from './desk.ts';
import { servePage } from './server.ts';
import type { Arguments } from './watch.ts';

/** `kontiki console`: serves a page about a running cluster on the loopback, until Ctrl-C. */
export function consoleCommand(args: Arguments, env: CliEnvironment): Promise<ExitCode> {
  const problems: string[] = [];
  const port = args.port === undefined ? 0 : integerOption('--port', args.port, 0, 65_535, problems);
  if (args.backup !== undefined && !isArchive(args.backup))
    problems.push('--backup: expected the folder that `kontiki archive` writes');
  const serve: Parameters<typeof adminCommand>[3] = async (admin, context) => {
    const { output, signal } = context;
    const page = readFileSync(join(packageFolder, 'dist', 'bundle', 'console.html'), 'utf8');
    await using desk = new Desk(admin, args, context);
    await desk.open();
    await using server = await servePage(page, port, desk.answer);
    const { url } = server;
    const advice = 'The address works like a password. Press Ctrl-C to stop the console.';
    output.record({ url }, ['Open this in a browser:', '', `  ${url}`, '', advice]);
    if (!signal.aborted) await once(signal, 'abort');
    return exitCode.interrupted;
  };
  return adminCommand('console', args, env, serve, problems);
}
