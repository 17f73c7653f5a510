import { Socket } from 'node:net';
import { beforeEach, expect, it, vi } from 'vitest';
import { nodeClock } from '../../src/platform/system/node-clock.ts';

/** The watch counts real time in the timeouts of a socket. These are the sockets whose timeout is running. */
const waiting = new Set<Socket>();

beforeEach(() => {
  waiting.clear();
  vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  vi.spyOn(Socket.prototype, 'setTimeout').mockImplementation(function (this: Socket) {
    waiting.add(this);
    return this;
  });
  vi.useFakeTimers();
  return () => {
    vi.useRealTimers();
    vi.restoreAllMocks();
  };
});

const setTimer = (delayMs = 1000) => nodeClock().setTimer(delayMs, () => {});

function warningsAfter(realMs: number): number {
  for (let ms = 0; ms < realMs; ms += 100)
    for (const socket of [...waiting]) if (waiting.delete(socket)) socket.emit('timeout');
  return vi.mocked(process.emitWarning).mock.calls.length;
}

it('fake timers that stand still for 2 s cause one warning', () => {
  setTimer();
  setTimer();
  expect([warningsAfter(1900), warningsAfter(100)]).toEqual([0, 1]);
  setTimer();
  expect(warningsAfter(5000)).toBe(1);
});

it.each([
  ['is set', () => setTimer()],
  ['fires', () => vi.advanceTimersByTime(10)],
  ['is cleared', (timer) => nodeClock().clearTimer(timer)],
])('the 2 s begin again when another timer %s', (_, act) => {
  setTimer();
  const other = setTimer(10);
  warningsAfter(1900);
  act(other);
  expect([warningsAfter(1900), warningsAfter(100)]).toEqual([0, 1]);
});

it('the watch ends with the last timer, and begins again with the next', () => {
  nodeClock().clearTimer(setTimer());
  const [socket] = waiting;
  expect(warningsAfter(5000)).toBe(0);
  expect(socket.destroyed).toBe(true);
  setTimer();
  expect(warningsAfter(2000)).toBe(1);
});

it('real timers are not watched', () => {
  vi.useRealTimers();
  nodeClock().clearTimer(setTimer());
  expect(waiting.size).toBe(0);
});
