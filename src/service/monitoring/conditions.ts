/** The bad states of an instance that are worth a warning if they last. */

import { ARCHIVE_DELAY_MAX_MS } from '../../common/admin/archive-protocol.ts';
import { TASK_WAIT_MAX_MS } from '../../common/status/task-wait.ts';
import type { Metrics } from '../../metrics/catalogue.ts';
import type { CoordinatorMetrics } from '../../metrics/coordinator-metrics.ts';

import { type Validity, validityProblem } from '../../transport/tcp/tls/tls-expiry.ts';

export interface Condition {
  /** The warning, which may change while the condition lasts. */
  readonly text: string;
  /** The line for its end, which also identifies the condition. */
  readonly ended: string;
  /** How long it must last before the first warning. By default, two checks in a row must find it. */
  readonly graceMs?: number;
}

/** A member that is only restarting is back within this time, unless its state is large. */
const PEER_GRACE_MS = 20_000;
/** A migration waits for the last member of a rolling deploy. */
const MIGRATION_GRACE_MS = 5 * 60_000;
const SILENCE_MAX_SECONDS = 10;
const OVERDUE_MAX_SECONDS = 60;
const STALENESS_MAX_SECONDS = 30;

/** @param metrics - Undefined if the member has no running replica of the group. */
export function* replicaConditions(group: string, metrics: Metrics | undefined): Generator<Condition> {
  if (metrics === undefined || metrics.raft_running === 0) {
    yield {
      text: `the replica of group ${group} is not running: see the earlier lines of this log, and \`kontiki status\``,
      ended: `the replica of group ${group} is running again`,
    };
    return;
  }
  if (metrics.storage_nearly_full === 1)
    yield {
      text: 'the disk is nearly full, so this member accepts no writes: free some space',
      ended: 'the disk has space again',
    };
  if (metrics.raft_sql_writer_paused === 1)
    yield {
      text: 'this member applies no SQL, because its disk has no room for the database: free some space',
      ended: 'this member applies SQL again',
    };
  if (metrics.raft_short_of_memory === 1) yield memoryShortage(group);
  if (
    metrics.raft_consistency_verdict.some(({ labels, value }) => labels.verdict === 'diverged' && value === 1)
  )
    yield {
      text: `the replicas of group ${group} have diverged: run \`kontiki check --group ${group}\``,
      ended: `the replicas of group ${group} are no longer known to differ`,
    };
  if (group === 'sql' && metrics.raft_state_machine_version < metrics.raft_state_machine_version_max)
    yield {
      text: 'a migration of this member is not applied, because it fails or another member lacks it: run `kontiki status`',
      ended: 'the migrations of this member are applied',
      graceMs: MIGRATION_GRACE_MS,
    };
  // A follower that lags still has the tasks that are long done.
  if (metrics.raft_is_leader === 1) yield* queueConditions(metrics);
  if (
    group === 'default' &&
    metrics.raft_is_leader === 1 &&
    1000 * metrics.raft_archive_delay_seconds > ARCHIVE_DELAY_MAX_MS
  )
    yield {
      text: `an archive is ${Math.round(metrics.raft_archive_delay_seconds)} s behind, or has stopped: see its log, and \`kontiki status\``,
      ended: 'the archives are up to date, or this member no longer leads',
    };
  for (const peer of silentPeers(metrics))
    yield {
      text: `member ${peer} does not answer the leader of group ${group}, so the cluster tolerates fewer failures: restart or replace it, unless \`kontiki status\` or its log says that it is still starting`,
      ended: `member ${peer} answers again or was removed, or this member no longer leads`,
      graceMs: PEER_GRACE_MS,
    };
}

function* queueConditions(metrics: Metrics): Generator<Condition> {
  for (const { labels, value } of metrics.raft_definition_tasks)
    if (labels.state === 'dead' && value > 0)
      yield {
        text: `the queue ${labels.queue} has ${value} dead ${value === 1 ? 'task' : 'tasks'}: \`kontiki tasks retry ${labels.queue}\` shows the errors`,
        ended: `the queue ${labels.queue} has no dead task any more, or this member no longer leads`,
      };
  for (const { labels, value } of metrics.raft_definition_oldest_due_task_seconds)
    if (1000 * value > TASK_WAIT_MAX_MS)
      yield {
        text: `a task of the queue ${labels.queue} has been due for ${Math.round(value)} s: start workers for the queue and each of its groups, or raise their concurrency`,
        ended: `the tasks of the queue ${labels.queue} start in time again, or this member no longer leads`,
      };
}

function memoryShortage(group: string): Condition {
  if (group === 'machine')
    return {
      text: 'the tables are as large as a member can hold: `kontiki status` shows what takes the most',
      ended: 'the members have enough memory for the tables again',
    };
  return {
    text: 'puts are refused, because a member is short of memory: delete keys, or enlarge its heap',
    ended: 'the members have enough memory for puts again',
  };
}

export function* coordinatorConditions(metrics: CoordinatorMetrics): Generator<Condition> {
  for (const { labels, value } of metrics.coordination_job_overdue_seconds) {
    const job = `job ${JSON.stringify(labels.name)}`;
    if (value > OVERDUE_MAX_SECONDS)
      yield {
        text: `${job} is ${Math.round(value)} s overdue: look for a run that hangs with \`kontiki jobs\`, and check the date of every instance`,
        ended: `${job} is no longer overdue`,
      };
  }
  const staleSeconds = metrics.coordination_mirror_stale_seconds ?? 0;
  if (staleSeconds > STALENESS_MAX_SECONDS)
    yield {
      text: `a mirror may lack the writes of the last ${Math.round(staleSeconds)} s`,
      ended: 'the open mirrors are current again',
    };
}

export function* certificateConditions(
  certificates: readonly Validity[],
  wallMs: number,
): Generator<Condition> {
  const problems = certificates.flatMap((one) => validityProblem(one, wallMs)?.message ?? []);
  const ended =
    certificates[0]?.role === 'credential'
      ? 'the credential has been renewed'
      : 'the TLS certificates are valid, and none expires soon';
  if (problems.length > 0) yield { text: problems.join('; '), ended };
}

/** A peer that has never answered this leader has no contact age. */
function silentPeers({ raft_peer_match_lag: peers, raft_peer_contact_age_seconds: ages }: Metrics): string[] {
  const heard = ages.filter(({ value }) => value <= SILENCE_MAX_SECONDS).map(({ labels }) => labels.peer);
  return peers.map(({ labels }) => labels.peer).filter((peer) => !heard.includes(peer));
}
