import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePorts } from '../lab/world/processes/free-ports.ts';
import { type Contender, parseFigures } from './figures.ts';

const run = promisify(execFile);

/** Three etcd processes and their callers (etcd.go); null, having said why, where they cannot be had. */
export async function startEtcd(directory: string): Promise<Contender | null> {
  const program = join(directory, 'etcd');
  if (!(await build(program))) return null;
  const ports = (await freePorts(6)).map(String);
  const callers = spawn(program, [directory, ...ports], { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = once(callers, 'exit');
  const lines = createInterface(callers.stdout)[Symbol.asyncIterator]();
  // That it has ended shows where its answer is missing.
  callers.stdin.on('error', () => {});
  return {
    async measure(load) {
      callers.stdin.write(`${load.operation} ${load.callers} ${load.seconds}\n`);
      const { done, value } = await lines.next();
      const [figures] = done ? [] : parseFigures(value);
      if (figures === undefined) throw new Error('the callers of etcd have ended');
      return figures;
    },
    async close() {
      callers.stdin.end();
      await ended;
    },
  };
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
