import type { Admin } from '../../../src/client/index.ts';
import type { ArchiveStatus, QueueStatus } from '../../../src/common/status/node-status.ts';
import { SERVICE_MEMBER } from '../../../src/raft/membership/configuration.ts';
import type { ClusterContext } from './cluster-command.ts';
import { clusterViewOf, type GroupView } from './cluster-view.ts';
import type { ConnectionArguments } from './connection.ts';
import { archiveNotesOf, archivesOf } from './diagnosis/archive-findings.ts';
import { type ConnectedCaller, connectedCallers } from './diagnosis/caller-findings.ts';
import { type Diagnosis, diagnose, type Finding, finding } from './diagnosis/diagnosis.ts';
import { needsAttention, queuesOf } from './diagnosis/queue-findings.ts';
import { type AskGroup, diagnoseService, viewService } from './diagnosis/service-diagnosis.ts';
import { shellWord } from './output.ts';

/** The default of `--timeout`. It is short, because a member that is down delays the whole table by this much. */
export const STATUS_TIMEOUT_MS = 3000;

/** All that `kontiki status` shows, as plain data. */
export interface StatusReport extends Diagnosis {
  readonly verdict: Diagnosis['health'] | 'healthy, but tasks need attention';
  readonly isService: boolean;
  /** A service has the id of its group `default`, whichever group was asked. Null if no member has answered. */
  readonly clusterId: string | null;
  readonly queues: readonly QueueStatus[];
  readonly callers: readonly ConnectedCaller[];
  readonly archives: readonly ArchiveStatus[];
  /** The group that was asked comes first. Only a service has others. */
  readonly groups: readonly [GroupView, ...GroupView[]];
}

type Arguments = ConnectionArguments & { readonly service?: boolean | undefined };

/**
 * Asks every member, and so needs no quorum.
 *
 * @param args - The flags that the advised commands repeat.
 * @param ask - Replaces the single read of each group's status.
 */
export async function readStatus(
  admin: Admin,
  args: Arguments,
  context: ClusterContext,
  ask?: AskGroup,
): Promise<StatusReport> {
  const { connection, signal, clock, service } = context;
  const limits = { signal, timeoutMs: connection.requestTimeoutMs ?? STATUS_TIMEOUT_MS };
  const asking = ask?.(undefined) ?? admin.status(limits);
  const [found, whole] = await Promise.all([
    asking,
    service && viewService(service, asking.then(clusterViewOf), context, limits, ask),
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
  const [, ...others] = whole?.groups ?? [];
  const groups = [{ group: connection.group ?? 'default', ...view }, ...others] as const;
  const archives = archivesOf(groups);
  return {
    ...diagnosis,
    notes: [...archiveNotesOf(archives), ...diagnosis.notes],
    verdict: verdictOf(diagnosis),
    isService: isService === true,
    clusterId: view.reference && (context.serviceId ?? view.reference.clusterId),
    queues: groups.flatMap(({ members }) => queuesOf(members)),
    callers: connectedCallers(view.members),
    archives,
    groups,
  };
}

function verdictOf({ health, notes }: Diagnosis): StatusReport['verdict'] {
  return health === 'healthy' && notes.some(needsAttention) ? 'healthy, but tasks need attention' : health;
}

/** Returns the flags that have led to the members, each after a space. */
export function connectionFlagsOf(args: ConnectionArguments): string {
  return (['config', 'endpoints', 'ca', 'cert', 'key'] as const)
    .map((name) => (args[name] === undefined ? '' : ` --${name} ${shellWord(args[name])}`))
    .join('');
}

/** Adds the flags that led to the service to the advised commands, which inherit only the environment variables. */
function withConnectionFlags(
  { health, problems, notes }: Diagnosis,
  args: Arguments,
  isMarked: boolean,
): Diagnosis {
  const flags = connectionFlagsOf(args);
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
