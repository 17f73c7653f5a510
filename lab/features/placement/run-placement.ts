import { type Admin, KontikiError, type PlacementOptions } from '../../../src/client/index.ts';
import { messageOf } from '../../../src/platform/thrown-value.ts';
import { SimulatedProcess } from '../../world/simulated/engine/process.ts';
import type { SimulatedRandom } from '../../world/simulated/engine/random.ts';
import { PlacementCluster } from './placement-cluster.ts';

export interface PlacementRunResult {
  readonly violations: readonly string[];
  /** The numbers of steps that succeeded and failed, and of acknowledged writes, which show what the run covered. */
  readonly counts: Readonly<Record<string, number>>;
  readonly digest: string;
}

const HOSTS = ['a', 'b', 'c', 'd', 'e', 'f'];
const OPERATORS = ['first operator', 'second operator'];

/**
 * Simulates two operators who start and interrupt random operations on hosts, while hosts crash, pause and are
 * partitioned, and clients write. Then it ends the faults, restarts all hosts, and requires one `rebalance` to
 * finish and leave nothing behind. The same seed gives the same run.
 */
export async function runPlacement(seed: number, rounds = 12): Promise<PlacementRunResult> {
  const cluster = new PlacementCluster(seed, HOSTS.slice(0, 4 + (seed % 3)), 3);
  const { world } = cluster;
  const chaos = new Chaos(cluster, world.simulation.random.stream('what happens'));
  await cluster.bootstrapped();
  for (let round = 0; round < rounds; round += 1) await chaos.round();
  await chaos.end();

  for (const id of cluster.ids) cluster.kill(id);
  for (const id of cluster.ids) cluster.start(id);
  await world.advance(5000);
  const failures: string[] = [];
  try {
    const { hosts } = await world.settle(cluster.operator('last operator').hosts.rebalance());
    if (hosts.some(({ leftovers }) => leftovers > 0)) failures.push('the last rebalance left copies behind');
  } catch (error) {
    failures.push(`the last rebalance did not finish: ${messageOf(error)}`);
  }
  return {
    violations: [...(await cluster.violations()), ...failures],
    counts: { ...chaos.counts, writes: cluster.writes.acknowledged },
    digest: world.simulation.digest(),
  };
}

class Chaos {
  readonly counts: Record<string, number> = {};
  readonly #cluster: PlacementCluster;
  readonly #random: SimulatedRandom;
  readonly #operators: readonly { readonly process: SimulatedProcess; readonly admin: Admin }[];
  /** For each operator that is running an operation, the means to interrupt it. */
  readonly #running = new Map<Admin, AbortController>();
  /** The functions that end the current faults. */
  readonly #faults = new Set<() => void>();
  /** A second lost disk could take a group's majority with it. */
  #mayWipe = true;

  constructor(cluster: PlacementCluster, random: SimulatedRandom) {
    this.#cluster = cluster;
    this.#random = random;
    this.#operators = OPERATORS.map((name) => {
      const process = new SimulatedProcess(cluster.world.simulation, name);
      return { process, admin: cluster.operator(name, process) };
    });
  }

  async round(): Promise<void> {
    const { world, groups } = this.#cluster;
    const random = this.#random;
    if (this.#faults.size < 2 && random.chance(600)) this.#faults.add(this.#injectFault());
    // A move takes only milliseconds. Stopping and resuming the operators at that pace interleaves their calls.
    const turnUsMax = this.#pick([4000, 4000, 30_000]);
    for (let turns = random.integer(0, 40); turns > 0; turns -= 1) {
      const { admin, process } = this.#pick(this.#operators);
      if (random.chance(50)) this.#running.get(admin)?.abort();
      if (process.state === 'paused') {
        if (random.chance(400)) process.resume();
      } else if (!this.#running.has(admin)) this.#startOperation(admin);
      else if (random.chance(600)) process.pause();
      if (random.chance(100)) this.#cluster.write(this.#pick(groups));
      if (this.#faults.size < 2 && random.chance(20)) this.#faults.add(this.#injectFault());
      await world.simulation.run({ atUs: world.simulation.nowUs + random.integer(0, turnUsMax) });
    }
    for (const { process } of this.#operators)
      if (process.state === 'paused' && random.chance(500)) process.resume();
    // The longer waits let the groups become quiescent, and the survivors of a fault elect leaders.
    await world.advance(random.integer(0, this.#pick([100, 100, 500, 3000])));
    for (const end of this.#faults) if (random.chance(500) && this.#faults.delete(end)) end();
  }

  async end(): Promise<void> {
    for (const operation of this.#running.values()) operation.abort();
    for (const end of this.#faults) end();
    for (const { admin } of this.#operators) await admin.close();
    await this.#cluster.world.until(() => this.#cluster.writes.pending === 0);
  }

  #startOperation(admin: Admin): void {
    const { ids, world } = this.#cluster;
    const abort = new AbortController();
    const options: PlacementOptions = {
      signal: abort.signal,
      concurrency: this.#random.integer(1, 4),
      onProgress: ({ step, error }) => {
        const name = error === null ? step.kind : 'failed';
        this.counts[name] = (this.counts[name] ?? 0) + 1;
      },
    };
    const [host, other] = [this.#pick(ids), this.#pick(ids)];
    const operation = this.#pick([
      () => admin.hosts.rebalance(options),
      () => admin.hosts.rebalance(options),
      () => admin.hosts.replace(host, other, options),
      () => admin.hosts.replace(host, other, options),
      () => admin.hosts.drain(host, { ...options, replicas: true }),
      () => admin.hosts.drain(host, options),
      () => admin.hosts.balanceLeaders(options),
    ]);
    this.#running.set(admin, abort);
    operation()
      .catch(
        (error: unknown) => error instanceof KontikiError || world.simulation.fail(error, 'an operation'),
      )
      .then(() => this.#running.delete(admin));
  }

  /** Returns a function that ends the fault. */
  #injectFault(): () => void {
    const cluster = this.#cluster;
    const { ids, world } = cluster;
    const random = this.#random;
    const id = this.#pick(ids);
    const operator = this.#pick(OPERATORS);
    const linksOf = (from: string, others = ids) =>
      others
        .filter((to) => to !== from)
        .flatMap((to) => [
          { from, to },
          { from: to, to: from },
        ]);
    const slow = { latency: { fromUs: 200, toUs: this.#pick([20_000, 300_000]) } };
    const crash = (): (() => void) => {
      const wipe = this.#mayWipe && random.chance(300);
      this.#mayWipe &&= !wipe;
      cluster.kill(id, { power: random.chance(500), wipe });
      return () => cluster.start(id);
    };
    return this.#pick([
      crash,
      crash,
      () => (cluster.hosts.has(id) ? world.machine(id).pause() : () => {}),
      () => world.network.cut(linksOf(id)),
      () => world.network.override(linksOf(id), slow),
      () =>
        world.network.override(
          ids.flatMap((one) => linksOf(one)),
          slow,
        ),
      // These two faults make an operator act on an outdated survey.
      () => world.network.cut(linksOf(operator, [id])),
      () => world.network.override(linksOf(operator), slow),
    ])();
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.integer(0, choices.length)] as T;
  }
}
