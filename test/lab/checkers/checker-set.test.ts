import { expect, test } from 'vitest';
import type { Checker, Violation } from '../../../lab/worlds/checkers/checker.ts';
import { CheckerSet } from '../../../lab/worlds/checkers/checker-set.ts';
import { standardCheckers } from '../../../lab/worlds/checkers/standard-checkers.ts';
import { History } from '../../../lab/worlds/workload/history.ts';
import type { Observation } from '../../../src/node/base/observation.ts';

/** A checker that reports a violation for every observation and counts how often it is called. */
class FailingChecker implements Checker {
  readonly property = 'nothing happens';
  calls = 0;
  readonly name: string;
  constructor(name: string) {
    this.name = name;
  }
  observe({ atMs }: { atMs: number }): Violation {
    this.calls += 1;
    return { checker: this.name, message: 'something happened', atMs };
  }
  finish(atMs: number): Violation {
    return this.observe({ atMs });
  }
}

class PassingChecker implements Checker {
  readonly name = 'content';
  readonly property = 'anything may happen';
  calls = 0;
  observe(): null {
    this.calls += 1;
    return null;
  }
  finish(): null {
    return this.observe();
  }
}

test('a checker that reported a violation is not called again, while the other checkers still are', () => {
  const [first, second, passing] = [
    new FailingChecker('first'),
    new FailingChecker('second'),
    new PassingChecker(),
  ];
  const set = new CheckerSet([passing, first, second]);
  const crash = { atMs: 5, replica: 'n1', kind: 'crashed', power: false } as const;
  expect(set.observe(crash)).toMatchObject({ checker: 'first', atMs: 5 });
  expect(set.observe(crash)).toBe(null);
  expect(set.finish(9)).toBe(null);
  expect([first.calls, second.calls, passing.calls]).toEqual([1, 1, 3]);
  expect(set.violations.map(({ checker }) => checker)).toEqual(['first', 'second']);
  expect(set.results().map(({ name, passed }) => [name, passed])).toEqual([
    // No replica has reported an event.
    ['content', null],
    ['first', false],
    ['second', false],
  ]);
});

test('a checker receives only the kinds of replica event listed in its `watches`, plus all machine events such as crashes', () => {
  const selective = Object.assign(new PassingChecker(), { watches: ['stopped'] as const });
  const set = new CheckerSet([selective]);
  const observe = (observation: Observation): null | Violation =>
    set.observe({ atMs: 1, replica: 'n1', kind: 'replica', observation });
  observe({ kind: 'persisted', writeId: { boot: 1, sequence: 1 } });
  expect(selective.calls).toBe(0);
  observe({ kind: 'stopped', error: null });
  set.observe({ atMs: 2, replica: 'n1', kind: 'wiped' });
  expect(selective.calls).toBe(2);
});

test('the standard checkers have unique kebab-case names', () => {
  const names = standardCheckers({
    history: new History(),
    decodeCommand: () => null,
    decodeResult: null,
    digestOf: () => null,
  }).map(({ name }) => name);
  expect(names.length).toBeGreaterThan(0);
  expect(new Set(names).size).toBe(names.length);
  for (const name of names) expect(name).toMatch(/^[a-z]+(-[a-z]+)*$/);
});
