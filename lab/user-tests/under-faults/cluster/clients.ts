import { CommandRefused } from '../../../../src/common/errors.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { NodeId } from '../../../../src/raft/identity.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { SKIPPED } from '../calls/drawn-call.ts';
import { type Call, textOf } from './calls.ts';

/** One command or query for a client to send. */
export interface Step {
  readonly kind: 'command' | 'query';
  readonly value: unknown;
}

export interface ClientsOptions {
  readonly clock: Clock;
  readonly random: SimulatedRandom;
  readonly machines: readonly NodeId[];
  /** The commands and queries to send, in order. Each is sent by one client: the next one that is idle. */
  readonly steps: readonly Step[];
  /** The period over which the clients spread their commands and queries. */
  readonly durationMs: number;
  /** Whether a query may wait for a later command. A client then does not wait long for the answer. */
  readonly queriesWait: boolean;
  /** Completes a drawn call just before it is made. See `resolveCall`. */
  readonly resolve: (drawn: unknown) => unknown;
  /** Sends a command or query to the replica on a machine. Returns null if no replica is running there. */
  readonly send: (machine: NodeId, call: Call) => Promise<unknown> | null;
}

const CLIENTS = 4;
const PAUSE_RANGE_MIN_MS = 60;
/** How long a client keeps trying to find a replica that accepts its call. */
const CALL_TIMEOUT_MS = 2_000;
const ATTEMPT_TIMEOUT_MS = 1_000;
const RETRY_MS = 20;
const QUERY_PATIENCE_MS = 30;

/**
 * A few simulated clients, each with one call in flight at a time, apart from queries that wait. A command is retried on another replica
 * only if it is known not to have been applied.
 */
export class Clients {
  readonly calls: Call[] = [];
  readonly #options: ClientsOptions;
  #next = 0;
  #activeClients = 0;
  #stopped = false;

  constructor(options: ClientsOptions) {
    this.#options = options;
  }

  start(): void {
    for (let client = 0; client < CLIENTS; client += 1) void this.#runClient(client);
  }

  /** Adds a call that begins now to `calls`. */
  record(made: Omit<Call, 'operation' | 'calledAtMs' | 'response'>): Call {
    const call: Call = {
      ...made,
      operation: this.calls.length,
      calledAtMs: this.#options.clock.now(),
      response: null,
    };
    this.calls.push(call);
    return call;
  }

  /** Stops the clients from starting new calls. */
  stop(): void {
    this.#stopped = true;
  }

  /** True when no client is running, so that every call has its final outcome. */
  get idle(): boolean {
    return this.#activeClients === 0;
  }

  async #runClient(client: number): Promise<void> {
    const { random, steps, durationMs } = this.#options;
    const pauseMaxMs = Math.max(PAUSE_RANGE_MIN_MS, Math.ceil((2 * CLIENTS * durationMs) / steps.length));
    this.#activeClients += 1;
    let at = client;
    while (true) {
      await this.#sleep(random.integer(1, pauseMaxMs));
      const step = steps[this.#next];
      if (step === undefined || this.#stopped) break;
      this.#next += 1;
      const resolved = this.#options.resolve(step.value);
      const value = resolved instanceof Promise ? await resolved : resolved;
      if (value === SKIPPED) continue;
      const call = this.record({ ...step, value, caller: `load ${client + 1}` });
      const done = this.#performCall(call, at);
      at = await (call.kind === 'query' && this.#options.queriesWait ? this.#leaveWaiting(done, at) : done);
    }
    this.#activeClients -= 1;
  }

  /** Lets a query continue in the background. Otherwise all clients could wait for a command that none sends. */
  #leaveWaiting(done: Promise<number>, at: number): Promise<number> {
    this.#activeClients += 1;
    const ended = done.finally(() => {
      this.#activeClients -= 1;
    });
    return Promise.race([ended, this.#sleep(QUERY_PATIENCE_MS).then(() => at)]);
  }

  /**
   * Sends one command or query, retrying it on successive replicas.
   *
   * @returns The position in `machines` of the replica to try first for the client's next call.
   */
  async #performCall(call: Call, first: number): Promise<number> {
    const { clock, machines, send } = this.#options;
    let at = first;
    const finish = (kind: 'answer' | 'nothing' | 'refused', text = ''): number => {
      call.response = { atMs: clock.now(), kind, text };
      return at;
    };
    while (clock.now() < call.calledAtMs + CALL_TIMEOUT_MS) {
      const answer = send(machines[at % machines.length] ?? '', call);
      const outcome = answer === null ? UNREACHABLE : await this.#withTimeout(answer);
      if ('result' in outcome) return finish('answer', textOf(outcome.result));
      if (outcome.error instanceof CommandRefused) return finish('answer', textOf(outcome.error));
      at += 1;
      // A query changes nothing, so it can be retried even if its outcome is unknown.
      if (call.kind === 'command' && !isOutcomeKnown(outcome.error)) return finish('nothing');
      await this.#sleep(RETRY_MS);
    }
    return finish('refused');
  }

  /** Waits for a response with a timeout, because a connection to a paused machine never reports an error. */
  #withTimeout(answer: Promise<unknown>): Promise<{ result: unknown } | { error: unknown }> {
    return new Promise((resolve) => {
      const { clock } = this.#options;
      const timer = clock.setTimer(ATTEMPT_TIMEOUT_MS, () => resolve({ error: null }));
      answer.then(
        (result) => resolve({ result }),
        (error: unknown) => resolve({ error }),
      );
      void answer.catch(() => {}).finally(() => clock.clearTimer(timer));
    });
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#options.clock.setTimer(ms, resolve);
    });
  }
}

/**
 * The outcome of an attempt on a machine with no running replica: it failed and is known to have had no
 * effect.
 */
const UNREACHABLE = { error: { outcomeKnown: true } };

export const isOutcomeKnown = (error: unknown): boolean =>
  (error as { readonly outcomeKnown?: unknown } | null)?.outcomeKnown === true;
