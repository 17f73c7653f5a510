import { describe, expect, it } from 'vitest';
import {
  checkHistory,
  History,
  type Model,
  NotLinearizable,
  type RecordedCall,
  registers,
  TestUndecided,
} from '../../../lab/index.ts';

const counter: Model<number, string, number> = {
  init: () => 0,
  step: (count, op) => (op === 'add' ? [count + 1, count + 1] : [count, count]),
};

const inTurn = (...calls: [input: unknown, output?: unknown][]): RecordedCall[] =>
  calls.map(([input, output], at) => ({ input, output, call: 2 * at, return: 2 * at + 1 }));

function violationOf(calls: Iterable<RecordedCall>, model: Model): NotLinearizable {
  try {
    checkHistory(calls, model);
  } catch (error) {
    if (error instanceof NotLinearizable) return error;
    throw error;
  }
  throw new Error('the history passed');
}

describe('a violation', () => {
  const stale = inTurn(
    [{ op: 'write', key: 'y', value: 7 }],
    [{ op: 'write', key: 'x', value: '<b>' }],
    [{ op: 'read', key: 'x' }, '<b>'],
    [{ op: 'read', key: 'x' }, null],
  );

  it('lists only the contradicting calls, as bars', () => {
    expect(violationOf(stale, registers).message).toBe(
      [
        "these 2 calls on key 'x' cannot be put in one order:",
        "  |-|      { op: 'read', key: 'x' } returned '<b>' (from 4 to 5)",
        "      |-|  { op: 'read', key: 'x' } returned null (from 6 to 7)",
      ].join('\n'),
    );
  });

  it('has a page, on which values stay text', () => {
    const page = violationOf(stale, registers).page();
    expect(page.match(/class="bar"/g)).toHaveLength(2);
    expect(page).toContain("returned '&lt;b&gt;'");
    expect(page).not.toContain('<b>');
  });

  it('of any model is minimal, and says what the model answers', () => {
    const calls = inTurn(...Array.from({ length: 50 }, (_, at): [string, number] => ['add', at + 1]), [
      'get',
      49,
    ]);
    const { calls: named, message } = violationOf(calls, counter);
    expect(named).toEqual(calls.slice(-2));
    expect(message).toContain("the model answers 'get' with 50.");
  });

  it('is still small if the other calls leave too many states, and says what it assumes', () => {
    const log: Model<string, string, number> = {
      init: () => '',
      step: (text, more) => [text + more, text.length],
    };
    const calls = inTurn(
      ...Array.from({ length: 40 }, (_, at): [string, number] => [String.fromCharCode(65 + at), at]),
      ['!', 99],
    );
    const { calls: named, message } = violationOf(calls, log);
    expect(named).toEqual(calls.slice(-1));
    expect(message).toContain('This assumes that the other calls with an answer took effect');
  });
});

describe('an undecided history', () => {
  it.each([registers, { ...registers }])(
    'never passes, and does not hide a violation on another key',
    (model) => {
      const long = inTurn(
        ...Array.from({ length: 20 }, (_, value): [object] => [{ op: 'write', key: 'a', value }]),
      );
      expect(checkHistory(long, model)).toEqual({ calls: 20, unknown: 0, keys: 1 });
      expect(() => checkHistory(long, model, { stepsMax: 5 })).toThrow(TestUndecided);
      expect(() =>
        checkHistory([...long, ...inTurn([{ op: 'read', key: 'b' }, 1])], model, { stepsMax: 5 }),
      ).toThrow(NotLinearizable);
    },
  );

  it('is one without any answer', () => {
    expect(() => checkHistory([], counter)).toThrow(TestUndecided);
    expect(() => checkHistory([{ input: 'add', call: 0 }], counter)).toThrow('none with a `return`');
  });

  it('does not come from many equal calls without an answer', () => {
    const lost = Array.from({ length: 100 }, () => ({ input: 'add', call: 0 }));
    expect(checkHistory([...lost, ...inTurn(['get', 60])], counter).unknown).toBe(100);
    expect(violationOf([...lost, ...inTurn(['get', 101])], counter).calls).toHaveLength(1);
  });
});

describe('a model', () => {
  class Hidden {
    readonly #count = 0;
    get count(): number {
      return this.#count;
    }
  }
  const cycle: unknown[] = [];
  cycle.push(cycle);

  it.each<[string, unknown]>([
    ['an instance of Hidden', { init: () => 0, step: () => [{ inner: new Hidden() }, 1] }],
    ['a function', { init: () => () => 0, step: (state: unknown) => [state, 1] }],
    ['a cycle', { init: () => cycle, step: (state: unknown) => [state, 1] }],
    ['changed its state', { init: () => [], step: (state: number[]) => [state, state.push(0)] }],
    ['expected [state, output]', { init: () => 0, step: async () => [1, 1] }],
    ['expected a model', { step: () => [1, 1] }],
  ])('is refused with "%s"', (message, model) => {
    expect(() => checkHistory(inTurn(['add', 1]), model as Model)).toThrow(message);
  });

  it('may depend on the order of a Map or Set in its state', () => {
    const oldest: Model<Set<string>, string, string> = {
      init: () => new Set(),
      step: (seen, name) => (name === '?' ? [seen, [...seen][0]] : [new Set([...seen, name]), undefined]),
    };
    for (const output of ['a', 'b']) {
      const calls = [
        { input: 'a', call: 0, return: 1 },
        { input: 'b', call: 0, return: 1 },
        { input: '?', output, call: 2, return: 3 },
      ];
      expect(checkHistory(calls, oldest).calls).toBe(3);
    }
  });

  it('may accept any of several outputs, whose fields can have any order', () => {
    const ids: Model<number[], null, { id: number; ok: boolean }> = {
      init: () => [],
      step: (given, _, seen) =>
        seen && !given.includes(seen.id)
          ? [[...given, seen.id], { ok: true, id: seen.id }]
          : [given, undefined],
    };
    const callsWith = (...given: number[]) =>
      inTurn(...given.map((id): [null, object] => [null, { id, ok: true }]));
    expect(checkHistory(callsWith(5, 3, 9), ids).calls).toBe(3);
    expect(violationOf(callsWith(5, 3, 5), ids).calls.map(({ call }) => call)).toEqual([0, 4]);
  });
});

describe('History', () => {
  it('records copies in the order of calls and returns, and passes on results and errors', async () => {
    const history = new History();
    const [slow, output] = [Promise.withResolvers<object>(), { n: 1 }];
    const first = history.record('slow', () => slow.promise);
    const fail = (message: string) => () => Promise.reject(new Error(message));
    const isRefusal = (error: unknown): boolean => String(error).includes('refused');
    await expect(history.record('lost', fail('timeout'), isRefusal)).rejects.toThrow('timeout');
    await expect(history.record('refused', fail('refused'), isRefusal)).rejects.toThrow('refused');
    slow.resolve(output);
    expect(await first).toBe(output);
    output.n = 2;
    expect([...history]).toEqual([
      { input: 'slow', output: { n: 1 }, call: 1, return: 4 },
      { input: 'lost', call: 2 },
    ]);
  });

  it('fails the check for an output that it could not record, even if the client ignored the error', async () => {
    const history = new History();
    await history.record('add', () => 1);
    await history.record('get', () => new Response('0')).catch(() => {});
    expect(() => checkHistory(history, counter)).toThrow(
      "the output of 'get' is not plain data: it contains an instance of",
    );
  });
});
