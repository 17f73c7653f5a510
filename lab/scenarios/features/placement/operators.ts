import { type Admin, connectAdmin, type PlacementOptions } from '../../../../src/client/index.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { PlacementSpec } from '../../../model/scenario/feature-specs.ts';
import type { Link } from '../../../worlds/faults/world.ts';
import type { Bursts } from '../../../worlds/workload/bursts.ts';
import { isExcused } from '../../../worlds/workload/excused-errors.ts';
import { SimulatedClock } from '../../../worlds/world/simulated/engine/clock.ts';
import { SimulatedProcess } from '../../../worlds/world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedRun } from '../../../worlds/world/simulated/extension.ts';
import { simulatedDial } from '../../../worlds/world/simulated/network/dial.ts';
import { pick } from '../../generators/families.ts';
import type { PlacementChecker } from './placement-checker.ts';

const OWN_ERRORS = [
  'KONTIKI_PLACEMENT_INCOMPLETE',
  'KONTIKI_MEMBERSHIP_ABORTED',
  'KONTIKI_MEMBERSHIP_REFUSED',
  'KONTIKI_TRANSFER_FAILED',
];

interface Operator {
  readonly process: SimulatedProcess;
  readonly admin: Admin;
  /** Interrupts the operator's current operation. Null if there is none. */
  running: AbortController | null;
}

/** Operators who start random operations on the hosts, and who are paused, interrupted and cut off meanwhile. */
export class Operators {
  /** When a step of an operation ended. A step may have changed the leader of its group. */
  readonly steppedAtMs: number[] = [];
  readonly #run: SimulatedRun;
  readonly #checker: PlacementChecker;
  readonly #replicas: number | undefined;
  readonly #random: SimulatedRandom;
  readonly #bursts: Bursts;
  readonly #operators: readonly Operator[];
  /** Ends the current fault of an operator's links. */
  #healLinks: (() => void) | null = null;
  #isStopped = false;

  constructor(run: SimulatedRun, { operators, replicas }: PlacementSpec, checker: PlacementChecker) {
    this.#checker = checker;
    this.#replicas = replicas;
    this.#run = run;
    this.#random = run.simulation.random.stream('operators');
    this.#bursts = run.bursts('operators');
    this.#operators = Array.from({ length: operators }, (_, at) => this.connect(`operator ${at + 1}`));
  }

  /** Starts the process of an operator, whose links to the hosts have `name` as their other end. */
  connect(name: string): Operator {
    const { simulation, cluster } = this.#run;
    const { network, machineIds } = cluster;
    const process = new SimulatedProcess(simulation, name);
    const clock = new SimulatedClock({ simulation, name }).forProcess(process);
    const random = simulation.random.stream(name);
    const dial = simulatedDial({ network, process, clock, sharesLinksOf: name, random, breaksPerMille: 0 });
    const members = machineIds.map((id) => ({ id, address: id }));
    // A move can leave two sets of hosts that share no group.
    const admin = connectAdmin({ members, allowUnrelatedHosts: true, platform: { clock, random, dial } });
    return { process, admin, running: null };
  }

  start(): void {
    this.#work().catch((error: unknown) => this.#run.simulation.fail(error, 'the operators'));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#healLinks?.();
    for (const { admin, running } of this.#operators) {
      running?.abort();
      await admin.close();
    }
  }

  async #work(): Promise<void> {
    const random = this.#random;
    while (!this.#isStopped) {
      if (random.chance(250)) this.#healLinks ??= this.#disturbLinks();
      // A move takes only milliseconds. Stopping and resuming the operators at that pace interleaves their calls.
      const turnUsMax = pick(random, [4000, 4000, 30_000]);
      for (let turns = random.integer(0, 40); turns > 0 && !this.#isStopped; turns -= 1) {
        this.#takeTurn(pick(random, this.#operators));
        await this.#sleep(random.integer(0, turnUsMax));
      }
      for (const { process } of this.#operators)
        if (process.state === 'paused' && random.chance(500)) process.resume();
      // The longer waits let the groups become quiescent, and the survivors of a fault elect leaders.
      await this.#sleep(1000 * random.integer(0, pick(random, [100, 100, 500, 3000])));
      if (this.#isStopped || random.chance(500)) continue;
      this.#healLinks?.();
      this.#healLinks = null;
    }
  }

  #takeTurn(operator: Operator): void {
    const random = this.#random;
    const { process, running } = operator;
    if (random.chance(50)) running?.abort();
    if (process.state === 'paused') {
      if (random.chance(400)) process.resume();
    } else if (running === null) this.#startOperation(operator);
    else if (random.chance(600)) process.pause();
  }

  #startOperation(operator: Operator): void {
    const { simulation } = this.#run;
    const running = new AbortController();
    const operate = (): Promise<unknown> =>
      this.#operate(operator.admin, running.signal).catch(
        (error: unknown) =>
          isExcused(this.#run.scenario, error, OWN_ERRORS) || simulation.fail(error, 'an operation'),
      );
    operator.running = running;
    void this.#bursts.make(operate).then(() => {
      operator.running = null;
    });
  }

  #operate({ hosts }: Admin, signal: AbortSignal): Promise<unknown> {
    const { cluster } = this.#run;
    const random = this.#random;
    const options: PlacementOptions = {
      signal,
      concurrency: random.integer(1, 4),
      onProgress: () => void this.steppedAtMs.push(cluster.nowMs),
    };
    const [host, other] = [pick(random, cluster.machineIds), pick(random, cluster.machineIds)];
    const { drains, counts } = this.#checker;
    const drain = async (replicas: boolean): Promise<void> => {
      const onSuccess = drains.onWritable(host, replicas);
      const { notes } = await hosts.drain(host, { ...options, replicas });
      if (!notes.some(({ kind }) => kind === 'drain-not-recorded')) onSuccess();
    };
    const release = async (): Promise<void> => {
      const drained = (await hosts.list({ signal: options.signal })).hosts.filter((one) => one.drained);
      if (drained.length === 0) return;
      const { id } = pick(random, drained);
      const onSuccess = drains.onRelease(id);
      await hosts.release(id, options);
      onSuccess();
    };
    const resize = (replicas: number) => (): Promise<unknown> => {
      const count = random.chance(600) ? replicas : cluster.bootstrapIds.length;
      counts.push(count);
      return hosts.setReplicas(count, { ...options, shrink: true });
    };
    const operation = pick<() => Promise<unknown>>(random, [
      ...(this.#replicas === undefined ? [] : [resize(this.#replicas), resize(this.#replicas)]),
      release,
      release,
      () => hosts.rebalance(options),
      () => hosts.rebalance(options),
      () => hosts.replace(host, other, options),
      () => hosts.replace(host, other, options),
      () => drain(true),
      () => drain(false),
      () => drain(false),
      () => hosts.balanceLeaders(options),
    ]);
    return operation();
  }

  /** Cuts an operator off from one host, or slows all its links, so that it acts on an outdated survey. */
  #disturbLinks(): () => void {
    const { network, machineIds } = this.#run.cluster;
    const random = this.#random;
    const from = pick(random, this.#operators).process.name;
    const linksTo = (to: NodeId): Link[] => [
      { from, to },
      { from: to, to: from },
    ];
    if (random.chance(500)) return network.cut(linksTo(pick(random, machineIds)));
    const latency = { fromUs: 200, toUs: pick(random, [20_000, 300_000]) };
    return network.override(machineIds.flatMap(linksTo), { latency });
  }

  #sleep(delayUs: number): Promise<void> {
    return new Promise((resolve) => this.#run.simulation.schedule(delayUs, 'the operators wait', resolve));
  }
}
