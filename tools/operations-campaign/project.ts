import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CliEnvironment } from '../../cli/environment.ts';
import { initCommand } from '../../cli/lab/starting/init.ts';
import { packageFolder } from '../../src/tooling/package.ts';

/** The time after which a command or a wait counts as stuck. */
const STEP_MS_MAX = 180_000;
/** The ports that the guide and the project use. */
const DOCUMENTED_PORTS = [1, 2, 3, 4, 5].flatMap((n) => [`700${n}`, `800${n}`]);

/**
 * The template `counters` of `kontiki init`, with its servers and an operator's shell. Every documented port in its
 * files and commands is replaced by a free one.
 */
export class Project {
  readonly #folder: string;
  readonly #ports: ReadonlyMap<string, number>;
  readonly #env: CliEnvironment;
  readonly #signal: AbortSignal;
  readonly #servers = new Map<string, ChildProcess>();
  readonly #children = new Set<ChildProcess>();

  static async create(parent: string, env: CliEnvironment, signal: AbortSignal): Promise<Project> {
    const folder = join(parent, 'counters');
    if (initCommand({ folder, template: 'counters' }, { ...env, print: () => {} }) !== 0)
      throw new Error('`kontiki init` failed');
    const modules = join(folder, 'node_modules');
    mkdirSync(join(modules, '.bin'), { recursive: true });
    symlinkSync(packageFolder, join(modules, 'kontiki'));
    const launcher = '#!/bin/sh\nexec node node_modules/kontiki/dist/cli/main.js "$@"\n';
    writeFileSync(join(modules, '.bin', 'kontiki'), launcher, { mode: 0o755 });
    const project = new Project(folder, await freePorts(), env, signal);
    project.edit('members.mjs', (text) => text);
    return project;
  }

  private constructor(
    folder: string,
    ports: ReadonlyMap<string, number>,
    env: CliEnvironment,
    signal: AbortSignal,
  ) {
    this.#folder = folder;
    this.#ports = ports;
    this.#env = env;
    this.#signal = signal;
  }

  /** The ids of the servers that were started and not yet stopped. */
  get running(): string[] {
    return [...this.#servers.keys()];
  }

  urlOf(id: string): string {
    return this.#withFreePorts(`http://127.0.0.1:800${id.slice(1)}`);
  }

  edit(file: string, change: (text: string) => string): void {
    const path = join(this.#folder, file);
    writeFileSync(path, this.#withFreePorts(change(readFileSync(path, 'utf8'))));
  }

  /** Runs a script in bash, and returns its stdout. Throws unless it exits with `expectedCode`. */
  async shell(script: string, expectedCode = 0): Promise<string> {
    this.#env.print(`\n${script.trimEnd().replace(/^/gm, '$ ')}\n`);
    const child = this.#spawn('bash', ['-ec', this.#withFreePorts(script)]);
    let stdout = '';
    child.stdout?.on('data', (text: string) => {
      stdout += text;
    });
    const [code] = await once(child, 'close', { signal: this.#stepSignal() });
    if (code !== expectedCode) throw new Error(`the command exited with ${code}, expected ${expectedCode}`);
    return stdout;
  }

  start(id: string): void {
    this.#servers.set(id, this.#spawn(process.execPath, ['server.mjs', id]));
  }

  async startAndWait(ids: readonly string[]): Promise<void> {
    for (const id of ids) this.start(id);
    const signal = this.#stepSignal();
    for (const id of ids) {
      const isReady = (): Promise<boolean> =>
        fetch(`${this.urlOf(id)}/ready`, { signal }).then(
          ({ ok }) => ok,
          () => false,
        );
      while (!(await isReady())) await sleep(200, null, { signal });
    }
  }

  /** Signals a server, unless `signal` is null, and waits for it to exit. It must exit cleanly unless it is killed. */
  async stop(id: string, signal: 'SIGINT' | 'SIGKILL' | null = 'SIGINT'): Promise<void> {
    const child = this.#servers.get(id);
    if (child === undefined) throw new Error(`${id} is not running`);
    this.#servers.delete(id);
    if (signal !== null) child.kill(signal);
    if (this.#children.has(child)) await once(child, 'exit', { signal: this.#stepSignal() });
    if (signal !== 'SIGKILL' && child.exitCode !== 0)
      throw new Error(`${id} exited with ${child.exitCode ?? child.signalCode}`);
  }

  async stopAll(): Promise<void> {
    await Promise.all(this.running.map((id) => this.stop(id)));
  }

  /** Kills every process that is still running. */
  async close(): Promise<void> {
    await Promise.all(
      [...this.#children].map((child) => {
        if (child.pid === undefined) return null;
        process.kill(-child.pid, 'SIGKILL');
        return once(child, 'exit');
      }),
    );
  }

  #spawn(program: string, args: readonly string[]): ChildProcess {
    // The contributor's own settings could direct the commands at a real cluster.
    const inherited = Object.entries(this.#env.variables).filter(([name]) => !name.startsWith('KONTIKI_'));
    // Each child leads a process group, so that `close` also reaches the programs that a script has started.
    const child = spawn(program, args, {
      cwd: this.#folder,
      env: { ...Object.fromEntries(inherited), npm_config_offline: 'true' },
      stdio: ['ignore', 'pipe', 'pipe'],
      detached: true,
    });
    for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', this.#env.print);
    this.#children.add(child);
    child.on('exit', () => this.#children.delete(child));
    return child;
  }

  #stepSignal(): AbortSignal {
    const stuck = new AbortController();
    setTimeout(() => stuck.abort(new Error('the step did not finish')), STEP_MS_MAX).unref();
    return AbortSignal.any([this.#signal, stuck.signal]);
  }

  #withFreePorts(text: string): string {
    return text.replace(/(?<=127\.0\.0\.1:)\d+/g, (port) => String(this.#ports.get(port) ?? port));
  }
}

async function freePorts(): Promise<Map<string, number>> {
  const listeners = DOCUMENTED_PORTS.map((port) => ({ port, server: createServer().listen(0, '127.0.0.1') }));
  await Promise.all(listeners.map(({ server }) => once(server, 'listening')));
  const ports = new Map(listeners.map(({ port, server }) => [port, (server.address() as AddressInfo).port]));
  await Promise.all(listeners.map(({ server }) => once(server.close(), 'close')));
  return ports;
}
