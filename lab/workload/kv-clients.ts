import { NotLeader, OutcomeUnknown, Overloaded, SessionExpired } from '../../src/common/errors.ts';
import type { SessionToken } from '../../src/node/requests/sessions/session-token.ts';
import type { Clock, TimerHandle } from '../../src/platform/clock.ts';
import type { Random } from '../../src/platform/random.ts';
import type { NodeId } from '../../src/raft/identity.ts';
import type { OverloadSpec, WorkloadSpec } from '../scenario/scenario.ts';
import type { Bursts } from './bursts.ts';
import { type ExternalClient, isExternal } from './external-clients.ts';
import { History, type KvCall, type KvResult, type Operation } from './history.ts';
import type { KvCommand, KvQuery } from './kv.ts';
import { KvCalls } from './kv-calls.ts';

export interface WriteOptions {
  readonly timeoutMs: number;
  /** Whether a replica that is not the leader forwards the command to the leader. */
  readonly forward?: boolean;
}

/** The operations that the clients of the key-value workload can call on the cluster under test. */
export interface ClientTarget {
  /** Returns all replicas, including those that are down, in a fixed order. Never empty. */
  replicas(): readonly NodeId[];
  /**
   * Proposes a command at a replica, and rejects as `RaftNode.propose` does. An error whose `outcomeKnown` is
   * not true leaves the outcome unknown, as when the replica dies with the proposal in flight. If the replica
   * is already down, the error must have `outcomeKnown: true`. The promise may also never settle.
   */
  propose(replica: NodeId, command: KvCommand, options: WriteOptions): Promise<KvResult>;
  read(replica: NodeId, query: KvQuery, options: { readonly timeoutMs: number }): Promise<KvResult>;
  /** Opens a session at a replica. Rejects as `propose` does. */
  openSession(replica: NodeId, options: WriteOptions): Promise<SessionToken>;
  /**
   * Proposes a command in a client session, under the next sequence number of the session's token. If the
   * token lists an earlier sequence number as unanswered, the command is sent as a retry under that number
   * instead.
   */
  proposeIn(
    replica: NodeId,
    token: SessionToken,
    command: KvCommand,
    options: WriteOptions,
  ): Promise<KvResult>;
}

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
}

/**
 * The delay before a client retries after a replica refused its request without naming another replica as the
 * leader.
 */
const RETRY_MS = 20;
/**
 * How long after an operation's timeout an external client may take to settle it before the run fails. The
 * value is generous, because the computer that runs the test may be overloaded.
 */
const OUTCOME_GRACE_MS = 5000;

/**
 * Concurrent clients of the key-value map.
 *
 * Each client has at most one operation in flight and follows its own schedule, so up to that limit slow
 * responses do not reduce the load. A client stays with the replica that last worked, follows leader hints,
 * and otherwise tries the next replica. An attempt that definitely had no effect is retried, as the same
 * operation, until the timeout. An attempt with an unknown outcome is not retried, because it could be
 * applied twice. With sessions, however, a write is retried with the same sequence number, at each replica in
 * turn, until it gets a response. Each value is written at most once, so a read identifies the write that it
 * saw.
 *
 * External clients handle routing and retries themselves, and the result that they return is recorded as the
 * outcome.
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
      else if (running.inSession) clock.setTimer(spec.timeoutMs, () => this.#giveUp(client, running));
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
  async record(
    call: KvCall,
    answer: Promise<KvResult>,
    traits?: Pick<Operation, 'isPatient'>,
  ): Promise<void> {
    const { clock } = this.#options;
    const operation = this.history.call(this.newClientNumber(), call, clock.now(), traits);
    try {
      this.history.ok(operation, await answer, clock.now());
    } catch (error) {
      const how = call.kind === 'read' || outcomeKnown(error) ? 'failed' : 'unknown';
      this.history[how](operation, nameOf(error), clock.now());
      throw error;
    }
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
    this.#begin(oneShot, call);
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
    this.#begin(client, this.#nextCallOf(client));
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

  #begin(client: Client, call: KvCall): void {
    const { clock, spec } = this.#options;
    const now = clock.now();
    const placement = (call.kind === 'read' ? spec.readsAt : spec.writesAt) ?? 'served';
    const rotates = placement !== 'served' && client.purpose !== 'cross-check';
    // Move to the next replica if the workload rotates among replicas or the last operation got no definite
    // result. Move only once even if both apply, because moving twice would skip every second replica.
    if (rotates || client.shouldSwitchReplica) this.#switchReplica(client);
    client.shouldSwitchReplica = false;
    const running: RunningOperation = {
      operation: this.history.call(client.number, call, now),
      deadline: now + spec.timeoutMs,
      attempt: 0,
      attemptInFlight: false,
      lastError: null,
      inSession: spec.sessions && call.kind !== 'read' && client.purpose === null && client.external === null,
      isSent: false,
      mayHaveApplied: false,
    };
    client.operation = running;
    if (client.external !== null) {
      this.#callExternal(client, client.external, running);
      return;
    }
    if (!running.inSession) {
      client.timer = clock.setTimer(spec.timeoutMs, () => this.#timeout(client, running));
    }
    this.#attempt(client, running);
  }

  /** Sends the operation through an external client, once, because that client does its own retries. */
  #callExternal(client: Client, external: ExternalClient, running: RunningOperation): void {
    const { clock, spec } = this.#options;
    const { timeoutMs } = spec;
    const { call, id } = running.operation;
    client.timer = clock.setTimer(timeoutMs + OUTCOME_GRACE_MS, () => {
      throw new Error(
        `client ${client.number} has not finished operation ${id} ${OUTCOME_GRACE_MS} ms after its timeout`,
      );
    });
    const answer =
      call.kind === 'read'
        ? external.read(call, { timeoutMs, consistency: call.isLocal ? 'local' : undefined })
        : external.propose(call, { timeoutMs });
    answer.then(
      (result) => this.#ok(client, running, result),
      (error: unknown) => {
        const how = call.kind === 'read' || outcomeKnown(error) ? 'failed' : 'unknown';
        this.history[how](running.operation, nameOf(error), clock.now());
        this.#end(client);
      },
    );
  }

  #attempt(client: Client, running: RunningOperation): void {
    const { target, clock, spec } = this.#options;
    const { call } = running.operation;
    const replicas = target.replicas();
    const replica = replicas[client.replica % replicas.length];
    if (replica === undefined) throw new Error('the cluster that the clients call has no replicas');
    const timeoutMs = running.inSession ? spec.timeoutMs : running.deadline - clock.now();
    running.attempt += 1;
    running.attemptInFlight = true;
    const { attempt } = running;
    if (running.inSession) {
      client.timer = clock.setTimer(timeoutMs, () => {
        if (client.operation !== running || running.attempt !== attempt) return;
        const late = `no answer within ${timeoutMs} ms`;
        this.#refused(client, running, running.isSent ? new OutcomeUnknown(late) : new NoSession(late));
      });
    }
    this.#send(client, running, { replica, call, timeoutMs }).then(
      (result) => {
        if (client.operation !== running || running.attempt !== attempt) return;
        if (!this.#losesAnswer()) this.#ok(client, running, result);
      },
      (error: unknown) => {
        if (client.operation === running && running.attempt === attempt)
          this.#refused(client, running, error);
      },
    );
  }

  #send(
    client: Client,
    running: RunningOperation,
    { replica, call, timeoutMs }: { replica: NodeId; call: KvCall; timeoutMs: number },
  ): Promise<KvResult> {
    const { target } = this.#options;
    if (call.kind === 'read') return target.read(replica, call, { timeoutMs });
    const options = this.#options.spec.writesAt === 'each' ? { timeoutMs, forward: true } : { timeoutMs };
    if (!running.inSession) return target.propose(replica, call, options);
    return this.#sendInSession(client, running, { replica, call, options });
  }

  async #sendInSession(
    client: Client,
    running: RunningOperation,
    { replica, call, options }: { replica: NodeId; call: KvCommand; options: WriteOptions },
  ): Promise<KvResult> {
    const { target } = this.#options;
    const { attempt } = running;
    running.isSent = false;
    if (client.session === null) {
      const token = await target.openSession(replica, options).catch((error: unknown) => {
        throw error instanceof NotLeader ? error : new NoSession(nameOf(error));
      });
      if (client.operation !== running || running.attempt !== attempt) throw new NoSession('too late');
      client.session = token;
    }
    running.isSent = true;
    const { id, nextSequence, window } = client.session;
    const retried = { id, unanswered: [nextSequence], nextSequence: nextSequence + 1, window };
    // Mark the write's sequence number as a retry only if an earlier attempt may have taken effect. Otherwise
    // send it as new.
    return target.proposeIn(replica, running.mayHaveApplied ? retried : client.session, call, options);
  }

  /**
   * Randomly decides whether to simulate a lost response, by discarding a replica's successful result. The
   * client then waits until it times out.
   */
  #losesAnswer(): boolean {
    const { random, spec } = this.#options;
    return spec.lostAnswersPerMille > 0 && random.integer(0, 1000) < spec.lostAnswersPerMille;
  }

  #ok(client: Client, running: RunningOperation, result: KvResult): void {
    const { call } = running.operation;
    this.history.ok(running.operation, result, this.#options.clock.now());
    if (running.inSession && client.session !== null) {
      const { id, unanswered, nextSequence, window } = client.session;
      client.session = { id, unanswered, nextSequence: nextSequence + 1, window };
    }
    this.#calls.noteResult(call, result);
    if (call.kind !== 'read' && client.external === null)
      this.#readFromOtherReplicas(client.replica, call.key);
    this.#end(client);
  }

  #readFromOtherReplicas(replica: number, key: string): void {
    const isNew = replica !== this.#lastWriteReplica;
    this.#lastWriteReplica = replica;
    if (!isNew || this.#options.spec.readsAt !== 'all' || this.#state !== 'running') return;
    for (const other of this.#options.target.replicas().keys()) {
      if (other !== replica) this.#startOneShot('cross-check', other, { kind: 'read', key });
    }
  }

  #refused(client: Client, running: RunningOperation, error: unknown): void {
    const { clock, target } = this.#options;
    running.attemptInFlight = false;
    running.lastError = nameOf(error);
    if (client.purpose !== null && error instanceof Overloaded) {
      this.history.failed(running.operation, running.lastError, clock.now());
      this.#end(client);
      return;
    }
    const hadNoEffect = running.operation.call.kind === 'read' || outcomeKnown(error);
    if (running.inSession) {
      this.#clearTimer(client);
      if (!hadNoEffect) running.mayHaveApplied = true;
      // Forget an expired session. A new session cannot detect duplicates of the old one's writes, so a write
      // with an unknown outcome is not retried after this.
      if (error instanceof SessionExpired) client.session = null;
    }
    if (!hadNoEffect && (!running.inSession || client.session === null)) {
      client.shouldSwitchReplica = true;
      this.history.unknown(running.operation, running.lastError, clock.now());
      this.#end(client);
      return;
    }
    const hinted = error instanceof NotLeader && error.leader ? error.leader.id : null;
    const known = hinted === null ? -1 : target.replicas().indexOf(hinted);
    // Follow the error's leader hint, unless it names the replica just tried, which would cause a busy loop.
    const follow = known >= 0 && known !== client.replica;
    if (follow) client.replica = known;
    else this.#switchReplica(client);
    const { attempt } = running;
    clock.setTimer(follow ? 1 : RETRY_MS, () => {
      if (client.operation === running && running.attempt === attempt) this.#attempt(client, running);
    });
  }

  #timeout(client: Client, running: RunningOperation): void {
    if (client.operation !== running) return;
    const now = this.#options.clock.now();
    const hadNoEffect = running.operation.call.kind === 'read' || !running.attemptInFlight;
    const error = `timed out${running.lastError ? ` after ${running.lastError}` : ''}`;
    if (hadNoEffect) this.history.failed(running.operation, error, now);
    else this.history.unknown(running.operation, error, now);
    client.shouldSwitchReplica = true;
    this.#end(client);
  }

  /**
   * Abandons a write in a client session that is still unanswered one timeout after `stop()`. Such a write
   * would otherwise be retried until it got a response.
   */
  #giveUp(client: Client, running: RunningOperation): void {
    if (client.operation !== running) return;
    const now = this.#options.clock.now();
    const error = `given up${running.lastError ? ` after ${running.lastError}` : ''}`;
    if (running.mayHaveApplied || (running.attemptInFlight && running.isSent))
      this.history.unknown(running.operation, error, now);
    else this.history.failed(running.operation, error, now);
    // Discard the session so that the abandoned write's sequence number is not reused: that write may still
    // take effect.
    client.session = null;
    this.#end(client);
  }

  #end(client: Client): void {
    this.#clearTimer(client);
    client.operation = null;
    if (client.purpose !== null) {
      this.#oneShotClients.delete(client);
      if (client.shouldSwitchReplica) this.#switchReplica(client);
      if (client.purpose !== 'cross-check') this.#lastOneShot.replica = client.replica;
    }
    if (this.#state === 'running' && client.purpose === null) this.#scheduleNext(client);
    if (this.#state === 'stopping') {
      this.#shutDown(client);
      this.#resolveIfDrained();
    }
  }

  #shutDown(client: Client): void {
    this.#clearTimer(client);
    if (client.purpose === null) void client.external?.close();
  }

  #switchReplica(client: Client): void {
    client.replica = (client.replica + 1) % this.#options.target.replicas().length;
  }

  #clearTimer(client: Client): void {
    if (client.timer !== null) this.#options.clock.clearTimer(client.timer);
    client.timer = null;
  }

  #resolveIfDrained(): void {
    if (this.#drained !== null && this.running === 0) this.#drained();
  }
}

interface Client {
  readonly number: number;
  /**
   * The replica to which this client currently sends its requests, as an index into the cluster's list of
   * replicas.
   */
  replica: number;
  /**
   * Whether the last operation timed out or had an unknown outcome, so that the next one goes to another
   * replica.
   */
  shouldSwitchReplica: boolean;
  /** The time at which this client should start its next operation, in order to keep its configured rate. */
  dueAt: number;
  operation: RunningOperation | null;
  /**
   * The timer that starts the client's next operation or times out its current one. For a write in a session,
   * it times out the current attempt instead of the entire operation.
   */
  timer: TimerHandle | null;
  /**
   * The client's open session, which lets the cluster deduplicate retried writes, or null if it has none.
   * Every write with a sequence number below the session's `nextSequence` has been answered.
   */
  session: SessionToken | null;
  /**
   * The network client (like `kontiki/client`) through which this workload client sends its operations, or
   * null if it calls replicas directly.
   */
  readonly external: ExternalClient | null;
  /** Why a one-shot client, which makes a single operation, was started. Null for a regular client. */
  readonly purpose: OneShotPurpose | null;
}

function newClient(given: Pick<Client, 'number' | 'replica' | 'dueAt' | 'external' | 'purpose'>): Client {
  return { shouldSwitchReplica: false, operation: null, timer: null, session: null, ...given };
}

/**
 * Samples the interval between two operations, in milliseconds. It varies from 0.5 to 1.5 times its mean, so
 * that clients do not run in lockstep. The mean is in microseconds, so that rounding does not distort short
 * intervals.
 */
function sampleIntervalMs(meanUs: number, random: Random): number {
  return random.integer(Math.ceil(meanUs / 2), Math.ceil((meanUs * 3) / 2) + 1) / 1000;
}

/**
 * Why a single-operation client was started: to overload the cluster, as part of a burst, or
 * (`cross-check`) to read a key at one replica just after another replica acknowledged a write to it.
 */
type OneShotPurpose = 'overload' | 'burst' | 'cross-check';

interface RunningOperation {
  readonly operation: Operation;
  readonly deadline: number;
  attempt: number;
  /**
   * Whether a request for this client operation is in flight and could still take effect. False after a
   * replica has refused the request, until it is retried.
   */
  attemptInFlight: boolean;
  lastError: string | null;
  /** Whether the operation is a write in a session, which is retried until it gets a response. */
  readonly inSession: boolean;
  /**
   * For a write in a session: whether the current attempt has sent the write, as opposed to still opening the
   * session.
   */
  isSent: boolean;
  /** Whether an earlier attempt at this write may have taken effect. */
  mayHaveApplied: boolean;
}

/**
 * An attempt to write in a session failed before the write was sent, so the write had no effect. The session
 * itself may or may not have been opened.
 */
class NoSession extends Error {
  override readonly name = 'NoSession';
  readonly outcomeKnown = true;
}

function outcomeKnown(error: unknown): boolean {
  return error instanceof Error && 'outcomeKnown' in error && error.outcomeKnown === true;
}

function nameOf(error: unknown): string {
  return error instanceof Error ? error.name : String(error);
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
