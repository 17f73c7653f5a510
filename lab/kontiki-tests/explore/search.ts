import { messageText } from './cluster.ts';
import { Model, type Situation, type Transition } from './model.ts';
import type { Failure } from './monitor.ts';
import type { Input } from './replica.ts';
import { type BudgetName, budgetNames, budgetOf, type Milestone, mayHappen, type Scope } from './scope.ts';

/** The steps from the prepared state to a violation. */
export interface Counterexample extends Failure {
  readonly steps: readonly string[];
}

/**
 * The resources of a state, as a sorted multiset: the id of each message in flight, and one negative number
 * for each unit of budget that is left. A step consumes at most one token, and may add messages.
 */
type Tokens = readonly number[];

interface State {
  readonly visited: Visited;
  readonly tokens: Tokens;
  /** A Bloom filter of the tokens, which rules out most inclusions without comparing them. */
  readonly bits: number;
  readonly depth: number;
  readonly parent: State | null;
  readonly step: Step | null;
  /** Whether a state of the same depth includes this one, so that it need not be expanded. */
  isCovered: boolean;
}

/** A situation, and those of its states whose tokens no other state includes. */
interface Visited extends Situation {
  states: State[];
}

interface Step {
  readonly position: number;
  readonly input: Input;
  readonly token: number | null;
}

const tokenOf = (budget: BudgetName): number => -1 - budgetNames.indexOf(budget);
const DUPLICATE = tokenOf('duplicates');

/**
 * A breadth-first search of every execution of a scope, so the first counterexample is a shortest one.
 *
 * The network may deliver messages in any order, or never. A state with more messages in flight and more
 * budget can therefore do everything that the same replicas can do with less, in the same number of steps. So
 * a state is skipped if one that was already found includes it, and losing a message is not a step. Only when
 * the network is full does the search choose messages to lose, in every possible way.
 */
export class Search {
  readonly model: Model;
  /** The number of states found, not counting those that an earlier state includes. */
  states = 0;
  /** The number of steps within which every execution has been checked. */
  depth = 0;
  counterexample: Counterexample | null = null;
  /** For each milestone reached, the length of the shortest execution that reaches it. */
  readonly reached = new Map<string, number>();
  readonly #scope: Scope;
  readonly #visited = new Map<string, Visited>();
  #frontier: State[] = [];
  #position = 0;
  #next: State[] = [];

  constructor(scope: Scope) {
    this.#scope = scope;
    this.model = new Model(scope);
    const { start } = this.model;
    const budget = budgetNames
      .filter((name) => name !== 'messages')
      .flatMap((name) => Array<number>(scope.budgets[name] ?? 0).fill(tokenOf(name)));
    this.#arrive(start, budget, null, null);
    [this.#frontier, this.#next] = [this.#next, []];
  }

  /** The number of states that were found and still have to be expanded. */
  get waiting(): number {
    return this.#frontier.length - this.#position + this.#next.length;
  }

  /** Whether the search has found a counterexample, or has checked every execution. */
  get isOver(): boolean {
    return this.counterexample !== null || this.waiting === 0;
  }

  /** The milestones that have not been reached. */
  get missed(): string[] {
    return Object.keys(this.#scope.milestones).filter((name) => !this.reached.has(name));
  }

  /** The distinct states of the replicas and checkers that were reached. */
  get situations(): Situation[] {
    return [...this.#visited.values()];
  }

  /** Expands up to `count` states, and stops early once `statesMax` states have been found. */
  run(count = Number.POSITIVE_INFINITY, statesMax = Number.POSITIVE_INFINITY): this {
    for (let done = 0; done < count && this.states < statesMax && !this.isOver; done += 1) {
      if (this.#position === this.#frontier.length) {
        [this.#frontier, this.#next, this.#position] = [this.#next, [], 0];
        this.depth += 1;
      }
      const state = this.#frontier[this.#position];
      this.#position += 1;
      if (state !== undefined && !state.isCovered) this.#expand(state);
    }
    return this;
  }

  #expand(state: State): void {
    const { visited, tokens } = state;
    for (const step of this.#stepsOf(state)) {
      const next = this.model.next(visited, step.position, step.input);
      // Many messages arrive too late to have any effect.
      const isSame =
        next.monitor === visited.monitor && next.replicas[step.position] === visited.replicas[step.position];
      if (isSame && next.sent.length === 0 && next.failure === null) continue;
      const left = step.token === null ? tokens : tokens.toSpliced(tokens.indexOf(step.token), 1);
      this.#arrive(next, left, state, step);
      if (this.counterexample !== null) return;
    }
  }

  #stepsOf({ visited, tokens }: State): Step[] {
    const steps: Step[] = [];
    const mayDuplicate = tokens.includes(DUPLICATE);
    for (const [at, token] of tokens.entries()) {
      const message = token < 0 || tokens[at + 1] === token ? undefined : this.model.messages[token];
      if (message === undefined) continue;
      steps.push({ position: message.to, input: message.envelope, token });
      if (mayDuplicate) steps.push({ position: message.to, input: message.envelope, token: DUPLICATE });
    }
    for (const [position, { view }] of visited.replicas.entries()) {
      for (const input of view.actions) {
        if (input === 'persist' || input === 'store-chunk') {
          steps.push({ position, input, token: null });
          continue;
        }
        const token = tokenOf(budgetOf[input]);
        if (tokens.includes(token) && mayHappen(this.#scope, input, view.state.self.id))
          steps.push({ position, input, token });
      }
    }
    return steps;
  }

  #arrive(transition: Transition, left: Tokens, parent: State | null, step: Step | null): void {
    if (transition.failure !== null) {
      this.counterexample = { ...transition.failure, steps: this.#pathTo(parent, step) };
      return;
    }
    const depth = parent === null ? 0 : parent.depth + 1;
    const visited = this.#visit(transition, depth);
    const all =
      transition.sent.length === 0 && parent !== null
        ? left
        : left.concat(transition.sent).sort((a, b) => a - b);
    for (const tokens of withinCapacity(all, this.#scope.budgets.messages ?? 0)) {
      const bits = bitsOf(tokens);
      if (visited.states.some((known) => (bits & ~known.bits) === 0 && includes(known.tokens, tokens)))
        continue;
      const state = { visited, tokens, bits, depth, parent, step, isCovered: false };
      visited.states = visited.states.filter((known) => {
        if ((known.bits & ~bits) !== 0 || !includes(tokens, known.tokens)) return true;
        // A state that is closer to the start is still expanded, or a counterexample might not be the shortest.
        known.isCovered = known.depth === depth;
        return false;
      });
      visited.states.push(state);
      this.#next.push(state);
      this.states += 1;
    }
  }

  #visit({ replicas, monitor }: Situation, depth: number): Visited {
    let key = `${monitor.id}`;
    for (const { id } of replicas) key += ` ${id}`;
    let visited = this.#visited.get(key);
    if (visited !== undefined) return visited;
    visited = { replicas, monitor, states: [] };
    this.#visited.set(key, visited);
    if (this.missed.length === 0) return visited;
    const views = Object.fromEntries(replicas.map(({ view }) => [view.state.self.id, view.state]));
    for (const [name, holds] of Object.entries(this.#scope.milestones)) {
      if (!this.reached.has(name) && holds(views as Parameters<Milestone>[0])) this.reached.set(name, depth);
    }
    return visited;
  }

  #pathTo(parent: State | null, step: Step | null): string[] {
    if (parent === null || step === null) return [];
    const { position, input, token } = step;
    const text =
      typeof input === 'string'
        ? `${input} ${this.model.ids[position]}`
        : `${token === DUPLICATE ? 'duplicate' : 'deliver'} ${messageText(input)}`;
    return [...this.#pathTo(parent.parent, parent.step), text];
  }
}

/** Returns every way to lose just enough messages that at most `capacity` are left. */
function withinCapacity(tokens: Tokens, capacity: number, from = 0): Tokens[] {
  if ((tokens[tokens.length - capacity - 1] ?? -1) < 0) return [tokens];
  return tokens.flatMap((token, at) =>
    token < 0 || at < from ? [] : withinCapacity(tokens.toSpliced(at, 1), capacity, at),
  );
}

function includes(whole: Tokens, part: Tokens): boolean {
  let found = 0;
  for (let at = 0; at < whole.length && found < part.length; at += 1)
    if (whole[at] === part[found]) found += 1;
  return found === part.length;
}

function bitsOf(tokens: Tokens): number {
  let bits = 0;
  for (const token of tokens) bits |= 1 << ((token + budgetNames.length) % 30);
  return bits;
}
