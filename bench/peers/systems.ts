// Starts the clusters whose throughput and latency `peers` compares.
import { fork } from 'node:child_process';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../lab/worlds/world/processes/free-ports.ts';
import { bestConnections, startEtcd } from '../etcd.ts';
import type { BareRequest } from '../processes/bare-process.ts';
import { startClient } from '../support/external-client.ts';
import type { Contender } from '../support/figures.ts';
import { callChild, killChild } from '../support/ipc.ts';
import type { Measured } from '../support/load.ts';
import {
  buildGo,
  requestOf,
  run,
  sourcePath,
  startLoadProgram,
  tryToBuild,
} from '../support/load-program.ts';
import { ReplicaProcesses } from '../support/replica-processes.ts';
import type { Plan, SystemId } from './results.ts';

export interface System extends Contender {
  readonly id: SystemId;
  readonly name: string;
}

export const VALUE_BYTES = 256;

/** Starts every installed system, runs `body` with them, and stops them. */
export async function withSystems<T>(
  directory: string,
  plan: Plan,
  body: (systems: readonly System[]) => Promise<T>,
): Promise<T> {
  const systems: System[] = [];
  try {
    // The peers come first, because compiling them could stall Kontiki's replicas into an election.
    const peers = { c: startCRaft, hashicorp: startHashicorp, bare: startBare, etcd: startTunedEtcd };
    for (const [name, start] of Object.entries(peers)) {
      const own = join(directory, name);
      await mkdir(own);
      const system = await start(own, plan);
      if (system !== null) systems.push(system);
    }
    const replicas = await ReplicaProcesses.open(join(directory, 'kontiki'));
    systems.unshift({
      id: 'kontiki',
      name: 'Kontiki',
      measure: (load) => replicas.measure(replicas.leader, load),
      close: () => replicas.close().finally(() => replicas.kill()),
    });
    const client: System = {
      id: 'kontiki-client',
      name: 'Kontiki, from a client',
      ...(await startClient(replicas.members)),
    };
    // The two systems that are called over sockets come last.
    systems.splice(systems.findIndex(({ id }) => id === 'bare') + 1, 0, client);
    for (const system of systems) await warmUp(system, plan);
    return await body(systems);
  } finally {
    // A failure to stop one system must neither leave the others running nor hide the error of `body`.
    for (const system of systems.toReversed()) await system.close().catch(console.error);
  }
}

/** Gives V8 time to optimize. One caller takes other code paths than many do, so both loads run. */
async function warmUp(system: System, { warmSeconds }: Plan): Promise<void> {
  // The client shares Kontiki's replicas, which are warm by then, and bare Node has little code.
  const shares: Partial<Record<SystemId, number>> = { kontiki: 1, 'kontiki-client': 0.5, bare: 0.1 };
  const seconds = ((shares[system.id] ?? 0) * warmSeconds) / 2;
  if (seconds === 0) return;
  for (const callers of [64, 1])
    await system.measure({ operation: 'propose', callers, valueBytes: VALUE_BYTES, seconds });
}

async function startCRaft(directory: string): Promise<System | null> {
  const program = join(directory, 'c-raft');
  const isBuilt = await tryToBuild('C raft', 'gcc pkg-config libraft-dev libuv1-dev', async () => {
    const { stdout } = await run('pkg-config', ['--cflags', '--libs', 'raft', 'libuv']);
    await run('cc', ['-O2', sourcePath('c-raft.c'), '-o', program, ...stdout.trim().split(/\s+/)]);
  });
  if (!isBuilt) return null;
  const name = `C raft${await versionFrom('pkg-config', '--modversion', 'raft')}`;
  return { id: 'c-raft', name, ...(await startCluster(program, directory)) };
}

async function startHashicorp(directory: string): Promise<System | null> {
  const program = join(directory, 'hashicorp');
  const library = 'golang-github-hashicorp-raft-dev';
  const packages = `golang-go ${library} golang-github-hashicorp-raft-boltdb-dev`;
  if (!(await tryToBuild('hashicorp/raft', packages, () => buildGo('hashicorp.go', program)))) return null;
  const name = `hashicorp/raft${await versionFrom('dpkg-query', '--show', library)}`;
  return { id: 'hashicorp', name, ...(await startCluster(program, directory)) };
}

/** Starts a program that runs its own three members. */
async function startCluster(program: string, directory: string): Promise<Contender> {
  const { request, close } = await startLoadProgram(program, [
    directory,
    ...(await freePorts(3)).map(String),
  ]);
  return { measure: (load) => request(...requestOf(load)), close };
}

async function startBare(directory: string): Promise<System> {
  const program = fileURLToPath(new URL('../processes/bare-process.js', import.meta.url));
  const [leader, followers] = [fork(program), [fork(program), fork(program)]];
  const close = async (): Promise<void> => {
    await Promise.all([leader, ...followers].map(killChild));
  };
  try {
    const listening = followers.map((follower, at) =>
      callChild<BareRequest, { port: number }>(follower, {
        kind: 'follow',
        file: join(directory, `follower-${at}`),
      }),
    );
    const ports = (await Promise.all(listening)).map(({ port }) => port);
    await callChild<BareRequest, object>(leader, { kind: 'lead', file: join(directory, 'leader'), ports });
  } catch (error) {
    await close();
    throw error;
  }
  return {
    id: 'bare',
    name: 'Bare Node, no Raft',
    measure: (load) => callChild<BareRequest, Measured>(leader, { kind: 'measure', ...load }),
    close,
  };
}

/** Starts etcd, with the number of client connections that serves 64 callers best. */
async function startTunedEtcd(directory: string, plan: Plan): Promise<System | null> {
  const etcd = await startEtcd(directory);
  if (etcd === null) return null;
  try {
    const trial = { operation: 'propose', callers: 64, seconds: plan.closedSeconds };
    const connections = await bestConnections(etcd, trial, [1, 4, 16]);
    return {
      id: 'etcd',
      name: `etcd${await versionFrom('etcd', '--version')}, from a client`,
      measure: (load) => etcd.run(...requestOf(load), connections),
      close: etcd.close,
    };
  } catch (error) {
    await etcd.close();
    throw error;
  }
}

/** Returns a space and the major and minor version that a command prints, or nothing if there is none. */
async function versionFrom(command: string, ...parameters: string[]): Promise<string> {
  const { stdout } = await run(command, parameters).catch(() => ({ stdout: '' }));
  const [version] = /\d+\.\d+/.exec(stdout) ?? [];
  return version === undefined ? '' : ` ${version}`;
}
