import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import type { FrameworkProject } from './project.ts';

export const PATIENTLY = { timeout: 90_000, interval: 100 };
/** SvelteKit closes the remaining connections after 30 s, which would hide a stream that holds its server up. */
const UNTIL_EXIT = { timeout: 25_000, interval: 100 };
const PRELOAD = fileURLToPath(new URL('./stream-count.cjs', import.meta.url));

/** One server of a framework, which can be started again. It is killed at the end of the test. */
export class Instance {
  readonly port: number;
  readonly url: string;
  /** How many streams it had open when it last ran. */
  streams = 0;
  readonly #spawn: (further: object) => ChildProcess;
  #child: ChildProcess | null = null;

  constructor({ cwd, env }: FrameworkProject, args: readonly string[], port: number, variables: object = {}) {
    this.port = port;
    this.url = `http://127.0.0.1:${port}/`;
    const NODE_OPTIONS = `${env.NODE_OPTIONS} --require ${JSON.stringify(PRELOAD)}`;
    // `next dev` has a child, so each server gets a process group.
    this.#spawn = (further) =>
      spawn(process.execPath, args, {
        cwd,
        env: { ...env, ...variables, ...further, NODE_OPTIONS, PORT: String(port) },
        stdio: ['ignore', 'pipe', 2],
        detached: true,
      });
    onTestFinished(async () => {
      if (this.#child !== null) await this.stop('SIGKILL');
    });
  }

  /** @param further - Variables for this run only. */
  start(further: object = {}): void {
    this.#child = this.#spawn(further).on('close', () => {
      this.#child = null;
      this.streams = 0;
    });
    createInterface(this.#child.stdout).on('line', (line) => {
      const count = /^open streams: (\d+)$/.exec(line)?.[1];
      if (count !== undefined) this.streams = Number(count);
    });
  }

  /** Waits until a route answers with this status. */
  async answers(route: 'ready' | 'live', status = 200): Promise<void> {
    const ask = () => fetch(this.url + route, { signal: AbortSignal.timeout(30_000) });
    await expect.poll(async () => (await ask()).status, PATIENTLY).toBe(status);
  }

  /** @throws If the server has ended. */
  signal(signal: NodeJS.Signals): void {
    expect(this.#child, `the server on port ${this.port} has ended by itself`).not.toBeNull();
    process.kill(-this.#child.pid, signal);
  }

  async stop(signal: NodeJS.Signals): Promise<void> {
    this.signal(signal);
    await expect.poll(() => this.#child === null, { ...UNTIL_EXIT, message: `ends on ${signal}` }).toBe(true);
  }
}
