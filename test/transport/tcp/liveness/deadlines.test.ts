import { describe, expect, it, vi } from 'vitest';
import { ioTimer } from '../../../../src/transport/tcp/liveness/io-timer.ts';
import { SilenceWatch } from '../../../../src/transport/tcp/liveness/silence-watch.ts';
import { TemporaryRefusals } from '../../../../src/transport/tcp/temporary-refusals.ts';
import { ManualClock, TurnlessClock } from '../../../node/manual-clock.ts';

it('an I/O timer can be stopped before it is due, and during the two polls after that', () => {
  const clock = new ManualClock();
  const [timer, callback] = [ioTimer(clock), vi.fn()];
  timer.start(10, callback);
  timer.stop();
  expect(clock.timersSet).toBe(0);
  timer.start(10, callback);
  clock.advance(10);
  clock.endTurn();
  timer.stop();
  clock.endTurn();
  expect(callback).not.toHaveBeenCalled();
});

describe('a connection counts as silent', () => {
  function timesWith(options): { pingMs?: number; silentMs?: number } {
    const clock = new TurnlessClock();
    const [start, times] = [clock.now(), {}];
    const note = (name: string) => () => (times[name] ??= clock.now() - start);
    new SilenceWatch(clock, { ping: note('pingMs'), onChange: note('silentMs') }, options).noteSent(0);
    clock.advance(10_000);
    return times;
  }

  it('at the end of its patience', () => {
    expect(timesWith({ patienceMs: 2000 }).silentMs).toBe(2000);
  });

  it('only once its ping has had the longest tolerated round trip', () => {
    const { pingMs, silentMs } = timesWith({ patienceMs: 2000, roundTripMsMax: () => 3000 });
    expect(silentMs - pingMs).toBe(3000);
  });
});

describe('a temporary refusal', () => {
  it.each([
    [[14_999, 14_999, 1], true],
    [[14_999, 14_999, 2], false],
    [[14_999, 15_000, 2], true],
  ])('that recurs after %j ms is still temporary: %s', (pauses, isTemporary) => {
    const clock = new ManualClock();
    const refusals = new TemporaryRefusals(clock);
    for (const ms of pauses) {
      refusals.record('a');
      clock.advance(ms);
    }
    expect(refusals.record('a')).toBe(isTemporary);
  });

  it.each([
    [255, false],
    [256, true],
  ])('with %i others between its occurrences is forgotten: %s', (others, isForgotten) => {
    const clock = new ManualClock();
    const refusals = new TemporaryRefusals(clock);
    for (const round of [1, 2, 3]) {
      refusals.record('a');
      for (let at = 0; at < others; at += 1) refusals.record(`${round} ${at}`);
      clock.advance(10_000);
    }
    expect(refusals.record('a')).toBe(isForgotten);
  });
});
