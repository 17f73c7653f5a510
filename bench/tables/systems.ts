// Starts the databases of the benchmarks `tables` and `ladder`.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Link } from '../distance/workload.ts';
import { killChild } from '../support/ipc.ts';
import { PostgresServers } from '../support/postgres-servers.ts';
import { createProject } from '../support/project.ts';
import type { NodeStep } from './node-calls.ts';
import { SCHEMA } from './postgres-calls.ts';
import { type PeerPorts, ROWS } from './workload.ts';

/** How one server of the application opens its calls. */
export interface Access {
  readonly module: string;
  readonly options: object;
  /** The number of rows in the table. */
  readonly rows: number;
}

export interface System {
  /** True for a database that runs in processes of its own, and needs no warm-up. */
  readonly isPeer: boolean;
  /** Whether every write has an idempotency key, whatever the load. */
  readonly hasKeys?: boolean;
  /** Returns the access of one server for each link. */
  start(links: readonly Link[]): Promise<Access[]>;
  close(): Promise<unknown>;
}

/**
 * The members run inside the servers, from a project that has the given checkout as its package `kontiki`.
 *
 * @param setup - The thread of a member from `start()`, or a step of the ladder that opens its node itself.
 */
export function kontiki(
  build: string,
  directory: string,
  setup: 'worker' | 'main' | NodeStep = 'worker',
  secret?: string,
): System {
  const packages = join(directory, 'node_modules');
  const isStarted = typeof setup === 'string';
  createProject(directory, build);
  symlinkSync(
    dirname(createRequire(import.meta.url).resolve('zod/package.json')),
    join(packages, 'zod'),
    'junction',
  );
  for (const file of ['kontiki-calls.js', 'node-calls.js'])
    copyFileSync(new URL(file, import.meta.url), join(directory, file));
  return {
    isPeer: false,
    async start(links) {
      const endpoints = links.map(({ far }, at) => `n${at}=127.0.0.1:${far}`);
      return links.map(({ near }, at) => ({
        module: pathToFileURL(join(directory, isStarted ? 'kontiki-calls.js' : 'node-calls.js')).href,
        rows: isStarted ? ROWS : setup.rows,
        options: {
          id: `n${at}`,
          directory: join(directory, `n${at}`),
          endpoints,
          ...(isStarted ? { thread: setup } : setup),
          ...(secret !== undefined && { secret }),
          listen: `127.0.0.1:${near}`,
        },
      }));
    },
    close: async () => {},
  };
}

export function postgres(programs: string, directory: string): System {
  const servers = new PostgresServers(programs, directory);
  return {
    isPeer: true,
    async start(links) {
      await servers.start(links, SCHEMA);
      return accessToPeer('postgres-calls.js', links);
    },
    close: () => servers.close(),
  };
}

export function hasRedis(): boolean {
  return spawnSync('redis-server', ['--version']).status === 0;
}

/** A primary and two replicas, each of which syncs its log after every write. */
export function redis(directory: string): System {
  const servers: ChildProcess[] = [];
  const serve = (port: number, readyText: string, ...words: string[]): Promise<void> => {
    const cwd = join(directory, String(port));
    const settings = ['--bind', '127.0.0.1', '--port', `${port}`, '--save', ''];
    const log = ['--appendonly', 'yes', '--appendfsync', 'always', '--repl-diskless-sync-delay', '0'];
    mkdirSync(cwd, { recursive: true });
    const server = spawn('redis-server', [...settings, ...log, ...words], { cwd });
    servers.push(server);
    let output = '';
    return new Promise((resolve, reject) => {
      server.on('error', reject).on('exit', () => reject(new Error(`Redis has exited: ${output}`)));
      server.stdout.on('data', (text) => {
        output += text;
        if (output.includes(readyText)) resolve();
      });
    });
  };
  return {
    isPeer: true,
    async start(links) {
      const [primary, ...replicas] = links as [Link, ...Link[]];
      await serve(primary.near, 'Ready to accept');
      for (const { near } of replicas)
        await serve(near, 'Finished with success', '--replicaof', '127.0.0.1', `${primary.far}`);
      return accessToPeer('redis-calls.js', links);
    },
    close: () => Promise.all(servers.map(killChild)),
  };
}

/** The first server is beside the primary, and each other one beside a replica. */
function accessToPeer(file: string, links: readonly Link[]): Access[] {
  const [{ near, far }] = links as [Link];
  return links.map((link, at) => ({
    module: new URL(file, import.meta.url).href,
    rows: ROWS,
    options: { primary: at === 0 ? near : far, local: link.near } satisfies PeerPorts,
  }));
}
