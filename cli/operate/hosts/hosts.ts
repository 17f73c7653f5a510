import {
  connectAdmin,
  type Hosts,
  type Placement,
  PlacementIncomplete,
  type PlacementOptions,
  type PlacementResult,
  type PlacementStep,
} from '../../../src/client/index.ts';
import { table } from '../../../src/tooling/table.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { clusterCommand } from '../cluster/cluster-command.ts';
import { InvalidInput } from '../cluster/failures.ts';
import type {
  hostsBalance,
  hostsDrain,
  hostsList,
  hostsRelease,
  hostsReplace,
  hostsReplicas,
} from './commands.ts';

type OperationArguments = ArgumentsOf<typeof hostsBalance>;

const PROBLEMS_SHOWN_MAX = 20;

export function listCommand(args: ArgumentsOf<typeof hostsList>, env: CliEnvironment): Promise<ExitCode> {
  return clusterCommand('hosts list', args, env, async ({ connection, output, signal }) => {
    const admin = connectAdmin(connection);
    const placement = await admin.hosts.list({ signal }).finally(() => admin.close());
    const { hosts, groups } = placement;
    const ids = (list: readonly string[]): string => list.join(',') || '-';
    const rows = groups.map(({ name, leader, voters, learners, leftovers, problem }) => [
      name,
      leader ?? '-',
      ids(voters),
      ids(learners),
      ids(leftovers),
      problem ?? '',
    ]);
    const heading = ['GROUP', 'LEADER', 'VOTERS', 'LEARNERS', 'LEFTOVERS', 'PROBLEM'];
    output.result(placement, [...table([heading, ...rows]), '', ...hostTable(placement)]);
    const isHealthy =
      hosts.every(({ error }) => error === null) && groups.every(({ problem }) => problem === null);
    return isHealthy ? exitCode.ok : exitCode.degraded;
  });
}

export function balanceCommand(args: OperationArguments, env: CliEnvironment): Promise<ExitCode> {
  return operate('hosts balance', args, env, (hosts, options) => hosts.balanceLeaders(options));
}

export function drainCommand(args: ArgumentsOf<typeof hostsDrain>, env: CliEnvironment): Promise<ExitCode> {
  const { host, replicas } = args;
  return operate('hosts drain', args, env, (hosts, options) => hosts.drain(host, { ...options, replicas }));
}

export function releaseCommand(
  args: ArgumentsOf<typeof hostsRelease>,
  env: CliEnvironment,
): Promise<ExitCode> {
  return operate('hosts release', args, env, (hosts, options) => hosts.release(args.host, options));
}

export function replicasCommand(
  args: ArgumentsOf<typeof hostsReplicas>,
  env: CliEnvironment,
): Promise<ExitCode> {
  const { count, shrink } = args;
  return operate('hosts replicas', args, env, (hosts, options) => {
    if (!/^\d+$/.test(count)) throw new InvalidInput(`count: expected a positive integer, found ${count}`);
    return hosts.setReplicas(Number(count), { ...options, shrink });
  });
}

export function replaceCommand(
  args: ArgumentsOf<typeof hostsReplace>,
  env: CliEnvironment,
): Promise<ExitCode> {
  return operate('hosts replace', args, env, (hosts, options) => hosts.replace(args.host, args.by, options));
}

export function rebalanceCommand(args: OperationArguments, env: CliEnvironment): Promise<ExitCode> {
  return operate('hosts rebalance', args, env, (hosts, options) => hosts.rebalance(options));
}

function operate(
  name: string,
  args: OperationArguments,
  env: CliEnvironment,
  operation: (hosts: Hosts, options: PlacementOptions) => Promise<PlacementResult>,
): Promise<ExitCode> {
  return clusterCommand(name, args, env, async ({ connection, output, signal }) => {
    if (!/^\d+$/.test(args.concurrency))
      throw new InvalidInput(`--concurrency: expected a positive integer, found ${args.concurrency}`);
    const admin = connectAdmin(connection);
    try {
      output.step('Asking the hosts for their groups');
      const result = await operation(admin.hosts, {
        concurrency: Number(args.concurrency),
        signal,
        onProgress: ({ step, error, done, remaining }) =>
          output.progress(
            () =>
              `${done} of ${done + remaining} steps: ${describeStep(step)}${error === null ? '' : ` failed: ${error}`}`,
          ),
      });
      output.result(result, [...hostTable(result), '', describeCounts(result, name)]);
      return exitCode.ok;
    } catch (error) {
      if (signal.aborted) output.note('Run the command again to finish the operation.');
      if (signal.aborted || !(error instanceof PlacementIncomplete)) throw error;
      const { code, reason, message, problems } = error;
      const advice = 'Fix these problems, and run the command again.';
      const lines = problems.map(({ group, message }) => `  ${group === null ? '' : `${group}: `}${message}`);
      if (lines.length > PROBLEMS_SHOWN_MAX)
        lines.splice(
          PROBLEMS_SHOWN_MAX,
          Infinity,
          `  and ${lines.length - PROBLEMS_SHOWN_MAX} more; --json lists all`,
        );
      output.note('The operation is not finished, and makes no more progress:', ...lines, advice);
      output.record({ error: { code, reason, message, advice, problems } }, []);
      return exitCode.refused;
    } finally {
      await admin.close();
    }
  });
}

function hostTable({ hosts, notes }: Placement): string[] {
  const hasZones = hosts.some(({ zone }) => zone !== null);
  const rows = hosts.map(({ id, address, zone, drained, replicas, leaders, leftovers, error }) => [
    id || '?',
    address,
    ...(hasZones ? [zone ?? '-'] : []),
    replicas,
    leaders,
    error === null ? leftovers : '?',
    error === null ? `up${drained === null ? '' : `, drained of ${drained}`}` : `no answer: ${error.message}`,
  ]);
  const heading = [
    'HOST',
    'ADDRESS',
    ...(hasZones ? ['ZONE'] : []),
    'REPLICAS',
    'LEADERS',
    'LEFTOVERS',
    'STATE',
  ];
  const noted = notes.length === 0 ? [] : ['', 'Notes:', ...notes.map(({ message }) => `- ${message}`)];
  return [...table([heading, ...rows]), ...noted];
}

function describeStep(step: PlacementStep): string {
  return 'host' in step
    ? `${step.kind} ${step.group} on ${step.host}`
    : `${step.kind} ${step.group} from ${step.from} to ${step.to}`;
}

const COUNTED: Readonly<Record<PlacementStep['kind'], string>> = {
  add: 'replicas added',
  remove: 'replicas removed',
  move: 'replicas moved',
  transfer: 'leaders transferred',
  open: 'replicas opened',
  readmit: 'replicas readmitted',
  cancel: 'moves cancelled',
  delete: 'leftover copies deleted',
};

function describeCounts({ steps }: PlacementResult, command: string): string {
  const counts = Object.entries(COUNTED)
    .map(([kind, text]) => ({ text, count: steps[kind as PlacementStep['kind']] }))
    .filter(({ count }) => count > 0)
    .map(({ text, count }) => `${text}: ${count}`);
  const isMarking = command === 'hosts drain' || command === 'hosts release';
  return counts.length === 0
    ? isMarking
      ? 'Done.'
      : 'There was nothing to do.'
    : `Done (${counts.join(', ')}).`;
}
