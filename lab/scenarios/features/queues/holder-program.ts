import {
  CommandFailed,
  CommandRefused,
  KontikiError,
  OutcomeUnknown,
} from '../../../../src/common/errors.ts';
import type { Envelope } from '../../../../src/definition/base/envelope.ts';
import type { CallTarget } from '../../../../src/definition/caller/call-target.ts';
import type { Task } from '../../../../src/definition/caller/worker/attempt.ts';
import type { Round } from '../../../../src/definition/protocol/queues.ts';
import { sleep } from '../../../../src/platform/timer.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { SimulatedThread } from '../../../worlds/world/simulated/service/thread.ts';
import { pick } from '../../generators/families.ts';
import { type Depot, type Job, QUEUE, type Step } from './depot.ts';
import { claimName, type Holder, type Holding, type Holdings, leaseName } from './holdings.ts';
import type { QueueHistory } from './queue-history.ts';
import type { StepSource } from './step-source.ts';
import { unreliableTarget } from './unreliable-target.ts';
import type { Verdicts } from './verdicts.ts';
import { type Ending, WorkerConduct } from './worker-conduct.ts';

/** The parts of a run that all workers share. */
export interface Shared {
  readonly depot: Depot;
  readonly verdicts: Verdicts;
  readonly holdings: Holdings;
  readonly history: QueueHistory;
  readonly steps: StepSource;
  /** The queue's option. */
  readonly timeoutMs: number;
  /** Returns how much of the time since then has been calm, so that no fault can have delayed a watch. */
  calmMsSince(timeMs: number): number;
  /** Whether the workers cannot reach the cluster that a backup is about to replace. */
  isClusterLost(): boolean;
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
const GRACES_MS = [0, 30, 30, 300];
const DEFAULT_GRACE_MS = 5000;
/** Without faults, the watch of a worker shows a stopped claim within this time. */
const WATCH_LAG_MS = 300;
/** A long attempt works until its signal aborts, and so meets outages and restores. */
const LONG_PER_MILLE = 300;
const SHARDS = 2;
const CLOSES_AFTER = { fromUs: 50_000, toUs: 6_000_000 };
/** A worker also closes just after an attempt has begun. */
const CLOSES_PER_MILLE = 40;
const ignore = (): void => {};
const never = (): Promise<never> => new Promise(() => {});

/** The code of one process, which works on the queue and holds leases. */
export class HolderProgram {
  readonly #shared: Shared;
  readonly #process: HolderProcess;
  readonly #target: CallTarget;
  readonly #random: SimulatedRandom;
  #conduct: WorkerConduct | undefined;

  constructor(shared: Shared, process: HolderProcess) {
    this.#shared = shared;
    this.#process = process;
    this.#target = unreliableTarget(
      process.target,
      process.thread,
      { isHealed: () => shared.healed.aborted, isClusterLost: shared.isClusterLost },
      (call) => this.#onProposal(call),
    );
    this.#random = process.thread.random.stream('program');
  }

  /** Resolves once the queue has drained, and the worker has closed. */
  async run(): Promise<void> {
    await Promise.all([this.#work(), this.#random.chance(600) && this.#holdLeases()]);
  }

  async #work(): Promise<void> {
    const { depot, verdicts, healed, drained } = this.#shared;
    const { name, kill } = this.#process;
    const random = this.#random;
    while (!drained.aborted) {
      await using lease =
        !healed.aborted && random.chance(150)
          ? await depot
              .lease(this.#target, { ttlMs: pick(random, TTLS_MS) })
              .catch((error: unknown) => void verdicts.onError('a lease', error))
          : undefined;
      if (drained.aborted || (await this.#workOnce(lease))) continue;
      // A deploy closes the replica of a member, and thereby its worker.
      verdicts.require(
        'backlog-drains',
        kill === undefined,
        () => `the worker on ${name} has ended by itself`,
      );
      return;
    }
  }

  /** Resolves with false if neither the program nor the end of the lease has closed the worker. */
  async #workOnce(lease: (CallTarget & { readonly signal: AbortSignal }) | undefined): Promise<boolean> {
    const { depot, verdicts, healed, drained } = this.#shared;
    const { thread, group } = this.#process;
    const random = this.#random;
    const graceMs = random.chance(150) ? undefined : pick(random, GRACES_MS);
    const timeoutMs = random.chance(200) ? 100 : undefined;
    const conduct = new WorkerConduct(
      verdicts,
      this.#process,
      thread.clock,
      timeoutMs ?? this.#shared.timeoutMs,
    );
    const closing = new AbortController();
    const close = (): void =>
      thread.clock.endOfTurn(() => {
        conduct.onClosing(graceMs ?? DEFAULT_GRACE_MS);
        closing.abort();
      });
    this.#conduct = conduct;
    thread.clock.setTimer(random.duration(CLOSES_AFTER) / 1000, () => healed.aborted || close());
    drained.addEventListener('abort', close);
    if (lease?.signal.aborted) conduct.onClosing(0);
    lease?.signal.addEventListener('abort', () => conduct.onClosing(0));
    await depot.bind(lease ?? this.#target).tasks.work(
      (task) => {
        if (!healed.aborted && random.chance(CLOSES_PER_MILLE)) close();
        return this.#attempt(task, conduct);
      },
      {
        signal: closing.signal,
        concurrency: pick(random, [1, 2, 8, 32]),
        ttlMs: pick(random, TTLS_MS),
        ...(group === undefined ? {} : { group }),
        timeoutMs,
        graceMs,
      },
    );
    drained.removeEventListener('abort', close);
    return conduct.isClosing;
  }

  /** Returns the listener for the failure of a round. */
  #onProposal([, name, input]: Envelope): ((error: unknown) => void) | undefined {
    if (!name.startsWith(`${QUEUE}/`)) return undefined;
    const conduct = this.#conduct;
    conduct?.onRound(input as Round);
    return (error) => error instanceof OutcomeUnknown && conduct?.onRoundUnanswered();
  }

  async #attempt(task: Task<Job>, conduct: WorkerConduct): Promise<void> {
    const name = claimName(task.id, task.token);
    conduct.onBegun(name);
    try {
      conduct.onEnded(name, await this.#perform(task, name, conduct));
    } catch (error) {
      conduct.onEnded(name, task.signal.aborted ? 'aborted' : isUnanswered(error) ? 'unanswered' : 'failed');
      throw error;
    }
  }

  /** An attempt treats its signal in one of four ways, two of which return early after an abort. */
  async #perform(task: Task<Job>, name: string, conduct: WorkerConduct): Promise<Ending> {
    const { holdings, steps, healed } = this.#shared;
    const random = this.#random;
    const manner =
      task.payload.kind === 'cancels'
        ? 'listens'
        : pick(random, ['ignores', 'throws', 'asks', 'listens', 'listens']);
    const holding = this.#holding(() => task.signal, manner === 'listens');
    using _ = holdings.use(name, holding);
    if (manner === 'listens')
      task.signal.addEventListener('abort', () => this.#checkAbort(name, task.signal.reason, conduct));
    const step = async (): Promise<void> => {
      await this.#step(name);
      if (holding.hasHeard === false) this.#checkSilence(name, conduct);
    };
    for (let left = healed.aborted ? 0 : random.integer(0, 4); left > 0; left -= 1) {
      if (random.chance(500)) this.#change(task, steps.within(task.id)).catch(ignore);
      await step();
      if (manner === 'throws') task.signal.throwIfAborted();
      if (holding.hasHeard || (manner === 'asks' && task.signal.aborted)) return 'aborted';
    }
    const awaitAbort = async (): Promise<void> => {
      while (holding.hasHeard === false) await step();
    };
    if (manner !== 'listens' || healed.aborted || !random.chance(LONG_PER_MILLE))
      return await this.#end(task, awaitAbort);
    await awaitAbort();
    return 'aborted';
  }

  async #end(task: Task<Job>, awaitAbort: () => Promise<void>): Promise<Ending> {
    const { depot, verdicts, steps, healed } = this.#shared;
    const { kill } = this.#process;
    const { id, payload } = task;
    const random = this.#random;
    if (payload.kind === 'kills' && kill !== undefined) {
      kill();
      await never();
    }
    const isCancelled = payload.kind === 'cancels';
    const ending = isCancelled ? 'hangs' : healed.aborted ? 'returns' : pick(random, ENDINGS);
    if (ending === 'throws' || payload.kind === 'fails' || payload.kind === 'kills')
      throw new Error('é'.repeat(pick(random, [1, 300])));
    // Code that cancels its own task past the fence does so from outside.
    if (ending === 'hangs' && (isCancelled || random.chance(500)))
      depot
        .bind(this.#target)
        .change([{ do: 'delete', id }])
        .catch((error: unknown) => verdicts.onError('delete', error));
    if (ending === 'hangs') await awaitAbort().then(never);
    if (ending === 'finishes') await this.#change(task, steps.ending(id));
    return 'done';
  }

  /** The closing of a member closes its worker too, at a time that the program does not know. */
  #checkAbort(name: string, reason: unknown, conduct: WorkerConduct): void {
    const { verdicts, holdings } = this.#shared;
    if (Object(reason).name === 'AbortError' && this.#process.kill !== undefined)
      conduct.onAbortedByClosing(name);
    if (reason instanceof CommandRefused)
      verdicts.require(
        'claims-last',
        holdings.stoppedAtMs(name) !== undefined,
        () => `the signal of ${name} aborted, although its task was not stopped from outside`,
      );
  }

  /** Called when an attempt continues, and its signal has not aborted. */
  #checkSilence(name: string, conduct: WorkerConduct): void {
    const { verdicts, holdings, calmMsSince } = this.#shared;
    conduct.onStillRunning(name);
    const stoppedAtMs = holdings.stoppedAtMs(name);
    if (stoppedAtMs === undefined) return;
    verdicts.require(
      'claims-last',
      calmMsSince(stoppedAtMs) <= WATCH_LAG_MS,
      () => `${name} was stopped over ${WATCH_LAG_MS} ms ago, but its signal has not aborted`,
    );
  }

  #change(task: Task<Job>, steps: readonly Step[]): Promise<void> {
    const { depot, history } = this.#shared;
    const { id, token } = task;
    return this.#throughFence(claimName(id, token), depot.bind(task).change(steps), () =>
      history.claimLasts(id, token),
    );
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
    using _ = holdings.use(
      name,
      this.#holding(() => signal, random.chance(500)),
    );
    while (!signal.aborted && !healed.aborted && random.chance(900)) {
      if (random.chance(500))
        this.#throughFence(name, depot.bind(lease).take([shard, id]), () => history.leaseLasts(id)).catch(
          ignore,
        );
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

  async #throughFence(name: string, call: Promise<unknown>, lasts: () => boolean): Promise<void> {
    const { verdicts, holdings } = this.#shared;
    try {
      await call;
    } catch (error) {
      const reason = verdicts.onError(`a call through ${name}`, error);
      if ((reason === 'task-lost' || reason === 'lease-lost') && lasts()) holdings.onRefused(name);
      throw error;
    }
  }
}

function isUnanswered(error: unknown): boolean {
  return (
    error instanceof KontikiError && !(error instanceof CommandRefused || error instanceof CommandFailed)
  );
}
