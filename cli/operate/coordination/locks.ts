import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { table } from '../cluster/output.ts';
import type { locks } from './commands.ts';
import { coordinatorCommand, selectorOf } from './coordinator-command.ts';

export function locksCommand(args: ArgumentsOf<typeof locks>, env: CliEnvironment): Promise<ExitCode> {
  return coordinatorCommand('locks', args, env, (problems) => {
    const { prefix } = args;
    const all = args.name === undefined && prefix === undefined;
    const selector = selectorOf({ ...args, all }, 'only one of a name and --prefix', problems);
    return async (coordinator, { output, signal }) => {
      const listed = await coordinator.locks.list({ ...selector, signal });
      const rows = listed.flatMap(({ name, held, pending }) => [
        ...held.map(({ mode, lease, token }) => [name, 'holds', mode, lease, token]),
        ...pending.map(({ mode, lease }) => [name, 'waits', mode, lease, '-']),
      ]);
      if (rows.length === 0) output.note(all ? 'No lock is held.' : 'No matching lock is held.');
      const lines = rows.length === 0 ? [] : table([['NAME', 'STATE', 'MODE', 'LEASE', 'TOKEN'], ...rows]);
      output.result({ locks: listed }, lines);
      return exitCode.ok;
    };
  });
}
