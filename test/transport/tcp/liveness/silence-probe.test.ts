import { Socket } from 'node:net';
import { describe, expect, it, vi } from 'vitest';
import { SilenceProbe } from '../../../../src/transport/tcp/liveness/silence-probe.ts';
import { GRACE_MS } from '../../../../src/transport/tcp/liveness/silence-watch.ts';
import { TurnlessClock } from '../../../node/manual-clock.ts';

/** Starts a probe whose sockets connect to nothing, and emits these events on the first. */
function setUp(...events: string[]) {
  const clock = new TurnlessClock();
  const sockets: Socket[] = [];
  const onDead = vi.fn();
  const open = (): Socket => sockets[sockets.push(new Socket()) - 1];
  const probe = new SilenceProbe(clock, {
    wasIdle: true,
    redialMs: 100,
    handshakeTimeoutMs: 1000,
    open,
    onDead,
  });
  for (const event of events) sockets[0].emit(event);
  return { clock, sockets, onDead, probe };
}

it('an answer to the handshake shows after a grace period that the silent connection is dead', () => {
  const { clock, onDead } = setUp('connect', 'data');
  clock.advance(GRACE_MS - 1);
  expect(onDead).not.toHaveBeenCalled();
  clock.advance(1);
  expect(onDead).toHaveBeenCalledOnce();
});

it('a handshake that is reset is repeated', () => {
  const { clock, sockets } = setUp('connect', 'close');
  clock.advance(100);
  expect(sockets).toHaveLength(2);
});

it('a stopped probe does not dial again when its socket closes', () => {
  const { clock, sockets, probe } = setUp('connect');
  probe.stop();
  sockets[0].emit('close');
  expect(clock.timersSet).toBe(0);
});

describe('a dismissed probe', () => {
  it.each([[[]], [['connect', 'close']], [['connect', 'data']]])(
    'ends at once after the events %j',
    (events) => {
      const { clock, sockets, probe } = setUp(...events);
      probe.dismiss();
      expect([sockets[0].destroyed, clock.timersSet]).toEqual([true, 0]);
    },
  );

  it('lets a handshake go on until its timeout', () => {
    const { clock, sockets, probe } = setUp('connect');
    probe.dismiss();
    clock.advance(999);
    expect(sockets[0].destroyed).toBe(false);
    clock.advance(1);
    expect(sockets[0].destroyed).toBe(true);
  });

  it.each(['data', 'close'])('concludes nothing if that handshake ends with %s', (event) => {
    const { clock, sockets, probe } = setUp('connect');
    probe.dismiss();
    sockets[0].emit(event);
    expect([sockets[0].destroyed, clock.timersSet]).toEqual([true, 0]);
  });
});
