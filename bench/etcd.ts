import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import { type Contender, type Figures, figuresOf } from './figures.ts';
import type { LoadSettings } from './load.ts';

const run = promisify(execFile);
/** As etcd.go has. */
const CONNECTIONS = 16;

export interface Etcd extends Contender {
  /** Whose callers are measured. */
  readonly name: 'etcd' | 'etcdload';
}

/**
 * Three etcd processes and their callers (etcd.go); null, having said why, where they cannot be had.
 *
 * @param etcdload - a program that calls in their place, see `measureBy`.
 */
export async function startEtcd(directory: string, etcdload?: string): Promise<Etcd | null> {
  const program = join(directory, 'etcd');
  if (!(await build(program))) return null;
  const ports = (await freePorts(6)).map(String);
  const callers = spawn(program, [directory, ...ports], { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(callers, 'exit');
  const lines = createInterface(callers.stdout)[Symbol.asyncIterator]();
  // That it has ended shows where its answer is missing.
  callers.stdin.on('error', () => {});
  const nextLine = async (): Promise<string> => {
    const { done, value } = await lines.next();
    if (done) throw new Error('the callers of etcd have ended');
    return value;
  };
  const leader = await nextLine();
  return {
    name: etcdload === undefined ? 'etcd' : 'etcdload',
    async measure(load) {
      if (etcdload !== undefined) return measureBy(etcdload, leader, load);
      callers.stdin.write(`${load.operation} ${load.callers} ${load.seconds}\n`);
      return figuresOf(await nextLine());
    },
    async close() {
      callers.stdin.end();
      await ended;
    },
  };
}

/** It takes `ENDPOINT put|get SECONDS CONNECTIONS CALLERS`, connects anew each time, and counts after half a second. */
async function measureBy(etcdload: string, leader: string, load: LoadSettings): Promise<Figures> {
  const { operation, seconds, callers } = load;
  const sizes = [seconds, Math.min(callers, CONNECTIONS), callers].map(String);
  const { stdout } = await run(etcdload, [leader, operation === 'propose' ? 'put' : 'get', ...sizes]);
  const found = /ops\/s=(\S+) p50=(\S+)ms p99=(\S+)ms errs=0$/m.exec(stdout);
  if (found === null) throw new Error(`${etcdload} told of no run without errors: ${stdout.trim()}`);
  return figuresOf(found.slice(1).join(' '));
}

async function build(program: string): Promise<boolean> {
  const source = fileURLToPath(new URL('../../bench/etcd.go', import.meta.url));
  // Debian's packages of Go are sources outside of any module.
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };
  try {
    await run('etcd', ['--version']);
    await run('go', ['build', '-o', program, source], { env });
    return true;
  } catch (error) {
    console.log(`  etcd cannot be measured here: ${error instanceof Error ? error.message.trim() : error}`);
    console.log('  Debian has what it needs: apt-get install etcd-server golang-go golang-etcd-server-dev');
    return false;
  }
}
