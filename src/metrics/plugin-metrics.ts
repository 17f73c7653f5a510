import type { Metrics } from './catalogue.ts';

/**
 * The metrics that a state machine reports through its plugin. Every node has them, with these values by
 * default.
 */
export const pluginMetricDefaults: PluginMetrics = {
  raft_definition_commands_total: [],
  raft_definition_queries_total: [],
  raft_definition_tasks: [],
  raft_definition_oldest_due_task_seconds: [],
  raft_definition_task_changes_total: [],
  raft_definition_task_failures_total: [],
  raft_definition_task_deaths_total: [],
  raft_watches: 0,
  raft_watch_bytes: 0,
  raft_watch_runs_total: 0,
  raft_watch_run_seconds_total: 0,
  raft_sql_writes_refused_total: 0,
  raft_sql_writer_restarts_total: 0,
  raft_sql_writer_paused: 0,
  raft_sql_room_bytes: null,
  raft_sql_database_bytes: null,
  raft_sql_used_bytes: null,
};

export type PluginMetrics = Pick<
  Metrics,
  Extract<keyof Metrics, `raft_${'definition_' | 'sql_' | 'watch'}${string}`>
>;
