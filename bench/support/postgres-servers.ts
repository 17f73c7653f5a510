import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Link } from '../distance/workload.ts';

const VERSIONS = '/usr/lib/postgresql';

/** Returns the folder with the programs of Debian's package `postgresql`. */
export function findPostgres(): string | undefined {
  const folders = existsSync(VERSIONS)
    ? readdirSync(VERSIONS).map((version) => join(VERSIONS, version, 'bin'))
    : [];
  return folders.findLast((folder) => existsSync(join(folder, 'initdb')));
}

/** A primary that waits for one of its two standbys. */
export class PostgresServers {
  readonly #programs: string;
  readonly #options: {
    readonly cwd: string;
    readonly env: Record<string, string>;
    readonly uid?: number;
    readonly gid?: number;
  };
  readonly #servers: ChildProcess[] = [];

  constructor(programs: string, directory: string) {
    const idOf = (flag: string): number => Number(execFileSync('id', [flag, 'postgres']));
    // Postgres refuses to run as root.
    const user = process.getuid?.() === 0 ? { uid: idOf('-u'), gid: idOf('-g') } : null;
    mkdirSync(directory);
    if (user !== null) {
      chmodSync(dirname(directory), 0o711);
      chownSync(directory, user.uid, user.gid);
    }
    this.#programs = programs;
    this.#options = { cwd: directory, env: { PGHOST: '127.0.0.1', PGUSER: 'postgres' }, ...user };
  }

  /** The first link leads to the primary. */
  async start(links: readonly Link[], schema: string): Promise<void> {
    const [{ near, far }, ...standbys] = links as [Link, ...Link[]];
    await this.run('initdb', '-A', 'trust', '-U', 'postgres', '--locale', 'C', near);
    await this.#serve(near);
    for (const standby of standbys) {
      await this.run('pg_basebackup', '-p', far, '-D', standby.near, '-R', '-c', 'fast');
      await this.#serve(standby.near);
    }
    await this.run('psql', '-p', near, '-c', schema);
  }

  async close(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.kill('SIGQUIT') && once(server, 'exit')));
  }

  /** Starts the server whose directory is named after its port. */
  #serve(port: number): Promise<void> {
    const words = [
      '-D',
      `${port}`,
      '-p',
      `${port}`,
      '-h',
      '127.0.0.1',
      '-k',
      '',
      '-c',
      'synchronous_standby_names=ANY 1 (*)',
    ];
    const server = spawn(join(this.#programs, 'postgres'), words, this.#options);
    this.#servers.push(server);
    let log = '';
    return new Promise((resolve, reject) => {
      server.on('error', reject).on('exit', () => reject(new Error(`Postgres has exited: ${log}`)));
      server.stderr.on('data', (text) => {
        log += text;
        if (log.includes('ready to accept')) resolve();
      });
    });
  }

  async run(program: string, ...words: (string | number)[]): Promise<string> {
    return (await promisify(execFile)(join(this.#programs, program), words.map(String), this.#options))
      .stdout;
  }
}
