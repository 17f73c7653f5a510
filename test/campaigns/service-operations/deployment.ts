import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../../../lab/worlds/world/processes/free-ports.ts';
import { packageFolder } from '../../../src/tooling/package.ts';
import { Guide } from '../../../tools/operations-campaign/guide.ts';
import { temporaryFolder } from '../../support/folders.ts';

export const PATIENTLY = { timeout: 180_000, interval: 200 };

/** Runs this build in place of an installed package, so that nothing is downloaded. */
const NPX = 'npx() { test "$1" = kontiki; shift; node "$CLI" "$@"; }\n';

interface Shell {
  readonly child: ChildProcess;
  readonly ended: Promise<unknown>;
  output: string;
}

/**
 * Runs the guide's shell blocks, with a folder for each machine. It changes only what a reader must change in them: the
 * endpoints, the secret, the member's id and its directory.
 */
export class Deployment {
  readonly folder = temporaryFolder();
  /** The first matching block counts, and `service.md` only summarizes some commands of the other pages. */
  readonly #guide = new Guide(['backup-and-recovery.md', 'operations.md', 'service.md']);
  readonly #addresses = new Map<string, string>();
  readonly #instances = new Map<string, Shell>();
  #secret = '';

  constructor() {
    const modules = join(this.folder, 'node_modules');
    mkdirSync(modules);
    symlinkSync(packageFolder, join(modules, 'kontiki'));
    for (const name of ['fastify', 'prom-client'])
      symlinkSync(join(packageFolder, 'node_modules', name), join(modules, name));
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail')
        for (const [id, { output }] of this.#instances) console.log(`${id}: ${output.slice(-2000)}`);
      await this.stop([...this.#instances.keys()], 'SIGKILL');
    });
  }

  async createSecret(): Promise<void> {
    this.#secret = (await this.run('npx kontiki secret')).trim();
  }

  /** Gives members new addresses. Commands and instances that start later have them in `KONTIKI_ENDPOINTS`. */
  async assignAddresses(ids: readonly string[]): Promise<void> {
    const ports = await freePorts(ids.length);
    for (const [at, id] of ids.entries()) this.#addresses.set(id, `127.0.0.1:${ports[at]}`);
  }

  dropAddresses(ids: readonly string[]): void {
    for (const id of ids) this.#addresses.delete(id);
  }

  /** Runs the guide's block with these words on the operator's machine. */
  async attempt(words: string, moreArguments = ''): Promise<{ code: number | null; output: string }> {
    const variables = this.#guide.block('\nexport KONTIKI_SECRET=');
    const shell = this.#shell(
      `${variables}${this.commandsOf(words).join('\n')} ${moreArguments}`,
      this.folder,
    );
    await shell.ended;
    return { code: shell.child.exitCode, output: shell.output };
  }

  async run(words: string, moreArguments = ''): Promise<string> {
    const { code, output } = await this.attempt(words, moreArguments);
    expect(code, output).toBe(0);
    return output;
  }

  commandsOf(words: string): string[] {
    return this.#guide.block(words).trim().split('\n');
  }

  /** Copies the project to the instance's machine, and starts it. An id without an address is a client. */
  start(id: string): void {
    const isMember = this.#addresses.has(id);
    const machine = dirname(this.directoryOf(id));
    cpSync(join(this.folder, 'shop'), machine, { recursive: true });
    const script = this.#guide
      .block(isMember ? 'KONTIKI_ID=n1' : 'KONTIKI_ROLE=client')
      .replace('KONTIKI_ID=n1', `KONTIKI_ID=${id}`)
      .replace(/KONTIKI_DIRECTORY=\S+/, 'KONTIKI_DIRECTORY=data')
      .replace(/^node /m, 'exec node ');
    this.#instances.set(id, this.#shell(script, machine));
  }

  async ready(ids: readonly string[]): Promise<void> {
    const deadline = performance.now() + PATIENTLY.timeout;
    for (const id of ids) {
      while ((await this.request(id, 'GET', '/ready')).status !== 200) {
        expect(this.#instances.get(id)?.child.exitCode, `the exit code of ${id}`).toBeNull();
        expect(performance.now(), `${id} did not become ready`).toBeLessThan(deadline);
        await sleep(PATIENTLY.interval);
      }
    }
  }

  /** Returns the exit codes. */
  stop(ids: readonly string[], signal: NodeJS.Signals): Promise<unknown[]> {
    return Promise.all(
      ids.map(async (id) => {
        const { child, ended } = this.#instances.get(id) as Shell;
        this.#instances.delete(id);
        child.kill(signal);
        await ended;
        return child.exitCode;
      }),
    );
  }

  /** The status is 0 if the instance does not answer. */
  async request(
    id: string,
    method: string,
    path: string,
    json?: object,
  ): Promise<{ status: number; text: string }> {
    const [url] = /^http:\/\/127\.0\.0\.1:\d+(?=\n)/m.exec(this.logOf(id)) ?? [];
    if (url === undefined) return { status: 0, text: 'not listening' };
    const body = json && { body: JSON.stringify(json), headers: { 'content-type': 'application/json' } };
    try {
      const response = await fetch(url + path, { method, ...body });
      return { status: response.status, text: await response.text() };
    } catch (error) {
      return { status: 0, text: String(error) };
    }
  }

  logOf(id: string): string {
    return this.#instances.get(id)?.output ?? '';
  }

  directoryOf(id: string): string {
    return join(this.folder, 'machines', id, 'data');
  }

  #shell(text: string, cwd: string): Shell {
    const endpoints = Array.from(this.#addresses, ([id, address]) => `${id}=${address}`).join();
    const script = text
      .replace(/KONTIKI_ENDPOINTS=\S+/g, `KONTIKI_ENDPOINTS=${endpoints}`)
      .replace('THE_SECRET', this.#secret);
    expect(script, "the guide's example addresses must never be dialled").not.toContain('10.0.0.');
    const env = {
      PATH: dirname(process.execPath) + delimiter + process.env.PATH,
      CLI: join(packageFolder, 'dist/cli/main.js'),
      NODE_ENV: 'production',
      PORT: '0',
    };
    const child = spawn('bash', ['-ec', NPX + script], { cwd, env, stdio: ['ignore', 'pipe', 'pipe'] });
    const shell = { child, ended: once(child, 'close'), output: '' };
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (chunk: string) => {
        shell.output += chunk;
      });
    return shell;
  }
}
