import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { Automaton } from '../../../lab/kontiki-tests/explore/automaton.ts';
import { Cluster, localFailure } from '../../../lab/kontiki-tests/explore/cluster.ts';
import type { Model, Situation } from '../../../lab/kontiki-tests/explore/model.ts';
import { stepOf } from '../../../lab/kontiki-tests/explore/monitor.ts';
import type { Input, Replica } from '../../../lab/kontiki-tests/explore/replica.ts';
import {
  type BudgetName,
  type Budgets,
  budgetOf,
  mayHappen,
  type Scope,
} from '../../../lab/kontiki-tests/explore/scope.ts';
import { scopes } from '../../../lab/kontiki-tests/explore/scopes.ts';
import { Search } from '../../../lab/kontiki-tests/explore/search.ts';
import { mutants } from '../../../lab/kontiki-tests/zoo/mutants.ts';
import { packageFolder } from '../../../src/tooling/package.ts';
import { type Audit, auditModel, compare } from './equal-successors.ts';
import { scopeNamed } from './scope-named.ts';

const keyOf = ({ replicas, monitor }: Situation): string => [monitor, ...replicas].map(({ id }) => id).join();

/**
 * A breadth-first search that skips only identical states, and tries every subset of the messages after each
 * step. Returns the fewest steps that reach each situation.
 */
function naiveDepths(model: Model, scope: Scope): Map<string, number> {
  const depths = new Map<string, number>();
  const seen = new Set<string>();
  const queue: { situation: Situation; network: number[]; left: Budgets; depth: number }[] = [];
  const arrive = (situation: Situation, all: number[], left: Budgets, depth: number): void => {
    if (!depths.has(keyOf(situation))) depths.set(keyOf(situation), depth);
    for (let subset = 0; subset < 2 ** all.length; subset += 1) {
      const network = all.filter((_, at) => (subset >> at) & 1).sort();
      const key = `${keyOf(situation)} ${network} ${Object.values(left)}`;
      if (network.length > (scope.budgets.messages ?? 0) || seen.has(key)) continue;
      seen.add(key);
      queue.push({ situation, network, left, depth });
    }
  };
  arrive(model.start, [...model.start.sent], scope.budgets, 0);
  for (const { situation, network, left, depth } of queue) {
    const take = (position: number, input: Input, rest: number[], budget: BudgetName | null): void => {
      if (budget !== null && !left[budget]) return;
      const next = model.next(situation, position, input);
      arrive(
        next,
        [...rest, ...next.sent],
        budget ? { ...left, [budget]: (left[budget] ?? 0) - 1 } : left,
        depth + 1,
      );
    };
    for (const [at, id] of network.entries()) {
      const message = model.messages[id];
      if (message === undefined) throw new Error(`there is no message ${id}`);
      take(message.to, message.envelope, network.toSpliced(at, 1), null);
      take(message.to, message.envelope, network, 'duplicates');
    }
    for (const [position, { view }] of situation.replicas.entries()) {
      for (const action of view.actions) {
        if (action === 'persist' || action === 'store-chunk') take(position, action, network, null);
        else if (mayHappen(scope, action, view.state.self.id))
          take(position, action, network, budgetOf[action]);
      }
    }
  }
  return depths;
}

describe('the exhaustive search', () => {
  test.each<[string, Budgets]>([
    ['replication', { commands: 2, messages: 1 }],
    ['replication', { commands: 1, crashes: 1, duplicates: 1, messages: 2 }],
    ['pre-vote', { timeouts: 2, messages: 2 }],
  ])('reaches what a naive search reaches, in order of distance: %s with %j', (name, budgets) => {
    const scope = scopeNamed(name, { budgets });
    const search = new Search(scope).run();
    const found = search.situations.map(keyOf);
    const depths = naiveDepths(search.model, scope);
    expect(found.length).toBeGreaterThan(20);
    expect(found.toSorted()).toEqual([...depths.keys()].sort());
    const inOrderFound = found.map((key) => depths.get(key) ?? 0);
    expect(inOrderFound).toEqual(inOrderFound.toSorted((a, b) => a - b));
  });

  test('gives the same counts however the work is sliced', () => {
    const scope = scopeNamed('pre-vote', { budgets: { timeouts: 1, duplicates: 1, messages: 24 } });
    const [whole, sliced] = [new Search(scope).run(), new Search(scope)];
    while (!sliced.isOver) sliced.run(7);
    expect([sliced.states, sliced.depth, sliced.reached]).toEqual([whole.states, whole.depth, whole.reached]);
  });

  test('records the fewest steps to each milestone, and lists those that the budgets rule out', () => {
    const search = new Search(scopeNamed('pre-vote', { budgets: { timeouts: 1, messages: 24 } })).run();
    // A timeout, and then a request and a response for both the pre-vote and the vote.
    expect(search.reached.get('another leader is elected')).toBe(5);
    expect(search.missed).toEqual(['two followers ask for pre-votes at once']);
  });

  test('never delivers a message that the scope always loses', () => {
    const scope = scopeNamed('pre-vote', { budgets: { timeouts: 1, messages: 24 }, lost: ['n3->n2 Vote'] });
    expect(new Search(scope).run().missed).toContain('another leader is elected');
  });
});

describe('canonical forms', () => {
  test('replicas and checkers with equal forms have equal successors', () => {
    const audit = auditModel(new Search(scopeNamed('replication')).run(150).model, 10);
    expect(audit.differences).toEqual([]);
    expect(audit.pairs).toBeGreaterThan(20);
  });

  test('the comparison of successors detects a form that leaves out state', () => {
    const create = () => {
      let count = 0;
      const step = (by: number): boolean => {
        count += by;
        return count > 3;
      };
      return { step, form: () => String(count % 2) };
    };
    const automaton = new Automaton<number, boolean, null>(create, () => null);
    automaton.next(automaton.next(automaton.start, 1).to, 1);
    automaton.next(automaton.start, 3);
    const audit: Audit = { pairs: 0, differences: [] };
    compare(automaton, 10, audit, { inputsOf: () => [1], behaviour: (_, output) => String(output) });
    expect(audit.differences).toEqual(['false\ntrue']);
  });

  test("a checker's memory includes all of its private fields", () => {
    const folder = join(packageFolder, 'lab', 'worlds', 'checkers');
    const sources = readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((file) => file.endsWith('.ts'))
      .map((file) => ({ file, text: readFileSync(join(folder, file), 'utf8') }))
      .filter(({ text }) => text.includes('get memory()'));
    expect(sources.length).toBeGreaterThanOrEqual(10);
    for (const { file, text } of sources) {
      const getter = /get memory\(\).*?\n {2}\}/s.exec(text)?.[0];
      for (const [, field] of text.matchAll(/^ {2}(?:readonly )?(#\w+)(?::| =)/gm))
        expect(getter, file).toMatch(new RegExp(`${field}\\b`));
    }
  });

  test('a checker cannot read a field of the core that its verdicts are not keyed by', () => {
    for (const { view } of new Cluster(scopeNamed('elections')).replicas) {
      expect(stepOf(view).role).toBe('follower');
      expect(() => stepOf(view).log).toThrow('stepOf must copy it');
    }
  });
});

describe('the shipped scopes', () => {
  test.each(scopes)('$name is prepared without a violation, and has milestones and mutants', (scope) => {
    const search = new Search(scope);
    expect(search.counterexample).toBeNull();
    expect(search.missed.length).toBeGreaterThanOrEqual(3);
    expect([...search.reached.keys()], 'milestones that hold before the first step').toEqual([]);
    expect(scope.mutants).not.toEqual([]);
    expect(mutants.map(({ name }) => name)).toEqual(expect.arrayContaining([...scope.mutants]));
  });
});

test('the invariants of a replica cover every entry of its log cache', () => {
  const [{ view }] = new Cluster(scopeNamed('reads')).replicas as [Replica];
  const bytesThrough = view.log.bytesThrough.with(0, -1);
  expect(localFailure({ view, error: null })).toBeNull();
  expect(
    localFailure({ view: { ...view, log: { ...view.log, bytesThrough } }, error: null })?.message,
  ).toMatch(/running total of -1 bytes/);
});
