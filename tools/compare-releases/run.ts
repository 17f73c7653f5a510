import type { SimulatedRandom } from '../../lab/world/simulated/engine/random.ts';
import { Simulation } from '../../lab/world/simulated/engine/simulation.ts';
import type { Build } from './build.ts';
import { Cluster, type Node } from './cluster.ts';
import type { CallerGroup, Outage, Workload } from './workload.ts';

/** What the users of one run have seen. */
export interface Outcome {
  readonly groups: readonly Tally[];
  readonly leaderChanges: number;
  /** For each outage that hit the leader, the time until another member was elected, or until the outage ended. */
  readonly failoversMs: readonly number[];
}

export interface Tally {
  completed: number;
  failed: number;
  /** The longest time that a call has taken, as a share of its timeout. */
  slowest: number;
}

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
    return { groups, leaderChanges: this.#cluster.leaderChanges, failoversMs: this.#failoversMs };
  }

  get #nowMs(): number {
    return this.#cluster.clock.now() - this.#startedAt;
  }

  async #runGroup(group: CallerGroup, name: string): Promise<Tally> {
    const { load, fromMs, toMs } = group;
    const cluster = this.#cluster;
    const tally: Tally = { completed: 0, failed: 0, slowest: 0 };
    const makeCall = this.#callerOf(group, name);
    const call = async (): Promise<void> => {
      const begunAt = this.#nowMs;
      const [{ status }] = await Promise.allSettled([makeCall()]);
      tally[status === 'fulfilled' ? 'completed' : 'failed'] += 1;
      tally.slowest = Math.max(tally.slowest, (this.#nowMs - begunAt) / group.timeoutMs);
      if (status === 'rejected') await cluster.sleep(PAUSE_MS);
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
    return tally;
  }

  #callerOf({ place, call, timeoutMs }: CallerGroup, name: string): () => Promise<unknown> {
    const cluster = this.#cluster;
    const client = place === 'client' ? cluster.connect(name) : null;
    const target = (): Pick<Node, 'propose' | 'read'> =>
      client ?? cluster.node(place === 'leader' ? cluster.leaderId : place);
    if (call.kind === 'read')
      return () => target().read(call.costMs, { consistency: call.consistency, timeoutMs });
    const padding = new Uint8Array(call.bytes);
    return () => {
      const costMs = (this.#workload.applyMs * call.weight * this.#costs.integer(50, 151)) / 100;
      this.#serial += 1;
      return target().propose([this.#serial, costMs, padding], { priority: call.priority, timeoutMs });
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
