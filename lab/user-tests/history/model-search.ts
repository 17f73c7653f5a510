import { hash } from 'node:crypto';
import type { Model, RankedCall } from './model.ts';
import { comparing, shown, stateText, valueText } from './plain-data.ts';

/** What the search demands of one call. */
export interface Demand extends RankedCall {
  /** The `valueText` of the output that the model must give, or null if any will do. */
  readonly output: string | null;
  /** Whether a call that has returned may also have had no effect. That always holds for a call that has not. */
  readonly isOptional: boolean;
}

/** The first return that no order gets past. */
export interface DeadEnd {
  readonly blocked: Demand;
  /** Some of the outputs that the model gave to that call. */
  readonly outputs: Set<string>;
}

export interface Searched {
  readonly result: 'linearizable' | 'undecided' | DeadEnd;
  readonly steps: number;
}

/** The beginning of an order. */
interface Prefix {
  readonly state: unknown;
  readonly text: string;
  /** The number of answered calls that have begun. */
  readonly begun: number;
  /** The positions of those that the order still lacks, sorted by their returns. */
  readonly open: readonly number[];
  /** A bit for each unanswered call that the order contains. */
  readonly used: bigint;
}

const OUTPUTS_SHOWN = 3;
/** The search remembers a longer state by its SHA-256, so its memory does not grow with the size of the states. */
const TEXT_MAX = 64;

/**
 * Searches depth-first for an order in which each call takes effect between its call and its return, and gets its output from
 * the model (Wing and Gong 1993). It never extends two equivalent prefixes (Lowe 2017).
 *
 * Three rules keep unanswered calls from doubling the work each. None loses an order, because such a call has no deadline:
 * - They are tried only when no prefix can be extended without them.
 * - Calls with equal inputs are interchangeable, so they are used in the order in which they began.
 * - A prefix is skipped if an otherwise equal one has used a subset of its unanswered calls.
 *
 * @param demands - In the order in which the calls began.
 * @param stepsMax - The most calls of `model.step`.
 */
export function searchModel(demands: readonly Demand[], model: Model, stepsMax: number): Searched {
  return new ModelSearch(demands, model).run(stepsMax);
}

class ModelSearch {
  readonly #model: Model;
  readonly #answered: readonly Demand[];
  /** The unanswered calls, in classes of interchangeable ones. */
  readonly #unanswered: readonly (readonly { readonly demand: Demand; readonly bit: bigint }[])[];
  readonly #visited = new Map<string, bigint[]>();
  /** The prefixes that have not been extended by unanswered calls yet, by their `begun`. */
  readonly #postponed: (Prefix[] | undefined)[] = [];
  #steps = 0;
  #deadEnd: DeadEnd | null = null;

  constructor(demands: readonly Demand[], model: Model) {
    this.#model = model;
    this.#answered = demands.filter(({ returned }) => Number.isFinite(returned));
    const unanswered = demands
      .filter(({ returned }) => !Number.isFinite(returned))
      .map((demand, at) => ({ demand, bit: 1n << BigInt(at) }));
    const classOf = ({ source, output }: Demand): string => stateText([source.input, source.output, output]);
    this.#unanswered = [...Map.groupBy(unanswered, ({ demand }) => classOf(demand)).values()];
  }

  run(stepsMax: number): Searched {
    const state = this.#model.init();
    const text = comparing(
      () => 'the state from `init`',
      () => stateText(state),
    );
    const stack: Iterator<Prefix>[] = [
      [this.#opened({ state, text, begun: 0, open: [], used: 0n })].values(),
    ];
    for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
      const next = top.next();
      if (next.done) {
        stack.pop();
        if (stack.length === 0) stack.push(...this.#resume());
      } else if (next.value.open.length === 0) return { result: 'linearizable', steps: this.#steps };
      else stack.push(this.#extensions(next.value));
      if (this.#steps > stepsMax) return { result: 'undecided', steps: this.#steps };
    }
    return { result: this.#deadEnd as DeadEnd, steps: this.#steps };
  }

  /** Yields the new prefixes that have one more answered call. The call that returns first is the most promising. */
  *#extensions(prefix: Prefix): Generator<Prefix> {
    const first = this.#at(prefix.open[0]);
    if (first.returned > (this.#deadEnd?.blocked.returned ?? -1))
      this.#deadEnd = { blocked: first, outputs: new Set() };
    for (const position of prefix.open) {
      const after = this.#step(prefix, this.#at(position));
      if (after === null) continue;
      const next = this.#opened({
        ...prefix,
        ...after,
        open: prefix.open.filter((other) => other !== position),
      });
      if (this.#visit(next)) yield next;
    }
    if (first.isOptional) {
      const next = this.#opened({ ...prefix, open: prefix.open.slice(1) });
      if (this.#visit(next)) yield next;
    }
    if ((this.#unanswered[0]?.[0]?.demand.called ?? Number.POSITIVE_INFINITY) > first.returned) return;
    this.#postponed[prefix.begun] ??= [];
    this.#postponed[prefix.begun]?.push(prefix);
  }

  /** Extends the longest postponed prefix by unanswered calls. Returns nothing if none is left. */
  #resume(): Iterator<Prefix>[] {
    while (this.#postponed.length > 0) {
      const prefix = this.#postponed.at(-1)?.shift();
      if (prefix !== undefined)
        return [this.#withUnanswered(prefix, this.#at(prefix.open[0]).returned).values()];
      this.#postponed.pop();
    }
    return [];
  }

  /** All of these prefixes are visited before any is extended, so that they rule out the longer ways to their states. */
  #withUnanswered(prefix: Prefix, until: number): Prefix[] {
    return this.#unanswered.flatMap((calls) => {
      const unused = calls.find(({ bit }) => (prefix.used & bit) === 0n);
      if (unused === undefined || unused.demand.called > until) return [];
      const after = this.#step(prefix, unused.demand);
      if (after === null || after.text === prefix.text) return [];
      const next = { ...prefix, ...after, used: prefix.used | unused.bit };
      return this.#visit(next) ? next : [];
    });
  }

  /** Adds the calls that began before the first return that is still open. Only those can take effect next. */
  #opened(prefix: Prefix): Prefix {
    let { begun, open } = prefix;
    for (; begun < this.#answered.length; begun += 1) {
      if (open.length > 0 && this.#at(begun).called > this.#at(open[0]).returned) break;
      open = [...open, begun].sort((a, b) => this.#at(a).returned - this.#at(b).returned);
    }
    return { ...prefix, begun, open };
  }

  /** Returns whether the prefix is new. */
  #visit({ text, begun, open, used }: Prefix): boolean {
    const key = `${begun} ${open.join()} ${text.length > TEXT_MAX ? hash('sha256', text, 'base64') : text}`;
    const earlier = this.#visited.getOrInsert(key, []);
    if (earlier.some((fewer) => (fewer & used) === fewer)) return false;
    earlier.push(used);
    return true;
  }

  /** Returns the state after a call, or null if the model gives it another output. */
  #step({ state, text }: Prefix, demand: Demand): Pick<Prefix, 'state' | 'text'> | null {
    const { input, output: observed } = demand.source;
    this.#steps += 1;
    const result = this.#model.step(state, input, observed);
    const step = (): string => `\`step\` for ${shown(input)}`;
    if (!Array.isArray(result) || ![1, 2].includes(result.length))
      throw new TypeError(`${step()} returned ${shown(result)}, expected [state, output]`);
    if (typeof state === 'object' && stateText(state) !== text)
      throw new TypeError(`${step()} changed its state, which the search still needs. Return a changed copy`);
    const [next, output] = result;
    if (
      demand.output !== null &&
      demand.output !==
        comparing(
          () => `the output of ${step()}`,
          () => valueText(output),
        )
    ) {
      const { blocked, outputs } = this.#deadEnd as DeadEnd;
      if (blocked === demand && outputs.size < OUTPUTS_SHOWN) outputs.add(shown(output));
      return null;
    }
    return {
      state: next,
      text:
        next === state
          ? text
          : comparing(
              () => `the state from ${step()}`,
              () => stateText(next),
            ),
    };
  }

  #at(position: number | undefined): Demand {
    return this.#answered[position ?? 0] as Demand;
  }
}
