import { MEMBERSHIP_TIMEOUT_MS } from '../../../src/client/admin/admin.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { sleep } from '../../../src/platform/timer.ts';
import { type CliEnvironment, hideSettings, interruptible } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { type ConnectionArguments, type ConnectionOptions, resolveConnection } from './connection.ts';
import { failureOf, InvalidInput, inputProblemsOf } from './failures.ts';
import { Output } from './output.ts';
import { type ScopeArguments, type Scoped, scopeOf } from './service-scope.ts';
import { type Api, checkTarget } from './target-check.ts';

export interface ClusterContext extends Scoped {
  /** The options for `connect` or `connectAdmin`. The command closes the client that it opens. */
  readonly connection: ConnectionOptions;
  /** Why the endpoints are in doubt, or null. Only a command that reads still runs then, and it exits with 1. */
  readonly conflict: string | null;
  /** The id under which every command shows a service, if the command was given one of its other groups. */
  readonly serviceId?: string | undefined;
  /** Looks for the service again, which may have started or gained a group since. */
  findService(): Promise<Scoped['service']>;
  readonly output: Output;
  readonly clock: Clock;
  /** Aborted by Ctrl-C. */
  readonly signal: AbortSignal;
}

/** The default timeout of `kontiki migrations --wait`. */
export const DEPLOY_WAIT_MS = 300_000;

/** Every other command counts as one that changes something, so a new command is guarded by default. */
const READING_COMMANDS = [
  'status',
  // The console refuses its own actions while the endpoints are in doubt.
  'console',
  'check',
  'member list',
  'hosts list',
  'kv get',
  'kv watch',
  'locks',
  'jobs',
  'rows',
  'tasks list',
  'tasks show',
];

/**
 * Runs a command for a running cluster. It resolves the connection settings, checks which cluster they lead to,
 * handles Ctrl-C, and turns the errors of `work` into a message and an exit code.
 *
 * @param name - The command as the user types it, such as `member add`.
 * @param options - `problems` are those of the command's own arguments, and are reported before anything connects.
 */
export function clusterCommand(
  name: string,
  args: ConnectionArguments &
    ScopeArguments & { readonly replicas?: boolean | undefined; readonly wait?: unknown },
  env: CliEnvironment,
  work: (context: ClusterContext) => Promise<ExitCode>,
  options: { readonly api?: Api; readonly problems?: readonly string[] } = {},
): Promise<ExitCode> {
  const output = new Output(env, args.json === true);
  return interruptible(env, async (signal) => {
    try {
      const problems = [...(options.problems ?? [])];
      const resolved = await resolveConnection(
        args,
        env,
        problems,
        /^(status|console|rows|tasks|undo)\b/.test(name),
      );
      const wantsService = args.service === true;
      if (wantsService && resolved.group !== undefined)
        problems.push('--service covers all groups, but --group, KONTIKI_GROUP or the config file names one');
      if (problems.length > 0) throw new InvalidInput(...problems);
      const { api = name.startsWith('hosts ') ? 'hosts' : 'client' } = options;
      const changes = !READING_COMMANDS.includes(name);
      const isForOneHost = name === 'hosts release' || (name === 'hosts drain' && !args.replicas);
      // A deploy can add only the group sql, so any other group that no member has is misspelt.
      const outlastsRestarts =
        name === 'migrations' && args.wait === true && (resolved.group ?? 'sql') === 'sql';
      const deployMs = outlastsRestarts ? DEPLOY_WAIT_MS : undefined;
      const waitMs = name.startsWith('member ') ? MEMBERSHIP_TIMEOUT_MS : deployMs;
      const target = await checkTarget(resolved, {
        api,
        changes,
        isForOneHost,
        waitMs,
        outlastsRestarts,
        scope: scopeOf(name, args),
        wantsService,
        output,
        signal,
      });
      signal.throwIfAborted();
      const code = await work({ ...target, output, clock: env.clientPlatform?.clock ?? nodeClock(), signal });
      return code === exitCode.ok && target.conflict !== null ? exitCode.degraded : code;
    } catch (error) {
      return reportFailure(withoutPassphrases(error, env), name, args.group, { output, signal });
    } finally {
      output.clearProgress();
    }
  });
}

export function withoutPassphrases(error: unknown, env: CliEnvironment): unknown {
  const problems = inputProblemsOf(error);
  return problems === null ? error : new InvalidInput(...problems.map((one) => hideSettings(one, env)));
}

/** Prints why a command has failed, and returns its exit code. An unexpected error is thrown again. */
export function reportFailure(
  error: unknown,
  name: string,
  group: string | undefined,
  { output, signal }: Pick<ClusterContext, 'output' | 'signal'>,
): ExitCode {
  const failure = failureOf(error, name, group);
  if (signal.aborted) {
    const isUnknown = failure?.exitCode === exitCode.outcomeUnknown;
    output.note(isUnknown ? `Interrupted. ${failure.advice}` : 'Interrupted.');
    return exitCode.interrupted;
  }
  if (failure === null) throw error;
  const { exitCode: code, ...details } = failure;
  output.note(details.message, ...(details.advice === null ? [] : [details.advice]));
  output.record({ error: details }, []);
  return code;
}

/** Waits, and rejects at once on Ctrl-C. */
export async function pause(delayMs: number, { clock, signal }: ClusterContext): Promise<void> {
  await sleep(clock, delayMs, signal);
  signal.throwIfAborted();
}
