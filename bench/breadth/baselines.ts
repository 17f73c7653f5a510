// Starts the systems that the cases compare Kontiki with. A function returns null where its baseline is not to run.
import type { ChildProcess } from 'node:child_process';
import { resolve } from 'node:path';
import pg from 'pg';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { etcdMembers } from '../etcd.ts';
import { findPostgres, PostgresServers } from '../support/postgres-servers.ts';
import { atEnd, retry, settings, type Work } from './measure.ts';
import { execute, isInstalled } from './programs.ts';

/** Commits are synced to the disk, and wait for no standby. */
const WITHOUT_STANDBY = 'SET synchronous_commit = local';

export async function startPostgres(schema = ''): Promise<pg.Client | null> {
  const programs = findPostgres();
  if (programs === undefined || !settings.hasBaselines) return null;
  const [port] = (await freePorts(1)) as [number];
  const servers = new PostgresServers(programs, resolve('../postgres'));
  const kill = (): Promise<void> => servers.close();
  process.once('exit', kill);
  atEnd(kill);
  await servers.start(
    [{ near: port, far: port }],
    `${WITHOUT_STANDBY}; ALTER ROLE postgres ${WITHOUT_STANDBY}; ${schema}`,
  );
  const client = new pg.Client({ host: '127.0.0.1', port, user: 'postgres' });
  await client.connect();
  atEnd(() => client.end());
  return client;
}

export interface Etcd {
  readonly urls: readonly string[];
  readonly children: readonly ChildProcess[];
  /** Starts or restarts a member, and resolves once it has taken a write. */
  start(position: number): Promise<unknown>;
  /** Calls a member through its JSON gateway. */
  call(position: number, path: string, body: object, timeoutMs?: number): Promise<Record<string, unknown>>;
}

export const SMALL_PUT = { key: btoa('key'), value: btoa('value') };

export async function startEtcd(size: number): Promise<Etcd | null> {
  if (!settings.hasBaselines || !isInstalled('etcd')) return null;
  const members = await etcdMembers(resolve('etcd'), { size });
  atEnd(members.close);
  const children: ChildProcess[] = [];
  const etcd: Etcd = {
    urls: members.urls,
    children,
    start(position) {
      children[position] = members.start(position);
      // A member that has no leader yet holds a write for seconds.
      return retry(() => etcd.call(position, 'kv/put', SMALL_PUT, 250));
    },
    async call(position, path, body, timeoutMs = 30_000) {
      const request = { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(timeoutMs) };
      const response = await fetch(`${members.urls[position]}/v3/${path}`, request);
      if (!response.ok) throw new Error(await response.text());
      return (await response.json()) as Record<string, unknown>;
    },
  };
  await Promise.all(members.urls.map((_, position) => etcd.start(position)));
  return etcd;
}

/** Returns a baseline that runs a program, after `prepare`. */
export function programBaseline(program: string, words: string[], prepare?: () => unknown): Work | null {
  if (!isInstalled(program)) return null;
  return {
    // Linux counts the time of a process that has exited in ticks of 10 ms.
    roundMs: 150,
    async run() {
      await prepare?.();
      await execute(program, ...words);
    },
  };
}
