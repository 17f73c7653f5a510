import { z } from 'zod';
import { codeOf, messageOf } from '../../../../../src/platform/thrown-value.ts';
import { sleep } from '../../../../../src/platform/timer.ts';
import type { NodeId } from '../../../../../src/raft/identity.ts';
import type { SqlClient } from '../../../../../src/sqlite/index.ts';
import { size } from '../../../../model/scenario/settings.ts';
import type { Bursts } from '../../../../worlds/workload/bursts.ts';
import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import { hasStep, type Settings } from '../../../generators/document.ts';
import { pick } from '../../../generators/families.ts';
import type { Running, ServiceDriver, ServicePart, ServiceRun } from './contract.ts';
import type { Demand } from './progress/disk-rule.ts';

/** Other faults take space that the budget cannot foresee, such as that of a quarantined copy, or change the quorum. */
export const NEUTRAL_FAULTS = [
  'crash',
  'pause',
  'suspend',
  'partition',
  'network',
  'clock',
  'deploy',
  'writer',
];
const ROW_BYTES = 4000;
const CREATE = 'CREATE TABLE IF NOT EXISTS bulk (id INTEGER PRIMARY KEY, body)';
const GROW = `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ?)
  INSERT INTO bulk (body) SELECT zeroblob(${ROW_BYTES}) FROM numbers`;
const REWRITE = `UPDATE bulk SET body = printf('%.*c', length(body), ?)`;
const DELETE = 'DELETE FROM bulk WHERE id IN (SELECT id FROM bulk ORDER BY id LIMIT 10)';

/** `workload.service.disks`: a table grows and shrinks on disks that it could fill. */
export const smallDisks: ServicePart = {
  name: 'small disks',
  settings: {
    disks: z
      .array(size('512KiB'), { error: 'a list of sizes, such as [2MiB, 2MiB, 1MiB]' })
      .min(1, { error: 'at least one size' })
      .optional()
      .describe(
        "The sizes of the first members' disks until the faults end. The instances then grow and shrink a table.",
      ),
  },
  situations: {
    'src/sqlite/database/space/no-room.js': {
      'a write is refused for lack of disk space': 'this.failure = failure;',
    },
    'src/sqlite/database/space/space-wait.js': {
      'a member pauses its SQL for lack of disk space': 'this.#failures += 1;',
    },
    'src/sqlite/files/wal-database.js': { 'the WAL is trimmed after a rollback': 'const keptBytes =' },
    'src/sqlite/replica/disk-budget.js': {
      'a small write is tried because little room is left': 'if (untriedBytes - this.#measuredBytes',
    },
  },
  generate(random, document) {
    const service = document.workload.service as Settings;
    if ('heap' in service || hasStep(document, 'membership') || !random.chance(300)) return document;
    const disks = Array(3).fill(pick(random, ['2MiB', '3MiB']));
    if (random.chance(500)) disks[random.integer(0, 3)] = '1MiB';
    const isNeutral = random.chance(800);
    return {
      ...document,
      cluster: { ...document.cluster, segment: '16KiB' },
      workload: { ...document.workload, service: { ...service, disks, checkpoint: '64KiB' } },
      timeline: document.timeline.filter(
        ({ fault }) => !isNeutral || NEUTRAL_FAULTS.some((key) => key in fault),
      ),
    };
  },
  simulate: (context) =>
    context.spec.disks && context.hasSql ? new SmallDisks(context, context.spec.disks) : undefined,
};

/** Returns what a statement needs of the disks, if it is one of the large ones. A row takes a page, and its share of the index. */
export function demandOfBulk(sql: string, args: unknown): Demand | undefined {
  if (sql === GROW) return { growthBytes: 1.05 * ROW_BYTES * (Number(Object(args)[0]) + 2), rewrites: false };
  return sql === REWRITE || sql === 'VACUUM' ? { growthBytes: 0, rewrites: true } : undefined;
}

class SmallDisks implements ServiceDriver {
  readonly #checker = {
    name: 'sql-fits-disks',
    property:
      'The disks of a majority can hold the database and its snapshots. Small deletes are never refused for lack of space, and their space can be used again.',
    hasExamined: false,
  };
  readonly checkers = [this.#checker];
  readonly #context: ServiceRun;
  readonly #random: SimulatedRandom;
  readonly #bursts: Bursts;
  readonly #sizes: ReadonlyMap<NodeId, number>;
  /** A majority has disks of at least this size. */
  readonly #quorumBytes: number;
  /** The size of the largest writes. */
  readonly #writeBytesMax: number;
  readonly #isJudged: boolean;
  /** The callers that have not returned. */
  readonly #callers = new Set<Running>();
  #isStopped = false;
  #isHealed = false;

  constructor(context: ServiceRun, sizes: readonly number[]) {
    const { cluster, simulation, scenario } = context.run;
    this.#context = context;
    this.#random = simulation.random.stream('small disks');
    this.#bursts = context.run.bursts('small disks');
    this.#sizes = new Map(cluster.bootstrapIds.map((id, at) => [id, sizes[at] ?? Math.max(...sizes)]));
    this.#quorumBytes = [...this.#sizes.values()].sort((a, b) => b - a)[this.#sizes.size >> 1] as number;
    // If a majority must serve every call afterwards, the table may fill only the smallest disk.
    const staysSmall = scenario.expect.majorityServesWithinMs !== undefined;
    this.#writeBytesMax = staysSmall ? Math.min(...sizes) / 8 : this.#quorumBytes;
    this.#isJudged = scenario.timeline.every(({ fault }) => NEUTRAL_FAULTS.includes(fault.kind));
    for (const [id, bytes] of this.#sizes) cluster.machine(id).device.resize(bytes);
  }

  onReady(running: Running): void {
    running.threads.host?.nodes.get('sql')?.on('stopped', ({ error }) => {
      if (/disk is full|ENOSPC/.test(messageOf(error)))
        this.#report(`${running.service.id} stopped for lack of space, instead of pausing`);
    });
    void this.#call(running);
  }

  /** Checks the premise of the budget: the disks of a majority can hold the database and two snapshots. */
  sample(): void {
    for (const { id, sqlFiles } of this.#isHealed ? [] : this.#context.instances()) {
      const bytes = sqlFiles.sizeOf('state.db');
      if (3 * bytes > this.#quorumBytes)
        this.#report(
          `the database of ${id} has ${bytes} bytes, and leaves disks of ${this.#quorumBytes} no room for its snapshots`,
        );
    }
  }

  stopLoad(): void {
    this.#isStopped = true;
  }

  /** The operator first enlarges only the disks of the minority, so the deletes have to make room on the others. */
  async heal(): Promise<void> {
    const { run, step, until } = this.#context;
    const enlarge = (id: NodeId): void => run.cluster.machine(id).device.resize(Number.POSITIVE_INFINITY);
    this.#isHealed = true;
    for (const id of this.#sizes.keys()) if (!this.#isJudged || !this.#isLarge(id)) enlarge(id);
    await step('end its large writes', () =>
      until(() => [...this.#callers].every(({ threads }) => !threads.app.alive)),
    );
    await step('delete rows and use their space', () => until(() => this.#reuseSpace()));
    for (const instance of this.#isJudged ? this.#context.instances() : [])
      await step(`become ready on ${instance.id} without more disk space`, () =>
        until(() => instance.isReady()),
      );
    for (const id of this.#sizes.keys()) enlarge(id);
    this.#checker.hasExamined = this.#isJudged;
  }

  async #call(running: Running): Promise<void> {
    const { service, threads, signal } = running;
    let hasTable = false;
    this.#callers.add(running);
    while (!this.#isStopped && !signal.aborted) {
      try {
        await (hasTable ? this.#change(service.sql) : service.sql.execute(CREATE));
        hasTable = true;
      } catch {
        // Faults and the budget may refuse any call.
      }
      await sleep(threads.app.clock, this.#random.integer(1, 600), signal);
    }
    this.#callers.delete(running);
  }

  #change(db: SqlClient): Promise<unknown> {
    const random = this.#random;
    const rows = random.integer(
      1,
      Math.ceil((pick(random, [0.1, 0.25, 0.5, 1]) * this.#writeBytesMax) / ROW_BYTES),
    );
    const insert = (): Promise<unknown> =>
      db.execute('INSERT INTO bulk (body) VALUES (?)', ['x'.repeat(1000)]);
    const count = this.#bursts.take();
    if (count !== null) {
      const small = [
        insert,
        () => db.execute(GROW, [1]),
        () => growInTransaction(db, 2),
        () => this.#delete(db),
      ];
      return Promise.allSettled(this.#bursts.kindsOf(count, () => pick(random, small)).map((call) => call()));
    }
    return pick<() => Promise<unknown>>(random, [
      () => db.execute(GROW, [rows]),
      () => db.execute(GROW, [rows]),
      () => db.execute(GROW, [rows]),
      () => db.migrate([{ sql: GROW, args: [rows] }]),
      () => growInTransaction(db, rows),
      () => Promise.allSettled([insert(), insert(), insert()]),
      () => db.execute(REWRITE, [pick(random, ['a', 'b'])]),
      () => db.execute('VACUUM'),
      () => this.#delete(db),
      () => this.#delete(db),
    ])();
  }

  async #delete(db: SqlClient): Promise<number> {
    try {
      return (await db.execute(DELETE)).rowsAffected;
    } catch (error) {
      // A leader with a smaller disk may have no room at all until it has handed over, which `refusals-have-causes` requires.
      const areAllLarge = this.#sizes.keys().every((id) => this.#isLarge(id));
      if (codeOf(error) === 'SQLITE_FULL' && areAllLarge)
        this.#report(`a delete of ten rows was refused for lack of space: ${messageOf(error)}`);
      throw error;
    }
  }

  /** Returns false if it must be repeated, because a deploy or an election is still in progress. */
  async #reuseSpace(): Promise<boolean> {
    const threads = this.#context.instances().find(({ running, host }) => running && host?.nodes.has('sql'))
      ?.running?.threads;
    if (threads === undefined) return false;
    const db = this.#context.newSqlClient(threads.host?.nodes.get('sql') as never, {
      platform: threads.worker,
    });
    const reuse = async (): Promise<boolean> => {
      await db.execute(CREATE);
      for (let batch = 0; batch < 5; batch += 1) await this.#delete(db);
      await db.execute(GROW, [3]);
      return true;
    };
    return threads.call(() => reuse().finally(() => db.close())).catch(() => false);
  }

  #isLarge(id: NodeId): boolean {
    return (this.#sizes.get(id) ?? 0) >= this.#quorumBytes;
  }

  #report(message: string): void {
    if (this.#isJudged) this.#context.run.report(this.#checker.name, message);
  }
}

async function growInTransaction(db: SqlClient, rows: number): Promise<void> {
  const transaction = await db.transaction();
  try {
    for (let half = 0; half < 2; half += 1) await transaction.execute({ sql: GROW, args: [rows >> 1] });
    await transaction.commit();
  } finally {
    transaction.close();
  }
}
