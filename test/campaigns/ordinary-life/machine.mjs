import { execFileSync, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

export const MIB = 2 ** 20;
const READER = `const loaded = require(process.argv[1]);
  const db = new (loaded.DatabaseSync ?? loaded)(process.argv[2]);
  db.exec('BEGIN; SELECT count(*) FROM users');
  console.log('reading');
  process.stdin.on('end', () => db.close()).resume();`;

/** A machine with a data volume, which is linked into the folder of its application. */
export class Machine {
  /** The ends of processes that no deploy has asked for. */
  exits = [];
  #settings;
  #child = null;
  #callers = [];
  #diskMiB = 0;

  /**
   * @param settings.onOutcome - Called with the outcome of each valid call.
   * @param settings.onLine - Called with each line that the service logs.
   */
  constructor(id, settings) {
    this.id = id;
    this.#settings = settings;
    this.volume = join(settings.root, `volume-${id}`);
    this.link = join(settings.root, `app-${id}`, 'data');
    for (const folder of [this.volume, join(this.link, '..')]) fs.mkdirSync(folder);
    execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', this.volume]);
    this.fitDisk();
    this.addLink();
  }

  get files() {
    return fs.readdirSync(this.volume, { recursive: true });
  }

  get freeMiB() {
    const { bavail, bsize } = fs.statfsSync(this.volume);
    return (bavail * bsize) / MIB;
  }

  sizeMiB(name) {
    return (fs.statSync(join(this.volume, name), { throwIfNoEntry: false })?.size ?? 0) / MIB;
  }

  /** Gives the disk four times the size of the database, plus the present size of the log and no more. */
  fitDisk() {
    const segments = this.files.filter((name) => name.endsWith('.blocks'));
    const logMiB = segments.reduce((sum, name) => sum + this.sizeMiB(name), 0);
    const diskMiB = Math.ceil(4 * this.#settings.databaseMiB + logMiB);
    if (diskMiB <= this.#diskMiB) return;
    this.#diskMiB = diskMiB;
    execFileSync('mount', ['-o', `remount,size=${diskMiB}m`, this.volume]);
  }

  addLink() {
    fs.symlinkSync(this.volume, this.link);
  }

  removeLink() {
    fs.unlinkSync(this.link);
  }

  /** Resolves once the service has started. */
  start(migrations) {
    const { endpoints, driver, onOutcome, onLine } = this.#settings;
    const options = {
      id: this.id,
      endpoints,
      directory: this.link,
      handleSignals: true,
      sql: { driver, migrations },
    };
    const child = fork(new URL('instance.mjs', import.meta.url), [JSON.stringify(options)], {
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    createInterface({ input: child.stderr }).on('line', (line) => onLine(this, line));
    const callers = [];
    this.#child = child;
    this.#callers = callers;
    child.on('message', (message) => {
      if (message.call === undefined) onOutcome(this, message);
      else if (message.error === undefined) callers[message.call].resolve(message.result);
      else callers[message.call].reject(new Error(`${this.id}: ${message.error}`));
    });
    child.on('exit', (code, signal) => {
      if (this.#child === child) this.exits.push(`${this.id}: ${signal ?? code}`);
      for (const { reject } of callers) reject(new Error(`${this.id} has exited`));
    });
    return new Promise((resolve, reject) => callers.push({ resolve, reject }));
  }

  async stop() {
    const child = this.#child;
    this.#child = null;
    await Promise.all([once(child, 'exit'), child.kill('SIGTERM')]);
  }

  call(name, value) {
    return new Promise((resolve, reject) =>
      this.#child.send([this.#callers.push({ resolve, reject }) - 1, name, value]),
    );
  }

  /** Starts another program that keeps a read transaction open, and returns the function that ends it. */
  async beginReader() {
    const words = [
      '--no-warnings',
      '-e',
      READER,
      this.#settings.driver,
      join(this.volume, 'sql', 'state.db'),
    ];
    const reader = spawn(process.execPath, words, { stdio: ['pipe', 'pipe', 'inherit'] });
    await once(reader.stdout, 'data');
    return () => Promise.all([once(reader, 'exit'), reader.stdin.end()]);
  }

  /** Leaves only this much free space, and returns the function that frees the rest again. */
  fill(leftMiB) {
    const path = join(this.volume, 'other.log');
    fs.writeFileSync(path, Buffer.alloc(Math.floor((this.freeMiB - leftMiB) * MIB)));
    return () => fs.rmSync(path);
  }
}
