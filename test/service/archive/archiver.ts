import * as fs from 'node:fs';
import { adminSettings } from '../../../src/client/admin/admin-options.ts';
import { AdminServers } from '../../../src/client/admin/admin-servers.ts';
import type { Disk } from '../../../src/platform/disk.ts';
import { runArchive } from '../../../src/service/archive/archive.ts';
import { Catalogue } from '../../../src/service/archive/catalogue.ts';
import { chooseMoment, seriesOf, sourceOf } from '../../../src/service/archive/past.ts';
import { contentsOf } from '../../../src/service/archive/ranges.ts';
import { forEachPastRow } from '../../../src/service/archive/rows/past-rows.ts';
import { temporaryFolder } from '../../support/folders.ts';

const failure = (code: string) => Object.assign(new Error(code), { code });

/** Runs archives on a real folder in virtual time. Its disk is synchronous, so no virtual time passes during a call. */
export class Archiver {
  readonly folder: string;
  readonly log: string[] = [];
  /** Counts the calls that change a file. */
  changes = 0;
  isFull = false;
  /** By how much the archive's wall clock is ahead. */
  wallOffsetMs = 0;
  readonly #cluster;
  #isLocked = false;

  constructor(cluster, folder = temporaryFolder()) {
    this.#cluster = cluster;
    this.folder = folder;
  }

  get now(): number {
    return this.#cluster.clock.wall() + this.wallOffsetMs;
  }

  files(extension = ''): string[] {
    return fs.readdirSync(this.folder).filter((name) => name.endsWith(extension));
  }

  get warnings(): string[] {
    return this.log.filter((line) => line.startsWith('warn'));
  }

  servers(connection = {}) {
    const { clock, ...platform } = this.#cluster.clientPlatform;
    const own = { ...clock, wall: () => this.now };
    const settings = adminSettings({
      members: 'a=a,b=b,c=c'.split(','),
      platform: { ...platform, clock: own },
      ...connection,
    });
    return new AdminServers(settings);
  }

  /** Returns the function that stops the archive. */
  run({ keepMs, ...connection } = {}) {
    const stopped = new AbortController();
    const log = {
      info: (line) => this.log.push(`info ${line}`),
      warn: (line) => this.log.push(`warn ${line}`),
    };
    const { folder, disk } = this;
    const ended = runArchive({
      folder,
      disk,
      servers: this.servers(connection),
      keepMs,
      signal: stopped.signal,
      log,
    });
    const stop = () => {
      stopped.abort();
      return ended;
    };
    return Object.assign(stop, { ended });
  }

  /** Like `run`, and waits until the archive has had the time for a backup and a moment. */
  async start(options = {}) {
    const stop = this.run(options);
    await this.#cluster.sleep(2500);
    return stop;
  }

  /** Waits for a moment, and returns a date that chooses it. */
  async moment(): Promise<number> {
    await this.#cluster.sleep(1500);
    const date = this.now;
    await this.#cluster.sleep(10);
    return date;
  }

  catalogue() {
    return Catalogue.read({ disk: this.disk, folder: this.folder });
  }

  async contents() {
    return contentsOf(await this.catalogue());
  }

  async ranges() {
    return (await this.contents()).clusters.flatMap(({ ranges }) => ranges);
  }

  /** Returns the rows of the table `items` at a date. */
  async itemsAt(at?: number, clusterId?: string) {
    const catalogue = await this.catalogue();
    const chosen = await chooseMoment(catalogue, await seriesOf(catalogue, clusterId), at);
    const rows = [];
    await sourceOf(
      catalogue,
      chosen,
    )(({ groups }) =>
      forEachPastRow(
        groups[0],
        () => true,
        ({ name }, _key, row) => void (name === 'items' && rows.push(row)),
      ),
    );
    return rows;
  }

  readonly disk = {
    open: async (path, { create = false, readOnly = false } = {}) => {
      if (create) this.#change();
      const descriptor = fs.openSync(path, create ? 'ax+' : readOnly ? 'r' : 'r+');
      return {
        size: async () => fs.fstatSync(descriptor).size,
        async read(offset, length) {
          const bytes = Buffer.alloc(length);
          return bytes.subarray(0, fs.readSync(descriptor, bytes, 0, length, offset));
        },
        append: async (data) => {
          this.#change();
          fs.writeSync(descriptor, this.isFull ? data.subarray(0, data.length >> 1) : data);
          if (this.isFull) throw failure('ENOSPC');
        },
        sync: async () => {},
        close: async () => fs.closeSync(descriptor),
      };
    },
    list: async (path) => fs.readdirSync(path).sort(),
    makeDirectory: async (path) => void fs.mkdirSync(path, { recursive: true }),
    rename: async (from, to) => fs.renameSync(from, to),
    remove: async (path) => fs.rmSync(path),
    syncDirectory: async () => {},
    lock: async () => {
      if (this.#isLocked) throw failure('ELOCKED');
      this.#isLocked = true;
      const release = async () => {
        this.#isLocked = false;
      };
      return { release };
    },
  } as Disk;

  #change(): void {
    this.changes += 1;
  }
}
