import type { QueueStatus } from '../../../src/common/status/node-status.ts';
import { formatCount, formatCounted } from '../../../src/tooling/quantities.ts';
import { table } from '../../../src/tooling/table.ts';
import { dateOf } from '../../../src/transport/tcp/tls/tls-expiry.ts';
import { formatAge, formatDate } from './ages.ts';
import type { MemberView } from './cluster-view.ts';
import type { ConnectedCaller } from './diagnosis/caller-findings.ts';
import type { Finding } from './diagnosis/diagnosis.ts';
import { needsAttention } from './diagnosis/queue-findings.ts';
import { formatBytes } from './formats.ts';
import type { StatusReport } from './status-report.ts';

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
/** A healthy cluster shows these columns only with `--verbose`. */
const DETAILS = ['TERM', 'CERT EXPIRES', 'CONSISTENCY'];
const CALLERS_SHOWN_MAX = 10;

export function formatStatus(report: StatusReport, isVerbose: boolean, nowMs: number): string[] {
  const { isService, verdict, problems, notes, queues, callers, clusterId } = report;
  const footer = [
    ...report.archives.map(
      ({ folder, behindMs }) => `The archive ${folder} is ${formatAge(behindMs)} behind.`,
    ),
    ...formatCallers(callers, isVerbose, nowMs),
    ...(clusterId === null ? [] : [`Cluster id: ${clusterId}`]),
  ];
  return paragraphs(
    [`The ${isService ? 'service' : 'cluster'} is ${verdict}.`],
    formatFindings('Problems:', problems),
    formatFindings('Tasks that need attention:', notes.filter(needsAttention)),
    formatQueues(queues),
    formatMembers(report, isVerbose),
    formatFindings(
      'Notes:',
      notes.filter((note) => !needsAttention(note)),
    ),
    footer,
  );
}

/** Joins the lists that have lines, with an empty line between them. */
export function paragraphs(...lists: readonly (readonly string[])[]): string[] {
  return lists.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1);
}

export function formatFindings(
  title: string,
  findings: readonly Pick<Finding, 'message' | 'advice'>[],
): string[] {
  const lines = findings.flatMap(({ message, advice }) => [`- ${message}`, `  ${advice}`]);
  return lines.length === 0 ? [] : [title, ...lines];
}

export function formatQueues(queues: readonly QueueStatus[]): string[] {
  const rows = queues.map(
    ({ name, waiting, running, dead, oldestDueMs, workers, hungWorkers, isPaused, pausedGroups }) => [
      name,
      ...[waiting, running, dead].map(formatCount),
      oldestDueMs === 0 ? '-' : formatAge(oldestDueMs),
      workers === undefined
        ? '?'
        : formatCount(workers) + (hungWorkers ? ` (${formatCount(hungWorkers)} hung)` : ''),
      isPaused ? 'paused' : pausedGroups ? formatCounted(pausedGroups, 'paused group') : '',
    ],
  );
  return rows.length === 0
    ? []
    : table([['QUEUE', 'WAITING', 'RUNNING', 'DEAD', 'OLDEST DUE', 'WORKERS'], ...rows]);
}

function formatMembers({ groups, health, isService }: StatusReport, isVerbose: boolean): string[] {
  const shown = <Cell>(row: readonly Cell[]): Cell[] =>
    row.filter((_, at) => isVerbose || health !== 'healthy' || !DETAILS.includes(HEADING[at] as string));
  const inGroup = (group: string): string[] => (isService ? [group] : []);
  const rows = groups.flatMap(({ group, members }) =>
    members.map((one) => [...inGroup(group), ...shown(rowOf(one))]),
  );
  return table([[...inGroup('GROUP'), ...shown(HEADING)], ...rows]);
}

/** A long list keeps the callers that expire first. */
function formatCallers(callers: readonly ConnectedCaller[], isVerbose: boolean, nowMs: number): string[] {
  const shown = callers
    .slice(0, isVerbose ? undefined : CALLERS_SHOWN_MAX)
    .map(({ name, expiresAt }) =>
      expiresAt === null
        ? name
        : `${name} (expires in ${formatAge(expiresAt - nowMs)}, at ${formatDate(expiresAt)})`,
    );
  const others = callers.length - shown.length;
  return shown.length === 0
    ? []
    : [`Connected callers: ${shown.join(', ')}${others > 0 ? ` and ${others} more` : ''}`];
}

export function roleOf({ membership, status, startingMs }: MemberView): string {
  if (status === null) return startingMs === undefined ? 'no answer' : 'starting';
  if (status.state !== 'running') return status.state;
  return membership === 'none' ? 'not a member' : membership === 'learner' ? 'learner' : status.role;
}

function rowOf(member: MemberView): (string | number)[] {
  const { id, address, lag, status } = member;
  if (status === null) return [id || '?', address, roleOf(member), ...Array<string>(7).fill('-')];
  const { term, disk, versions, certificates = [], consistency, memory } = status;
  const { min, max } = versions.supported.stateMachine;
  const expiryMs = Math.min(...certificates.map(({ validToMs }) => validToMs));
  return [
    id,
    address,
    roleOf(member),
    term,
    lag === null ? '-' : formatCount(lag),
    disk === null ? '-' : formatBytes(disk.freeBytes),
    `${versions.active.stateMachine} (${min === max ? min : `${min}-${max}`})`,
    certificates.length === 0 ? '-' : dateOf(expiryMs).slice(0, 10),
    consistency.isolated ? 'isolated' : consistency.verdict,
    memory ? `${formatBytes(memory.usedBytes)} of ${formatBytes(memory.capacityBytes)}` : '-',
  ];
}
