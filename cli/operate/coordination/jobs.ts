import { OutcomeUnknown } from '../../../src/common/errors.ts';
import type { Coordinator, JobOutcome, JobStatus } from '../../../src/coordination/index.ts';
import { table } from '../../../src/tooling/table.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { CommandFailed } from '../cluster/failures.ts';
import type { jobs } from './commands.ts';
import { coordinatorCommand } from './coordinator-command.ts';

export function jobsCommand(args: ArgumentsOf<typeof jobs>, env: CliEnvironment): Promise<ExitCode> {
  const { name } = args;
  if (!args.run)
    return coordinatorCommand(
      'jobs',
      args,
      env,
      () => (coordinator, context) => list(coordinator, name, context),
    );
  return coordinatorCommand('jobs --run', args, env, (problems) => {
    if (!name) problems.push('--run: expected the name of a job');
    return (coordinator, context) => run(coordinator, name as string, context);
  });
}

async function list(
  { jobs }: Coordinator,
  name: string | undefined,
  { output, signal }: ClusterContext,
): Promise<ExitCode> {
  const listed = (await jobs.status({ signal })).filter((job) => name === undefined || job.name === name);
  if (listed.length === 0 && name !== undefined)
    throw new CommandFailed(
      'KONTIKI_COMMAND_FAILED',
      `there is no job ${name}: \`kontiki jobs\` lists them`,
      { reason: 'not-found' },
    );
  if (listed.length === 0) output.note('No job has been scheduled.');
  const rows = listed.map((job) => [
    job.name,
    scheduleOf(job),
    job.instances,
    stateOf(job),
    job.last?.result ?? '-',
    dateOf(job.last?.endedAt),
    dateOf(job.instances === 0 ? null : job.nextRun),
  ]);
  const heading = ['NAME', 'SCHEDULE', 'INSTANCES', 'STATE', 'LAST', 'ENDED', 'NEXT'];
  const failures = listed.flatMap((job) =>
    job.last === null || job.last.error === null ? [] : ['', describe(job.name, job.last)],
  );
  output.result({ jobs: listed }, rows.length === 0 ? [] : [...table([heading, ...rows]), ...failures]);
  return exitCode.ok;
}

async function run(
  { jobs }: Coordinator,
  name: string,
  { connection, output, signal }: ClusterContext,
): Promise<ExitCode> {
  output.step(`Running ${name}. Ctrl-C ends the wait, but not the run.`);
  const outcome = await jobs
    .run(name, { signal, timeoutMs: connection.requestTimeoutMs })
    .catch((error: unknown) => {
      const isTimeout = error instanceof DOMException && error.name === 'TimeoutError';
      throw isTimeout ? new OutcomeUnknown(error.message, { reason: 'timed-out' }) : error;
    });
  output.result({ name, outcome }, [describe(name, outcome)]);
  return outcome.result === 'succeeded' ? exitCode.ok : exitCode.refused;
}

export function scheduleOf({ schedule, timeZone }: JobStatus): string {
  return timeZone === null ? `every ${schedule} ms` : `${schedule} (${timeZone})`;
}

export function stateOf({ instances, current, isRequested }: JobStatus): string {
  if (current?.isRunning) return 'running';
  if (instances === 0) return 'unscheduled';
  if (current !== null) return 'retrying';
  return isRequested ? 'requested' : 'idle';
}

function describe(name: string, { result, owner, attempt, durationMs, error }: JobOutcome): string {
  if (result === 'interrupted') return `${name} was given up: ${error}`;
  const where = owner === '' ? '' : ` on ${owner}`;
  return `${name} ${result.replace('-', ' ')}${where} in attempt ${attempt}, after ${durationMs} ms${error === null ? '.' : `: ${error}`}`;
}

const dateOf = (date: Date | null | undefined): string => date?.toISOString().replace(/\.\d+Z/, 'Z') ?? '-';
