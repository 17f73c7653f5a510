import { AdminRefused } from '../../../src/client/index.ts';
import { formatCount } from '../../../src/tooling/quantities.ts';
import { dateOf } from '../../../src/transport/tcp/tls/tls-expiry.ts';
import type { ArgumentsOf } from '../../command.ts';
import type { CliEnvironment } from '../../environment.ts';
import { type ExitCode, exitCode } from '../../exit-code.ts';
import { durationOption } from '../../option-values.ts';
import { adminCommand } from './admin-command.ts';
import { pause } from './cluster-command.ts';
import { type ClusterView, clusterViewOf, type MemberView } from './cluster-view.ts';
import type { status } from './commands.ts';
import { type Diagnosis, diagnose, type Finding } from './diagnosis.ts';
import { failureOf, InvalidInput } from './failures.ts';
import { formatBytes } from './formats.ts';
import { table } from './output.ts';

/** The default of `--timeout`. It is short, because a member that is down delays the whole table by this much. */
export const STATUS_TIMEOUT_MS = 3000;
const INTERVAL_MS_MIN = 100;
const CLEAR_SCREEN = '\x1b[H\x1b[2J';

const EXIT_CODES = { healthy: exitCode.ok, degraded: exitCode.degraded, unavailable: exitCode.unavailable };

/** `kontiki status`: shows the members of a running cluster, and its problems. */
export function statusCommand(args: ArgumentsOf<typeof status>, env: CliEnvironment): Promise<ExitCode> {
  return adminCommand('status', args, env, async (admin, context) => {
    const { connection, output, signal, clock } = context;
    const problems: string[] = [];
    const intervalMs = durationOption('--interval', args.interval, problems);
    if (intervalMs < INTERVAL_MS_MIN) problems.push(`--interval: expected at least ${INTERVAL_MS_MIN}ms`);
    if (problems.length > 0) throw new InvalidInput(...problems);
    const timeoutMs = connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS;
    const refresh = (json: object, lines: readonly string[]): void => {
      const time = timeOf(clock.wall());
      if (env.isOutputTerminal && !output.isJson) env.print(CLEAR_SCREEN);
      output.record({ time, ...json }, [time, ...lines, '']);
    };
    for (let isFirst = true; ; isFirst = false) {
      try {
        const found = await admin.status({ signal, timeoutMs });
        const view = clusterViewOf(found);
        const diagnosis = withConflict(
          diagnose(view, clock.wall(), connection.group),
          context.conflict ?? found.conflict ?? null,
        );
        const json = {
          ...diagnosis,
          clusterId: view.reference?.clusterId ?? null,
          leader: view.leader,
          members: view.members,
        };
        const lines = formatStatus(view, diagnosis);
        if (!args.watch) {
          output.result({ time: timeOf(clock.wall()), ...json }, lines);
          return EXIT_CODES[diagnosis.health];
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

function withConflict(diagnosis: Diagnosis, conflict: string | null): Diagnosis {
  if (conflict === null) return diagnosis;
  const { health, problems } = diagnosis;
  const message = `The table shows only one cluster, but ${conflict}.`;
  const problem = { kind: 'mixed-clusters', member: null, message, advice: 'Correct the endpoints.' };
  return {
    ...diagnosis,
    health: health === 'healthy' ? 'degraded' : health,
    problems: [problem, ...problems],
  };
}

const timeOf = (nowMs: number): string => dateOf(Math.floor(nowMs / 1000) * 1000);

function formatStatus(view: ClusterView, { health, problems, notes }: Diagnosis): string[] {
  const heading = [
    'MEMBER',
    'ADDRESS',
    'ROLE',
    'TERM',
    'LAG',
    'DISK FREE',
    'VERSION',
    'CERT EXPIRES',
    'CONSISTENCY',
  ];
  const list = (title: string, findings: readonly Finding[]): string[] =>
    findings.length === 0
      ? []
      : ['', title, ...findings.flatMap(({ message, advice }) => [`- ${message}`, `  ${advice}`])];
  return [
    ...table([heading, ...view.members.map(rowOf)]),
    '',
    ...(view.reference === null ? [] : [`Cluster id: ${view.reference.clusterId}`]),
    `The cluster is ${health}.`,
    ...list('Problems:', problems),
    ...list('Notes:', notes),
  ];
}

function rowOf({ id, address, membership, lag, status }: MemberView): (string | number)[] {
  if (status === null) return [id || '?', address, 'no answer', ...Array<string>(6).fill('-')];
  const { state, role, term, disk, versions, certificates = [], consistency } = status;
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
  ];
}
