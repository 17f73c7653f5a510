import { Closed, CommandRefused } from '../../../src/common/errors.ts';
import { giveHome } from '../../../src/common/leases/holder-home.ts';
import type { ReadOptions } from '../../../src/common/requests/read-options.ts';
import type { ProposeOptions } from '../../../src/common/requests/request.ts';
import type { SubscribeOptions, Subscription } from '../../../src/common/subscriptions/subscription.ts';
import { isEnvelope } from '../../../src/definition/base/envelope.ts';
import { addressIn, isRound, type RoundAnswer } from '../../../src/definition/protocol/queues.ts';
import type { StateMachine } from '../../../src/node/base/state-machine.ts';
import type { RaftNode } from '../../../src/node/raft-node.ts';
import type { NamedCaller } from '../../../src/platform/grants.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import type { Link } from '../../worlds/faults/world.ts';
import type { ClientPlatform } from '../../worlds/world/simulated/wiring.ts';
import { namedCallerOf, type SimulatedCredential } from '../programs/credential.ts';
import { describeClaims } from '../search/describe-tasks.ts';
import { copyQuery, printCall, printedAsCall } from '../search/print.ts';
import { type Call, textOf, transmitted } from '../under-faults/cluster/calls.ts';
import { isOutcomeKnown } from '../under-faults/cluster/clients.ts';
import { type SentCommand, sentCommandCodec } from '../under-faults/cluster/sent-command.ts';
import type { WitnessedCluster } from '../under-faults/cluster/witnessed-cluster.ts';
import type { Subject } from '../under-faults/instance/subject.ts';
import { describeThrown } from './failure.ts';
import type { ReplicaId } from './faults/fault-step.ts';
import type { LateDeliveries } from './faults/late-deliveries.ts';
import { LateValues, type Values } from './faults/late-values.ts';
import type { LostAnswers } from './faults/lost-answers.ts';
import { NO_FAULT, type ScriptFaults } from './faults/script-faults.ts';
import { asAdmitted } from './script-caller.ts';
import { ScriptClient } from './script-client.ts';
import type { ScriptThread, Wait } from './script-thread.ts';
import type { ScriptedClient, ScriptedNode } from './scripted-cluster.ts';
import { type SubscriptionLog, wordsOf } from './subscription-log.ts';

export type Untyped = StateMachine<unknown, unknown, unknown, unknown>;
type Node = RaftNode<SentCommand, unknown, unknown, unknown>;

/** The way to a node or a client. */
interface Route {
  readonly caller: string;
  /** Set for a client with a name and grants. */
  readonly named?: NamedCaller | undefined;
  readonly isRemote: boolean;
  propose(command: SentCommand, options: ProposeOptions | undefined): Promise<unknown>;
  read(query: unknown, options: ReadOptions | undefined, call: Call): Promise<unknown>;
}

/** The script, or one process of a worker. */
type Caller = Pick<ScriptThread, 'wait' | 'call' | 'holdUp' | 'isCalledByLeftover'> &
  Partial<Pick<ScriptThread, 'homeOf'>>;

export interface CallParts {
  readonly subject: Subject;
  readonly cluster: WitnessedCluster;
  readonly thread: Caller;
  readonly faults: ScriptFaults;
  readonly lostAnswers: Pick<LostAnswers, 'pass' | 'loseNext'>;
  readonly lateAnswers: Pick<LateDeliveries, 'draw'>;
  readonly lateValues: LateDeliveries;
  readonly subscriptionLog: SubscriptionLog;
}

const POLL_US = 5_000;
const never = (): Promise<never> => new Promise(() => {});

/** The client of a cluster that has ended. */
export const ENDED_CLIENT: ScriptedClient<Untyped> = {
  propose: never,
  read: never,
  close: never,
  subscribe: endedSubscription,
  loseAnswer: () => {},
  cutOff: () => NO_FAULT,
};

/** Makes the nodes and clients of a script, and records their calls for the checks. */
export class ScriptCalls {
  readonly #subject: Subject;
  readonly #cluster: WitnessedCluster;
  readonly #thread: Caller;
  readonly #faults: ScriptFaults;
  readonly #lostAnswers: CallParts['lostAnswers'];
  readonly #lateAnswers: CallParts['lateAnswers'];
  readonly #lateValues: LateDeliveries;
  readonly #subscriptionLog: SubscriptionLog;
  #clients = 0;

  constructor({
    subject,
    cluster,
    thread,
    faults,
    lostAnswers,
    lateAnswers,
    lateValues,
    subscriptionLog,
  }: CallParts) {
    this.#lateValues = lateValues;
    this.#lateAnswers = lateAnswers;
    this.#subscriptionLog = subscriptionLog;
    this.#faults = faults;
    this.#lostAnswers = lostAnswers;
    this.#subject = subject;
    this.#cluster = cluster;
    this.#thread = thread;
  }

  /** The client has a machine of its own, which no step can select. */
  client(credential?: SimulatedCredential): ScriptedClient<Untyped> {
    const named = credential === undefined ? undefined : namedCallerOf(credential);
    const { world } = this.#cluster;
    this.#clients += 1;
    const number = this.#clients;
    const name = `client ${number}`;
    const platform = world.wiring.clientPlatform({
      number,
      name,
      machine: name,
      breaksPerMille: 0,
      caller: named,
    });
    return this.#withHome(name, this.connect(name, named, platform));
  }

  #withHome<Target extends object>(caller: string, target: Target): Target {
    const home = this.#thread.homeOf?.(caller);
    if (home !== undefined) giveHome(target, home);
    return target;
  }

  connect(name: string, named: NamedCaller | undefined, platform: ClientPlatform): ScriptedClient<Untyped> {
    const { world } = this.#cluster;
    const links = world.machineIds.flatMap((id) => this.#linkClient(name, id));
    const client = new ScriptClient(this.#cluster, name, {
      members: world.members.map((id) => ({ id, address: world.machine(id).address })),
      codec: sentCommandCodec(this.#subject.codec),
      platform,
    });
    return {
      ...this.#callsOn({
        caller: name,
        named,
        isRemote: true,
        propose: (command, options) => client.main.propose(command, options),
        read: async (query, options, call) => {
          const { answer, follower } = await client.read(query, options);
          call.follower = follower;
          return answer;
        },
      }),
      subscribe: (stream, options) => this.#subscribe(name, client.main, stream, options, (call) => call()),
      cutOff: () => this.#thread.call(() => this.#faults.cutOffClient(name, links), NO_FAULT),
      close: () =>
        this.#thread.wait(
          () => `close() on ${name}`,
          () => client.close(),
        ),
    };
  }

  /** Returns the two links between a client and a node. All clients share a scenario's bandwidth. */
  #linkClient(name: string, id: NodeId): Link[] {
    const { network } = this.#cluster.world;
    const up = { from: name, to: id };
    const down = { from: id, to: name };
    network.shareBandwidth(up, { ...up, from: 'clients' });
    network.shareBandwidth(down, { ...down, to: 'clients' });
    return [up, down];
  }

  node(id: NodeId): ScriptedNode<Untyped> {
    const machine = this.#cluster.world.machine(id);
    const send = <Result>(call: (node: Node) => Promise<Result>): Promise<Result> => this.#onNode(id, call);
    return this.#withHome<ScriptedNode<Untyped>>(id, {
      id: id as ReplicaId,
      ...this.#callsOn({
        caller: id,
        isRemote: false,
        propose: (command, options) => send((node) => node.propose(command, options)),
        read: (query, options) => send((node) => node.read(query, options)),
      }),
      subscribe: (stream, options) => {
        if (this.#thread.isCalledByLeftover) return endedSubscription();
        const { node } = machine;
        if (node === null) throw new Closed(new Error(`${id} is down, or still starting`));
        return this.#subscribe(id, node, stream, options, (call) =>
          machine.node === node
            ? send(call)
            : Promise.reject(new Closed(new Error(`the process of ${id} died`))),
        );
      },
      snapshot: () =>
        this.#thread.wait(
          () => `snapshot() on ${id}`,
          () => send(async (node) => void (await node.snapshot())),
        ),
      cutOff: () => this.#thread.call(() => this.#faults.inject({ partition: id as ReplicaId }), NO_FAULT),
      close: () =>
        this.#thread.wait(
          () => `close() on ${id}`,
          () => this.#closeNode(id),
        ),
      status: () => this.#thread.call(() => machine.node?.status() ?? null, null),
    });
  }

  async leader(): Promise<NodeId> {
    const { world, simulation } = this.#cluster;
    while (!world.leaderHasQuorum) await simulation.sleep(POLL_US);
    return world.leader() as NodeId;
  }

  async #closeNode(id: NodeId): Promise<void> {
    const { world, simulation } = this.#cluster;
    this.#faults.inject({ close: id as ReplicaId });
    while (world.machine(id).livedSince(Number.POSITIVE_INFINITY)) await simulation.sleep(POLL_US);
  }

  async #onNode<Result>(id: NodeId, call: (node: Node) => Promise<Result>): Promise<Result> {
    const { world, simulation } = this.#cluster;
    const machine = world.machine(id);
    while (machine.node === null && machine.livedSince(Number.POSITIVE_INFINITY))
      await simulation.sleep(POLL_US);
    return machine.call(call) ?? Promise.reject(new Closed(new Error(`${id} is down`)));
  }

  #callsOn(route: Route): Pick<ScriptedNode<Untyped>, 'propose' | 'read' | 'loseAnswer'> {
    return {
      loseAnswer: () => this.#thread.call(() => this.#lostAnswers.loseNext(route.caller)),
      propose: (command: unknown, options?: ProposeOptions) =>
        this.#call(route, { kind: 'command', value: command }, options?.timeoutMs, ({ operation }) =>
          route.propose({ operation, command }, options),
        ),
      read: (query?: unknown, options?: ReadOptions) =>
        this.#call(
          route,
          { kind: 'query', value: query, consistency: options?.consistency },
          options?.timeoutMs,
          (call) => {
            const markIfUnchecked = (): void => {
              call.isUnchecked ||=
                (options?.consistency ?? 'linearizable') !== 'linearizable' || this.#hasPreviousCode;
            };
            markIfUnchecked();
            return route.read(query, options, call).finally(markIfUnchecked);
          },
        ),
    };
  }

  get #hasPreviousCode(): boolean {
    const { world, rollout } = this.#cluster;
    return world.members.some((id) => rollout.codeOf(id) === 'previous');
  }

  #call(
    { caller, named, isRemote }: Route,
    { kind, value: given, consistency }: Pick<Call, 'kind' | 'value' | 'consistency'>,
    timeoutMs: number | undefined,
    send: (call: Call) => Promise<unknown>,
  ): Promise<unknown> {
    const cluster = this.#cluster;
    const shown = (value: unknown): unknown => (this.#subject.isDefined ? printedAsCall(value) : value);
    const perform = async (): Promise<unknown> => {
      // The script may change its object afterwards.
      const copy = isRemote && kind === 'query' ? transmitted(given) : copyQuery(given);
      const value = shown(asAdmitted(cluster, named, { kind, value: copy }));
      const call = cluster.clients.record({ caller, isRemote, kind, value, consistency });
      try {
        const result = await this.#lostAnswers.pass(call, send(call));
        call.response = {
          atMs: cluster.nowMs,
          kind: 'answer',
          text: textOf(result),
          describe: describerOf(given, result),
        };
        return result;
      } catch (error) {
        call.response =
          error instanceof CommandRefused
            ? { atMs: cluster.nowMs, kind: 'answer', text: textOf(error) }
            : {
                atMs: cluster.nowMs,
                kind: isOutcomeKnown(error) ? 'refused' : 'nothing',
                text: describeThrown(error),
              };
        throw error;
      } finally {
        const lateMs = this.#drawDelay(call);
        if (lateMs > 0) await this.#thread.holdUp(lateMs);
      }
    };
    return this.#thread.wait(
      () => `${printCall({ kind, value: shown(given), consistency })} on ${caller}`,
      perform,
      timeoutMs,
    );
  }

  /** A refusal is an answer too, but no other error is. */
  #drawDelay(call: Call): number {
    call.lateMs = call.response?.kind === 'answer' ? this.#lateAnswers.draw() : 0;
    return call.lateMs;
  }

  #subscribe<Event>(
    caller: string,
    target: Pick<Node, 'subscribe'>,
    stream: string,
    options: SubscribeOptions | undefined,
    send: <Result>(call: () => Promise<Result>) => Promise<Result>,
  ): Subscription<Event> {
    const thread = this.#thread;
    const words = wordsOf(stream, options);
    const inner = thread.call(() => {
      const subscription = target.subscribe<Event>(stream, options);
      this.#subscriptionLog.onSubscribed(caller, words);
      return subscription;
    }, endedSubscription<Event>());
    const wait = <Result>(kind: Wait['kind'], what: string, call: () => Promise<Result>): Promise<Result> =>
      thread.wait(() => `${what} ${words.subject}`, call, options?.timeoutMs, kind);
    const punctual: Values<Event> = {
      get cursor() {
        return inner.cursor;
      },
      next: () => send(() => inner.next()),
      close: () => inner.close(),
      lateMs: 0,
    };
    const values = this.#lateValues.isWanted
      ? new LateValues(punctual, this.#lateValues, (ms) => thread.holdUp(ms), options?.signal)
      : punctual;
    return subscriptionOf(() => values.cursor, {
      ready: () => wait('call', 'its subscription to', () => send(() => inner.ready())),
      next: () =>
        wait('event', words.item === 'event' ? 'an event of' : 'a new value of', () => {
          const next = values.next();
          this.#subscriptionLog.onNext(caller, words, next, () => values.lateMs);
          return next;
        }),
      close: () => thread.call(() => values.close()),
    });
  }
}

function describerOf(call: unknown, result: unknown): (() => string) | undefined {
  const isClaim = isEnvelope(call) && addressIn(call[1]) !== null && isRound(call[2]);
  return isClaim ? () => describeClaims(result as RoundAnswer) : undefined;
}

function endedSubscription<Event>(): Subscription<Event> {
  return subscriptionOf<Event>(() => null, { ready: never, next: never, close: () => {} });
}

function subscriptionOf<Event>(
  cursor: () => Subscription<Event>['cursor'],
  { ready, next, close }: Pick<Subscription<Event>, 'ready' | 'next' | 'close'>,
): Subscription<Event> {
  const subscription: Subscription<Event> = {
    get cursor() {
      return cursor();
    },
    ready,
    next,
    return: async () => ({ done: true, value: close() }),
    close,
    [Symbol.asyncIterator]: () => subscription,
    [Symbol.dispose]: close,
    [Symbol.asyncDispose]: async () => close(),
  };
  return subscription;
}
