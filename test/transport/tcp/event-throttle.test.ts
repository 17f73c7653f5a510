import { describe, expect, it } from 'vitest';
import type { TransportEvent } from '../../../src/transport/contract.ts';
import { EventThrottle } from '../../../src/transport/tcp/event-throttle.ts';
import { ManualClock } from '../../node/manual-clock.ts';

const refused = (port: number, message = 'n3 belongs to another cluster'): TransportEvent => ({
  kind: 'refused',
  peer: 'n3',
  address: `10.0.0.3:${port}`,
  reason: 'other-cluster',
  message,
});
const lost: TransportEvent = { kind: 'disconnected', peer: 'n3', reason: 'cannot connect to 10.0.0.3:7001' };

describe('the filter that suppresses repeated transport events', () => {
  it('emits a repeated event once, whatever its source port, and again after an hour', () => {
    const clock = new ManualClock();
    const throttle = new EventThrottle(clock);
    expect([refused(1), refused(2), lost, lost].map((event) => throttle.shouldEmit(event))).toEqual([
      true,
      false,
      true,
      false,
    ]);
    expect(throttle.shouldEmit(refused(3, 'n3 belongs to yet another cluster'))).toBe(true);
    clock.advance(60 * 60_000 - 1);
    expect(throttle.shouldEmit(refused(4))).toBe(false);
    clock.advance(1);
    expect([throttle.shouldEmit(refused(5)), throttle.shouldEmit(refused(6))]).toEqual([true, false]);
  });

  it('emits a repeated failure again once a connection to that peer has succeeded, but still suppresses those of other peers', () => {
    const throttle = new EventThrottle(new ManualClock());
    const other: TransportEvent = { ...lost, peer: 'n33' };
    for (const event of [lost, other]) throttle.shouldEmit(event);
    throttle.reset('n3');
    expect([throttle.shouldEmit(lost), throttle.shouldEmit(other)]).toEqual([true, false]);
    const connected: TransportEvent = { kind: 'connected', peer: 'n3' };
    expect([throttle.shouldEmit(connected), throttle.shouldEmit(connected)]).toEqual([true, true]);
  });

  it('tracks at most 256 distinct events and evicts the oldest', () => {
    const throttle = new EventThrottle(new ManualClock());
    for (let i = 0; i < 257; i += 1) throttle.shouldEmit(refused(1, `stranger ${i}`));
    expect(throttle.shouldEmit(refused(1, 'stranger 1'))).toBe(false);
    expect(throttle.shouldEmit(refused(1, 'stranger 0'))).toBe(true);
  });
});
