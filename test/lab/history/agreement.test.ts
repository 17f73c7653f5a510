import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  checkHistory,
  type Model,
  NotLinearizable,
  type RecordedCall,
  registers,
} from '../../../lab/index.ts';

type Call = RecordedCall;

const queue: Model<readonly number[], { add?: number }, number | null> = {
  init: () => [],
  step: (items, { add }) =>
    add === undefined ? [items.slice(1), items[0] ?? null] : [[...items, add], null],
};

/** Tries every order. A `relaxed` call may have any output, and may have had no effect. */
function byBruteForce(calls: readonly Call[], model: Model, relaxed: readonly Call[] = []): boolean {
  const extend = (state: unknown, left: readonly Call[]): boolean =>
    left.every((one) => one.return === undefined) ||
    left.some((one) => {
      if (left.some((other) => (other.return ?? Number.POSITIVE_INFINITY) < one.call)) return false;
      const rest = left.filter((other) => other !== one);
      const [next, output] = model.step(state, one.input, one.output);
      if (relaxed.includes(one)) return extend(next, rest) || extend(state, rest);
      return (one.return === undefined || output === one.output) && extend(next, rest);
    });
  return extend(model.init(), calls);
}

function historiesOf(answered: fc.Arbitrary<Pick<Call, 'input' | 'output'>>): fc.Arbitrary<Call[]> {
  const timed = (lengths: (number | null)[]) =>
    fc
      .tuple(answered, fc.integer({ min: 0, max: 6 }), fc.constantFrom(...lengths))
      .map(([{ input, output }, call, length]) =>
        length === null ? { input, call } : { input, output, call, return: call + length },
      );
  return fc
    .tuple(timed([0, 1, 3]), fc.array(timed([0, 1, 3, null, null]), { maxLength: 6, size: 'max' }))
    .map(([first, rest]) => [first, ...rest]);
}

const value = fc.constantFrom(null, 1, '1', { a: 1 });
const ofRegisters = historiesOf(
  fc.oneof(
    fc.record({ input: fc.record({ op: fc.constant('read') }), output: value }),
    fc.record({ input: fc.record({ op: fc.constant('write'), value }), output: fc.constant(null) }),
    fc.record({ input: fc.record({ op: fc.constant('cas'), expected: value, value }), output: fc.boolean() }),
  ),
);
const ofQueue = historiesOf(
  fc.oneof(
    fc.record({ input: fc.record({ add: fc.constantFrom(1, 2) }), output: fc.constant(null) }),
    fc.record({ input: fc.record({}), output: fc.constantFrom(null, 1, 2) }),
  ),
);

function contradictionIn(calls: readonly Call[], model: Model): readonly Call[] | null {
  try {
    checkHistory(calls, model);
    return null;
  } catch (error) {
    if (error instanceof NotLinearizable) return error.calls;
    throw error;
  }
}

it.each([
  ['the search for registers', registers, ofRegisters],
  ['the general search on registers', { ...registers }, ofRegisters],
  ['the general search on a queue', queue, ofQueue],
] as const)(
  '%s agrees with brute force, and names calls that contradict each other',
  async (_, model, histories) => {
    const verdicts = { passed: 0, violated: 0 };
    await fc.assert(
      fc.property(histories, (calls) => {
        const named = contradictionIn(calls, model);
        expect(named === null).toBe(byBruteForce(calls, model));
        verdicts[named === null ? 'passed' : 'violated'] += 1;
        if (named === null) return;
        const others = calls.filter((one) => !named.includes(one));
        expect(byBruteForce(calls, model, others)).toBe(false);
        // The search for registers relaxes the other calls even further, so it can name more.
        if (model !== registers)
          for (const one of named) expect(byBruteForce(calls, model, [...others, one])).toBe(true);
      }),
      { numRuns: 1000 },
    );
    expect(Math.min(verdicts.passed, verdicts.violated)).toBeGreaterThan(200);
  },
);
