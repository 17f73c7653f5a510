import {
  ABSENT,
  type CertainOperation,
  JUNK,
  NONE,
  type RegisterHistory,
  type Value,
} from './register-history.ts';

export type SearchResult = 'linearizable' | 'not-linearizable' | 'undecided';

/**
 * One state of the search for a linearization. The acknowledged (`certain`) operations are sorted by return
 * time. All of them before `position` have taken effect, and so have the later ones listed in `done`. `used`
 * lists the operations with unknown outcomes (`possible` operations) that are assumed to have taken effect.
 */
interface SearchNode {
  readonly position: number;
  readonly state: Value;
  /**
   * The acknowledged operations that the linearizability search has already placed in its order, although an
   * operation that returned earlier is not placed yet. They are given as ascending positions in the list of
   * operations sorted by return time.
   */
  readonly done: readonly number[];
  /**
   * The operations with unknown outcomes that the search assumes to have taken effect. Each is listed as the
   * index of its group of interchangeable operations, so an index can repeat. Sorted in ascending order.
   */
  readonly used: readonly number[];
}

/**
 * Searches for an order of a register's operations in which each takes effect between its call and its return
 * (Wing and Gong 1993; with memoisation, Lowe 2017). The search is depth-first, in order of returns: the next
 * operation to return must take effect now, either alone or after other operations that are in flight ("just
 * in time").
 *
 * These rules keep the search fast. None of them changes the result:
 * - A read that matches the current value, or a refused compare-and-set, takes effect as early as possible.
 * - A value that is set only once is not overwritten while a read of it is outstanding.
 * - A write whose value is never observed is ordered immediately before another write.
 * - All values that can no longer matter are treated as the same value.
 * - An operation with an unknown outcome is used only to produce a value that is needed, or to overwrite a
 *   value that blocks a refused compare-and-set. Interchangeable operations form one class, and a node is
 *   skipped if it was already visited with a subset of the used operations.
 *
 * Tracking which unknown-outcome operations were used multiplies the number of nodes, so two cheaper modes
 * run first. `hasty` treats nodes as equal regardless of the operations used: any order that it finds is
 * valid, but it may miss one. `generous` lets those operations be reused any number of times: if it finds no
 * order, none exists. The `exact` mode runs only if neither gives a definite answer.
 *
 * @param stepsMax - The maximum number of nodes to visit in each mode. If the last mode exceeds it, the
 *   result is `undecided`.
 */
export function searchRegister(history: RegisterHistory, stepsMax: number): SearchResult {
  const hasty = run(new Search(history, 'hasty'), stepsMax);
  if (hasty === 'linearizable' || history.possible.length === 0) return hasty;
  const generous = run(new Search(history, 'generous'), stepsMax);
  if (generous === 'not-linearizable') return generous;
  return run(new Search(history, 'exact'), stepsMax);
}

type Mode = 'hasty' | 'generous' | 'exact';

function run(search: Search, stepsMax: number): SearchResult {
  const stack: { readonly moves: readonly Move[]; readonly node: SearchNode; next: number }[] = [];
  let steps = 0;
  let nextNode: SearchNode | null = search.start();
  for (;;) {
    if (nextNode !== null) {
      if (search.isEnd(nextNode)) return 'linearizable';
      if (search.visit(nextNode)) {
        steps += 1;
        if (steps > stepsMax) return 'undecided';
        stack.push({ node: nextNode, moves: search.moves(nextNode), next: 0 });
      }
    }
    const top = stack.at(-1);
    if (!top) return 'not-linearizable';
    const move = top.moves[top.next];
    top.next += 1;
    nextNode = null;
    if (move) nextNode = search.after(top.node, move);
    else stack.pop();
  }
}

/**
 * The operation that the search linearizes next: either an acknowledged one, given by its position in return
 * order, or one with an unknown outcome, given by the index of its group of interchangeable operations.
 */
type Move = { readonly certain: number } | { readonly possible: number };

class Search {
  readonly #history: RegisterHistory;
  /**
   * For each register value, the client operations with unknown outcomes that would set it if they took
   * effect. They are given as indexes into `possible`, which groups interchangeable operations.
   */
  readonly #settersOf = new Map<Value, number[]>();
  readonly #visited = new Map<string, (readonly number[])[]>();

  readonly #mode: Mode;

  constructor(history: RegisterHistory, mode: Mode) {
    this.#history = history;
    this.#mode = mode;
    history.possible.forEach(({ sets }, id) => {
      const existing = this.#settersOf.get(sets);
      if (existing) existing.push(id);
      else this.#settersOf.set(sets, [id]);
    });
  }

  start(): SearchNode {
    return this.#settle({ position: 0, state: ABSENT, done: [], used: [] });
  }

  isEnd({ position }: SearchNode): boolean {
    return position === this.#history.certain.length;
  }

  /**
   * Marks a state (node) of the linearizability search as visited. Returns false if it need not be explored,
   * because the search has already visited the same state, or one that differs only in having used up fewer
   * of the operations with unknown outcomes and so allows at least the same continuations.
   */
  visit({ position, state, done, used }: SearchNode): boolean {
    const key = `${position} ${state} ${done.join(' ')}`;
    const before = this.#visited.get(key);
    if (!before) {
      this.#visited.set(key, [used]);
      return true;
    }
    if (this.#mode !== 'exact' || before.some((fewer) => includesAll(used, fewer))) return false;
    before.push(used);
    return true;
  }

  /**
   * Returns the operations that the search may linearize next, most promising first. The node must come from
   * `#settle`, which has already linearized the operations that leave the value unchanged.
   */
  moves(node: SearchNode): Move[] {
    const { certain, open } = this.#history;
    const { position, state, done } = node;
    const next = certain[position];
    if (!next) return [];
    const others: number[] = [];
    const needed = new Set<Value>();
    for (const at of open[position] ?? []) {
      const operation = certain[at];
      if (!operation || done.includes(at)) continue;
      if (operation.kind === 'read' || operation.kind === 'swap') needed.add(operation.needs);
      if (canChange(operation, state) && !this.#strands(node, operation.sets, at)) others.push(at);
    }
    const wanted = next.kind === 'write' ? NONE : next.needs;
    const rank = (at: number): number => (at === position ? 0 : certain[at]?.sets === wanted ? 1 : 2);
    others.sort((a, b) => rank(a) - rank(b) || a - b);
    const moves: Move[] = others.map((at) => ({ certain: at }));
    const possible = this.#usefulPossible(node, needed, next);
    const first = others[0];
    const direct = first !== undefined && rank(first) < 2 ? 1 : 0;
    moves.splice(direct, 0, ...possible.map((id) => ({ possible: id })));
    return moves;
  }

  after(node: SearchNode, move: Move): SearchNode {
    const { certain, possible } = this.#history;
    let { done, used } = node;
    let state = node.state;
    let overwrites = false;
    if ('certain' in move) {
      const operation = certain[move.certain];
      state = operation?.sets ?? state;
      overwrites = operation?.kind === 'write';
      done = [...done, move.certain];
    } else {
      const operationClass = possible[move.possible];
      state = operationClass?.sets ?? state;
      overwrites = operationClass?.needs === NONE;
      if (this.#mode !== 'generous') used = [...used, move.possible].sort((a, b) => a - b);
    }
    if (overwrites) {
      const hidden = (this.#history.open[node.position] ?? []).filter(
        (at) => certain[at]?.hideable && !done.includes(at),
      );
      done = [...done, ...hidden];
    }
    done = [...done].sort((a, b) => a - b);
    return this.#settle({ position: node.position, state, done, used });
  }

  /**
   * Linearizes every in-flight operation that is valid at the register's current value and leaves it
   * unchanged, such as a read of that value. Then advances `position` past the operations that have taken
   * effect.
   */
  #settle(node: SearchNode): SearchNode {
    const { certain, open } = this.#history;
    let { position, state, done } = node;
    const { used } = node;
    for (;;) {
      if (this.#isIrrelevant(state, position)) state = JUNK;
      const fitting = (open[position] ?? []).filter((at) => {
        const operation = certain[at];
        return operation && fits(operation, state) && !done.includes(at);
      });
      if (fitting.length > 0) done = [...done, ...fitting].sort((a, b) => a - b);
      const before = position;
      while (done[0] === position) {
        done = done.slice(1);
        position += 1;
      }
      if (position === before) return { position, state, done, used };
    }
  }

  /**
   * Returns the classes of unknown-outcome (possible) operations that are worth trying next. These are the
   * classes that produce a value needed by an in-flight operation, directly or through a chain of swaps, and
   * those that overwrite a value that blocks a refused compare-and-set.
   *
   * Proof that no other class needs to be tried first. Among the valid orders of the remaining operations,
   * take one with the fewest possible operations, placed as late as they can be. If it begins with a certain
   * operation, that operation is tried anyway. Otherwise let P, which changes the value from v to x, be its
   * first operation. All operations in the order up to `next` are in flight together, so real time allows
   * them to be reordered. Consider the operation that directly follows P:
   * - It is not a write, because P could then be omitted. It is not an operation that is valid at v, because
   *   that could precede P.
   * - If it is a read or swap that needs x, P is tried. If it is a possible swap, the argument for P applies
   *   to it as well, except that operations valid at v move before P. A chain therefore ends at a value that
   *   is needed. It does not end at v: a read or refused compare-and-set after the chain could precede P, and
   *   a swap that expects v already had its value.
   * - Otherwise it is a run of refused compare-and-sets that expect v, and P unblocks them. If `next` is one
   *   of them, P is tried. If not, let w be the operation after the last of them. If w needs x, or is a
   *   possible write of v, the cases above apply. If w writes another value, the refused operations could
   *   follow w and P would be unnecessary. The remaining case is a certain write of v: after it, v would
   *   still block them, so P is tried in that case too. This case requires a value that is written twice.
   */
  #usefulPossible(node: SearchNode, needed: Set<Value>, next: CertainOperation): number[] {
    const useful: number[] = [];
    const consider = (id: number): Value => {
      const operationClass = this.#history.possible[id];
      if (!operationClass || !this.#available(node, id, next) || operationClass.sets === node.state)
        return NONE;
      if (operationClass.needs !== NONE && operationClass.needs !== node.state) return operationClass.needs;
      if (!this.#strands(node, operationClass.sets, -1) && !useful.includes(id)) useful.push(id);
      return NONE;
    };
    // Iterating over a Set also visits the values that are added during the iteration.
    for (const value of needed) {
      for (const id of this.#settersOf.get(value) ?? []) {
        const before = consider(id);
        if (before !== NONE) needed.add(before);
      }
    }
    if (this.#mayNeedOverwrite(node, next)) {
      for (const id of this.#overwriters(node, next)) consider(id);
    }
    return useful;
  }

  /**
   * Returns whether the register's current value may have to be overwritten now, to explain why an in-flight
   * compare-and-set that expects this value did not swap. This is the last case in the proof on
   * `#usefulPossible`.
   */
  #mayNeedOverwrite({ position, state, done }: SearchNode, next: CertainOperation): boolean {
    if (next.kind === 'refused') return true;
    const { certain, open } = this.#history;
    let blocksRefusal = false;
    let isSetAgain = false;
    for (const at of open[position] ?? []) {
      const operation = certain[at];
      if (!operation || done.includes(at)) continue;
      if (operation.kind === 'refused' && operation.needs === state) blocksRefusal = true;
      if (operation.kind === 'write' && operation.sets === state) isSetAgain = true;
    }
    return blocksRefusal && isSetAgain;
  }

  /**
   * Returns the groups of unknown-outcome operations that can replace the register's current value, whatever
   * they set it to. Groups that set a value on which no remaining operation depends are interchangeable, so
   * only one of them is returned. Among those, a compare-and-set is preferred, because it works only at the
   * current value, whereas a write can be saved for later.
   */
  #overwriters(node: SearchNode, next: CertainOperation): number[] {
    const overwriters: number[] = [];
    let spent: number | null = null;
    this.#history.possible.forEach(({ needs, sets }, id) => {
      if (needs !== NONE && needs !== node.state) return;
      if (!this.#available(node, id, next)) return;
      if (!this.#isIrrelevant(sets, node.position)) overwriters.push(id);
      else if (spent === null || (needs !== NONE && this.#history.possible[spent]?.needs === NONE))
        spent = id;
    });
    return spent === null ? overwriters : [spent, ...overwriters];
  }

  #isIrrelevant(value: Value, position: number): boolean {
    return (this.#history.lastUse.get(value) ?? -1) < position;
  }

  #available({ used }: SearchNode, id: number, next: CertainOperation): boolean {
    let times = 0;
    for (const other of used) if (other === id) times += 1;
    const called = this.#history.possible[id]?.calls[times];
    return called !== undefined && called < next.returned;
  }

  /**
   * Returns whether overwriting the register's current value would make a remaining read or successful
   * compare-and-set impossible, because that operation needs the value and nothing sets it again.
   */
  #strands({ position, state, done }: SearchNode, sets: Value, mover: number): boolean {
    const { setOnce, users } = this.#history;
    if (sets === state || !setOnce.has(state)) return false;
    const existing = users.get(state) ?? [];
    for (let at = existing.length - 1; at >= 0; at -= 1) {
      const user = existing[at] ?? -1;
      if (user < position) return false;
      if (user !== mover && !done.includes(user)) return true;
    }
    return false;
  }
}

/** Returns whether the operation can take effect at this register value and leaves it unchanged. */
function fits({ kind, needs }: CertainOperation, state: Value): boolean {
  return (kind === 'read' && needs === state) || (kind === 'refused' && needs !== state);
}

/** Returns whether the operation can take effect at this register value and sets a new one. */
function canChange({ kind, needs }: CertainOperation, state: Value): boolean {
  return kind === 'write' || (kind === 'swap' && needs === state);
}

/**
 * Returns whether the multiset `all` contains the multiset `some`. Both must be sorted in ascending order.
 */
function includesAll(all: readonly number[], some: readonly number[]): boolean {
  if (some.length > all.length) return false;
  let at = 0;
  for (const wanted of some) {
    while ((all[at] ?? Number.POSITIVE_INFINITY) < wanted) at += 1;
    if (all[at] !== wanted) return false;
    at += 1;
  }
  return true;
}
