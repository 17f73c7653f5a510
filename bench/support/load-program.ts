// Builds and drives the C and Go programs in `programs/`, which put load on other systems.
//
// A program prints `ready` once its cluster has a leader. It then reads requests, one per line: `propose
// CALLERS SECONDS` for a closed loop, or `offer PER_SECOND SECONDS` for an open loop. It answers each with one
// line: the calls per second, then the p50 and p99 latency in milliseconds. It exits when its input closes.
import { execFile, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Figures } from './figures.ts';
import type { Load } from './load.ts';

export const run = promisify(execFile);

export interface LoadProgram {
  request(...fields: readonly (string | number)[]): Promise<Figures>;
  close(): Promise<void>;
}

export async function startLoadProgram(program: string, parameters: readonly string[]): Promise<LoadProgram> {
  const child = spawn(program, parameters, { stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = new Promise((resolve) => child.once('exit', resolve));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  // Ignore write errors. If the program has exited, `nextLine` reports it.
  child.stdin.on('error', () => {});
  const nextLine = async (): Promise<string> => {
    const { done, value } = await lines.next();
    if (done) throw new Error(`the load generator ${program} has exited`);
    return value;
  };
  await nextLine();
  return {
    async request(...fields) {
      child.stdin.write(`${fields.join(' ')}\n`);
      const numbers = (await nextLine()).split(' ').map(Number);
      const [perSecond = Number.NaN, p50Ms = Number.NaN, p99Ms = Number.NaN] = numbers;
      return { perSecond, p50Ms, p99Ms };
    },
    async close() {
      child.stdin.end();
      await exited;
    },
  };
}

/** Returns the fields of the request for a load. */
export function requestOf(load: Load): [operation: string, size: number, seconds: number] {
  return [load.operation, load.operation === 'offer' ? load.perSecond : load.callers, load.seconds];
}

/** Runs `build`. If it fails, prints the reason and the packages to install, and returns false. */
export async function tryToBuild(
  name: string,
  packages: string,
  build: () => Promise<unknown>,
): Promise<boolean> {
  try {
    await build();
    return true;
  } catch (error) {
    const { stderr, message } = error as Error & { readonly stderr?: string };
    const [reason] = (stderr || message).trim().split('\n');
    console.log(`  Skipping ${name} (${reason}). To install it on Debian: apt-get install ${packages}`);
    return false;
  }
}

export function sourcePath(file: string): string {
  return fileURLToPath(new URL(`../../../bench/programs/${file}`, import.meta.url));
}

export async function buildGo(file: string, program: string): Promise<void> {
  // Debian installs Go libraries as GOPATH sources, not as modules.
  const env = { ...process.env, GO111MODULE: 'off', GOPATH: '/usr/share/gocode' };
  await run('go', ['build', '-o', program, sourcePath(file), sourcePath('load.go')], { env });
}
