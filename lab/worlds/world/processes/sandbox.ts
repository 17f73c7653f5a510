import { type ChildProcess, fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Clock } from '../../../../src/platform/clock.ts';
import { programUrl } from '../../../../src/platform/system/node-bundle.ts';
import { nodeClock } from '../../../../src/platform/system/node-clock.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { SandboxUnavailable } from '../../../../src/tooling/sandbox-unavailable.ts';
import { idsUpTo } from '../../../model/scenario/checks/membership-checks.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import { SimulatedRandom } from '../simulated/engine/random.ts';
import { ProxiedLinks } from './faults/proxied-links.ts';
import { freePorts } from './free-ports.ts';
import { Guardian } from './guardian.ts';
import type { SchedulingDelay } from './recording/scheduling-delay.ts';

export interface SandboxOptions {
  readonly scenario: Scenario;
  readonly seed: number;
  /**
   * The API URL of a running Toxiproxy server, the TCP proxy that injects network faults. Default: the run
   * starts its own.
   */
  readonly toxiproxy?: string | undefined;
}

/**
 * The resources of one run on real processes: a temporary directory, an address for each machine, and the
 * proxies between the machines.
 */
export class Sandbox {
  readonly folder: string;
  readonly guardian: Guardian;
  readonly startedAtNs = process.hrtime.bigint();
  /** Called when the operating system was late in scheduling the process that runs the network proxies. */
  onProxyDelay: (delay: SchedulingDelay) => void = () => {};
  /**
   * The first failure of the test infrastructure itself, such as the network proxies. If it is set, the run's
   * result is invalid.
   */
  failure: Error | null = null;
  readonly #machines: readonly NodeId[];
  readonly #addresses = new Map<NodeId, string>();
  readonly #timers = new Set<NodeJS.Timeout>();
  #isClosed = false;
  #proxies: ChildProcess | null = null;
  #links: ProxiedLinks | null = null;

  private constructor({ cluster }: Scenario) {
    this.folder = join(tmpdir(), `kontiki-run-${randomBytes(6).toString('hex')}`);
    // Start the cleanup watchdog first, so that the run's directory is removed no matter when this process
    // dies.
    this.guardian = new Guardian(this.folder);
    try {
      mkdirSync(this.folder, { mode: 0o700 });
    } catch (error) {
      this.guardian.dismiss();
      throw directoryError(error);
    }
    this.#machines = idsUpTo(cluster.replicas + cluster.spares);
  }

  static async open(options: SandboxOptions): Promise<Sandbox> {
    const sandbox = new Sandbox(options.scenario);
    try {
      await sandbox.#prepare(options);
      return sandbox;
    } catch (error) {
      await sandbox.close({ keep: false });
      throw error;
    }
  }

  get links(): ProxiedLinks {
    if (this.#links === null)
      throw new Error('the sandbox is not ready: its network proxies have not been set up yet');
    return this.#links;
  }

  /** Returns the milliseconds since the start of the run. */
  nowMs(): number {
    return Number((process.hrtime.bigint() - this.startedAtNs) / 1000n) / 1000;
  }

  /** A clock whose timers are cancelled when the run's resources are released by `close()`. */
  get clock(): Clock {
    return {
      ...nodeClock(),
      now: () => this.nowMs(),
      setTimer: (delayMs, callback) => ({ timer: this.schedule(delayMs, callback) }),
      clearTimer: ({ timer }) => this.#clear(timer as NodeJS.Timeout),
    };
  }

  schedule(delayMs: number, callback: () => void): NodeJS.Timeout {
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      try {
        callback();
      } catch (error) {
        this.fail(error);
      }
    }, delayMs);
    if (this.#isClosed) clearTimeout(timer);
    else this.#timers.add(timer);
    return timer;
  }

  #clear(timer: NodeJS.Timeout): void {
    clearTimeout(timer);
    this.#timers.delete(timer);
  }

  fail(error: unknown): void {
    this.failure ??= error instanceof Error ? error : new Error(String(error));
  }

  addressOf(machine: NodeId): string {
    const address = this.#addresses.get(machine);
    if (address === undefined) throw new RangeError(`there is no machine ${machine}`);
    return address;
  }

  /** Gives the machine a new, unused address. */
  async move(machine: NodeId): Promise<void> {
    const [port] = await freePorts(1);
    const address = `127.0.0.1:${port}`;
    await this.links.serve(machine, address, this.#machines);
    this.#addresses.set(machine, address);
  }

  /**
   * Verifies that the network proxies between the replicas still have the settings that this run gave them.
   *
   * @throws if they do not, or if the test infrastructure failed earlier. The run's observations are then
   *   meaningless.
   */
  async confirm(): Promise<void> {
    await this.links.confirm();
    if (this.failure !== null) throw this.failure;
  }

  /**
   * Releases the run's network proxies and temporary directory. Call it after the replica processes have
   * exited.
   *
   * @param keep - Leaves the directory in place for inspection.
   */
  async close({ keep }: { readonly keep: boolean }): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#timers) this.#clear(timer);
    // Remove this run's proxies, because the Toxiproxy server may be shared.
    await this.#links?.close().catch((error: unknown) => this.fail(error));
    this.#proxies?.kill('SIGKILL');
    if (!keep) rmSync(this.folder, { recursive: true, force: true, maxRetries: 10 });
    this.guardian.dismiss();
  }

  async #prepare({ scenario, seed, toxiproxy }: SandboxOptions): Promise<void> {
    this.#links = new ProxiedLinks({
      url: toxiproxy ?? (await this.#startProxies(seed)),
      prefix: `${basename(this.folder)}-`,
      beforeCreate: (name, url) => this.guardian.watchProxy(`${url}/proxies/${name}`),
      network: scenario.network,
      random: SimulatedRandom.fromSeed(seed).stream('network'),
      schedule: (delayMs, _label, callback) => this.schedule(delayMs, callback),
      failed: (error) => this.fail(error),
    });
    const ports = await freePorts(this.#machines.length);
    for (const [at, machine] of this.#machines.entries()) {
      this.#addresses.set(machine, `127.0.0.1:${ports[at]}`);
      await this.links.serve(machine, this.addressOf(machine), this.#machines);
    }
    if (this.failure !== null) throw this.failure;
  }

  async #startProxies(seed: number): Promise<string> {
    const program = fileURLToPath(programUrl(new URL('./proxies-program.js', import.meta.url)));
    const proxies = fork(program, [String(seed)], {
      execArgv: [],
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.#proxies = proxies;
    if (proxies.pid !== undefined) this.guardian.watch(proxies.pid);
    const gone = once(proxies, 'exit').then(() => {
      throw new Error('the proxy process exited before it started listening');
    });
    const [url] = (await Promise.race([once(proxies, 'message'), gone])) as [string];
    gone.catch(() => {});
    const startedAtMs = Number(this.startedAtNs) / 1e6;
    proxies.on('message', ({ fromMs, toMs }: SchedulingDelay) =>
      this.onProxyDelay({ fromMs: fromMs - startedAtMs, toMs: toMs - startedAtMs }),
    );
    return url;
  }
}

function directoryError(error: unknown): SandboxUnavailable {
  const why = error instanceof Error ? error.message : String(error);
  return new SandboxUnavailable(
    `cannot create the run's directory in ${tmpdir()} (${why}): set TMPDIR (TEMP on Windows) to a writable directory`,
    error,
  );
}
