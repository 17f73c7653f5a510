import type { Clock } from '../../../src/platform/clock.ts';
import type { Random } from '../../../src/platform/random.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { OverloadSpec, WorkloadSpec } from '../../model/scenario/scenario.ts';
import type { Bursts } from './bursts.ts';
import { type ExternalClient, isExternal } from './external-clients.ts';
import { History, type KvCall, type KvResult, type Operation } from './history.ts';
import type { KvCommand } from './kv.ts';
import { KvCalls } from './kv-calls.ts';
import { type Client, newClient, type OneShotPurpose } from './kv-client.ts';
import { KvOperations } from './kv-operations.ts';
import type { ClientTarget } from './kv-target.ts';

export interface KvClientsOptions {
  /** The clients' clock. Clock faults that are injected into replicas do not affect it. */
  readonly clock: Clock;
  readonly random: Random;
  readonly spec: WorkloadSpec;
  readonly target: ClientTarget;
  /**
   * Creates a network client (like `kontiki/client`) for each client number that the workload marks as
   * external. If omitted, every client calls replicas directly.
   */
  readonly connect?: (client: number) => ExternalClient;
  /**
   * The history in which the clients record each operation's call and outcome. Default: a new, empty history.
   */
  readonly history?: History;
  readonly bursts?: Bursts;
  /** Gets the error of each failed attempt. */
  readonly onError?: (error: unknown) => void;
}

/**
 * Concurrent clients of the key-value map. This class decides when they call, and `KvOperations` makes each call.
 *
 * Each client has at most one operation in flight and follows its own schedule, so up to that limit slow
 * responses do not reduce the load. Each value is written at most once, so a read identifies the write that it
 * saw.
 *
 * With `readsAt: all`, whenever a different replica than before acknowledges a write, one-shot clients read
 * that key at all other replicas.
 *
 * An overload starts one-shot clients, each with a single operation, at a fixed rate regardless of how many
 * are already waiting. Each starts at the replica where the previous one finished, and gives up if it is
 * refused as overloaded. Only the rate and the timeout bound how many are in flight.
 */
export class KvClients {
  readonly history: History;
  readonly #options: KvClientsOptions;
  readonly #clients: Client[] = [];
  /** The one-shot clients (temporary clients that make a single operation) whose operation has not ended. */
  readonly #oneShotClients = new Set<Client>();
  /** The client numbers of the single-operation clients that were started to overload the cluster. */
  readonly #overloadClients = new Set<number>();
  #lastOneShot: { number: number; replica: number };
  /**
   * The replica that acknowledged the most recent write, as an index into the cluster's list of replicas.
   * Null until a write is acknowledged.
   */
  #lastWriteReplica: number | null = null;
  readonly #calls: KvCalls;
  readonly #operations: KvOperations;
  #startedAt = 0;
  #state: 'new' | 'running' | 'stopping' = 'new';
  /** While this is true, the regular clients skip their operations. */
  isPaused = false;
  #drained: (() => void) | null = null;

  constructor(options: KvClientsOptions) {
    requireSpec(options.spec);
    this.#options = options;
    this.#calls = new KvCalls(options.random, options.spec);
    this.#lastOneShot = { number: options.spec.clients - 1, replica: 0 };
    this.history = options.history ?? new History();
    this.#operations = new KvOperations(options, this.history, {
      onResult: (client, call, result) => this.#onResult(client, call, result),
      onEnded: (client) => this.#onEnded(client),
    });
  }

  /**
   * Starts the clients. Each makes its first call after a random delay, so that they do not all call at once.
   *
   * @throws Error if they were already started.
   */
  start(): void {
    if (this.#state !== 'new') throw new Error('these clients were already started; create new ones');
    this.#state = 'running';
    const { clock, random, spec } = this.#options;
    this.#startedAt = clock.now();
    const replicas = this.#options.target.replicas();
    for (let number = 0; number < spec.clients; number += 1) {
      const replica = random.integer(0, replicas.length);
      const external = isExternal(number, spec) ? (this.#options.connect?.(number) ?? null) : null;
      const client = newClient({ number, replica, dueAt: clock.now(), external, purpose: null });
      this.#clients.push(client);
      this.#scheduleNext(client);
    }
    const { overload } = spec;
    if (overload === null) return;
    const fromMs = clock.now() + overload.atMs;
    clock.setTimer(overload.atMs, () => this.#generateOverload(overload, fromMs, fromMs));
  }

  /**
   * Stops the clients from starting new operations. Resolves once the operations in flight have ended, at the
   * latest when they time out.
   */
  stop(): Promise<void> {
    this.#state = 'stopping';
    const { clock, spec } = this.#options;
    for (const client of this.#clients) {
      const { operation: running } = client;
      if (running === null) this.#shutDown(client);
      else if (running.inSession)
        clock.setTimer(spec.timeoutMs, () => this.#operations.giveUp(client, running));
    }
    return new Promise((resolve) => {
      this.#drained = resolve;
      this.#resolveIfDrained();
    });
  }

  /** The number of operations in flight. */
  get running(): number {
    return this.#clients.filter((client) => client.operation !== null).length + this.#oneShotClients.size;
  }

  /**
   * Sends a burst of `writes` concurrent writes, each from its own temporary client. Each write tries
   * `replica` first.
   */
  burst(writes: number, replica: NodeId): void {
    if (this.#state !== 'running') return;
    const at = this.#options.target.replicas().indexOf(replica);
    for (let write = 0; write < writes; write += 1) this.#startOneShot('burst', at, this.#calls.nextWrite());
  }

  /**
   * The operations that were generated to overload the cluster, as opposed to those of the regular clients.
   */
  get overloadOperations(): readonly Operation[] {
    return this.history.operations.filter(({ client }) => this.#overloadClients.has(client));
  }

  /** Returns a client number that has not been used, for a temporary client. */
  newClientNumber(): number {
    this.#lastOneShot.number += 1;
    return this.#lastOneShot.number;
  }

  /** Generates the workload's next operation. No two operations write the same value. */
  nextCall(): KvCall {
    return this.#calls.next(this.#options.clock.now() - this.#startedAt);
  }

  nextWrite(): KvCommand {
    return this.#calls.nextWrite();
  }

  /**
   * Adds another caller's call to the history, whose checkers expect to know every command in the log. Rejects as
   * `answer` does.
   */
  record(call: KvCall, answer: Promise<KvResult>, traits?: Pick<Operation, 'isPatient'>): Promise<void> {
    const operation = this.history.call(this.newClientNumber(), call, this.#options.clock.now(), traits);
    return this.#operations.follow(operation, answer);
  }

  #startOneShot(
    purpose: OneShotPurpose,
    replica: number,
    call: KvCall,
    external: ExternalClient | null = null,
  ): void {
    const number = this.newClientNumber();
    if (purpose === 'overload') this.#overloadClients.add(number);
    const dueAt = this.#options.clock.now();
    const oneShot = newClient({ number, replica, dueAt, external, purpose });
    this.#oneShotClients.add(oneShot);
    this.#operations.begin(oneShot, call);
  }

  /**
   * Generates the extra load of an overload phase: starts the operation that was due at `dueAt`, and
   * schedules the next one without waiting for the outcome.
   */
  #generateOverload(overload: OverloadSpec, fromMs: number, dueAt: number): void {
    if (this.#state !== 'running') return;
    const { clock, random } = this.#options;
    this.#startOneShot('overload', this.#lastOneShot.replica, this.nextCall());
    const meanUs = Math.ceil(1_000_000 / overload.operationsPerSecond);
    const next = dueAt + sampleIntervalMs(meanUs, random);
    if (next >= fromMs + overload.forMs) return;
    const now = clock.now();
    clock.setTimer(next > now ? next - now : 0, () => this.#generateOverload(overload, fromMs, next));
  }

  #scheduleNext(client: Client): void {
    const { clock, random, spec } = this.#options;
    const meanUs = Math.ceil((spec.clients * 1_000_000) / spec.operationsPerSecond);
    client.dueAt += sampleIntervalMs(meanUs, random);
    const now = clock.now();
    // If a slow operation has put the client behind its schedule, skip the missed operations instead of
    // sending them in a burst.
    if (client.dueAt < now) client.dueAt = now;
    client.timer = clock.setTimer(client.dueAt - now, () => this.#takeTurn(client));
  }

  /** The other calls of a burst go through the client's connection, or to its replica. */
  #takeTurn(client: Client): void {
    if (this.isPaused) {
      this.#scheduleNext(client);
      return;
    }
    this.#operations.begin(client, this.#nextCallOf(client));
    for (let left = (this.#options.bursts?.take() ?? 1) - 1; left > 0; left -= 1)
      this.#startOneShot('burst', client.replica, this.nextCall(), client.external);
  }

  /** With `localReads`, half of the reads of an external client have `local` consistency. */
  #nextCallOf({ external }: Client): KvCall {
    const { random, spec } = this.#options;
    const call = this.nextCall();
    const mayBeLocal = call.kind === 'read' && external !== null && spec.localReads === true;
    return mayBeLocal && random.integer(0, 2) === 0 ? { ...call, isLocal: true } : call;
  }

  #onResult(client: Client, call: KvCall, result: KvResult): void {
    this.#calls.noteResult(call, result);
    if (call.kind !== 'read' && client.external === null)
      this.#readFromOtherReplicas(client.replica, call.key);
  }

  #readFromOtherReplicas(replica: number, key: string): void {
    const isNew = replica !== this.#lastWriteReplica;
    this.#lastWriteReplica = replica;
    if (!isNew || this.#options.spec.readsAt !== 'all' || this.#state !== 'running') return;
    for (const other of this.#options.target.replicas().keys()) {
      if (other !== replica) this.#startOneShot('cross-check', other, { kind: 'read', key });
    }
  }

  #onEnded(client: Client): void {
    if (client.purpose !== null) {
      this.#oneShotClients.delete(client);
      if (client.shouldSwitchReplica) this.#operations.switchReplica(client);
      if (client.purpose !== 'cross-check') this.#lastOneShot.replica = client.replica;
    }
    if (this.#state === 'running' && client.purpose === null) this.#scheduleNext(client);
    if (this.#state === 'stopping') {
      this.#shutDown(client);
      this.#resolveIfDrained();
    }
  }

  #shutDown(client: Client): void {
    this.#operations.clearTimer(client);
    if (client.purpose === null) void client.external?.close();
  }

  #resolveIfDrained(): void {
    if (this.#drained !== null && this.running === 0) this.#drained();
  }
}

/**
 * Samples the interval between two operations, in milliseconds. It varies from 0.5 to 1.5 times its mean, so
 * that clients do not run in lockstep. The mean is in microseconds, so that rounding does not distort short
 * intervals.
 */
function sampleIntervalMs(meanUs: number, random: Random): number {
  return random.integer(Math.ceil(meanUs / 2), Math.ceil((meanUs * 3) / 2) + 1) / 1000;
}

function requireSpec(spec: WorkloadSpec): void {
  const positive = (name: string, value: number): void => {
    if (!Number.isSafeInteger(value) || value < 1) {
      throw new RangeError(`workload: ${name} must be an integer of at least 1, not ${value}`);
    }
  };
  positive('clients', spec.clients);
  positive('keys', spec.keys);
  positive('the sum of the mix', spec.mix.read + spec.mix.write + spec.mix.cas);
  for (const [name, value] of [
    ['operationsPerSecond', spec.operationsPerSecond],
    ['timeoutMs', spec.timeoutMs],
  ] as const) {
    if (!(Number.isFinite(value) && value > 0)) {
      throw new RangeError(`workload: ${name} must be greater than 0, not ${value}`);
    }
  }
}
