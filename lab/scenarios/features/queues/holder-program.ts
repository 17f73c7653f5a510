import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import type { Task } from '../../../../src/definition/caller/worker/attempt.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { pick } from '../../generators/families.ts';
import type { Depot, Job } from './depot.ts';
import { claimName, type Holder, type Holding, type Holdings, leaseName } from './holdings.ts';
import type { QueueHistory } from './queue-history.ts';
import { unreliableTarget } from './unreliable-target.ts';
import type { Verdicts } from './verdicts.ts';

/** The parts of a run that all workers share. */
export interface Shared {
  readonly depot: Depot;
  readonly verdicts: Verdicts;
  readonly holdings: Holdings;
  readonly history: QueueHistory;
  /** Aborts when the faults have ended. */
  readonly healed: AbortSignal;
  /** Aborts when the queue has drained. */
  readonly drained: AbortSignal;
}

export interface HolderProcess extends Holder {
  readonly thread: SimulatedThread;
  readonly target: CallTarget;
  readonly group: string | undefined;
  /** Undefined for the process of a member. */
  readonly kill?: () => void;
}

const TTLS_MS = [300, 600, 1500];
const STEPS_MS = [0, 0, 5, 60, 400];
const ENDINGS = ['returns', 'returns', 'returns', 'finishes', 'finishes', 'throws', 'throws', 'hangs'];
const SHARDS = 2;
const CLOSES_AFTER = { fromUs: 50_000, toUs: 6_000_000 };
const never = (): Promise<never> => new Promise(() => {});

/** The code of one process, which works on the queue and holds leases. */
export class HolderProgram {
  readonly #shared: Shared;
  readonly #process: HolderProcess;
  readonly #target: CallTarget;
  readonly #random: SimulatedRandom;

  constructor(shared: Shared, process: HolderProcess) {
    this.#shared = shared;
    this.#process = process;
    this.#target = unreliableTarget(process.target, process.thread, () => shared.healed.aborted);
    this.#random = process.thread.random.stream('program');
  }

  /** Resolves once the queue has drained, and the worker has closed. */
  async run(): Promise<void> {
    await Promise.all([this.#work(), this.#random.chance(600) && this.#holdLeases()]);
  }

  async #work(): Promise<void> {
    const { depot, verdicts, healed, drained } = this.#shared;
    const { name, thread, group, kill } = this.#process;
    const random = this.#random;
    while (!drained.aborted) {
      const closing = new AbortController();
      const close = (): void => thread.clock.endOfTurn(() => closing.abort());
      thread.clock.setTimer(random.duration(CLOSES_AFTER) / 1000, () => healed.aborted || close());
      drained.addEventListener('abort', close);
      await depot.bind(this.#target).tasks.work((task) => this.#attempt(task), {
        signal: closing.signal,
        concurrency: pick(random, [1, 2, 8]),
        ttlMs: pick(random, TTLS_MS),
        ...(group === undefined ? {} : { group }),
        ...(random.chance(200) ? { timeoutMs: 100 } : {}),
      });
      drained.removeEventListener('abort', close);
      if (closing.signal.aborted) continue;
      // A deploy closes the replica of a member, and thereby its worker.
      verdicts.require(
        'backlog-drains',
        kill === undefined,
        () => `the worker on ${name} has ended by itself`,
      );
      return;
    }
  }

  /** An attempt treats its signal in one of four ways, two of which return early after an abort. */
  async #attempt(task: Task<Job>): Promise<void> {
    const { depot, holdings, healed } = this.#shared;
    const { id, token } = task;
    const random = this.#random;
    const name = claimName(id, token);
    const manner = pick(random, ['ignores', 'throws', 'asks', 'listens']);
    const holding = this.#holding(() => task.signal, manner === 'listens');
    using _ = holdings.use(name, holding);
    for (let steps = healed.aborted ? 0 : random.integer(0, 4); steps > 0; steps -= 1) {
      if (random.chance(500)) void this.#throughFence(name, depot.bind(task).note(token));
      await this.#step(name);
      if (manner === 'throws') task.signal.throwIfAborted();
      if (holding.hasHeard || (manner === 'asks' && task.signal.aborted)) return;
    }
    await this.#end(task, name);
  }

  async #end(task: Task<Job>, name: string): Promise<void> {
    const { depot, history, healed } = this.#shared;
    const { kill } = this.#process;
    const { token, payload } = task;
    const random = this.#random;
    if (payload.kind === 'kills' && kill !== undefined) {
      kill();
      await never();
    }
    const ending = healed.aborted ? 'returns' : pick(random, ENDINGS);
    if (ending === 'throws' || payload.kind !== 'plain') throw new Error('é'.repeat(pick(random, [1, 300])));
    if (ending === 'hangs') await never();
    if (ending === 'returns') history.done.add(payload.serial);
    else if (!(await this.#throughFence(name, depot.bind(task).finish(token)))) throw new Error('unfinished');
  }

  async #holdLeases(): Promise<void> {
    const { verdicts, healed } = this.#shared;
    while (!healed.aborted) {
      await this.#holdLease().catch((error: unknown) => verdicts.onError('a lease', error));
      await sleep(this.#process.thread.clock, this.#random.integer(10, 500));
    }
  }

  async #holdLease(): Promise<void> {
    const { depot, holdings, history, healed } = this.#shared;
    const random = this.#random;
    await using lease = await depot.lease(this.#target, { ttlMs: pick(random, TTLS_MS) });
    const { id, signal } = lease;
    const [name, shard] = [leaseName(id), random.integer(0, SHARDS)];
    history.granted.add(id);
    using _ = holdings.use(
      name,
      this.#holding(() => signal, random.chance(500)),
    );
    while (!signal.aborted && !healed.aborted && random.chance(900)) {
      if (random.chance(500)) void this.#throughFence(name, depot.bind(lease).take([shard, id]));
      await this.#step(name);
    }
    if (random.chance(300)) await lease.revoke();
  }

  #holding(signal: () => AbortSignal, listens: boolean): Holding {
    const holding: Holding = { holder: this.#process, signal };
    if (!listens) return holding;
    holding.hasHeard = signal().aborted;
    signal().addEventListener('abort', () => {
      holding.hasHeard = true;
    });
    return holding;
  }

  async #step(name: string): Promise<void> {
    await sleep(this.#process.thread.clock, pick(this.#random, STEPS_MS));
    this.#shared.holdings.check(name);
  }

  /** Resolves with true if the call has succeeded. */
  async #throughFence(name: string, call: Promise<unknown>): Promise<boolean> {
    const { verdicts, holdings } = this.#shared;
    try {
      await call;
      return true;
    } catch (error) {
      const reason = verdicts.onError(`a call through ${name}`, error);
      if (reason === 'task-lost' || reason === 'lease-lost') holdings.onRefused(name);
      return false;
    }
  }
}
