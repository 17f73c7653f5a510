import type { Admin } from '../../../src/client/index.ts';
import { spellingHint } from '../../../src/common/did-you-mean.ts';
import type { TaskFilter } from '../../../src/definition/protocol/inspection.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { integerOption } from '../../option-values.ts';
import { adminCommand } from '../cluster/admin-command.ts';
import type { ClusterContext } from '../cluster/cluster-command.ts';
import { Inspector } from '../inspection/inspector.ts';
import { endLeases } from './caller-leases.ts';
import type { tasks } from './commands.ts';
import { retryOrDelete } from './dead-task-command.ts';
import { listTasks, ownGroup, showQueues, showTask } from './listing.ts';
import { pause } from './pause.ts';
import { stopTask } from './stop.ts';

type Arguments = ArgumentsOf<typeof tasks>;
type Flag = keyof typeof FLAGS;

interface Syntax {
  /** The name under which `clusterCommand` decides whether the action changes anything, and which groups it covers. */
  readonly command: string;
  readonly words: readonly string[];
  readonly flags: readonly Flag[];
}

const FLAGS = {
  state: '--state',
  taskGroup: '--task-group',
  id: '--id',
  error: '--error',
  limit: '--limit',
  after: '--after',
  confirm: '--confirm',
} as const;
const FILTERS = ['taskGroup', 'id', 'error'] as const;
const OVERVIEW: Syntax = { command: 'tasks list', words: [], flags: [] };
const ACTIONS: ReadonlyMap<string, Syntax> = new Map<string, Syntax>([
  ['list', { command: 'tasks list', words: ['QUEUE'], flags: [...FILTERS, 'state', 'limit', 'after'] }],
  ['show', { command: 'tasks show', words: ['QUEUE', 'ID'], flags: [] }],
  ['stop', { command: 'tasks', words: ['QUEUE', 'ID'], flags: [] }],
  ['retry', { command: 'tasks', words: ['QUEUE'], flags: [...FILTERS, 'confirm'] }],
  ['delete', { command: 'tasks', words: ['QUEUE'], flags: [...FILTERS, 'confirm'] }],
  ['pause', { command: 'tasks', words: ['QUEUE'], flags: ['taskGroup'] }],
  ['resume', { command: 'tasks', words: ['QUEUE'], flags: ['taskGroup'] }],
  ['end-leases', { command: 'tasks end-leases', words: ['CALLER'], flags: ['confirm'] }],
]);
const STATES = ['waiting', 'running', 'dead'];
const LIMIT = { usual: 50, max: 100_000 };

/** `kontiki tasks`: shows the queues and their tasks, and stops, retries, deletes, pauses or resumes them. */
export function tasksCommand(given: Arguments, env: CliEnvironment): Promise<ExitCode> {
  const { action } = given;
  const syntax = action === undefined ? OVERVIEW : ACTIONS.get(action);
  // The other actions take an id as --id, so these accept that too.
  const takesId = syntax?.words.includes('ID') && given.task === undefined;
  const args = takesId ? { ...given, task: given.id, id: undefined } : given;
  const problems = syntax === undefined ? [unknownAction(action as string)] : problemsOf(args, syntax);
  const limit =
    args.limit === undefined ? LIMIT.usual : integerOption('--limit', args.limit, 1, LIMIT.max, problems);
  return adminCommand(
    syntax?.command ?? 'tasks',
    args,
    env,
    (admin, context) => run(admin, args, limit, context),
    problems,
  );
}

async function run(admin: Admin, args: Arguments, limit: number, context: ClusterContext): Promise<ExitCode> {
  const { action, queue = '', task = '', taskGroup: group, id, error, after, confirm } = args;
  const { output } = context;
  const selection = { table: queue, group, id, error };
  const advisedGroup = ownGroup(context);
  const print = ({ lines, ...json }: { readonly lines: readonly string[] }): ExitCode => {
    output.result(json, lines);
    return exitCode.ok;
  };
  using inspector = new Inspector(context);
  switch (action) {
    case 'list':
      return await listTasks(
        inspector,
        { ...selection, state: args.state as TaskFilter['state'], limit, after },
        output,
      );
    case 'show':
      return await showTask(inspector, queue, task, context);
    case 'stop':
      return print(await stopTask(inspector, { queue, id: task }, advisedGroup));
    case 'retry':
    case 'delete':
      return await retryOrDelete(inspector, { action, selection, confirm }, output, advisedGroup);
    case 'pause':
    case 'resume':
      return print(await pause(inspector, { action, queue, group }, advisedGroup));
    case 'end-leases':
      return await endLeases(admin, { caller: queue, confirm }, context);
    default:
      return await showQueues(admin, inspector, context);
  }
}

function unknownAction(action: string): string {
  const names = [...ACTIONS.keys()];
  const hint = spellingHint(action, names) || `. If that is a queue, run \`kontiki tasks list ${action}\``;
  return `expected ${names.slice(0, -1).join(', ')} or ${names.at(-1)}, but found ${action}${hint}`;
}

function problemsOf(args: Arguments, { words, flags }: Syntax): string[] {
  const usage = ['kontiki tasks', args.action ?? [], words].flat().join(' ');
  const taken = flags.length === 0 ? 'no such option' : `only ${flags.map((flag) => FLAGS[flag]).join(', ')}`;
  const problems = Object.entries(FLAGS).flatMap(([flag, text]) =>
    args[flag as Flag] === undefined || flags.includes(flag as Flag)
      ? []
      : `${text}: \`${usage}\` takes ${taken}`,
  );
  if ([args.queue, args.task].filter((word) => word !== undefined).length !== words.length)
    problems.push(`expected \`${usage}\``);
  if (args.state !== undefined && !STATES.includes(args.state))
    problems.push(`--state: expected waiting, running or dead, but found ${args.state}`);
  return problems;
}
