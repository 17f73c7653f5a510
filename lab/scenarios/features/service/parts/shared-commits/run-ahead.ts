import { sleep } from '../../../../../../src/platform/timer.ts';
import { ClusterLink, type SqlCluster } from '../../../../../../src/sqlite/database/client/cluster-link.ts';
import type { Work } from '../../../../../../src/sqlite/database/commands/commands.ts';
import type { SqlClient } from '../../../../../../src/sqlite/index.ts';
import type { SimulatedThread } from '../../../../../worlds/world/simulated/service/thread.ts';
import { pick } from '../../../../generators/families.ts';
import { Tally } from '../../tally.ts';
import type { Running, ServiceDriver, ServicePart, ServiceRun } from '../contract.ts';
import { followWriters, type WriterFollower, workDoneBy } from '../writer-calls.ts';
import { allowsStalls } from './probes.ts';
import { type ResendingCluster, resendingCluster } from './resending-cluster.ts';

/** The other users of the table `tally` stay far from this number. */
const FIRST_NUMBER = 500_000_000;
/** The transactions of a relay. The lock passes on at a commit, and twice at an `unlock`, whose copy would grant it earlier. */
const RELAY = ['commit', 'commit', 'rollback', 'commit', 'rollback', 'commit', 'commit'] as const;
const LAG_MS = 400;
const TIMEOUTS = { timeoutMs: 3000, busyTimeoutMs: 2500 };

/** Makes bursts of transactions that are small enough to run ahead, and checks the premise of `predictWork`. */
export const runAheadPart: ServicePart = {
  name: 'commits that run ahead',
  situations: {
    'src/sqlite/database/writer/entry-stream.js': {
      'the outcome of a commit has run ahead': ['this.#ahead.shift();', "work.sql.kind === 'commit'"],
      'a commit has run ahead with the stamp of another grant': [
        'const upcoming = ',
        'next?.work.meta.index === index',
      ],
    },
  },
  simulate: (context) => (context.hasSql && context.spec['shared-commits'] ? drive(context) : undefined),
};

function drive({ run, spec, instances, step, until, newSqlClient }: ServiceRun): ServiceDriver {
  const checker = {
    name: 'commits-agree',
    property:
      'Every writer stores a transaction with the same time and seed, whether or not it has run ahead.',
    hasExamined: false,
  };
  const random = run.simulation.random.stream('small transactions');
  const bursts = run.bursts('small transactions');
  const tally = new Tally(FIRST_NUMBER);
  /** Maps the seed of a commit's entry to the stamp of its transaction. */
  const grants = new Map<string | undefined, string>();
  const callers = new Set<Running>();
  let isStopped = false;
  /** The thread of a relay that has begun to commit, until a follower lags behind it. */
  let relayThread: SimulatedThread | null = null;
  const onStored = ({ meta, granted }: Work): void => {
    const grant = `${granted?.time} ${granted?.seed}`;
    checker.hasExamined = true;
    if ((grants.get(meta.stamp?.seed) ?? grant) !== grant)
      run.report(
        checker.name,
        `two writers have stored the commit in entry ${meta.index} with different stamps`,
      );
    grants.set(meta.stamp?.seed, grant);
  };
  const burst = (db: SqlClient): Promise<unknown> => {
    const ends = Array.from({ length: bursts.take() ?? random.integer(3, 7) }, () => random.chance(350));
    return Promise.all(
      ends.map((rollsBack) => tally.addInTransaction(db, rollsBack ? 'rollback' : 'commit')),
    );
  };
  /**
   * Runs a *relay*: transactions whose tickets follow each other, while the writer of a follower lags. That follower then applies
   * them in one batch, which is the only way in which a commit runs ahead of the grant of its lock.
   */
  const relay = async (
    link: ClusterLink,
    cluster: ResendingCluster,
    worker: SimulatedThread,
  ): Promise<void> => {
    const runOne = async (end: (typeof RELAY)[number], at: number): Promise<void> => {
      const watched: SqlCluster = {
        read: (query, options = {}) => link.read(query, options),
        async propose(command) {
          if (command[0] === 'commit' && at === 0) relayThread = worker;
          // The commit waits for its copy, because a trial of both would take the copy for the real one.
          if (command[0] === 'commit' && at === RELAY.length - 1)
            await cluster.proposeSkipped(command, { timeoutMs: TIMEOUTS.timeoutMs, forward: true });
          return link.propose(command);
        },
      };
      // A client takes at most two tickets at a time.
      const db = newSqlClient(watched, { ...TIMEOUTS, platform: worker });
      await tally.addInTransaction(db, end);
      db.close();
    };
    await Promise.all(RELAY.map(runOne));
  };
  const call = async (running: Running, node: never): Promise<void> => {
    const { worker } = running.threads;
    const cluster = resendingCluster(node, random);
    const options = { ...TIMEOUTS, platform: worker };
    const link = new ClusterLink(cluster, worker.clock, TIMEOUTS.timeoutMs);
    const files = instances().find(({ id }) => id === running.service.id)?.sqlFiles;
    const access = files?.accessFrom(worker);
    const clients = [false, true].map((sharedCommits) =>
      newSqlClient(cluster, { ...options, sharedCommits }, access),
    );
    callers.add(running);
    while (!isStopped && !running.signal.aborted) {
      if (allowsStalls(spec) && random.chance(300)) await relay(link, cluster, worker);
      else await burst(pick(random, clients));
      await sleep(worker.clock, random.integer(1, 1000), running.signal);
    }
    for (const db of clients) db.close();
    link.close();
    callers.delete(running);
  };
  return {
    checkers: [checker],
    options(options, threads) {
      const { worker } = threads;
      followWriters(worker, () => followCommits(onStored));
      followWriters(worker, (writer) => ({
        onResult([, method]) {
          if (method !== 'run' || relayThread === null || relayThread === worker) return;
          if (threads.host?.nodes.get('sql')?.status().role !== 'follower') return;
          relayThread = null;
          writer.spend(LAG_MS);
        },
      }));
      return options;
    },
    onReady(running) {
      const node = running.threads.host?.nodes.get('sql');
      if (node !== undefined) void running.threads.worker.run(() => call(running, node as never));
    },
    stopLoad() {
      isStopped = true;
    },
    heal: () =>
      step('end its small transactions', () =>
        until(() => ![...callers].some(({ threads }) => threads.app.alive)),
      ),
    check: () =>
      step('count its small transactions', async () => {
        const { service, threads } = instances().flatMap(({ running }) => running ?? [])[0] as Running;
        run.report('sql-serializable', await threads.app.run(() => tally.check(service.sql)));
      }),
  };
}

/** Reports each commit that a writer has run, once the replica asks the writer to store it. */
function followCommits(onStored: (work: Work) => void): WriterFollower {
  let unstored: Work[] = [];
  return {
    onCall([, method]) {
      if (method === 'commit') for (const work of unstored) onStored(work);
      if (method === 'commit' || method === 'abandon') unstored = [];
    },
    onResult(call, result) {
      if (call[1] === 'run')
        unstored.push(...workDoneBy(call, result).filter(({ sql }) => sql.kind === 'commit'));
    },
  };
}
