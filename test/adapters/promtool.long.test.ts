import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { temporaryFolder } from '../support/folders.ts';

const pathOf = (name: string): string => fileURLToPath(new URL(`../../monitoring/${name}`, import.meta.url));

/** The samples of each series, one a minute, and the minutes at which the alert must be firing and silent. */
type Case = [alert: string, series: Record<string, string>, firing: number[], silent: number[]];

const cases: Case[] = [
  ['KontikiNoLeader', { raft_running: '1x9', raft_leader_known: '1 0 0 1' }, [2], [1, 3]],
  ['KontikiReplicaStopped', { raft_running: '1 0 0 1' }, [2], [1, 3]],
  [
    'KontikiMemberUnreachable',
    { raft_peer_match_lag: '0x9', raft_peer_contact_age_seconds: '_ _ _ 0 40x3' },
    [2, 6],
    [3, 5],
  ],
  ['KontikiFrequentElections', { raft_leader_changes: '0x15 1+1x9' }, [24], [18]],
  [
    'KontikiDirectoryLost',
    { 'raft_directory_lost{group="a"}': '0 1', 'raft_directory_lost{group="b"}': '0 1' },
    [1],
    [0],
  ],
  [
    'KontikiArchiveBehind',
    { raft_archive_delay_seconds: '1 61 121 181 241 301 1', raft_is_leader: '1x6' },
    [5],
    [4, 6],
  ],
  ['KontikiQuarantinedCopies', { raft_quarantined_copies: '2x12' }, [10], [9]],
  ['KontikiLogIncomplete', { raft_log_incomplete: '1x9' }, [5], [4]],
  ['KontikiSnapshotsFailing', { raft_snapshots_failing: '2 3x6 0' }, [6], [5, 8]],
  [
    'KontikiDiskNearlyFull',
    { 'storage_nearly_full{group="a"}': '0 1', 'storage_nearly_full{group="b"}': '0 1' },
    [1],
    [0],
  ],
  [
    'KontikiSqlRoomLow',
    { raft_sql_room_bytes: '11 9x9', raft_sql_database_bytes: '100x7 102x2', raft_sql_used_bytes: '100x10' },
    [6],
    [5, 9],
  ],
  ['KontikiShortOfMemory', { raft_short_of_memory: '0 1' }, [1], [0]],
  [
    'KontikiHandlerFailing',
    // A command fails once, and the scrapes later have a gap. From minute 60 on, a timer fails every five minutes.
    {
      'raft_handler_failures_total{handler="command"}': '_ 1x20 stale _x15 1x60',
      'raft_handler_failures_total{handler="timer"}': '_x60 1x4 2x4 3x4 4x4 5x20',
    },
    [1, 9, 61, 74, 84],
    [0, 12, 40, 59, 95],
  ],
  [
    'KontikiTasksDead',
    // The follower `b` lags, and still has a dead task.
    {
      'raft_definition_tasks{replica="a",queue="mail",state="dead"}': '0 0 2 2 0',
      'raft_definition_tasks{replica="a",queue="mail",state="waiting"}': '9x4',
      'raft_definition_tasks{replica="b",queue="mail",state="dead"}': '1x4',
      'raft_is_leader{replica="a"}': '1x4',
      'raft_is_leader{replica="b"}': '0x4',
    },
    [2, 3],
    [1, 4],
  ],
  [
    'KontikiTasksWaiting',
    {
      'raft_definition_oldest_due_task_seconds{replica="a",queue="mail"}': '0+60x11 0',
      'raft_definition_oldest_due_task_seconds{replica="b",queue="mail"}': '9999x12',
      'raft_is_leader{replica="a"}': '1x12',
      'raft_is_leader{replica="b"}': '0x12',
    },
    [11],
    [10, 12],
  ],
  ['KontikiReplicasDiverged', { 'raft_consistency_verdict{verdict="diverged"}': '0 1' }, [1], [0]],
  [
    'KontikiConsistencyUnknown',
    {
      'raft_consistency_verdict{verdict="unknown"}': '1x70',
      raft_membership_voters: '3x62 1x5',
      raft_membership_learners: '0x70',
    },
    [60],
    [59, 64],
  ],
  [
    'KontikiCertificateExpiring',
    { transport_certificate_expiry_timestamp_seconds: `${14 * 86_400 + 90}x3` },
    [2],
    [1],
  ],
  ['KontikiRevokedListInvalid', { transport_revoked_list_invalid: '0 1x2 0' }, [2], [0, 1, 4]],
  [
    'KontikiPlainAccepted',
    { 'transport_plain_accepted{group="a"}': '0 1x62 0', 'transport_plain_accepted{group="b"}': '0 1x62 0' },
    [61],
    [0, 60, 64],
  ],
  [
    'KontikiClusterDown',
    {
      'raft_running{job="shop",replica="n1"}': '1 stale',
      'raft_running{job="shop",replica="n2"}': '1x4 stale _x1500 1',
      'raft_running{job="other"}': '1x1510',
      'up{job="shop"}': '1x4 0x1500 1',
      'up{job="unrelated"}': '0x1510',
    },
    [6, 1500],
    [4, 5, 1507],
  ],
  ['KontikiInstanceNotReady', { service_ready: '1 0 0 0 1' }, [3], [2, 4]],
  [
    'KontikiJobFailing',
    { coordination_job_consecutive_failures: '0 1 0 1 2 3 3 3 0 1x20' },
    [7, 28],
    [3, 6, 8, 20],
  ],
  ['KontikiJobHung', { coordination_job_running_seconds: '0+60x61 0' }, [61], [60, 62]],
  [
    'KontikiJobOverdue',
    {
      'coordination_job_overdue_seconds{replica="a"}': '0+60x11',
      'coordination_job_overdue_seconds{replica="b"}': '9999x11',
    },
    [11],
    [10],
  ],
  [
    'KontikiMigrationNotApplied',
    {
      'raft_state_machine_version_max{group="sql"}': '2 3x20',
      'raft_state_machine_version{group="sql"}': '2x17 3',
      'raft_state_machine_version_max{group="default"}': '9x20',
    },
    [16],
    [15, 18],
  ],
];

function promtool(command: 'check' | 'test', document: object): void {
  const path = join(temporaryFolder(), 'input.yaml');
  writeFileSync(path, stringify(document));
  const { status, stdout, stderr, error } = spawnSync('promtool', [command, 'rules', path], {
    encoding: 'utf8',
  });
  expect(status, error?.message ?? stdout + stderr).toBe(0);
}

const isMissing = spawnSync('promtool', ['--version']).error !== undefined;

// Debian's package `prometheus` has the program.
describe.skipIf(isMissing && process.env.CI !== 'true')('in promtool', () => {
  it('every alert fires on its condition, and is silent otherwise', () => {
    const { groups } = parse(readFileSync(pathOf('alerts.yaml'), 'utf8'));
    expect(cases.map(([alert]) => alert)).toEqual(
      groups.flatMap(({ rules }) => rules.map(({ alert }) => alert)),
    );
    const tests = cases.map(([alert, series, firing, silent]) => ({
      interval: '1m',
      input_series: Object.entries(series).map(([name, values]) => ({ series: name, values })),
      promql_expr_test: [...firing, ...silent].map((minute) => ({
        expr: `count(ALERTS{alertname="${alert}", alertstate="firing"})`,
        eval_time: `${minute}m`,
        exp_samples: firing.includes(minute) ? [{ labels: '{}', value: 1 }] : [],
      })),
    }));
    promtool('test', { rule_files: [pathOf('alerts.yaml')], evaluation_interval: '1m', tests });
  });

  it('the dashboard counts the dead members, with a leader, without one, and when all are dead', () => {
    const { panels } = JSON.parse(readFileSync(pathOf('dashboard.json'), 'utf8'));
    const [{ expr }] = panels.find(({ title }) => title === 'Missing members').targets;
    // One more member dies each minute, and the leader `a` is the last.
    const series = [
      ['raft_running', 'replica="a"', '1 1 1 stale'],
      ['raft_running', 'replica="b"', '1 1 stale'],
      ['raft_running', 'replica="c"', '1 stale'],
      ['raft_is_leader', 'replica="a"', '1 1 0 stale'],
      ['raft_membership_voters', 'replica="a"', '3 3 3 stale'],
      ['raft_membership_learners', 'replica="a"', '0 0 0 stale'],
      ['raft_peer_match_lag', 'replica="a",peer="c"', '0 0 stale'],
      ['raft_peer_contact_age_seconds', 'replica="a",peer="c"', '0 40 stale'],
    ];
    const test = {
      interval: '1m',
      input_series: ['default', 'sql'].flatMap((group) =>
        series.map(([name, labels, values]) => ({
          series: `${name}{job="shop",group="${group}",${labels}}`,
          values,
        })),
      ),
      promql_expr_test: [0, 1, 2, 3].map((dead) => ({
        expr: expr.replaceAll('$job', 'shop').replaceAll('$group', '.*'),
        eval_time: `${dead}m`,
        exp_samples: [{ labels: '{}', value: dead }],
      })),
    };
    promtool('test', { tests: [test] });
  });

  it('every query of the dashboard is valid', () => {
    const { panels } = JSON.parse(readFileSync(pathOf('dashboard.json'), 'utf8'));
    const rules = panels
      .flatMap(({ targets = [] }) => targets)
      .map(({ expr }, at) => ({ record: `query_${at}`, expr: expr.replaceAll('$__rate_interval', '1m') }));
    promtool('check', { groups: [{ name: 'dashboard', rules }] });
  });
});
