import { expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { CallCounter } from '../../src/service/monitoring/call-counter.ts';
import { HealthMonitor } from '../../src/service/monitoring/health-monitor.ts';
import { logProcessWarnings } from '../../src/service/monitoring/process-warnings.ts';
import { Cluster } from '../coordination/cluster.ts';

function recordingLogger() {
  const lines: { text: string; err?: unknown }[] = [];
  const write = (fields: object, text: string) => void lines.push({ ...fields, text });
  return { lines, logger: { info() {}, warn: write, error: write } };
}

it('a lasting bad state is logged at growing intervals, and so is its end, but a brief one is not', async () => {
  const cluster = await Cluster.ready(['n1']);
  const { lines, logger } = recordingLogger();
  const [healthy, coordinator] = [cluster.leader.metrics(), cluster.user('a').coordinator.metrics()];
  let [problem, metrics] = [null as string | null, healthy];
  const observe = async () => ({ problem, replicas: [['sql', metrics] as const], coordinator });
  new HealthMonitor('n1', cluster.clientPlatform('monitor').clock, logger, observe).start(true);
  await cluster.sleep(1000);
  for (const lastsMs of [5000, 200_000]) {
    problem = 'no leader';
    await cluster.sleep(lastsMs);
    problem = null;
    await cluster.sleep(5000);
  }
  expect(lines.splice(0).map(({ text }) => text)).toEqual([
    ...[5, 65, 185].map((seconds) => `n1 is not ready: no leader (for at least ${seconds} s)`),
    'n1 is ready again (after 200 s)',
  ]);
  const peers = [{ labels: { peer: 'n2', incarnation: '1' }, value: 0 }];
  // A rolling deploy restarts a peer, and holds a migration back for some minutes.
  metrics = { ...healthy, raft_state_machine_version_max: 9, raft_peer_match_lag: peers };
  await cluster.sleep(18_000);
  metrics = { ...healthy, raft_state_machine_version_max: 9 };
  await cluster.sleep(270_000);
  metrics = healthy;
  await cluster.sleep(7000);
  expect(lines).toEqual([]);
  metrics = { ...healthy, raft_state_machine_version_max: 9, raft_peer_match_lag: peers };
  await cluster.sleep(310_000);
  expect(lines.map(({ text }) => text.slice(0, 11))).toEqual([
    ...Array(3).fill('member n2 d'),
    'a migration',
  ]);
});

it("only the leader logs a queue's dead tasks and a task that waits long", async () => {
  const cluster = await Cluster.ready(['n1']);
  const { lines, logger } = recordingLogger();
  const coordinator = cluster.user('a').coordinator.metrics();
  let metrics = cluster.leader.metrics();
  const observe = async () => ({ problem: null, replicas: [['machine', metrics] as const], coordinator });
  new HealthMonitor('n1', cluster.clientPlatform('monitor').clock, logger, observe).start(true);
  const linesFor = async (isLeader: number, dead: number, waitSeconds: number) => {
    metrics = {
      ...metrics,
      raft_is_leader: isLeader,
      raft_definition_tasks: [
        { labels: { queue: 'mail', state: 'waiting' }, value: 9 },
        { labels: { queue: 'mail', state: 'dead' }, value: dead },
      ],
      raft_definition_oldest_due_task_seconds: [{ labels: { queue: 'mail' }, value: waitSeconds }],
    };
    await cluster.sleep(12_000);
    return lines.splice(0).map(({ text }) => text.split(/[:,]/)[0]);
  };
  expect(await linesFor(0, 2, 700)).toEqual([]);
  expect(await linesFor(1, 0, 590)).toEqual([]);
  expect(await linesFor(1, 2, 700)).toEqual([
    'the queue mail has 2 dead tasks',
    'a task of the queue mail has been due for 700 s',
  ]);
  expect(await linesFor(1, 0, 700)).toEqual(['the queue mail has no dead task any more']);
});

it("each call is counted once, and neither a callback's error nor the work of jobs is a call", async () => {
  const cluster = await Cluster.ready(['n1']);
  const { coordinator } = cluster.user('a');
  const counter = new CallCounter();
  const { kv, locks, jobs } = counter.countedCoordinator(coordinator);
  jobs.schedule('report', 100, () => {});
  const calls = [
    kv.get('a', { revision: 1e6 }),
    kv.update<number>('a', (count = 0) => count + 1),
    locks.request('x', () => locks.request('x', { timeoutMs: 300 }, () => {})),
    jobs.status(),
  ];
  await cluster.settle(Promise.allSettled(calls));
  const series = Object.values(counter.metrics()).map((samples) =>
    samples.filter(({ value }) => value > 0).map(({ labels, value }) => `${Object.values(labels)} ${value}`),
  );
  expect(series).toEqual([
    ['kv 2', 'jobs 1', 'locks 2'],
    [],
    ['kv,coordination-refused 1', 'locks,timed-out 1'],
  ]);
  expectTypeOf((await cluster.settle(kv.get<number>('a')))?.value).toEqualTypeOf<number | undefined>();
  expectTypeOf((await cluster.settle(kv.mirror<number>('a'))).get('a')).toEqualTypeOf<number | undefined>();
});

it("the logger gets a job's repeated error once, its recovery, and a lost lease", async () => {
  const cluster = await Cluster.ready(['n1']);
  const { lines, logger } = recordingLogger();
  const { jobs, leases } = cluster.user('a', { logger }).coordinator;
  const error = new Error('no paper');
  const emitWarning = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => emitWarning.mockRestore());
  onTestFinished(logProcessWarnings(logger));
  let runs = 0;
  jobs.schedule('report', 200, () => ++runs <= 3 && Promise.reject(error), { retriesMax: 0 });
  await cluster.settle(leases.grant({ ttlMs: 300, keepAlive: false }));
  const { id } = await cluster.settle(leases.grant({ ttlMs: 300 }));
  await cluster.sleep(1200);
  await cluster.settle(cluster.user('b').coordinator.leases.revoke(id));
  await cluster.sleep(300);
  expect(lines).toMatchObject([
    { err: error },
    { text: 'job "report" has succeeded again' },
    { err: { reason: 'not-found' } },
  ]);
  expect(emitWarning).not.toHaveBeenCalled();
});

it('the last logger to leave removes the listener for process warnings', () => {
  const before = process.listenerCount('warning');
  const first = logProcessWarnings(recordingLogger().logger);
  const second = logProcessWarnings(recordingLogger().logger);
  first();
  expect(process.listenerCount('warning')).toBe(before + 1);
  second();
  expect(process.listenerCount('warning')).toBe(before);
});
