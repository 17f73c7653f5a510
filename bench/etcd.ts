import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import { type Contender, type Figures, parseFiguresLine } from './support/figures.ts';
import type { LoadSettings } from './support/load.ts';

const run = promisify(execFile);
/** The most client connections. It matches `connectionsMax` in etcd.go. */
const CONNECTIONS = 16;

export interface Etcd extends Contender {
  /** The load generator in use: `etcd` for etcd.go, or the external `etcdload` program. */
  readonly name: 'etcd' | 'etcdload';
  /** Runs one of the loads that etcd.go lists, over the given number of connections. */
  run(operation: string, callers: number, seconds: number, connections: number): Promise<Figures>;
}

/**
 * Starts three etcd processes and their load generator (etcd.go). If etcd or Go is unavailable, prints the
 * reason and returns null.
 *
 * @param etcdload - The path of a load generator to use instead of etcd.go. See `measureWithEtcdload`.
 */
export async function startEtcd(directory: string, etcdload?: string): Promise<Etcd | null> {
  const program = join(directory, 'etcd');
  if (!(await build(program))) return null;
  const ports = (await freePorts(6)).map(String);
  const callers = spawn(program, [directory, ...ports], { stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(callers, 'exit');
  const lines = createInterface(callers.stdout)[Symbol.asyncIterator]();
  // Ignore write errors. If the load generator has exited, `nextLine` reports it.
  callers.stdin.on('error', () => {});
  const nextLine = async (): Promise<string> => {
    const { done, value } = await lines.next();
    if (done) throw new Error('the etcd load generator has exited');
    return value;
  };
  const leader = await nextLine();
  const runLoad: Etcd['run'] = async (...fields) => {
    callers.stdin.write(`${fields.join(' ')}\n`);
    return parseFiguresLine(await nextLine());
  };
  return {
    name: etcdload === undefined ? 'etcd' : 'etcdload',
    run: runLoad,
    measure: (load) =>
      etcdload === undefined
        ? runLoad(load.operation, load.callers, load.seconds, CONNECTIONS)
        : measureWithEtcdload(etcdload, leader, load),
    async close() {
      callers.stdin.end();
      await exited;
    },
  };
}

/**
 * Measures one load with the `etcdload` program. Its arguments are `ENDPOINT put|get SECONDS CONNECTIONS
 * CALLERS`. It opens new connections on each run and starts counting after half a second.
 */
async function measureWithEtcdload(etcdload: string, leader: string, load: LoadSettings): Promise<Figures> {
  const { operation, seconds, callers } = load;
  const sizes = [seconds, Math.min(callers, CONNECTIONS), callers].map(String);
  const { stdout } = await run(etcdload, [leader, operation === 'propose' ? 'put' : 'get', ...sizes]);
  const match = /ops\/s=(\S+) p50=(\S+)ms p99=(\S+)ms errs=0$/m.exec(stdout);
  if (match === null) throw new Error(`${etcdload} did not report an error-free run: ${stdout.trim()}`);
  return parseFiguresLine(match.slice(1).join(' '));
}

async function build(program: string): Promise<boolean> {
  const source = fileURLToPath(new URL('../../bench/etcd.go', import.meta.url));
  // Debian installs Go libraries as GOPATH sources, not as modules.
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };
  try {
    await run('etcd', ['--version']);
    await run('go', ['build', '-o', program, source], { env });
    return true;
  } catch (error) {
    console.log(`  etcd cannot be measured here: ${error instanceof Error ? error.message.trim() : error}`);
    console.log(
      '  On Debian, install the prerequisites: apt-get install etcd-server golang-go golang-etcd-server-dev',
    );
    return false;
  }
}
