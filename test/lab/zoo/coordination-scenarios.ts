function scenario(coordination: string, steps: string, cluster = '', workload = ''): string {
  return `
name: planted
cluster: {replicas: 3, election-timeout: 300ms..400ms, heartbeat: 100ms${cluster}}
network: {latency: 2ms..10ms}
workload: {clients: 1, operations-per-second: 3, coordination: {${coordination}}${workload}}
duration: 6s
timeline: [${steps}]
`;
}

const partitions = scenario(
  'clients: 3, members: 0, ttl: 600ms, drift: 25%',
  '{at: 1s, for: 1200ms, every: 1600ms, times: 3, partition: leader}',
);
const elections = scenario('ttl: 1s', '{at: 1s, for: 700ms, every: 800ms, times: 6, pause: leader}');
const deposedLeaders = scenario(
  'clients: 0, members: 4',
  '{at: 1s, for: 700ms, every: 800ms, times: 6, partition: leader}',
);
const shortHistory = scenario(
  'clients: 1, members: 2, history-revisions: 3',
  '{at: 500ms, for: 1200ms, every: 1800ms, times: 3, partition: one follower}',
  ', snapshots: {entries: 20, keep-entries: 0}',
);
const brokenConnections = scenario('clients: 3, members: 0', '', '', ', lost-answers: 10%');
const largeValues = scenario('clients: 4, members: 0, value-size: 256KiB', '', '', ', lost-answers: 5%');
const model = scenario('clients: 2, members: 2, model: {large: true}', '');
const manyWriters = scenario('clients: 6, members: 2', '');
const smallEntries = scenario('clients: 3, members: 1, ttl: 500ms, entry-work-max: 1', '');
const bulkWork = scenario(
  'clients: 1, members: 2, bulk-writers: 4',
  '',
  ', limits: {uncommitted: 1KiB, pending-requests: 4}',
);
const jobs = scenario('clients: 0, members: 0, ttl: 500ms, jobs: 2', '{at: 3s, for: 1s, partition: leader}');
const tightDisks = scenario(
  'clients: 1, members: 1',
  '{at: 1s, for: 3s, disk: {on: all, full: 100KiB}}',
  ', snapshots: {entries: 10}',
);
const restore = scenario('clients: 1, members: 0', '{at: 3s, drill: {on: leader, do: restore}}');
const replaced = (action: string): string =>
  scenario('clients: 1, members: 0', `{at: 3s, drill: {on: leader, do: ${action}, client: follow}}`);

/** Each mutant of the coordination workload, with a scenario that exposes it and the checker that reports it. */
export const coordinationCases: readonly (readonly [mutant: string, checker: string, scenario: string])[] = [
  ['large-event-loses-a-change', 'calls-equal-model', model],
  ['shared-request-overtakes', 'calls-equal-model', model],
  ['less-than-includes-equal', 'calls-equal-model', model],
  ['election-renews-leases', 'lease-expiry', elections],
  ['election-loses-lease-time', 'lease-expiry', elections],
  ['former-leader-expires-leases', 'lease-expiry', elections],
  ['lease-starts-at-an-old-time', 'lease-expiry', elections],
  ['renewal-needs-no-quorum', 'holders-stop', partitions],
  ['lease-loss-reported-late', 'holders-stop', partitions],
  ['lease-without-drift-margin', 'holders-stop', partitions],
  ['token-is-reused', 'fenced-locks', partitions],
  ['lock-on-an-expired-lease', 'fenced-locks', partitions],
  ['late-grant-starts-the-callback', 'holders-stop', partitions],
  ['expired-waiter-keeps-waiting', 'recovery-within', partitions],
  ['holder-is-not-told', 'holders-stop', partitions],
  ['withdrawn-request-keeps-its-lock', 'recovery-within', brokenConnections],
  ['lost-event-blocks-a-waiter', 'recovery-within', brokenConnections],
  ['fence-accepts-an-old-token', 'fenced-locks', partitions],
  ['progress-overtakes-events', 'watches-equal-log', largeValues],
  ['future-watch-gets-old-events', 'watches-equal-log', shortHistory],
  ['starved-watch-loses-an-event', 'watches-equal-log', largeValues],
  ['compaction-loses-an-event', 'watches-equal-log', shortHistory],
  ['watch-loses-deletions', 'watches-equal-log', shortHistory],
  ['snapshot-skips-events', 'watches-equal-log', shortHistory],
  ['catch-up-skips-an-event', 'watches-equal-log', brokenConnections],
  ['listed-change-is-repeated', 'watches-equal-log', manyWriters],
  ['mirror-trusts-any-probe', 'mirrors-equal-store', manyWriters],
  ['mirror-keeps-deleted-keys', 'mirrors-equal-store', manyWriters],
  ['mirror-stops-after-compaction', 'recovery-within', manyWriters],
  ['update-overwrites-a-conflict', 'mirrors-equal-store', manyWriters],
  ['batch-mixes-up-revisions', 'watches-equal-log', brokenConnections],
  ['snapshot-without-room-reopens-the-storage', 'no-failure', tightDisks],
  ['postponed-work-is-forgotten', 'fenced-locks', smallEntries],
  ['lease-outlives-its-cluster', 'recovery-drill', replaced('empty')],
  ['revision-outlives-its-cluster', 'recovery-drill', replaced('restore')],
  ['restore-rewinds-revisions', 'recovery-drill', restore],
  ['renewal-waits-behind-bulk-work', 'renewals-admitted', bulkWork],
  ['deposed-leader-keeps-working', 'leader-work', deposedLeaders],
  ['leader-works-on-old-state', 'leader-work', deposedLeaders],
  ['job-follows-its-own-clock', 'job-occurrences', jobs],
  ['job-follows-a-lone-clock', 'job-occurrences', jobs],
  ['job-forgets-a-crashed-run', 'job-occurrences', jobs],
  ['job-is-done-when-aborted', 'job-occurrences', jobs],
  ['job-skips-silently', 'job-occurrences', jobs],
  ['job-retries-for-ever', 'job-occurrences', jobs],
  ['job-is-done-when-timed-out', 'job-occurrences', jobs],
  ['job-loses-its-turn', 'recovery-within', jobs],
  ['job-keeps-a-served-request', 'job-manual-runs', jobs],
  ['job-answers-with-an-earlier-run', 'job-manual-runs', jobs],
];
