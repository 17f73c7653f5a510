import type { Effect } from '../../../src/raft/effect.ts';
import type { NodeId } from '../../../src/raft/identity.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import type { Raft } from '../../../src/raft/raft.ts';
import type { Timers } from '../../../src/raft/timers.ts';
import type { Action } from './action.ts';
import { Network } from './network.ts';
import { randomStream } from './random.ts';
import { clusterId, identityOf, Replica } from './replica.ts';
import { before, type Cause, type Step } from './step.ts';

export interface Setup {
  readonly seed: number;
  /** The initial cluster size, from 3 to 7. */
  readonly replicas: number;
}

export const REPLICAS_MAX = 7;

/**
 * A cluster of production Raft cores, connected by links that the user can cut. Time is in integer
 * milliseconds and advances only on request, so the same setup and the same actions at the same times give
 * the same run.
 */
export class World {
  readonly replicas: Replica[];
  readonly network: Network;
  readonly steps: Step[] = [];
  #now = 0;
  readonly #seed: number;
  #proposed = 0;
  /** The replicas that the user has isolated, and not reconnected. Another replica can lose all its links without that intent. */
  readonly #cutOff = new Set<NodeId>();

  constructor({ seed, replicas }: Setup) {
    this.#seed = seed;
    this.network = new Network(seed);
    const ids = Array.from({ length: replicas }, (_, at) => `n${at + 1}`);
    const configuration = { ...emptyConfiguration, id: '1.1', voters: ids.map(identityOf) };
    const bootstrapEntry = { kind: 'configuration', index: 1, term: 1, clusterId, configuration } as const;
    this.replicas = ids.map((id) => {
      const initial = { hardState: { term: 1, votedFor: null }, entries: [bootstrapEntry] };
      return new Replica(id, initial, randomStream(seed, id));
    });
    for (const replica of this.replicas) this.#start(replica);
  }

  get now(): number {
    return this.#now;
  }

  /** The time of the next scheduled event, or null if there is none. */
  get nextAt(): number | null {
    const due = [this.network.next()?.arrivesAt, ...this.replicas.map(({ core }) => core?.deadline)];
    const next = Math.min(...due.map((atMs) => atMs ?? Number.POSITIVE_INFINITY));
    return next === Number.POSITIVE_INFINITY ? null : Math.max(next, this.#now);
  }

  replica(id: NodeId): Replica | undefined {
    return this.replicas.find((replica) => replica.id === id);
  }

  /** The leader with the highest term, or null if there is no leader. */
  get leader(): Replica | null {
    const leaders = this.replicas.filter(({ core }) => core?.state.role === 'leader');
    const termOf = ({ core }: Replica): number => core?.state.hardState.term ?? 0;
    return leaders.reduce<Replica | null>(
      (best, one) => (best === null || termOf(one) > termOf(best) ? one : best),
      null,
    );
  }

  /**
   * Advances the simulated clock to `atMs`, and discards messages that reach crashed replicas by then. The
   * caller must first have run every earlier event of the running replicas.
   */
  advanceTo(atMs: number): void {
    this.#now = atMs;
    this.network.removeLost(atMs);
    for (;;) {
      const message = this.network.next();
      if (message === null || message.arrivesAt > atMs) return;
      if (this.replica(message.envelope.to.id)?.core) return;
      this.network.remove(message);
    }
  }

  /**
   * Runs the next scheduled event. Returns null if there is none, or if it was a message to a replica that is
   * down.
   */
  step(): Step | null {
    const atMs = this.nextAt;
    if (atMs === null) return null;
    this.advanceTo(atMs);
    const message = this.network.next();
    if (message !== null && message.arrivesAt <= atMs) {
      this.network.remove(message);
      return this.#recordStep(
        message.envelope.to.id,
        { kind: 'message', envelope: message.envelope },
        (core) => core.receive(atMs, message.envelope),
      );
    }
    const due = this.replicas.find(({ core }) => core !== null && (core.deadline ?? atMs + 1) <= atMs);
    if (due?.core == null) return null;
    const timers = dueTimers(due.core, atMs);
    return this.#recordStep(due.id, { kind: 'timer', timers }, (core) => core.tick(atMs));
  }

  act(action: Action): Step {
    this.advanceTo(this.#now);
    const replica = this.#targetOf(action);
    const stateBefore = this.#before(replica);
    const effects: Effect[] = [];
    const refused = this.#perform(action, effects);
    const cause = { kind: 'action', action, refused } as const;
    const step = { atMs: this.#now, replica, cause, before: stateBefore, effects };
    this.steps.push(step);
    return step;
  }

  #recordStep(id: NodeId, cause: Cause, input: (core: Raft) => void): Step {
    const stateBefore = this.#before(id);
    const effects: Effect[] = [];
    this.#callCore(id, effects, input);
    const step = { atMs: this.#now, replica: id, cause, before: stateBefore, effects };
    this.steps.push(step);
    return step;
  }

  #before(id: NodeId | null): Step['before'] {
    const core = id === null ? null : (this.replica(id)?.core ?? null);
    return core === null ? null : before(core.state, this.#now);
  }

  /** Returns the replica whose core handles `action`, or null if the action affects only the network. */
  #targetOf(action: Action): NodeId | null {
    switch (action.kind) {
      case 'propose':
        return action.to;
      case 'crash':
      case 'restart':
        return action.id;
      case 'add':
      case 'remove':
      case 'hand-over':
        return this.leader?.id ?? null;
      default:
        return null;
    }
  }

  /** Performs an action. Returns the reason if it was refused, and otherwise null. */
  #perform(action: Action, effects: Effect[]): string | null {
    const now = this.#now;
    const missing = replicasIn(action).find((id) => this.replica(id) === undefined);
    if (missing !== undefined && action.kind !== 'add') return `${missing} does not exist`;
    switch (action.kind) {
      case 'propose':
        return this.#propose(action.to, effects);
      case 'crash':
        if (this.replica(action.id)?.core == null) return `${action.id} is down`;
        this.replica(action.id)?.crash();
        return null;
      case 'restart': {
        const replica = this.replica(action.id);
        if (replica === undefined || replica.core !== null) return `${action.id} is already running`;
        effects.push(...this.#start(replica));
        return null;
      }
      case 'cut':
      case 'mend': {
        if (action.between[0] === action.between[1]) return 'a link needs two different replicas';
        const changed = this.network.setCut(now, action.between, action.kind === 'cut');
        return changed ? null : 'the link is already in that state';
      }
      case 'cut-off':
      case 'reconnect': {
        this.#cutOff[action.kind === 'cut-off' ? 'add' : 'delete'](action.id);
        const others = this.replicas.filter(({ id }) => id !== action.id);
        const changed = others.filter(({ id }) =>
          this.network.setCut(now, [action.id, id], action.kind === 'cut-off'),
        );
        return changed.length > 0 ? null : 'the links of the replica are already in that state';
      }
      case 'drop':
      case 'hold':
      case 'release': {
        const message = this.network.find(action.message);
        if (message === undefined) return 'the message is no longer in flight';
        if (action.kind === 'drop') this.network.remove(message);
        else this.network[action.kind](now, message);
        return null;
      }
      case 'add':
        return this.#add(action.id, effects);
      case 'remove':
        return this.#callLeader(effects, (core) =>
          core.proposeMembership(now, { remove: [action.id] }, null),
        );
      case 'hand-over':
        return this.#callLeader(effects, (core) => core.transferLeadership(now, action.to));
    }
  }

  #propose(to: NodeId, effects: Effect[]): string | null {
    const letter = String.fromCharCode('a'.charCodeAt(0) + (this.#proposed % 26));
    const payload = new TextEncoder().encode(letter);
    const result = this.#callCore(to, effects, (core) =>
      core.propose(this.#now, [{ kind: 'command', payload }]),
    );
    if (result === null) return `${to} is down`;
    if (!result.accepted) return result.reason === 'not-leader' ? `${to} is not the leader` : result.reason;
    this.#proposed += 1;
    return null;
  }

  /**
   * Asks the leader to add a member. A new replica starts with an empty disk, and learns the configuration
   * from the leader's log. Returns the reason if the request was refused, and otherwise null.
   */
  #add(id: NodeId, effects: Effect[]): string | null {
    const refused = this.#callLeader(effects, (core) =>
      core.proposeMembership(this.#now, { add: [identityOf(id)] }, null),
    );
    if (refused !== null || this.replica(id) !== undefined) return refused;
    const initial = { hardState: { term: 0, votedFor: null }, entries: [] };
    const replica = new Replica(id, initial, randomStream(this.#seed, id));
    // An isolation also holds towards a new replica, unless the user has mended one of its links.
    for (const isolated of this.#cutOff) {
      if (this.replicas.every((one) => one.id === isolated || this.network.isCut(one.id, isolated)))
        this.network.setCut(this.#now, [isolated, id], true);
    }
    this.replicas.push(replica);
    this.#start(replica);
    return null;
  }

  /** Makes a request to the leader. Returns the reason if it was refused, and otherwise null. */
  #callLeader(
    effects: Effect[],
    request: (core: Raft) => { accepted: true } | { accepted: false; why: string },
  ): string | null {
    const { leader } = this;
    if (leader === null) return 'there is no leader';
    const result = this.#callCore(leader.id, effects, request);
    return result === null || result.accepted ? null : result.why;
  }

  #start(replica: Replica): Effect[] {
    replica.start(this.#now);
    return replica.drain(this.#now, (envelope) => this.network.send(this.#now, envelope));
  }

  /**
   * Passes an input to a replica's core and performs the resulting effects. Returns the input's result, or
   * null if the replica is down.
   */
  #callCore<Result>(id: NodeId, effects: Effect[], input: (core: Raft) => Result): Result | null {
    const replica = this.replica(id);
    if (replica?.core == null) return null;
    const result = input(replica.core);
    effects.push(...replica.drain(this.#now, (envelope) => this.network.send(this.#now, envelope)));
    return result;
  }
}

function dueTimers({ state: { timers, clockOffsetMs } }: Raft, now: number): (keyof Timers)[] {
  const names = Object.keys(timers) as (keyof Timers)[];
  return names.filter((name) => (timers[name] ?? Number.POSITIVE_INFINITY) - clockOffsetMs <= now);
}

function replicasIn(action: Action): readonly NodeId[] {
  if ('between' in action) return action.between;
  if ('id' in action) return [action.id];
  return 'to' in action ? [action.to] : [];
}
