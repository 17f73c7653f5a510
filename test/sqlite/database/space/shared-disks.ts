import { fileStorage } from 'kontiki/storage';
import { SimulatedDisk } from '../../../../lab/worlds/world/simulated/disk/disk.ts';
import { SqlFiles } from '../../../../lab/worlds/world/simulated/service/sql-files.ts';
import { Deployments, FIRST } from '../../migrations/deployments.ts';

export const KIB = 2 ** 10;
export const MIB = 2 ** 20;
export const PAGE = 4 * KIB;
export const SCHEMA = [`${FIRST}; CREATE TABLE bulk (id INTEGER PRIMARY KEY, body)`];
export const FULL = { code: 'SQLITE_FULL' };
/** Inserts rows that take one page each. */
export const insertPages = (pages: number) =>
  `WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < ${pages}) INSERT INTO bulk (body) SELECT zeroblob(4000) FROM s`;
export const rewrite = (pages: number) => `UPDATE bulk SET body = randomblob(4000) WHERE id <= ${pages}`;

/** A member whose log, snapshots and database share one simulated disk. */
export class Member {
  readonly events: string[] = [];
  readonly files = new SqlFiles();
  readonly #cluster: Deployments;
  readonly #id: string;
  readonly #disk: SimulatedDisk;
  #gate: Promise<void> | undefined;

  constructor(cluster: Deployments, id: string, bytes: number, options: object) {
    this.#cluster = cluster;
    this.#id = id;
    cluster.limitDisk(id, bytes);
    const { thread } = cluster;
    this.#disk = new SimulatedDisk(this.device);
    const disk = this.#disk.forProcess(thread);
    const open: typeof disk.open = async (path, options) => {
      const file = await disk.open(path, options);
      const write: typeof file.write = async (offset, data) => {
        if (offset > 256 * KIB) await this.#gate;
        return file.write(offset, data);
      };
      return /snapshot.*\.new$/.test(path) ? { ...file, write } : file;
    };
    const platform = {
      disk: { ...disk, open },
      clock: thread.clock,
      random: thread.random,
      work: { zstd: null },
    };
    const storage = fileStorage({ directory: `/${id}`, platform, segmentBytes: 16 * KIB, ...options });
    cluster.disks.set(id, { files: this.files, storage });
  }

  get node() {
    return this.#cluster.nodes.get(this.#id);
  }

  get device() {
    return this.#cluster.devices.get(this.#id);
  }

  get isPaused(): boolean {
    return this.node.metrics().raft_sql_writer_paused === 1;
  }

  /** The number of finished snapshots on the disk. */
  async countSnapshots(): Promise<number> {
    const names = await this.#disk.forProcess(this.#cluster.thread).list(`/${this.#id}/snapshots-default`);
    return names.filter((name) => name.endsWith('.snapshot')).length;
  }

  /** Stops the writing of snapshots after their first 256 KiB, until the returned function is called. */
  stallSnapshots(): () => void {
    let resume: () => void;
    this.#gate = new Promise((resolve) => {
      resume = resolve;
    });
    return resume;
  }

  /** Begins a snapshot that stalls. The returned function lets it go on, and resolves with it. */
  beginSnapshot() {
    const [resume, snapshot] = [this.stallSnapshots(), this.node.snapshot()];
    snapshot.catch(() => {});
    return () => {
      resume();
      return snapshot;
    };
  }

  listen(): void {
    for (const name of ['writer-paused', 'writer-restarted', 'snapshot-failed'] as const)
      this.node.on(name, () => this.events.push(name));
    this.node.on('stopped', ({ error }) => error === null || this.events.push('stopped'));
  }
}

/** Runs a script on members with disks of these sizes in MiB, of which the first leads. */
export const onSharedDisks = (
  { sizesMiB }: { sizesMiB: number[] },
  script: (cluster: Deployments, ...members: Member[]) => Promise<unknown>,
  storageOptions = {},
) =>
  Deployments.play(async (cluster) => {
    cluster.ids = cluster.ids.slice(0, sizesMiB.length);
    const members = cluster.ids.map((id, at) => new Member(cluster, id, sizesMiB[at] * MIB, storageOptions));
    await cluster.deploy(SCHEMA);
    await cluster.lead('n1');
    for (const member of members) member.listen();
    await script(cluster, ...members);
  });
