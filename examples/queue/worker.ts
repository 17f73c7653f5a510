import {
  Closed,
  CommandRefused,
  InvalidOptions,
  KontikiError,
  type ProposeOptions,
  type SubscribeOptions,
  type Subscription,
} from 'kontiki';
import { type Claim, type Command, type NoJob, READY_STREAM } from './protocol.ts';

/** A `RaftNode` that runs `JobQueue`, leader or not, or a client of such nodes. */
export interface QueueCluster {
  propose(command: Command, options?: ProposeOptions): Promise<unknown>;
  subscribe(stream: string, options?: SubscribeOptions): Subscription<unknown>;
}

/** Runs one attempt. The job is complete if it returns, and is retried if it throws. */
export type Handler = (job: Claim & { readonly signal: AbortSignal }) => unknown;

export interface WorkerOptions {
  /** How long a claim lasts without a renewal, and so how soon a crashed worker is noticed. Default: 10,000. */
  readonly leaseMs?: number;
  /** Stops the worker once its current job has finished. */
  readonly signal?: AbortSignal;
  /** Receives the errors of the cluster after which the worker continues. */
  readonly onError?: (error: unknown) => void;
  /** Replaces the clock, for example in a simulation. */
  readonly clock?: WorkerClock;
}

export interface WorkerClock {
  /** Returns the milliseconds of a monotonic clock. */
  now(): number;
  /** Calls `callback` after the delay, and returns a function that cancels the call. */
  after(delayMs: number, callback: () => void): () => void;
}

const systemClock: WorkerClock = {
  now: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, Math.max(0, delayMs));
    return () => clearTimeout(timer);
  },
};

/** The share of a lease for which the worker trusts it. The rest allows each clock to drift by 5%. */
const TRUSTED_SHARE = 0.9;
const RETRY_MS = 100;

/**
 * Claims jobs and runs them, one at a time. Call it several times to run jobs concurrently. Resolves when
 * `options.signal` has stopped it.
 *
 * @throws Closed if the node or client is closed first.
 */
export async function work(
  cluster: QueueCluster,
  handler: Handler,
  options: WorkerOptions = {},
): Promise<void> {
  const { leaseMs = 10_000, signal, onError = () => {}, clock = systemClock } = options;
  const worker = { cluster, leaseMs, onError, clock };
  while (!signal?.aborted) {
    try {
      const sentAt = clock.now();
      // The proposal gets no signal, because an abandoned claim would use up one of the job's attempts.
      const claim = (await cluster.propose({ type: 'claim', leaseMs }, { forward: true })) as Claim | NoJob;
      if ('token' in claim) await new Attempt(worker, claim, sentAt).run(handler);
      else for await (const _ of cluster.subscribe(READY_STREAM, { after: claim.readyAfter, signal })) break;
    } catch (error) {
      if (signal?.aborted) return;
      if (!isTransient(error)) throw error;
      onError(error);
      await pause(clock);
    }
  }
}

type Worker = Required<Omit<WorkerOptions, 'signal'>> & { readonly cluster: QueueCluster };

/** Keeps one claim alive while its handler runs, and aborts the handler before the cluster can expire the claim. */
class Attempt {
  readonly #worker: Worker;
  readonly #claim: Claim;
  readonly #ended = new AbortController();
  /** When the last acknowledged claim or renewal was sent. The cluster starts its timer later than that. */
  #sentAt: number;
  #cancelDeadline = (): void => {};
  #cancelRenewal = (): void => {};

  constructor(worker: Worker, claim: Claim, sentAt: number) {
    this.#worker = worker;
    this.#claim = claim;
    this.#sentAt = sentAt;
  }

  async run(handler: Handler): Promise<void> {
    const { id, token } = this.#claim;
    const { signal } = this.#ended;
    try {
      // The answer to `claim` can arrive late, even after the job has passed to another worker.
      while (this.#ageMs > this.#worker.leaseMs / 3 && !signal.aborted) {
        if (!(await this.#renew())) await pause(this.#worker.clock);
      }
      if (signal.aborted) return;
      this.#watchDeadline();
      this.#renewAfter(this.#worker.leaseMs / 3 - this.#ageMs);
      let outcome: Command = { type: 'complete', id, token };
      try {
        await handler({ ...this.#claim, signal });
      } catch (error) {
        outcome = { type: 'fail', id, token, error: error instanceof Error ? error.message : String(error) };
      }
      // The outcome is sent once even after the deadline, because the cluster may not have expired the claim yet.
      while (!(await this.#send(outcome)) && !signal.aborted) await pause(this.#worker.clock);
    } finally {
      this.#end(new Error(`the attempt at job ${id} has ended`));
    }
  }

  get #ageMs(): number {
    return this.#worker.clock.now() - this.#sentAt;
  }

  /** The deadline needs no message from the cluster, so it also stops a worker that is cut off. */
  #watchDeadline(): void {
    const { clock, leaseMs } = this.#worker;
    const remainingMs = leaseMs * TRUSTED_SHARE - this.#ageMs;
    if (remainingMs > 0)
      this.#cancelDeadline = clock.after(Math.ceil(remainingMs), () => this.#watchDeadline());
    else this.#end(new Error(`the claim of job ${this.#claim.id} was not renewed in time`));
  }

  /** A renewal does not wait for the previous one, which may be stuck on a replica that was cut off. */
  #renewAfter(delayMs: number): void {
    this.#cancelRenewal();
    if (this.#ended.signal.aborted) return;
    this.#cancelRenewal = this.#worker.clock.after(delayMs, async () => {
      this.#renewAfter(this.#worker.leaseMs / 3);
      if (!(await this.#renew())) this.#renewAfter(RETRY_MS);
    });
  }

  async #renew(): Promise<boolean> {
    const { id, token } = this.#claim;
    const sentAt = this.#worker.clock.now();
    const isRenewed = await this.#send({ type: 'renew', id, token, leaseMs: this.#worker.leaseMs });
    if (isRenewed) this.#sentAt = Math.max(this.#sentAt, sentAt);
    return isRenewed;
  }

  /** Resolves with whether the command was acknowledged. The token makes it safe to repeat. */
  async #send(command: Command): Promise<boolean> {
    const { cluster, leaseMs, onError } = this.#worker;
    try {
      await cluster.propose(command, { forward: true, timeoutMs: leaseMs });
      return true;
    } catch (error) {
      if (!isTransient(error)) this.#end(error);
      else onError(error);
      return false;
    }
  }

  #end(reason: unknown): void {
    this.#cancelDeadline();
    this.#cancelRenewal();
    this.#ended.abort(reason);
  }
}

function isTransient(error: unknown): boolean {
  return (
    error instanceof KontikiError &&
    ![Closed, CommandRefused, InvalidOptions].some((kind) => error instanceof kind)
  );
}

function pause(clock: WorkerClock): Promise<void> {
  return new Promise((resolve) => clock.after(RETRY_MS, resolve));
}
