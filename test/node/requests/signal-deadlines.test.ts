import { expect, it } from 'vitest';
import { SignalDeadlines } from '../../../src/node/requests/proposals/signal-deadlines.ts';

const caller = { resolve() {}, reject() {} };

/** Each step is a call that is aborted or answered at an age, or a pause. */
function estimateAfter(steps: string, shared?: AbortController): number {
  let now = 0;
  const deadlines = new SignalDeadlines({ now: () => now });
  for (const [kind, ms] of steps.split(', ').map((step) => step.split(' '))) {
    const controller = shared ?? new AbortController();
    const watched = deadlines.watch(controller.signal, caller);
    now += Number(ms);
    if (kind === 'answered') watched?.resolve(null);
    if (kind !== 'aborted') continue;
    controller.abort();
    watched?.reject(new Error('aborted'));
  }
  return deadlines.timeoutMs;
}

const THRICE = 'aborted 1000, aborted 1020, aborted 1010';

it.each([
  [THRICE, 1020],
  [`${THRICE}, answered 900, aborted 50, pause 50000`, 1020],
  [`${THRICE}, pause 60000`, Infinity],
  [`${THRICE}, answered 2000`, Infinity],
  [`answered 2000, ${THRICE}`, Infinity],
  ['aborted 1000, aborted 1000', Infinity],
  ['aborted 300, aborted 1500, aborted 40, aborted 700', Infinity],
])('after the calls "%s", the deadline of a signal is taken to be %d ms', (steps, timeoutMs) => {
  expect(estimateAfter(steps)).toBe(timeoutMs);
});

it('one signal that aborts many calls shows no deadline', () => {
  expect(estimateAfter(THRICE, new AbortController())).toBe(Infinity);
});
