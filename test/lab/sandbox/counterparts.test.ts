// The sandbox has its own versions of some APIs. Each program here must have the same outcome with those as with the real ones.
import util from 'node:util';
import { describe, expect, it } from 'vitest';
import { withEnvironment } from '../../../lab/user-tests/sandbox/environment.ts';
import { withSandbox } from '../../../lab/user-tests/sandbox/sandbox.ts';

/** No program waits for a timer that is this long, so its outcome does not depend on the machine's speed. */
const LONG_MS = 3_600_000;

const turn = () => new Promise((resolve) => setImmediate(resolve));
const outcomesOf = async (promises) =>
  (await Promise.allSettled(promises)).map(
    ({ value, reason }) => value ?? `${reason?.name} ${reason?.code} ${reason?.message} ${reason?.cause}`,
  );

async function expectSameOutcome(program) {
  const environment = { now: () => 5, random: () => 0.5, process: {} };
  const real = await program();
  expect(await withSandbox([], () => withEnvironment(environment, program))).toEqual(real);
}

describe('util.throttle', () => {
  it.each([{}, { strict: true }, { overflow: 'drop' }, { maxPending: 1 }, { concurrency: 1 }])(
    'with %o',
    (options) =>
      expectSameOutcome(async () => {
        const double = util.throttle(async (n) => (n === 2 ? JSON.parse('') : 2 * n), 3, LONG_MS, options);
        const look = () => [
          double.hasImmediateCapacity(),
          double.activeCount,
          double.pendingCount,
          double.pending === null,
        ];
        const states = [double.name, double.length, Object.keys(double), double.unref() === double, look()];
        const outcomes = outcomesOf([1, 2, 3, 4, 5].map((n) => double(n)));
        states.push(look());
        await turn();
        states.push(look());
        double.cancel('enough');
        return [states, await outcomes, look(), await double(6)];
      }),
  );
});

describe('util.debounce', () => {
  it.each([{}, { leading: true }, { rejectOnCancel: true }])('with %o', (options) =>
    expectSameOutcome(async () => {
      const calls = [];
      const save = util.debounce((n) => calls.push(n), LONG_MS, options);
      const promises = [save(1), save(2), save(3)];
      const states = [Object.keys(save), save.pendingCount, save.pending === promises[2]];
      save.flush();
      promises.push(save(4), save(5));
      save.cancel();
      return [states, calls, await outcomesOf(promises), save.pending];
    }),
  );
});

it.each([
  ['throttle', [1, LONG_MS]],
  ['debounce', [LONG_MS]],
])('util.%s follows its signal, and checks its arguments', (name, limits) =>
  expectSameOutcome(async () => {
    const controller = new AbortController();
    const limited = util[name]((n) => n, ...limits, { signal: controller.signal });
    const promises = [limited(1), limited(2)];
    controller.abort('closing');
    return outcomesOf([...promises, limited(3), Promise.try(() => util[name](() => {}, -1))]);
  }),
);

describe('navigator.locks', () => {
  const held = async () =>
    Object.values(await navigator.locks.query()).map((locks) =>
      locks.map(({ name, mode }) => `${name} ${mode}`),
    );

  it('grants shared and exclusive locks in the order of their requests', () =>
    expectSameOutcome(async () => {
      const [log, gate] = [[], Promise.withResolvers()];
      const requests = ['shared', 'shared', 'exclusive', 'shared'].map((mode, at) =>
        navigator.locks.request('a', { mode }, async (lock) => {
          log.push(`${at} has ${lock.name} ${lock.mode}`);
          await gate.promise;
          return at === 2 ? JSON.parse('') : at;
        }),
      );
      log.push(await navigator.locks.request('b', (lock) => lock.mode), await held());
      log.push(
        await navigator.locks.request('a', { mode: 'shared', ifAvailable: true }, (lock) => lock === null),
      );
      gate.resolve();
      return [await outcomesOf(requests), log, await held()];
    }));

  it('lets a request be aborted, and a lock be stolen', () =>
    expectSameOutcome(async () => {
      const [controller, granted] = [new AbortController(), Promise.withResolvers()];
      const holder = navigator.locks.request('a', () => new Promise(granted.resolve));
      const aborted = navigator.locks.request('a', { signal: controller.signal }, () => 'aborted too late');
      const outcomes = outcomesOf([holder, aborted, navigator.locks.request('a', () => 'last')]);
      await granted.promise;
      controller.abort();
      return [await navigator.locks.request('a', { steal: true }, () => 'stolen'), await outcomes];
    }));

  it('rejects invalid requests', () =>
    expectSameOutcome(() => {
      const signal = new AbortController().signal;
      const options = [
        { mode: 'any' },
        { steal: true, mode: 'shared' },
        { ifAvailable: true, signal },
        { signal: AbortSignal.abort() },
      ];
      const invalid = [['-a', () => 1], ['a'], ...options.map((one) => ['a', one, () => 1])];
      return outcomesOf(invalid.map((given) => navigator.locks.request(...given)));
    }));
});

it('sessionStorage keeps texts as items and as properties', () =>
  expectSameOutcome(async () => {
    sessionStorage.setItem('a', 1);
    sessionStorage.b = null;
    const full = [
      sessionStorage.a,
      sessionStorage.getItem('b'),
      sessionStorage.length,
      sessionStorage.key(1),
      { ...sessionStorage },
    ];
    delete sessionStorage.a;
    const fewer = ['a' in sessionStorage, 'b' in sessionStorage, sessionStorage.getItem('a')];
    sessionStorage.clear();
    return [full, fewer, sessionStorage.length];
  }));
