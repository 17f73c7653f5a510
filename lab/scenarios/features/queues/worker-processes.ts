import { Client } from '../../../../src/client/client.ts';
import { clientSettings } from '../../../../src/client/options.ts';
import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import { hasFault } from '../../../model/scenario/fault-traits.ts';
import { isExcused } from '../../../worlds/workload/excused-errors.ts';
import { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { pick } from '../../generators/families.ts';
import type { OwnHosts } from '../own-hosts/own-hosts.ts';
import { QUEUE } from './depot.ts';
import { HolderProgram, type Shared } from './holder-program.ts';
import { TASK_GROUPS } from './step-source.ts';

export const GROUP = 'depot';

const RESTART = { fromUs: 10_000, toUs: 300_000 };
const BETWEEN_FAULTS = { fromUs: 100_000, toUs: 3_000_000 };
const PAUSES_MS = [50, 250, 700, 2000];
/** A holder notices a suspension of its machine within 100 ms. */
const WAKES_WITHIN_MS = 150;
/** The slowest and the fastest rate are the limits that a lease assumes. */
const RATES_PER_MILLE = [950, 1000, 1050];

/** Runs the workers, and restarts each one that dies. */
export class WorkerProcesses {
  readonly #run: SimulatedRun;
  readonly #hosts: OwnHosts;
  readonly #shared: Shared;
  #starts = 0;

  constructor(run: SimulatedRun, hosts: OwnHosts, shared: Shared) {
    this.#run = run;
    this.#hosts = hosts;
    this.#shared = shared;
  }

  /** Resolves once the queue has drained, and the worker has closed. The first worker takes the tasks of all groups. */
  async keepRunning(number: number, random: SimulatedRandom): Promise<void> {
    const group = number > 1 && random.chance(400) ? pick(random, TASK_GROUPS) : undefined;
    const member = number > 1 && random.chance(300) ? pick(random, this.#hosts.members).id : undefined;
    while (!this.#shared.drained.aborted) {
      await (member === undefined ? this.#runAlone(number, group, random) : this.#runOn(member, group));
      await this.#run.simulation.sleep(random.duration(RESTART));
    }
  }

  /** Starts a process for clients, whose caller has these grants. Default: it has all rights. */
  connect(name: string, random: SimulatedRandom, grants?: readonly string[]) {
    const { simulation, cluster } = this.#run;
    const { members } = this.#hosts;
    this.#starts += 1;
    const process = new SimulatedProcess(simulation, `${name} (start ${this.#starts})`);
    const machineClock = new SimulatedClock({ simulation, name });
    machineClock.setRate(pick(random, RATES_PER_MILLE));
    const thread = new SimulatedThread(process, 'main', machineClock);
    const { clock } = thread;
    const dial = cluster.wiring.dial({
      process: thread,
      clock,
      sharesLinksOf: pick(random, members).id,
      random: thread.random.stream('connections'),
      breaksPerMille: pick(random, [0, 0, 10]),
      caller: grants && { name, grants, issuedAt: 0, expiresAt: null },
    });
    const platform = { clock, random: thread.random.stream('client'), dial };
    const options = { members, group: GROUP, platform, requestTimeoutMs: 1000 };
    const newClient = () => new Client(clientSettings({ ...options, whenClusterChanges: 'follow' }));
    return { process, thread, options, newClient };
  }

  /** A worker in a process of its own crashes and pauses, whatever the timeline says. */
  async #runAlone(number: number, group: string | undefined, random: SimulatedRandom): Promise<void> {
    const { simulation, cluster } = this.#run;
    const grants = [group === undefined ? QUEUE : `${QUEUE}/${group}`, 'change', 'take'];
    const { process, thread, newClient } = this.connect(
      `worker${number}`,
      random,
      random.chance(500) ? grants.map((name) => `call:${name}`) : undefined,
    );
    const client = newClient();
    let resumedAtMs = -1;
    const isRunning = (): boolean => process.state === 'running';
    const program = new HolderProgram(this.#shared, {
      name: process.name,
      thread,
      target: client as CallTarget,
      group,
      isRunning,
      isAwake: () => isRunning() && cluster.nowMs > resumedAtMs + 1,
      hasNeverPaused: () => resumedAtMs < 0,
      kill: () => process.kill(),
    });
    const strike = async (): Promise<void> => {
      await simulation.sleep(random.duration(BETWEEN_FAULTS));
      if (!process.alive || this.#shared.healed.aborted) return;
      if (random.chance(300)) return process.kill();
      const resume = process.holdPaused();
      await simulation.sleep(1000 * pick(random, PAUSES_MS));
      resumedAtMs = cluster.nowMs;
      resume();
      return strike();
    };
    void strike();
    await Promise.race([
      new Promise((resolve) => process.onKill(resolve)),
      thread.run(() => program.run().then(() => client.close())),
    ]);
    process.kill();
  }

  /** A worker in the process of a member calls its replica, and suffers the faults of its machine. */
  async #runOn(member: NodeId, group: string | undefined): Promise<void> {
    const { scenario, cluster, faultTimes } = this.#run;
    try {
      await this.#hosts.call(member, GROUP, (node, host) => {
        const thread = host.spawn();
        const isRunning = (): boolean => thread.state === 'running';
        const isAwake = (): boolean =>
          isRunning() && faultTimes().every((atMs) => cluster.nowMs > atMs + WAKES_WITHIN_MS);
        // A step of the date looks like a suspension.
        const hasNeverPaused = (): boolean => !hasFault(scenario, 'pause', 'suspend', 'clock');
        const holder = {
          name: thread.name,
          thread,
          target: node as CallTarget,
          group,
          isRunning,
          isAwake,
          hasNeverPaused,
        };
        return new HolderProgram(this.#shared, holder).run();
      });
    } catch (error) {
      if (!isExcused(scenario, error)) throw error;
    }
  }
}
