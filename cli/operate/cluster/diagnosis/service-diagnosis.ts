import { AdminRefused, type ClusterStatus, connect, connectAdmin } from '../../../../src/client/index.ts';
import { KontikiError } from '../../../../src/common/errors.ts';
import { Coordinator } from '../../../../src/coordination/coordinator.ts';
import type { JobStatus } from '../../../../src/coordination/index.ts';
import { formatCounted } from '../../../../src/tooling/quantities.ts';
import type { ClusterContext } from '../cluster-command.ts';
import { type ClusterView, clusterViewOf, type GroupView } from '../cluster-view.ts';
import { shellWord } from '../output.ts';
import type { FoundService } from '../service-scope.ts';
import { type Diagnosis, diagnose, type Finding, finding, inGroup } from './diagnosis.ts';
import { pendingMigrations } from './migration-findings.ts';
import { isAboutTasks } from './queue-findings.ts';

export interface ServiceView {
  /** Begins with `default`. */
  readonly groups: readonly GroupView[];
  /** The jobs, or why they could not be read. */
  readonly jobs: readonly JobStatus[] | string;
}

/** Reads the status of a group, or of the connection's own. */
export type AskGroup = (group: string | undefined) => Promise<ClusterStatus>;

interface Limits {
  readonly signal: AbortSignal;
  readonly timeoutMs: number;
}

/** Reads the other groups and the jobs of a service, while the view of its group `default` is being read. */
export async function viewService(
  service: FoundService,
  first: Promise<ClusterView>,
  { connection }: ClusterContext,
  limits: Limits,
  ask?: AskGroup,
): Promise<ServiceView> {
  const { secret, tls, platform } = connection;
  const options = { members: service.members, secret, tls, platform };
  await using admin = connectAdmin(options);
  const groups = await Promise.all(
    service.groups.map(async ({ group }) => ({
      group,
      ...(await (group === 'default'
        ? first
        : viewGroup(ask?.(group) ?? admin.group(group).status(limits), first))),
    })),
  );
  return { groups, jobs: (await first).leader === null ? [] : await readJobs(options, limits) };
}

/** If the group has stopped on every member, they all refuse the call, which must not hide the other groups. */
async function viewGroup(asking: Promise<ClusterStatus>, first: Promise<ClusterView>): Promise<ClusterView> {
  try {
    return clusterViewOf(await asking);
  } catch (cause) {
    if (!(cause instanceof AdminRefused)) throw cause;
    const error = { code: cause.code, reason: cause.reason, message: 'no member runs this group' };
    return clusterViewOf({
      members: (await first).members.map(({ id, address }) => ({ id, address, status: null, error })),
    });
  }
}

async function readJobs(options: ClusterContext['connection'], limits: Limits): Promise<ServiceView['jobs']> {
  const client = connect<unknown, unknown, unknown, unknown>(options);
  const coordinator = new Coordinator(client, { platform: options.platform });
  try {
    return await coordinator.jobs.status(limits);
  } catch (error) {
    if (!(error instanceof KontikiError) || limits.signal.aborted) throw error;
    return error.message;
  } finally {
    await coordinator.close();
    await client.close();
  }
}

/** These findings advise membership commands or `recover`, which cover the whole service and so need no `--group`. */
const OF_MEMBERS = ['newcomer', 'changing', 'unreachable', 'not-ready', 'no-quorum'];
/** Every member of a service has every group, so `kontiki hosts` finds no spare host to place a replica on. */
const IN_PLACE_OF_HOSTS = new Map([
  [
    'no-fault-tolerance',
    'A service needs three healthy voters to survive one. Start more members, and run `kontiki member add NEW`.',
  ],
  [
    'zone-majority',
    'Use three zones. Start a member in another zone, and run `kontiki member replace OLD NEW`.',
  ],
]);
const OF_PENDING_MIGRATIONS = ['migration-failed', 'migration-differs'];

/** @param expectsEqualCode - Whether members with different migrations are a problem. During a deploy they are normal. */
export function diagnoseService(
  { groups, jobs }: ServiceView,
  nowMs: number,
  expectsEqualCode: boolean,
): Diagnosis {
  const diagnoses = groups.map((view) => ({
    group: view.group,
    ...diagnoseGroup(view, nowMs, groups.length > 1, expectsEqualCode),
  }));
  const notes = merged(diagnoses, 'notes');
  const problems = [...merged(diagnoses, 'problems'), ...differingMembers(groups), ...failingJobs(jobs)];
  if (diagnoses.some(({ health }) => health === 'unavailable'))
    return { health: 'unavailable', problems, notes };
  return { health: problems.length > 0 ? 'degraded' : 'healthy', problems, notes };
}

function diagnoseGroup(
  view: GroupView,
  nowMs: number,
  hasOthers: boolean,
  expectsEqualCode: boolean,
): Diagnosis {
  const { health, problems, notes } = diagnose(view, nowMs);
  // A script waits for a healthy service before it restarts the next member, which the migration in turn waits for.
  const isDeploying = !expectsEqualCode && notes.some(({ kind }) => kind === 'migration-differs');
  const explained = isDeploying ? [] : notes.filter(({ kind }) => OF_PENDING_MIGRATIONS.includes(kind));
  const names =
    view.group === 'sql' && !isDeploying ? pendingMigrations(view.members).map(({ name }) => name) : [];
  const message = `These migrations are pending: ${names.join(', ')}.`;
  const pending =
    names.length > explained.length
      ? [finding('migration-pending', null, message, 'To see why, run `kontiki migrations`.')]
      : [];
  const advised = (one: Finding): Finding => {
    const advice = one.advice.includes('`kontiki hosts') ? IN_PLACE_OF_HOSTS.get(one.kind) : undefined;
    if (advice !== undefined) return { ...one, advice };
    // A member learns of its removal by asking to join, and then stops its replicas. The leader cannot tell the two apart.
    if (one.kind === 'newcomer')
      return { ...one, advice: `${one.advice} If you have just removed it, stop it instead.` };
    return hasOthers && !OF_MEMBERS.includes(one.kind) && !isAboutTasks(one) ? inGroup(one, view.group) : one;
  };
  return {
    health,
    problems: [...problems, ...explained, ...pending].map(advised),
    notes: notes.filter((one) => !explained.includes(one)).map(advised),
  };
}

/** Lists a finding once however many groups have it, and names the groups unless it concerns all, or the only one with queues. */
function merged(
  diagnoses: readonly (Diagnosis & { readonly group: string })[],
  list: 'problems' | 'notes',
): Finding[] {
  const byText = new Map<string, Finding & { readonly groups: readonly string[] }>();
  for (const diagnosis of diagnoses) {
    for (const one of diagnosis[list]) {
      const key = one.advice.includes('--group') ? `${one.message} ${one.advice}` : one.message;
      const known = byText.get(key) ?? { ...one, groups: [] };
      byText.set(key, { ...known, groups: [...known.groups, diagnosis.group] });
    }
  }
  return Array.from(byText.values(), (one) =>
    one.groups.length === diagnoses.length || isAboutTasks(one)
      ? one
      : { ...one, message: `In group ${one.groups.join(' and ')}: ${one.message}` },
  );
}

/** Finds what an interrupted membership change, or one with `--group`, has left behind. */
function differingMembers(views: readonly GroupView[]): Finding[] {
  const known = views.filter(({ leader }) => leader !== null);
  const ids = new Set(known.flatMap(({ members }) => members.map(({ id }) => id)));
  return [...ids].flatMap((id) => {
    const places = known.map(({ group, members }) => ({
      group,
      membership: members.find((one) => one.id === id)?.membership ?? 'none',
    }));
    if (new Set(places.map(({ membership }) => membership)).size === 1) return [];
    const list = places.map(
      ({ group, membership }) => `${membership === 'none' ? 'no member' : `a ${membership}`} in ${group}`,
    );
    const advice = `Unless a membership command is still running, repeat the last one without --group, or run \`kontiki member remove ${id}\`.`;
    return [finding('members-differ', id, `${id} is ${list.join(', and ')}.`, advice)];
  });
}

function failingJobs(jobs: ServiceView['jobs']): Finding[] {
  if (typeof jobs === 'string')
    return [finding('jobs-unknown', null, `The jobs could not be read: ${jobs}.`, 'Run `kontiki jobs`.')];
  return jobs
    .filter(({ instances, consecutiveFailures }) => instances > 0 && consecutiveFailures > 0)
    .map(({ name, consecutiveFailures, last }) => {
      const message = `The job ${name} has failed ${formatCounted(consecutiveFailures, 'time')} in a row, last on ${last?.owner}: ${last?.error ?? last?.result}.`;
      const command = /^-|`/.test(name)
        ? 'see `kontiki jobs`'
        : `run \`kontiki jobs ${shellWord(name)} --run\``;
      return finding(
        'job-failing',
        null,
        message,
        `The log of that instance has the stack. Correct the cause, and ${command}.`,
      );
    });
}
