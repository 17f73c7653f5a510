// Runs etcd for the benchmarks that compare Kontiki with it.
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { freePorts } from '../lab/worlds/world/processes/free-ports.ts';
import { Guardian } from '../lab/worlds/world/processes/guardian.ts';
import type { Contender, Figures } from './support/figures.ts';
import { killChild } from './support/ipc.ts';
import { buildGo, requestOf, run, startLoadProgram, tryToBuild } from './support/load-program.ts';

/** The most client connections. It matches `connectionsMax` in etcd.go. */
const CONNECTIONS = 16;

export interface Etcd extends Contender {
  /** Runs one of the loads that etcd.go lists, over the given number of connections. */
  run(operation: string, callers: number, seconds: number, connections: number): Promise<Figures>;
}

/** The members of an etcd cluster with default settings, on loopback. */
export interface EtcdMembers {
  /** The client URL of each member. */
  readonly urls: readonly string[];
  /** Starts or restarts the member at a position, from 0. */
  start(position: number): ChildProcess;
  close(): Promise<void>;
}

/**
 * Starts three etcd processes and their load generator (etcd.go). If etcd or Go is unavailable, prints the
 * reason and returns null.
 */
export async function startEtcd(directory: string): Promise<Etcd | null> {
  const program = join(directory, 'etcd-load');
  const isBuilt = await tryToBuild('etcd', 'etcd-server golang-go golang-etcd-server-dev', async () => {
    await run('etcd', ['--version']);
    await buildGo('etcd.go', program);
  });
  if (!isBuilt) return null;
  const members = await etcdMembers(directory);
  try {
    for (const position of members.urls.keys()) members.start(position);
    const generator = await startLoadProgram(program, members.urls);
    return {
      run: generator.request,
      measure: (load) => generator.request(...requestOf(load), CONNECTIONS),
      close: () => generator.close().finally(members.close),
    };
  } catch (error) {
    await members.close();
    throw error;
  }
}

export interface EtcdSettings {
  readonly electionTimeoutMs?: number;
  /** The number of members. Default: 3. */
  readonly size?: number;
}

/** Chooses the addresses of a new cluster, without starting its members. */
export async function etcdMembers(
  directory: string,
  { electionTimeoutMs, size = 3 }: EtcdSettings = {},
): Promise<EtcdMembers> {
  const urlOf = (port: number): string => `http://127.0.0.1:${port}`;
  const ports = await freePorts(2 * size);
  const urls = ports.slice(0, size).map(urlOf);
  const peerUrls = ports.slice(size).map(urlOf);
  const children: ChildProcess[] = [];
  // Unlike the other child processes, etcd does not notice when this process dies.
  const guardian = new Guardian(directory);
  return {
    urls,
    start(position) {
      const flags = {
        name: `n${position}`,
        'data-dir': join(directory, `n${position}`),
        'listen-client-urls': urls[position],
        'advertise-client-urls': urls[position],
        'listen-peer-urls': peerUrls[position],
        'initial-advertise-peer-urls': peerUrls[position],
        'initial-cluster': peerUrls.map((url, at) => `n${at}=${url}`).join(','),
        ...(electionTimeoutMs !== undefined && { 'election-timeout': electionTimeoutMs }),
        logger: 'zap',
        'log-level': 'error',
      };
      const parameters = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
      const child = spawn('etcd', parameters, { stdio: 'ignore' });
      if (child.pid !== undefined) guardian.watch(child.pid);
      children.push(child);
      return child;
    },
    async close() {
      await Promise.all(children.map(killChild));
      guardian.dismiss();
    },
  };
}

/** Returns whether etcd is installed, and otherwise prints how to install it. */
export const hasEtcd = (): Promise<boolean> =>
  tryToBuild('etcd', 'etcd-server', async () => void (await run('etcd', ['--version'])));

/** Returns the number of connections with which etcd is fastest. */
export async function bestConnections(
  etcd: Etcd,
  { operation, callers, seconds }: { operation: string; callers: number; seconds: number },
  candidates: readonly number[],
): Promise<number> {
  let best = { connections: 1, perSecond: 0 };
  for (const connections of candidates) {
    const { perSecond } = await etcd.run(operation, callers, seconds, connections);
    if (perSecond > best.perSecond) best = { connections, perSecond };
  }
  return best.connections;
}
