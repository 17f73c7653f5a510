import { expect, it } from 'vitest';
import { SignalDeadlines } from '../../../src/node/proposals/signal-deadlines.ts';
import { loneQueue } from './lone-queue.ts';

const caller = { resolve() {}, reject() {} };

/** Each step is a call that is aborted, answered or still waiting at an age, or a pause with a closed or an open gate. */
function estimateAfter(steps: string, shared?: AbortController): number {
  let now = 0;
  const deadlines = new SignalDeadlines({ now: () => now });
  for (const [kind, ms] of steps.split(', ').map((step) => step.split(' '))) {
    const controller = shared ?? new AbortController();
    const watched = kind === 'pause' || kind === 'open' ? null : deadlines.watch(controller.signal, caller);
    now += Number(ms);
    if (kind === 'open') deadlines.onGateOpen();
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
  [`waiting 0, ${THRICE}`, Infinity],
  [`${THRICE}, waiting 1100`, 1020],
  ['aborted 950, aborted 950, aborted 950, waiting 1045', 950],
  [`${THRICE}, waiting 1200`, Infinity],
  [`${THRICE}, open 0`, Infinity],
  [`${THRICE}, waiting 0, open 10`, 1020],
  ['aborted 1000, aborted 1000', Infinity],
  ['aborted 300, aborted 1500, aborted 40, aborted 700', Infinity],
])('after the calls "%s", the deadline of a signal is taken to be %d ms', (steps, timeoutMs) => {
  expect(estimateAfter(steps)).toBe(timeoutMs);
});

it('one signal that aborts many calls shows no deadline', () => {
  expect(estimateAfter(THRICE, new AbortController())).toBe(Infinity);
});

it('a queue forgets the deadline when it takes a call with an open gate', () => {
  const { clock, queue, propose } = loneQueue();
  const timeouts: number[] = [];
  const hold = ({ timeoutMs }): void => void timeouts.push(timeoutMs);
  const proposeAndAbort = (): void => {
    const controller = new AbortController();
    queue.hold = hold;
    propose(1, { signal: controller.signal });
    clock.advance(300);
    controller.abort();
  };
  for (let count = 0; count < 4; count += 1) proposeAndAbort();
  queue.hold = null;
  propose(1);
  proposeAndAbort();
  expect(timeouts).toEqual([5000, 5000, 5000, 300, 5000]);
});
