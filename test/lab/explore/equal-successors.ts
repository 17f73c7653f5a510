import type { Automaton, Machine, Node } from '../../../lab/kontiki-tests/explore/automaton.ts';
import type { Model } from '../../../lab/kontiki-tests/explore/model.ts';

export interface Audit {
  /** The number of pairs of different histories with equal forms that were compared. */
  pairs: number;
  readonly differences: string[];
}

/**
 * Checks that machines with equal canonical forms have equal successors. A search continues only from the
 * first history that reached a form, so this takes the same steps after the other histories too.
 *
 * @param pairsMax - The number of other histories to try for each automaton, spread evenly over all of them.
 */
export function auditModel({ replicas, monitor }: Model, pairsMax: number): Audit {
  const audit: Audit = { pairs: 0, differences: [] };
  for (const automaton of replicas) {
    compare(automaton, pairsMax, audit, {
      inputsOf: ({ edges }) => [...edges.keys()],
      behaviour: (replica, { sent, facts }) => JSON.stringify([sent, facts, replica.actions, replica.form()]),
    });
  }
  // A correct core violates nothing, so the checkers also get facts from other states, which they often reject.
  const anyFacts = spread([...new Set(monitor.nodes.flatMap(({ edges }) => [...edges.keys()]))], 8);
  compare(monitor, pairsMax, audit, {
    inputsOf: ({ edges }) => [...spread([...edges.keys()], 4), ...anyFacts],
    behaviour: (checkers, failure) => failure?.checker ?? checkers.form(),
  });
  return audit;
}

export function compare<Input, Output, View, M extends Machine<Input, Output>>(
  automaton: Automaton<Input, Output, View, M>,
  pairsMax: number,
  audit: Audit,
  by: {
    readonly inputsOf: (node: Node<Input, Output, View>) => Input[];
    readonly behaviour: (machine: M, output: Output) => string;
  },
): void {
  const merges = automaton.nodes
    .flatMap((from) => [...from.edges].map(([input, { to }]) => ({ from, input, to })))
    .filter(({ from, input, to }) => to.origin?.from !== from || to.origin.input !== input);
  for (const { from, input, to } of spread(merges, pairsMax)) {
    audit.pairs += 1;
    for (const next of by.inputsOf(to)) {
      const [first, other] = [automaton.machineAt(to), automaton.machineAt(from)];
      other.step(input);
      const [expected, found] = [
        by.behaviour(first, first.step(next)),
        by.behaviour(other, other.step(next)),
      ];
      if (found !== expected) audit.differences.push(`${expected}\n${found}`);
    }
  }
}

function spread<T>(all: readonly T[], countMax: number): T[] {
  const stride = Math.ceil(all.length / countMax);
  return all.filter((_, at) => at % stride === 0);
}
