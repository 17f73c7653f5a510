import { createHash } from 'node:crypto';

/** A deterministic object that an `Automaton` can memoize. */
export interface Machine<Input, Output> {
  step(input: Input): Output;
  /** Returns the canonical form of the current state. States with equal forms must behave equally. */
  form(): string;
}

/** One distinct state of a machine. */
export interface Node<Input, Output, View> {
  readonly id: number;
  /** The transition by which the state was first reached, or null for the initial state. */
  readonly origin: { readonly from: Node<Input, Output, View>; readonly input: Input } | null;
  readonly view: View;
  /** The transitions computed so far. Inputs are compared by identity. */
  readonly edges: Map<Input, Edge<Input, Output, View>>;
}

export interface Edge<Input, Output, View> {
  readonly to: Node<Input, Output, View>;
  readonly output: Output;
}

/**
 * The state graph of a machine, built on demand. Each transition runs the machine once, and is a table lookup
 * from then on. A machine is put into a state by replaying the inputs that first led there, so it does not
 * have to support copying.
 */
export class Automaton<Input, Output, View, M extends Machine<Input, Output> = Machine<Input, Output>> {
  readonly start: Node<Input, Output, View>;
  /** The number of transitions for which the machine really ran. */
  transitions = 0;
  readonly #create: () => M;
  readonly #viewOf: (machine: M) => View;
  readonly #nodes = new Map<string, Node<Input, Output, View>>();

  /** @param viewOf - Returns what a node keeps of its machine, which takes no further steps. */
  constructor(create: () => M, viewOf: (machine: M) => View) {
    this.#create = create;
    this.#viewOf = viewOf;
    this.start = this.#nodeOf(create(), null);
  }

  get nodes(): Node<Input, Output, View>[] {
    return [...this.#nodes.values()];
  }

  next(from: Node<Input, Output, View>, input: Input): Edge<Input, Output, View> {
    let edge = from.edges.get(input);
    if (edge !== undefined) return edge;
    const machine = this.machineAt(from);
    const output = machine.step(input);
    edge = { to: this.#nodeOf(machine, { from, input }), output };
    from.edges.set(input, edge);
    this.transitions += 1;
    return edge;
  }

  /** Returns a new machine in the state of this node. */
  machineAt({ origin }: Node<Input, Output, View>): M {
    if (origin === null) return this.#create();
    const machine = this.machineAt(origin.from);
    machine.step(origin.input);
    return machine;
  }

  #nodeOf(machine: M, origin: Node<Input, Output, View>['origin']): Node<Input, Output, View> {
    const key = digestOf(machine.form());
    let node = this.#nodes.get(key);
    if (node === undefined) {
      node = { id: this.#nodes.size, origin, view: this.#viewOf(machine), edges: new Map() };
      this.#nodes.set(key, node);
    }
    return node;
  }
}

/** Shortens a canonical form, which has thousands of characters, to a key that does not collide in practice. */
export function digestOf(form: string): string {
  return createHash('sha1').update(form).digest('base64');
}
