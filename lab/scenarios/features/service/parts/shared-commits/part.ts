import type { Clock } from '../../../../../../src/platform/clock.ts';
import { messageOf } from '../../../../../../src/platform/thrown-value.ts';
import { sleep } from '../../../../../../src/platform/timer.ts';
import { ClusterLink } from '../../../../../../src/sqlite/database/client/cluster-link.ts';
import type { SqlClient } from '../../../../../../src/sqlite/index.ts';
import { hasFault } from '../../../../../model/scenario/fault-traits.ts';
import { flag } from '../../../../../model/scenario/settings.ts';
import { pick } from '../../../../generators/families.ts';
import { isExplained } from '../../bank.ts';
import type { Running, ServiceDriver, ServicePart, ServiceRun } from '../contract.ts';
import { followWriters } from '../writer-calls.ts';
import { Chain } from './chain.ts';
import { SharedCommitRules } from './checker.ts';
import { WatchedWriter } from './direct-steps.ts';
import { allowsStalls, Probes } from './probes.ts';
import { resendingCluster } from './resending-cluster.ts';
import { WatchedCluster } from './watched-cluster.ts';

/** Each mishap of a direct step can keep all writes out for a second. */
const MISHAPS_MAX = 4;
const LAST_BURSTS = { count: 16, calls: 8, withinMs: 20_000 };

/** `workload.service.shared-commits`: the option `sharedCommits`, and bursts of transactions that make use of it. */
export const sharedCommitsPart: ServicePart = {
  name: 'shared commits',
  settings: {
    'shared-commits': flag()
      .optional()
      .describe(
        'Whether the instances have `sharedCommits`, and also make bursts of transactions. Default: false.',
      ),
  },
  situations: {
    'src/sqlite/database/commands/commands.js': {
      'a commit finds that its predecessor has not succeeded': [
        'if (granted === undefined || lock.lastCommit !== sql.turn[1])',
        'granted !== undefined',
      ],
    },
    'src/sqlite/database/writer/served-transaction.js': {
      'a speculation is rebuilt on uncommitted predecessors': 'chain.unshift(earlier);',
      'a step arrives after one of a later transaction':
        'if (ticket === this.#ticket && turn[0] < this.#latestTurn)',
    },
    'src/sqlite/database/writer/direct-admission.js': {
      'a step bypasses the replica': "return ['answered', this.#run(",
      'the writer declines a direct step': 'if (permit === undefined ||',
    },
    'src/sqlite/database/writer/direct-permits.js': {
      'a direct step exceeds its limit': 'if (error instanceof WriterDied && error.wasRunning',
    },
    'src/sqlite/database/client/direct-steps.js': {
      'a direct step is slow': ['const { isCutOff, isWrite } = pending;', '!pending.isCutOff'],
      'a direct step loses its connection': 'pending.isCutOff = true;',
    },
  },
  generate(random, document) {
    const service = Object(document.workload.service);
    if (service.sql === false || !random.chance(400)) return document;
    return {
      ...document,
      workload: { ...document.workload, service: { ...service, 'shared-commits': true } },
    };
  },
  simulate: (context) => (context.hasSql && context.spec['shared-commits'] ? drive(context) : undefined),
};

function drive({ run, spec, wall, instances, step, until, newSqlClient }: ServiceRun): ServiceDriver {
  const random = run.simulation.random.stream('shared commits');
  const [chain, checker] = [new Chain(random, wall), new SharedCommitRules()];
  const report = (problem: string | null): void => run.report(checker.name, problem);
  const bursts = run.bursts('shared commits');
  const callers = new Set<Pick<Running, 'threads'>>();
  const direct = {
    name: 'direct-steps',
    property:
      'A statement bypasses the replica only while the replica would accept it, runs once, and fails if it exceeds a limit.',
    hasExamined: false,
  };
  const writers = new WeakMap<Running['threads'], WatchedWriter>();
  let [isStopped, mishaps] = [false, 0];
  const reportDirect = (problem: string): void => run.report(direct.name, problem);
  const mayStopWriter = (): boolean => !isStopped && hasFault(run.scenario, 'writer');
  const probes = new Probes(run.simulation.random.stream('probes of steps'), mayStopWriter(), reportDirect);
  const drawsMishap = (): boolean => {
    direct.hasExamined = true;
    return mayStopWriter() && random.chance(100) && ++mishaps <= MISHAPS_MAX;
  };
  const watchWriters = (threads: Running['threads']): void => {
    const { worker } = threads;
    const context = { worker, random, drawsMishap, mayStopWriter, report: reportDirect };
    followWriters(worker, (child) => {
      const writer = new WatchedWriter(child, writers.get(threads), context);
      writers.set(threads, writer);
      child.taps.push(writer);
      return {};
    });
  };
  const repeat = async (
    clock: Clock,
    { threads, signal }: Running,
    work: () => Promise<void>,
  ): Promise<void> => {
    const caller = { threads };
    callers.add(caller);
    while (!isStopped && !signal.aborted) {
      await work();
      await sleep(clock, random.integer(1, 1200), signal);
    }
    callers.delete(caller);
  };
  const call = (db: SqlClient, clock: Clock, running: Running): Promise<void> =>
    repeat(clock, running, () => chain.burst(db, clock, bursts.take()));
  const probe = ({ service, threads, signal }: Running): Promise<void> =>
    probes.runNext(service.sql, threads.app.clock).catch((error: unknown) => {
      if (!signal.aborted && !isExplained(run.scenario, error))
        reportDirect(`a probe has failed: ${messageOf(error)}`);
    });
  const withWatchedClient = (running: Running, work: (db: SqlClient) => Promise<void>): Promise<void> => {
    const { worker, host } = running.threads;
    const link = new ClusterLink(
      resendingCluster(host?.nodes.get('sql') as never, random),
      worker.clock,
      3000,
    );
    const cluster = new WatchedCluster(link, random, report, (ticket) =>
      writers.get(running.threads)?.onUnlocked(ticket),
    );
    // `WatchedCluster` times the sending of a commit only after an ordinary step, so some clients make no direct ones.
    const files = random.chance(500)
      ? instances().find(({ id }) => id === running.service.id)?.sqlFiles
      : undefined;
    const db = newSqlClient(
      cluster,
      { sharedCommits: true, timeoutMs: 3000, busyTimeoutMs: 2500, platform: worker },
      files && cluster.watch(files.accessFrom(worker)),
    );
    return worker.run(async () => {
      await work(db);
      db.close();
      link.close();
    });
  };
  /** Runs bursts that have the write lock to themselves. Among the other workloads, few commits get a successor. */
  const runLastBursts = (member: Running): Promise<void> =>
    withWatchedClient(member, async (db) => {
      const { clock } = member.threads.worker;
      const endsAt = clock.now() + LAST_BURSTS.withinMs;
      for (let left = LAST_BURSTS.count; left > 0 && clock.now() < endsAt; left -= 1)
        await chain.burst(db, clock, LAST_BURSTS.calls);
    });
  return {
    checkers: [checker, direct],
    options({ sql, ...options }, threads) {
      watchWriters(threads);
      return { ...options, sql: sql && { ...sql, client: { ...sql.client, sharedCommits: true } } };
    },
    onReady(running) {
      const { app, worker, host } = running.threads;
      const node = host?.nodes.get('sql');
      if (node !== undefined && allowsStalls(spec)) void repeat(app.clock, running, () => probe(running));
      if (node === undefined || random.chance(300)) return void call(running.service.sql, app.clock, running);
      void withWatchedClient(running, (db) => call(db, worker.clock, running));
    },
    stopLoad() {
      isStopped = true;
    },
    heal() {
      return step('end its shared commits', () =>
        until(() => ![...callers].some(({ threads }) => threads.app.alive)),
      );
    },
    async check() {
      const running = instances().flatMap((instance) => instance.running ?? []);
      const members = running.filter(({ threads }) => threads.host?.nodes.has('sql'));
      await step('serve bursts of shared commits', () => runLastBursts(pick(random, members)));
      await step('read the chain of its shared commits', async () => {
        const { service, threads } = running[0] as Running;
        const rows = await threads.app.run(() => chain.readRows(service.sql));
        report(checker.check(chain.calls, rows, !hasFault(run.scenario, 'clock')));
      });
    },
  };
}
