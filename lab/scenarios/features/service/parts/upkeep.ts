import { codeOf, messageOf } from '../../../../../src/platform/thrown-value.ts';
import { sleep } from '../../../../../src/platform/timer.ts';
import type { SqlClient } from '../../../../../src/sqlite/index.ts';
import { size } from '../../../../model/scenario/settings.ts';
import type { SimulatedRandom } from '../../../../worlds/world/simulated/engine/random.ts';
import { hasStep, type Settings } from '../../../generators/document.ts';
import { pick } from '../../../generators/families.ts';
import type { Running, ServiceDriver, ServiceInstance, ServicePart, ServiceRun } from './contract.ts';
import { type Demand, spaceOf } from './progress/disk-rule.ts';
import { NEUTRAL_FAULTS } from './small-disks.ts';

const PAGE_BYTES = 4096;
const CREATE = 'CREATE TABLE IF NOT EXISTS pages (id INTEGER PRIMARY KEY, body)';
const GROW = `WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ?)
  INSERT INTO pages (body) SELECT zeroblob(4000) FROM numbers`;
const SHRINK = 'DELETE FROM pages WHERE id IN (SELECT id FROM pages ORDER BY id DESC LIMIT ?)';
const REWRITE =
  'UPDATE pages SET body = randomblob(4000) WHERE id IN (SELECT id FROM pages ORDER BY id LIMIT ?)';
const REBUILD = [
  'CREATE TABLE new_pages (id INTEGER PRIMARY KEY, body)',
  'INSERT INTO new_pages SELECT * FROM pages',
  'DROP TABLE pages',
  'ALTER TABLE new_pages RENAME TO pages',
];
/** Only some members may run a `VACUUM` by themselves, so none may renumber this row, as SQLite would. */
const SEQUENCE_ROWID = 1000;
const NUMBER_SEQUENCE = `CREATE TABLE IF NOT EXISTS counted (id INTEGER PRIMARY KEY AUTOINCREMENT);
  DELETE FROM sqlite_sequence; INSERT INTO sqlite_sequence (rowid, name, seq) VALUES (${SEQUENCE_ROWID}, 'counted', 0)`;
/** The most rows that one statement adds or deletes. */
const STEP_ROWS = 40;
/** An episode rewrites so many rows, which is enough to fill the disk with a WAL. */
const REWRITTEN_ROWS = 900;
/** A member remembers a quota for 10 s, and its peers hear of its room soon afterwards. */
const SETTLES_WITHIN_MS = 12_000;
/** Allows for the WAL, the head of a snapshot, and the growth of the log during a rebuild. */
const MARGIN_BYTES = 256 * 1024;

/** `workload.service.upkeep`: snapshots, rebuilds, long readers and quotas on disks with little room. */
export const upkeepPart: ServicePart = {
  name: 'upkeep',
  settings: {
    upkeep: size('3MiB')
      .optional()
      .describe(
        "The size of each member's disk until the faults end. A table is then rebuilt, snapshotted, and written behind long readers and under quotas.",
      ),
  },
  situations: {
    'src/sqlite/database/space/wal-space.js': {
      'an entry waits until the WAL may grow': 'async untilRoom() {',
      'a snapshot is given up because it does not fit': 'const error = new Error(',
    },
    'src/sqlite/database/space/own-space.js': {
      'a member removes the free pages of a rebuild': 'await state.vacuum();',
      'a quota is confirmed': 'this.#quota = { availableBytes: leftBytes',
    },
    'src/sqlite/database/space/trial-space.js': {
      'a write meets a WAL that a reader blocks': 'if (size.databaseBytes + blockedWalBytes',
    },
    'src/sqlite/files/wal-tail.js': { 'the uncommitted end of a WAL is cut off': 'await wal.truncate(end);' },
  },
  generate(random, document) {
    const service = document.workload.service as Settings;
    const isTaken = 'heap' in service || 'disks' in service || hasStep(document, 'membership');
    if (isTaken || !random.chance(150)) return document;
    return {
      ...document,
      cluster: { ...document.cluster, segment: '16KiB' },
      workload: { ...document.workload, service: { ...service, upkeep: '4MiB', checkpoint: '64KiB' } },
      timeline: document.timeline.filter(({ fault }) => NEUTRAL_FAULTS.some((key) => key in fault)),
    };
  },
  simulate: (context) =>
    context.spec.upkeep && context.hasSql ? new Upkeep(context, context.spec.upkeep) : undefined,
};

/** Returns what a statement of this part needs of the disks. `sql-frees-its-space` itself judges the rebuilds. */
export function demandOfUpkeep(sql: string, args: unknown): Demand | undefined {
  if (REBUILD.includes(sql)) return { growthBytes: Number.POSITIVE_INFINITY, rewrites: true };
  if (sql === GROW) return { growthBytes: PAGE_BYTES * (Number(Object(args)[0]) + 2), rewrites: false };
  return sql === REWRITE || sql === SHRINK ? { growthBytes: 0, rewrites: true } : undefined;
}

class Upkeep implements ServiceDriver {
  readonly #checker = {
    name: 'sql-frees-its-space',
    property:
      'After long readers and quotas, every member resumes without more disk space. A rebuild whose peak fits runs, the database then grows to a quarter of its disk, and its snapshots still fit.',
    hasExamined: false,
  };
  readonly checkers = [this.#checker];
  readonly #context: ServiceRun;
  readonly #random: SimulatedRandom;
  readonly #diskBytes: number;
  /** The functions that end the open readers, and lift the quotas. */
  readonly #ends: (() => void)[] = [];
  /** The instance that is playing an episode. */
  #player: Running | null = null;
  #isStopped = false;

  constructor(context: ServiceRun, diskBytes: number) {
    const { cluster, simulation } = context.run;
    this.#context = context;
    this.#random = simulation.random.stream('upkeep');
    this.#diskBytes = diskBytes;
    for (const id of cluster.bootstrapIds) cluster.machine(id).device.resize(diskBytes);
  }

  onReady(running: Running): void {
    running.threads.host?.nodes.get('sql')?.on('stopped', ({ error }) => {
      if (/disk is full|disk I\/O error|ENOSPC|EDQUOT/.test(messageOf(error)))
        this.#report(`${running.service.id} stopped for lack of space, instead of pausing`);
    });
    void this.#play(running);
  }

  stopLoad(): void {
    this.#isStopped = true;
    this.#endConditions();
  }

  async heal(): Promise<void> {
    const { run, step, until } = this.#context;
    const ready = (when: string): Promise<void> =>
      step(`become ready ${when} without more disk space`, () =>
        until(async () => (await Promise.all(this.#members.map((one) => one.isReady()))).every(Boolean)),
      );
    this.stopLoad();
    await step('end its upkeep', () => until(() => this.#player?.threads.app.alive !== true));
    await ready('after its readers and quotas');
    await this.#growBehindReader();
    await ready('after it has grown behind a long reader');
    await this.#must('rebuild a table whose peak fits', async (db) => {
      await this.#resize(db, 0);
      await db.execute('VACUUM');
      await this.#snapshotAll();
      await db.executeMultiple(NUMBER_SEQUENCE);
      const capacity = Math.min(...this.#members.map(spaceOf)) - 1.5 * run.scenario.cluster.reserveBytes;
      const otherTablesBytes = Math.max(...this.#members.map(({ sqlFiles }) => sqlFiles.databaseBytes));
      // The rebuild and its `VACUUM` need four times the database, and the table once more.
      await this.#resize(db, (capacity - MARGIN_BYTES - 4 * otherTablesBytes) / 5);
      await this.#snapshotAll();
      await db.migrate(REBUILD);
    });
    await this.#checkSnapshots('after a rebuild');
    await this.#must('read sqlite_sequence', async (db) => {
      const rowid = (await db.execute('SELECT rowid FROM sqlite_sequence')).rows[0]?.[0];
      if (rowid !== SEQUENCE_ROWID) this.#report('the VACUUM after a rebuild has renumbered sqlite_sequence');
    });
    await this.#must('grow to a quarter of its disk', (db) => this.#resize(db, this.#diskBytes / 4));
    await this.#checkSnapshots('on a disk of four times the database');
    await ready('at the end');
    for (const id of run.cluster.bootstrapIds)
      run.cluster.machine(id).device.resize(Number.POSITIVE_INFINITY);
    this.#checker.hasExamined = true;
  }

  get #members(): ServiceInstance[] {
    return this.#context.instances().filter(({ id }) => this.#context.run.cluster.bootstrapIds.includes(id));
  }

  async #play(running: Running): Promise<void> {
    const { service, threads, signal } = running;
    while (!this.#isStopped && !signal.aborted) {
      if (this.#player?.threads.app.alive !== true) {
        this.#player = running;
        this.#endConditions();
        // Faults and the budget may refuse any call.
        await this.#playEpisode(service.sql).catch(() => {});
        this.#endConditions();
        this.#player = null;
      }
      await sleep(threads.app.clock, this.#random.integer(1, 600), signal);
    }
  }

  async #playEpisode(db: SqlClient): Promise<void> {
    const random = this.#random;
    const kind = pick(random, ['readers', 'readers', 'quotas', 'snapshots', 'rebuild']);
    const some = this.#members.filter(({ running }) => running && random.chance(600));
    const bytes = this.#diskBytes / pick(random, [4, 5, 6, 6, 8]);
    if (kind === 'readers') this.#ends.push(...some.map(({ sqlFiles }) => sqlFiles.beginReader()));
    if (kind === 'quotas')
      this.#ends.push(
        ...some.map(({ sqlFiles }) => sqlFiles.setQuota(random.integer(0, Math.ceil(bytes / 2)))),
      );
    await this.#resize(db, bytes);
    if (kind === 'rebuild')
      return void (await (random.chance(500) ? db.migrate(REBUILD) : rebuildInTransaction(db)));
    for (const member of kind === 'snapshots' ? some : []) snapshotOf(member).catch(() => {});
    const rows = pick(random, [10, 30, 100]);
    for (let left = REWRITTEN_ROWS; left > 0 && !this.#isStopped; left -= rows)
      await db.execute(REWRITE, [rows]);
  }

  /**
   * Fills a disk with a WAL whose checkpoint has to enlarge the database. The episodes rarely do that, because faults
   * interrupt them, and because their table has usually been as large before.
   */
  async #growBehindReader(): Promise<void> {
    await this.#must('empty its table', async (db) => {
      await this.#resize(db, 0);
      await db.execute('VACUUM');
      await this.#snapshotAll();
    });
    const fill = async (db: SqlClient): Promise<void> => {
      await this.#resize(db, this.#diskBytes / 6);
      for (let left = REWRITTEN_ROWS; left > 0; left -= STEP_ROWS) await db.execute(REWRITE, [STEP_ROWS]);
    };
    await this.#must('write behind a long reader', (db) => {
      // A leader would refuse the writes before its own WAL is too long.
      const follower = this.#members.findLast(
        ({ host }) => host?.nodes.get('sql')?.status().role === 'follower',
      );
      if (follower !== undefined) this.#ends.push(follower.sqlFiles.beginReader());
      // The writes may fail if they go through that member, or need its vote.
      return fill(db).catch(() => {});
    });
    this.#endConditions();
  }

  /** Adds or deletes rows until the table has about this size. */
  async #resize(db: SqlClient, bytes: number): Promise<void> {
    await db.execute(CREATE);
    const rows = Number((await db.execute('SELECT count(*) FROM pages')).rows[0]?.[0]);
    const change = Math.floor(bytes / PAGE_BYTES) - rows;
    for (let left = Math.abs(change); left > 0; left -= STEP_ROWS)
      await db.execute(change > 0 ? GROW : SHRINK, [Math.min(left, STEP_ROWS)]);
  }

  /** Repeats the work until no deploy or election interrupts it. */
  async #must(what: string, work: (db: SqlClient) => Promise<unknown>): Promise<void> {
    const { run, step, until } = this.#context;
    const dueMs = run.cluster.nowMs + SETTLES_WITHIN_MS;
    const attempt = async (): Promise<boolean> => {
      const running = this.#members.find((member) => member.running?.threads.app.alive)?.running;
      try {
        await running?.threads.call(() => work(running.service.sql));
        return Boolean(running);
      } catch (error) {
        const isNeedless = codeOf(error) === 'SQLITE_FULL' && run.cluster.nowMs > dueMs;
        if (isNeedless) this.#report(`the service could not ${what}: ${messageOf(error)}`);
        return isNeedless;
      }
    };
    await step(what, () => until(attempt));
  }

  /** The third snapshot shows whether the first has made way. */
  async #checkSnapshots(when: string): Promise<void> {
    await this.#must(`take snapshots ${when}`, async (db) => {
      for (let round = 0; round < 3; round += 1) {
        await db.execute(REWRITE, [1]);
        await this.#snapshotAll().catch((error: unknown) => {
          if (/not enough space|ENOSPC/.test(messageOf(error)) || codeOf(error) === 'SQLITE_FULL')
            this.#report(`a snapshot did not fit ${when}: ${messageOf(error)}`);
          throw error;
        });
      }
    });
  }

  /** Each member first catches up, because a snapshot that is being transferred takes the place of the next one. */
  async #snapshotAll(): Promise<void> {
    const appliedIndexes = (): number[] =>
      this.#members.map(({ host }) => host?.nodes.get('sql')?.status().appliedIndex ?? 0);
    const index = Math.max(...appliedIndexes());
    await this.#context.until(() => Math.min(...appliedIndexes()) >= index);
    await Promise.all(this.#members.map(snapshotOf));
  }

  #endConditions(): void {
    for (const end of this.#ends.splice(0)) end();
  }

  #report(message: string): void {
    this.#context.run.report(this.#checker.name, message);
  }
}

async function snapshotOf({ running, host }: ServiceInstance): Promise<void> {
  await running?.threads.call(async () => host?.nodes.get('sql')?.snapshot());
}

async function rebuildInTransaction(db: SqlClient): Promise<void> {
  const transaction = await db.transaction();
  try {
    for (const statement of REBUILD) await transaction.execute(statement);
    await transaction.commit();
  } finally {
    transaction.close();
  }
}
