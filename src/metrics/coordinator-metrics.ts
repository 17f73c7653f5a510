import type { MetricDefinition, ValuesOf } from './catalogue.ts';

/** All metrics of a `Coordinator`, keyed by Prometheus name. They describe that coordinator, not the whole cluster. */
export const coordinatorMetricCatalogue = {
  coordination_locks_held: { kind: 'gauge', unit: 'count', help: 'Locks and leaderships that are held.' },
  coordination_locks_waiting: {
    kind: 'gauge',
    unit: 'count',
    help: 'Lock requests and candidates that are waiting.',
  },
  coordination_lock_wait_seconds: {
    kind: 'histogram',
    unit: 'seconds',
    help: 'Time from requesting a lock or campaigning until the grant.',
  },
  coordination_locks_lost_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Locks and leaderships whose lease was lost while they were held.',
  },
  coordination_leases: {
    kind: 'gauge',
    unit: 'count',
    help: 'Leases that are held, including automatic ones.',
  },
  coordination_leases_lost_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['reason'],
    help: 'Leases that ended although this coordinator neither revoked them nor was closed, by the reason of LeaseLost.',
  },
  coordination_lease_renewals_failed_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Attempts to renew a lease that failed.',
  },
  coordination_event_loop_blocked_seconds_total: {
    kind: 'counter',
    unit: 'seconds',
    help: 'Time for which the event loop was blocked, or the process paused, while leases were held; counts blocks of more than 250 ms.',
  },
  coordination_watchers: {
    kind: 'gauge',
    unit: 'count',
    help: 'Open watches, mirrors and election observers; limited by watchersMax.',
  },
  coordination_mirror_stale_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    sometimes: true,
    help: 'The highest staleness among the open mirrors.',
  },
  coordination_mirror_reloads_total: {
    kind: 'counter',
    unit: 'count',
    help: 'Number of times a mirror loaded its keys again, for example after it fell behind the history.',
  },
  coordination_job_runs_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['name'],
    help: 'Calls of the handler of a scheduled job on this instance.',
  },
  coordination_job_failures_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['name'],
    help: 'Calls of the handler of a scheduled job that threw or timed out.',
  },
  coordination_job_skips_total: {
    kind: 'counter',
    unit: 'count',
    labels: ['name'],
    help: 'Occurrences of a scheduled job that this instance skipped or gave up.',
  },
  coordination_job_consecutive_failures: {
    kind: 'gauge',
    unit: 'count',
    labels: ['name'],
    help: 'Attempts of a scheduled job, on any instance, that have failed since its last success.',
  },
  coordination_job_running_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    labels: ['name'],
    help: 'Time for which the handler of a scheduled job has been running on this instance, or 0.',
  },
  coordination_job_overdue_seconds: {
    kind: 'gauge',
    unit: 'seconds',
    labels: ['name'],
    help: "Time by which the start of a scheduled job's next occurrence is overdue on this instance's clock, or 0.",
  },
} as const satisfies Readonly<Record<string, MetricDefinition>>;

/** A plain-data snapshot of a coordinator's metrics, keyed by name. */
export type CoordinatorMetrics = ValuesOf<typeof coordinatorMetricCatalogue>;
