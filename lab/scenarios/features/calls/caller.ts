import { CommandRefused, KontikiError } from '../../../../src/common/errors.ts';
import type { RequestOptions } from '../../../../src/common/requests/request.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { GroupId, NodeId } from '../../../../src/raft/identity.ts';
import { hasTrueClocks } from '../../../model/scenario/fault-traits.ts';
import type { Scenario } from '../../../model/scenario/scenario.ts';
import type { Violation } from '../../../worlds/checkers/checker.ts';
import type { Bursts } from '../../../worlds/workload/bursts.ts';
import { describeUnexcused, isExcused } from '../../../worlds/workload/excused-errors.ts';
import type { ExternalClient } from '../../../worlds/workload/external-clients.ts';
import type { KvCall, KvResult } from '../../../worlds/workload/history.ts';
import { isRefused, type KvCommand, READ_ONLY_KEY } from '../../../worlds/workload/kv.ts';
import type { KvClients } from '../../../worlds/workload/kv-clients.ts';
import type { KvNode } from '../../../worlds/world/simulated/checked-group.ts';
import type { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import type { ClientPlatform } from '../../../worlds/world/simulated/wiring.ts';
import type { ObservedReplicas } from '../../../worlds/world/stage.ts';
import type { CallProperty } from './call-properties.ts';
import type { StateHistory } from './state-history.ts';

export interface CallerOptions {
  readonly scenario: Scenario;
  /** A clock that shows virtual time and that no fault affects. */
  readonly clock: Clock;
  readonly random: SimulatedRandom;
  readonly replicas: ObservedReplicas;
  readonly clients: KvClients;
  /** Runs `make` in the replica's process. Returns null if the replica is down. */
  readonly deliver: <T>(replica: NodeId, make: (node: KvNode) => Promise<T>) => Promise<T> | null;
  /** Returns the address that a replica listens on, or will listen on when it restarts. */
  readonly addressOf: (replica: NodeId) => string;
  readonly connect: (client: number) => ExternalClient;
  readonly group: GroupId;
  readonly platformOf: (client: number) => ClientPlatform;
  readonly bursts: (workload: string) => Bursts;
  readonly examined: Set<string>;
  readonly found: (violation: Violation) => void;
}

/** How a call ended. */
export type Ending<T> = { readonly value: T } | { readonly error: unknown };

export type ErrorClass = abstract new (...args: never[]) => Error;

/** The documented guarantees of one call. */
export interface Contract {
  /** The call as it appears in a violation, for example `snapshot()`. */
  readonly name: string;
  readonly errors: readonly ErrorClass[];
  /** The time within which the call must end. Default: it must end once the faults are over. */
  readonly endsWithinMs?: number;
}

/** The timeout and abort signal for a call, and the time within which they must end it. */
export interface Limits {
  readonly options: RequestOptions;
  readonly endsWithinMs: number;
}

/** The call did not reach the replica, because the replica was down or had been restarted. */
export class Unreachable extends Error {
  override readonly name = 'Unreachable';
}

/** A command for this key exceeds a small `commandBytesMax`. */
const LONG_KEY = 'long'.repeat(40);
/** How late a timeout may fire. Requests with similar deadlines share a timer. */
const TIMER_SLACK_MS = 20;
/** Impatient callers give up within this time, which is about as long as a request takes. */
const IMPATIENCE_MS_MAX = 30;

/** Makes calls on the replicas of one group, and checks that each ends in time and in a documented way. */
export class Caller {
  readonly options: CallerOptions;
  readonly states: StateHistory;
  /** The times at which a call deliberately disturbed the leader. The checks of service treat them as faults. */
  readonly disruptedAtMs: number[] = [];
  /** Whether the replicas' timers follow virtual time throughout the run. */
  readonly hasTrueClocks: boolean;
  /** The bursts within one session or external client. */
  readonly roundBursts: Bursts;
  /** The replica that gets all calls of the burst that is being started. */
  #pinned: NodeId | null = null;
  readonly #pending = new Set<{ readonly description: string }>();

  constructor(options: CallerOptions, states: StateHistory) {
    this.options = options;
    this.states = states;
    this.roundBursts = options.bursts('rounds');
    this.hasTrueClocks = hasTrueClocks(options.scenario);
  }

  get nowMs(): number {
    return this.options.clock.now();
  }

  /** The description of the oldest call that has not ended, or null if all have ended. */
  get oldestPending(): string | null {
    const [oldest] = this.#pending;
    return oldest?.description ?? null;
  }

  pick<T>(items: readonly T[]): T {
    return items[this.options.random.integer(0, items.length)] as T;
  }

  chance(perMille: number): boolean {
    return this.options.random.chance(perMille);
  }

  anyMember(): NodeId {
    return this.#pinned ?? this.pick(this.options.replicas.members);
  }

  mostlyLeader(): NodeId {
    return this.#pinned ?? (this.chance(750) ? this.options.replicas.leader() : null) ?? this.anyMember();
  }

  /** Makes all calls that `start` begins choose the same replica. */
  onOneReplica(start: () => void): void {
    this.#pinned = this.mostlyLeader();
    start();
    this.#pinned = null;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.options.clock.setTimer(ms, resolve));
  }

  /** Records that these properties have had something to judge. */
  examines(...properties: readonly CallProperty[]): void {
    for (const property of properties) this.options.examined.add(property);
  }

  report(checker: CallProperty, message: string): void {
    this.options.found({ checker, message, atMs: this.nowMs });
  }

  /**
   * Chooses the limits of a call that starts now: the workload's timeout, the default timeout, a very short
   * timeout, or a signal that is aborted before or soon after the call.
   *
   * @param replica - The replica in whose process the signal is aborted, or null for an external client.
   */
  limits(replica: NodeId | null): Limits {
    const { scenario, random, clock, deliver } = this.options;
    const { timeoutMs } = scenario.workload;
    const soonMs = random.integer(1, IMPATIENCE_MS_MAX);
    const style = this.pick([
      'patient',
      'patient',
      'default',
      'short',
      'aborts',
      'aborts',
      'aborted',
    ] as const);
    const defaultMs = scenario.cluster.options?.[replica === null ? 'client' : 'node']?.requestTimeoutMs;
    if (style === 'default' && defaultMs !== undefined) return { options: {}, endsWithinMs: defaultMs };
    if (style === 'short') return { options: { timeoutMs: soonMs }, endsWithinMs: soonMs };
    if (style === 'aborted') return { options: { timeoutMs, signal: AbortSignal.abort() }, endsWithinMs: 0 };
    if (style !== 'aborts') return { options: { timeoutMs }, endsWithinMs: timeoutMs };
    const controller = new AbortController();
    const abort = async (): Promise<void> => controller.abort();
    clock.setTimer(soonMs, () => {
      ((replica === null ? null : deliver(replica, abort)) ?? abort()).catch(() => {});
    });
    return { options: { timeoutMs, signal: controller.signal }, endsWithinMs: soonMs };
  }

  /** Makes a call in a replica's process. If the process dies, the call ends with `OutcomeUnknown`. */
  call<T>(replica: NodeId, contract: Contract, make: (node: KvNode) => Promise<T>): Promise<Ending<T>> {
    const name = `${contract.name} on ${replica}`;
    const answer = this.options.deliver(replica, (node) =>
      this.#documented(name, contract, () => make(node)),
    );
    return this.#ended(name, contract, answer ?? Promise.reject(new Unreachable()));
  }

  /** Makes a call on an external client. */
  callClient<T>(contract: Contract, make: () => Promise<T>): Promise<Ending<T>> {
    const name = `${contract.name} on a client`;
    return this.#ended(name, contract, this.#documented(name, contract, make));
  }

  /** Returns the workload's next operation, or sometimes a command that is large or that will be refused. */
  nextOperation(): KvCall {
    const call = this.options.clients.nextCall();
    return call.kind !== 'read' && this.chance(250)
      ? { ...call, key: this.pick([READ_ONLY_KEY, READ_ONLY_KEY, LONG_KEY]) }
      : call;
  }

  /**
   * Records an operation in the history of the workload, whose checkers compare its outcome with the log.
   * Returns whether the state machine answered it.
   */
  async record(call: KvCall, make: () => Promise<Ending<KvResult>>): Promise<boolean> {
    if (call.kind !== 'read' && isRefused(call)) return this.#checkRefusal(call, await make());
    const { clients } = this.options;
    const { history } = clients;
    const operation = history.call(clients.newClientNumber(), call, this.nowMs);
    const ending = await make();
    if ('value' in ending) {
      this.examines('outcome-is-true');
      history.ok(operation, ending.value, this.nowMs);
      return true;
    }
    const { error } = ending;
    if (error instanceof CommandRefused)
      this.report('outcome-is-true', `operation ${operation.id} got the refusal of another command`);
    else if (
      !(error instanceof Unreachable) &&
      !isExcused(this.options.scenario, error, ['KONTIKI_TOO_STALE'])
    )
      this.report('requests-end', `operation ${operation.id} got ${describeUnexcused(error)}`);
    const how = call.kind === 'read' || hadNoEffect(error) ? 'failed' : 'unknown';
    history[how](operation, error instanceof Error ? error.name : String(error), this.nowMs);
    return false;
  }

  #checkRefusal({ value }: KvCommand, ending: Ending<KvResult>): boolean {
    if ('error' in ending && !(ending.error instanceof CommandRefused)) return false;
    const got = 'value' in ending ? ending.value : (ending.error as CommandRefused).details;
    if (got !== value) {
      const message = `the state machine refuses the command with the value ${value}, but its caller got ${JSON.stringify(got)}`;
      this.report('outcome-is-true', message);
    }
    return true;
  }

  async #documented<T>(name: string, { errors }: Contract, make: () => Promise<T>): Promise<T> {
    this.examines('requests-end');
    try {
      return await make();
    } catch (error) {
      if (![Unreachable, ...errors].some((documented) => error instanceof documented))
        this.report('requests-end', `${name} failed with an error that it does not document: ${error}`);
      throw error;
    }
  }

  async #ended<T>(name: string, { endsWithinMs }: Contract, answer: Promise<T>): Promise<Ending<T>> {
    const { clock } = this.options;
    const pending = { description: `${name}, called at ${this.nowMs} ms,` };
    const onLate = (): void =>
      this.report('requests-end', `${pending.description} had to end within ${endsWithinMs} ms, and has not`);
    const isTimed = endsWithinMs !== undefined && this.hasTrueClocks;
    const timer = isTimed ? clock.setTimer(endsWithinMs + TIMER_SLACK_MS, onLate) : null;
    this.#pending.add(pending);
    try {
      return { value: await answer };
    } catch (error) {
      return { error };
    } finally {
      this.#pending.delete(pending);
      if (timer !== null) clock.clearTimer(timer);
    }
  }
}

/** Whether an error promises that its call had no effect. */
export function hadNoEffect(error: unknown): boolean {
  return error instanceof Unreachable || (error instanceof KontikiError && error.outcomeKnown);
}
