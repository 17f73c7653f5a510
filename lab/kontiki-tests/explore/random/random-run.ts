import type { Envelope } from '../../../../src/raft/message.ts';
import { SimulatedRandom } from '../../../worlds/world/simulated/engine/random.ts';
import { messageText } from '../cluster.ts';
import type { Fact, Failure } from '../monitor.ts';
import { type RandomScope, randomScope } from './random-scope.ts';
import { TimedCluster } from './timed-cluster.ts';
import type { TimedReplica } from './timed-replica.ts';

/** Without a limit, a slow network would spend the run on messages that are long out of date. */
const IN_FLIGHT_MAX = 60;

/** Something that happens to a replica, with how often it does in 1,000 steps if the run has it at all. */
type Event = readonly [perMille: number, happen: (run: RandomRun, target: TimedReplica) => unknown];

/**
 * One random execution of bare Raft cores. Most steps deliver a message, complete a write or let time pass. The others
 * are requests and faults, of which each run has a random subset (swarm testing).
 */
export class RandomRun {
  static readonly #events: readonly Event[] = [
    [25, (run, to) => run.#act('propose', to, run.#pick(1, 1, 2, 4))],
    [25, (run, to) => run.#act('read', to)],
    [40, (run, to) => run.#act('lease-read', to)],
    [4, (run, to) => run.#act('cancel-read', to)],
    [8, (run, to) => run.#act('snapshot', to, run.#pick(0, 0, 1, 5))],
    [
      20,
      (run, to) =>
        run.#act('change', to, ...Array.from({ length: run.#pick(1, 1, 2) }, () => run.#change()).flat()),
    ],
    [8, (run, to) => run.#act('abort', to)],
    [5, (run, to) => run.#act('transfer', to, ...run.#pick([], [run.#any().id]))],
    [2, (run, to) => run.#act('step-down', to)],
    [15, (run) => run.#act('suspect', run.#any())],
    [30, (run) => run.#act('batch', run.#any())],
    [6, (run) => run.#act('crash', run.#any(), run.#pick(0, 0, 1, 2))],
    [2, (run, to) => run.#act('fail-write', to, run.#pick(0, 1))],
    [5, (run, to) => run.#act('fail-load', to)],
    [2, (run, to) => run.#mayLose(to) && run.#act('wipe', to)],
    [
      4,
      (run, to) =>
        run.#mayLose(to) && run.#act('damage', to, run.#pick(0, 1, 3, 10), ...run.#pick([], [0], [2])),
    ],
    [3, (run, to) => run.#act('stall', to, run.#pick('storage', 'state-machine'))],
    [3, (run) => run.#act('fill', run.#any(), run.#pick(0, 50, 400))],
    [20, (run) => run.scope.mayQuiesce && run.#act('quiesce', run.#any())],
    [3, (run, to) => run.#act(run.#pick('rewind', 'jump', 'suspend'), to, run.#pick(1, 50, 500))],
    [4, (run, to) => run.#until(run.#paused, to.id)],
    [5, (run) => run.#until(run.#hung, run.#any().id)],
    [6, (run, to) => run.#isolate(to)],
    [
      6,
      (run, to) => run.#until(run.#cut, run.#pick(`${to.id} ${run.#any().id}`, `${run.#any().id} ${to.id}`)),
    ],
    [
      4,
      (run) =>
        run.#until(
          run.#cut,
          run.#pick('AppendEntries', 'AppendEntriesResponse', 'Heartbeat', 'HeartbeatResponse'),
        ),
    ],
    [10, (run) => run.#delayed.push(...run.#inFlight.splice(0, run.#pick(1, 1, 4)))],
    // A leader that is cut off under load leaves a long tail that its successor must overwrite.
    [3, (run, to) => [run.#isolate(to), run.#act('propose', to, run.#pick(5, 20, 100))]],
  ];

  readonly scope: RandomScope;
  readonly cluster: TimedCluster;
  readonly #random: SimulatedRandom;
  /** The steps taken. A message is described only if the run fails, because that costs more than delivering it. */
  readonly #steps: (string | number | Envelope)[][] = [];
  /** The messages that the network has accepted. It has lost the other messages of the cluster. */
  #inFlight: Envelope[] = [];
  readonly #delayed: Envelope[] = [];
  /** The times at which faults end: of replicas, of their disks, and of links or kinds of message. */
  readonly #paused = new Map<string, number>();
  readonly #hung = new Map<string, number>();
  readonly #cut = new Map<string, number>();

  /** Performs the run. */
  constructor(seed: number, onFact: (fact: Fact) => void = () => {}) {
    this.scope = randomScope(seed);
    this.cluster = new TimedCluster(this.scope);
    this.cluster.onFact = onFact;
    this.#random = SimulatedRandom.fromSeed(seed).stream('steps');
    const events = RandomRun.#events.flatMap(([perMille, happen]) =>
      Array<Event[1]>(perMille * this.#pick(0, 0, 1, 2)).fill(happen),
    );
    const [loss, copies, hurry] = [
      this.#pick(0, 0, 20, 100),
      this.#pick(0, 30, 150),
      this.#pick(10, 40, 120),
    ];
    for (let turns = this.#pick(150, 250, 500); turns > 0 && this.failure === null; turns -= 1) {
      for (const envelope of this.cluster.network.splice(0))
        if (!this.#random.chance(loss)) this.#inFlight.push(envelope);
      const happen = events[this.#random.integer(0, 1000)];
      if (happen !== undefined)
        happen(this, (this.#random.chance(600) && this.cluster.leader) || this.#any());
      else if (this.#random.chance(hurry) || !this.#work(copies)) this.#wait();
    }
    if (this.failure === null) this.#take('heal');
  }

  get failure(): Failure | null {
    return this.cluster.failure;
  }

  get steps(): string[] {
    return this.#steps.map((words) =>
      words.map((word) => (typeof word === 'object' ? messageText(word) : word)).join(' '),
    );
  }

  /** Delivers a message or completes a replica's pending work. Returns false if there is nothing to do. */
  #work(copiesPerMille: number): boolean {
    const busy = this.cluster.replicas.filter(
      (one) => !this.#has(this.#paused, one.id) && one.work(this.#has(this.#hung, one.id)) !== null,
    );
    const choices = busy.length + Math.min(this.#inFlight.length, 3);
    if (choices === 0) return false;
    const choice = this.#random.integer(0, choices);
    const replica = busy[choice];
    if (replica !== undefined) return this.#act(replica.work() ?? '', replica);
    const at = this.#random.chance(100)
      ? this.#random.integer(0, this.#inFlight.length)
      : choice - busy.length;
    const [envelope] = this.#inFlight.splice(at, 1) as [Envelope];
    const { from, to, message } = envelope;
    const isCut = this.#has(this.#cut, `${from.id} ${to.id}`) || this.#has(this.#cut, message.kind);
    if (isCut || this.#has(this.#paused, to.id)) {
      if (!isCut || this.#random.chance(200)) this.#delayed.push(envelope);
      return this.#work(copiesPerMille);
    }
    const keepsCopy = this.#random.chance(copiesPerMille);
    if (keepsCopy) this.#pick(this.#inFlight, this.#delayed).push(envelope);
    this.#steps.push([keepsCopy ? 'duplicate' : 'deliver', envelope]);
    this.cluster.deliver(envelope, true);
    return true;
  }

  /** Lets time pass, usually until the next timer, and then does what the node around each core would do. */
  #wait(): void {
    const running = this.cluster.replicas.filter(({ id }) => !this.#has(this.#paused, id));
    const dueInMs = Math.ceil(Math.min(200, ...running.map((one) => one.dueInMs)));
    const isShort = this.#inFlight.length > 0 || this.#random.chance(200);
    this.#take(`wait ${dueInMs > 1 && isShort ? this.#random.integer(1, dueInMs) : Math.max(1, dueInMs)}`);
    for (const replica of this.cluster.replicas) {
      const { id, state } = replica;
      const { stall, rests, repairing, leader, role, options } = state;
      if (this.#paused.has(id) && !this.#has(this.#paused, id)) {
        this.#paused.delete(id);
        this.#act(this.#pick('suspend', 'rewind', 'lease-read', 'read', 'crash'), replica, 1);
        this.#act('lease-read', replica);
      }
      // A lease that lasts too long shows only in a read just before it ends.
      if (role === 'leader' && options.clockDriftMaxRatio !== null && this.#random.chance(400))
        this.#act('lease-read', replica);
      if (replica.dueInMs <= 0) this.#act('tick', replica);
      const isImpaired = rests || stall.storageStalled || stall.stateMachineStalled || stall.diskNearlyFull;
      if (isImpaired && this.#random.chance(120)) this.#act('recover', replica, this.#pick(0, 400));
      if (repairing && this.#random.chance(300))
        this.#act(this.#pick('repair', 'repair', 'repair', 'abandon-repair'), replica, this.#any().id);
      if (leader === null && this.#random.chance(replica.wasWiped ? 200 : 10)) this.#act('join', replica);
    }
    if (this.#delayed.length > 0 && this.#random.chance(300))
      this.#inFlight.unshift(...this.#delayed.splice(this.#random.integer(0, this.#delayed.length), 3));
    this.#inFlight = this.#inFlight.slice(-IN_FLIGHT_MAX);
  }

  #isolate({ id }: TimedReplica): void {
    const side = [id, this.#pick(id, this.#any().id)];
    const endMs = this.#until(this.#cut, `${id} ${id}`);
    for (const { id: other } of this.cluster.replicas)
      for (const one of side.includes(other) ? [] : side)
        this.#cut.set(`${one} ${other}`, endMs).set(`${other} ${one}`, endMs);
  }

  /** Most runs keep enough disks to recover. The others must only stay safe. */
  #mayLose(target: TimedReplica): boolean {
    return this.scope.seed % 8 === 0 || this.cluster.canRecover(target);
  }

  #change(): string[] {
    return [
      this.#pick('add', 'add', 'learn', 'remove', 'promote', 'demote', 'replace', 'update'),
      this.#any().id,
    ];
  }

  #until(faults: Map<string, number>, key: string): number {
    const endMs = this.cluster.nowMs + this.#pick(150, 400, 700, 1500);
    faults.set(key, endMs);
    return endMs;
  }

  #has(faults: Map<string, number>, key: string): boolean {
    return faults.size > 0 && (faults.get(key) ?? 0) > this.cluster.nowMs;
  }

  #act(action: string, { id }: TimedReplica, ...words: (string | number)[]): true {
    if (this.failure !== null || this.#has(this.#paused, id)) return true;
    this.#steps.push([action, id, ...words]);
    this.cluster.act(action, id, ...words.map(String));
    return true;
  }

  #take(step: string): void {
    if (this.failure !== null) return;
    this.#steps.push([step]);
    this.cluster.perform(step);
  }

  #any(): TimedReplica {
    return this.#pick(...this.cluster.replicas);
  }

  #pick<T>(...items: T[]): T {
    return items[this.#random.integer(0, items.length)] as T;
  }
}
