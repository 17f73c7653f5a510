import { type Admin, AdminRefused } from '../../../src/client/index.ts';
import { SERVICE_MEMBER } from '../../../src/raft/membership/configuration.ts';
import { formatCount } from '../../../src/tooling/quantities.ts';
import { table } from '../../../src/tooling/table.ts';
import { dateOf } from '../../../src/transport/tcp/tls/tls-expiry.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { durationOption } from '../../option-values.ts';
import { adminCommand } from './admin-command.ts';
import { type ClusterContext, pause } from './cluster-command.ts';
import { type ClusterView, clusterViewOf, type GroupView, type MemberView } from './cluster-view.ts';
import type { status } from './commands.ts';
import { connectedCallers } from './diagnosis/caller-findings.ts';
import { type Diagnosis, diagnose, type Finding, finding } from './diagnosis/diagnosis.ts';
import { diagnoseService, viewService } from './diagnosis/service-diagnosis.ts';
import { failureOf, InvalidInput } from './failures.ts';
import { formatBytes } from './formats.ts';
import { shellWord } from './output.ts';

/** The default of `--timeout`. It is short, because a member that is down delays the whole table by this much. */
export const STATUS_TIMEOUT_MS = 3000;
const INTERVAL_MS_MIN = 100;
const CLEAR_SCREEN = '\x1b[H\x1b[2J';

const EXIT_CODES = { healthy: exitCode.ok, degraded: exitCode.degraded, unavailable: exitCode.unavailable };

/** `kontiki status`: shows the members of a running cluster, and its problems. */
export function statusCommand(args: ArgumentsOf<typeof status>, env: CliEnvironment): Promise<ExitCode> {
  return adminCommand('status', args, env, async (admin, context) => {
    const { output, clock } = context;
    let { service } = context;
    let isService = args.service === true || service !== null;
    const problems: string[] = [];
    const intervalMs = durationOption('--interval', args.interval, problems);
    if (intervalMs < INTERVAL_MS_MIN) problems.push(`--interval: expected at least ${INTERVAL_MS_MIN}ms`);
    if (problems.length > 0) throw new InvalidInput(...problems);
    const refresh = (json: object, lines: readonly string[]): void => {
      const time = timeOf(clock.wall());
      if (env.isOutputTerminal && !output.isJson) env.print(CLEAR_SCREEN);
      output.record({ time, ...json }, [time, ...lines, '']);
    };
    for (let isFirst = true; ; isFirst = false) {
      try {
        if (isService && (!isFirst || service === null))
          service = (await context.findService().catch(() => null)) ?? service;
        const { json, lines } = await readStatus(admin, args, { ...context, service });
        isService ||= json.groups !== undefined;
        if (!args.watch) {
          output.result({ time: timeOf(clock.wall()), ...json }, lines);
          return EXIT_CODES[json.health];
        }
        refresh(json, lines);
      } catch (error) {
        // The settings have worked before, so the refusal may pass, as when a host has not opened the group yet.
        const failure = !isFirst && error instanceof AdminRefused ? failureOf(error, 'status') : null;
        if (failure === null) throw error;
        const { exitCode: _, ...details } = failure;
        refresh({ health: 'unavailable', error: details }, [details.message, details.advice ?? '']);
      }
      await pause(intervalMs, context);
    }
  });
}

type Arguments = ArgumentsOf<typeof status>;

async function readStatus(
  admin: Admin,
  args: Arguments,
  context: ClusterContext,
): Promise<{ json: Diagnosis & { readonly groups?: readonly object[] }; lines: string[] }> {
  const { connection, signal, clock, service } = context;
  const limits = { signal, timeoutMs: connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS };
  const asking = admin.status(limits);
  const [found, whole] = await Promise.all([
    asking,
    service && viewService(service, asking.then(clusterViewOf), context, limits),
  ]);
  const view = clusterViewOf(found);
  let diagnosis =
    whole === null
      ? diagnose(view, clock.wall(), connection.group)
      : withConnectionFlags(
          diagnoseService(whole, clock.wall(), args.service === true),
          args,
          service?.isMarked === true,
        );
  const conflict = context.conflict ?? found.conflict;
  if (conflict !== undefined)
    diagnosis = withProblem(
      diagnosis,
      finding(
        'mixed-clusters',
        null,
        `The table shows only one cluster, but ${conflict}.`,
        'Correct the endpoints.',
      ),
    );
  // The members may have begun to answer only after the search for a service.
  const isMarked = view.reference?.configuration.voters.some(({ metadata }) => metadata?.[SERVICE_MEMBER]);
  const isService = args.service || whole !== null || (isMarked && connection.group === undefined);
  if (isService && whole === null && view.reference !== null)
    diagnosis = withProblem(
      diagnosis,
      finding('groups-unknown', null, 'No member has listed the groups of a service.', 'Try again.'),
    );
  const json = { ...diagnosis, ...jsonOf(view) };
  if (!isService) return { json, lines: formatStatus(view, diagnosis) };
  const { groups = [{ group: 'default', ...view }] } = whole ?? {};
  return {
    json: { ...json, groups: groups.map((one) => ({ group: one.group, ...jsonOf(one) })) },
    lines: formatService(groups, diagnosis),
  };
}

const jsonOf = ({ reference, leader, members }: ClusterView): object => ({
  clusterId: reference?.clusterId ?? null,
  leader,
  members,
});

/** Adds the flags that led to the service to the advised commands, which inherit only the environment variables. */
function withConnectionFlags(
  { health, problems, notes }: Diagnosis,
  args: Arguments,
  isMarked: boolean,
): Diagnosis {
  const flags = (['config', 'endpoints', 'ca', 'cert', 'key'] as const)
    .map((name) => (args[name] === undefined ? '' : ` --${name} ${shellWord(args[name])}`))
    .join('');
  const scopeFor = (command: string): string =>
    !isMarked && command.startsWith('kontiki member') ? ' --service' : '';
  const completed = (one: Finding): Finding => ({
    ...one,
    advice: one.advice.replace(
      /`(kontiki (?!recover )[^`]*)(?<!--help)`/g,
      (_, command: string) => `\`${command}${scopeFor(command)}${flags}\``,
    ),
  });
  return { health, problems: problems.map(completed), notes: notes.map(completed) };
}

function withProblem(diagnosis: Diagnosis, problem: Finding): Diagnosis {
  const { health, problems } = diagnosis;
  return {
    ...diagnosis,
    health: health === 'healthy' ? 'degraded' : health,
    problems: [problem, ...problems],
  };
}

const timeOf = (nowMs: number): string => dateOf(Math.floor(nowMs / 1000) * 1000);

const HEADING = [
  'MEMBER',
  'ADDRESS',
  'ROLE',
  'TERM',
  'LAG',
  'DISK FREE',
  'VERSION',
  'CERT EXPIRES',
  'CONSISTENCY',
  'MEMORY',
];

function formatStatus(view: ClusterView, diagnosis: Diagnosis): string[] {
  return [...table([HEADING, ...view.members.map(rowOf)]), ...formatDiagnosis('cluster', view, diagnosis)];
}

function formatService(groups: readonly GroupView[], diagnosis: Diagnosis): string[] {
  const rows = groups.flatMap(({ group, members }) => members.map((member) => [group, ...rowOf(member)]));
  return [...table([['GROUP', ...HEADING], ...rows]), ...formatDiagnosis('service', groups[0], diagnosis)];
}

function formatDiagnosis(
  subject: string,
  view: ClusterView | undefined,
  { health, problems, notes }: Diagnosis,
): string[] {
  const list = (title: string, findings: readonly Finding[]): string[] =>
    findings.length === 0
      ? []
      : ['', title, ...findings.flatMap(({ message, advice }) => [`- ${message}`, `  ${advice}`])];
  return [
    '',
    ...(view?.reference ? [`Cluster id: ${view.reference.clusterId}`] : []),
    ...connectedCallers(view?.members ?? []),
    `The ${subject} is ${health}.`,
    ...list('Problems:', problems),
    ...list('Notes:', notes),
  ];
}

function rowOf({ id, address, membership, lag, status, startingMs }: MemberView): (string | number)[] {
  if (status === null)
    return [
      id || '?',
      address,
      startingMs === undefined ? 'no answer' : 'starting',
      ...Array<string>(7).fill('-'),
    ];
  const { state, role, term, disk, versions, certificates = [], consistency, memory } = status;
  const { min, max } = versions.supported.stateMachine;
  const expiryMs = Math.min(...certificates.map(({ validToMs }) => validToMs));
  const runningRole = membership === 'none' ? 'not a member' : membership === 'learner' ? 'learner' : role;
  return [
    id,
    address,
    state === 'running' ? runningRole : state,
    term,
    lag === null ? '-' : formatCount(lag),
    disk === null ? '-' : formatBytes(disk.freeBytes),
    `${versions.active.stateMachine} (${min === max ? min : `${min}-${max}`})`,
    certificates.length === 0 ? '-' : dateOf(expiryMs).slice(0, 10),
    consistency.isolated ? 'isolated' : consistency.verdict,
    memory ? `${formatBytes(memory.usedBytes)} of ${formatBytes(memory.capacityBytes)}` : '-',
  ];
}
