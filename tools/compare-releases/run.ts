import type { SimulatedRandom } from '../../lab/worlds/world/simulated/engine/random.ts';
import { Simulation } from '../../lab/worlds/world/simulated/engine/simulation.ts';
import type { Build } from './build.ts';
import { Cluster, type Node } from './cluster.ts';
import { type Latency, latencyOf } from './latency.ts';
import type { CallerGroup, Outage, Workload } from './workload.ts';

/** What the users of one run have seen. */
export interface Outcome {
  readonly groups: readonly GroupOutcome[];
  /** The number of commands that were applied, whether or not their callers were still waiting. */
  readonly appliedCommands: number;
  readonly leaderChanges: number;
  /** The members that have led, in order. */
  readonly leaderIds: readonly string[];
  /** For each outage that hit the leader, the time until another member was elected, or until the outage ended. */
  readonly failoversMs: readonly number[];
}

export interface Tally {
  completed: number;
  failed: number;
}

export interface GroupOutcome extends Tally {
  /** The latency of the completed calls, or null if there is none. */
  readonly latency: Latency | null;
}

type CallLimit = { readonly timeoutMs: number } | { readonly signal: AbortSignal };

/** How often calls at a fixed rate are made. */
const TICK_MS = 20;
/** How long a caller waits after a failure. */
const PAUSE_MS = 50;

/**
 * Runs a workload in virtual time, until all its calls have ended.
 *
 * @param builds - One build, or one for each member of a mixed cluster.
 * @param repetition - Selects the election timeouts and the costs of single commands.
 */
export async function runWorkload(
  workload: Workload,
  builds: readonly Build[],
  repetition = 0,
): Promise<Outcome> {
  const simulation = new Simulation({ seed: workload.seed * 16 + repetition });
  let outcome: Outcome | undefined;
  new Run(simulation, workload, builds).outcome().then(
    (result) => {
      outcome = result;
    },
    (error: unknown) => simulation.fail(error, 'the workload'),
  );
  await simulation.run({ when: () => outcome !== undefined });
  return outcome as Outcome;
}

class Run {
  readonly #workload: Workload;
  readonly #cluster: Cluster;
  readonly #costs: SimulatedRandom;
  readonly #failoversMs: number[] = [];
  #startedAt = 0;
  #serial = 0;

  constructor(simulation: Simulation, workload: Workload, builds: readonly Build[]) {
    this.#workload = workload;
    this.#cluster = new Cluster(simulation, workload, builds);
    this.#costs = simulation.random.stream('costs');
  }

  async outcome(): Promise<Outcome> {
    await this.#cluster.start();
    this.#startedAt = this.#cluster.clock.now();
    const [groups] = await Promise.all([
      Promise.all(this.#workload.groups.map((group, at) => this.#runGroup(group, `group ${at}`))),
      this.#runOutages(),
    ]);
    const { appliedCommands, leaderIds } = this.#cluster;
    return {
      groups,
      appliedCommands,
      leaderChanges: leaderIds.length - 1,
      leaderIds,
      failoversMs: this.#failoversMs,
    };
  }

  get #nowMs(): number {
    return this.#cluster.clock.now() - this.#startedAt;
  }

  async #runGroup(group: CallerGroup, name: string): Promise<GroupOutcome> {
    const { load, fromMs, toMs } = group;
    const cluster = this.#cluster;
    const tally: Tally = { completed: 0, failed: 0 };
    const latenciesMs: number[] = [];
    const makeCall = this.#callerOf(group, name);
    const call = async (): Promise<void> => {
      const begunAt = this.#nowMs;
      const [{ status }] = await Promise.allSettled([makeCall(this.#limitOf(group))]);
      const tookMs = this.#nowMs - begunAt;
      tally[status === 'fulfilled' ? 'completed' : 'failed'] += 1;
      if (status === 'rejected') await cluster.sleep(PAUSE_MS);
      else latenciesMs.push(tookMs);
    };
    const callUntilTheEnd = async (): Promise<void> => {
      while (this.#nowMs < toMs) await call();
    };
    await cluster.sleep(fromMs);
    const running: Promise<void>[] = [];
    if ('callers' in load) running.push(...Array.from({ length: load.callers }, callUntilTheEnd));
    for (let ms = TICK_MS; 'perSecond' in load && fromMs + ms <= toMs; ms += TICK_MS) {
      while (running.length < (ms * load.perSecond) / 1000) running.push(call());
      await cluster.sleep(TICK_MS);
    }
    await Promise.all(running);
    return { ...tally, latency: latencyOf(latenciesMs) };
  }

  #limitOf({ timeoutMs, signalMs }: CallerGroup): CallLimit {
    if (signalMs === undefined) return { timeoutMs };
    const controller = new AbortController();
    this.#cluster.clock.setTimer(signalMs, () => controller.abort());
    return { signal: controller.signal };
  }

  #callerOf({ place, call }: CallerGroup, name: string): (limit: CallLimit) => Promise<unknown> {
    const cluster = this.#cluster;
    const client = place === 'client' ? cluster.connect(name) : null;
    const target = (): Pick<Node, 'propose' | 'read'> =>
      client ?? cluster.node(place === 'leader' ? cluster.leaderId : place);
    if (call.kind === 'read')
      return (limit) => target().read(call.costMs, { consistency: call.consistency, ...limit });
    const padding = new Uint8Array(call.bytes);
    return (limit) => {
      const costMs = (this.#workload.applyMs * call.weight * this.#costs.integer(50, 151)) / 100;
      this.#serial += 1;
      return target().propose([this.#serial, costMs, padding], { priority: call.priority, ...limit });
    };
  }

  async #runOutages(): Promise<void> {
    const cluster = this.#cluster;
    for (const outage of this.#workload.outages) {
      await cluster.sleep(outage.atMs - this.#nowMs);
      const id = outage.member === 'leader' ? cluster.leaderId : outage.member;
      await Promise.all([
        id === cluster.leaderId && this.#timeFailover(outage),
        cluster.interrupt(id, outage),
      ]);
    }
  }

  async #timeFailover({ forMs }: Outage): Promise<void> {
    const [{ leaderId }, begunAt] = [this.#cluster, this.#nowMs];
    while (this.#cluster.leaderId === leaderId && this.#nowMs < begunAt + forMs)
      await this.#cluster.sleep(10);
    this.#failoversMs.push(Math.round(this.#nowMs - begunAt));
  }
}
