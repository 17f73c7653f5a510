import { describe, expect, it } from 'vitest';
import { HandshakePacer, STARTS_PER_TURN_MAX } from '../../../src/transport/tcp/handshake-pacer.ts';
import { HandshakeSlots } from '../../../src/transport/tcp/handshake-slots.ts';
import { ManualClock } from '../../node/manual-clock.ts';

const from = (host: string, count: number) =>
  Array.from({ length: count }, (_, number) => ({ host, number }));

describe('the slots for unfinished handshakes', () => {
  it('keep the first half through any flood, and evict the oldest of the rest', () => {
    const slots = new HandshakeSlots(4);
    const all = from('a', 100);
    expect(all.map((one) => slots.take(one))).toEqual([null, null, null, null, ...all.slice(2, -2)]);
    expect(slots.holders()).toEqual([...all.slice(0, 2), ...all.slice(-2)]);
  });

  it('never let a flood from one host evict the handshake of another', () => {
    const slots = new HandshakeSlots(8);
    const member = { host: 'member' };
    for (const one of [...from('flood', 4), member, ...from('flood', 100)]) slots.take(one);
    expect(slots.holders()).toContain(member);
    expect(slots.holders()).toHaveLength(8);
  });

  it('are free again after a release, however often it is repeated', () => {
    const slots = new HandshakeSlots(4);
    const first = from('a', 4);
    for (const one of first) slots.take(one);
    for (const one of [...first, ...first]) slots.release(one);
    const second = from('b', 5);
    expect(second.map((one) => slots.take(one))).toEqual([null, null, null, null, second[2]]);
  });
});

describe('the pacing of TLS handshakes', () => {
  function saturated() {
    const clock = new ManualClock();
    const pacer = new HandshakePacer(clock);
    const started: string[] = [];
    const schedule = (host: string, number: number) =>
      pacer.schedule(host, () => started.push(host + number));
    for (let number = 0; number < STARTS_PER_TURN_MAX; number += 1) schedule('early', number);
    expect(started.splice(0)).toHaveLength(STARTS_PER_TURN_MAX);
    return { clock, schedule, started };
  }

  it('starts a limited number per turn, until none is waiting', () => {
    const { clock, schedule, started } = saturated();
    for (let number = 0; number < 2 * STARTS_PER_TURN_MAX + 1; number += 1) schedule('a', number);
    const counts = [1, 2, 3, 4, 5].map(() => {
      const count = started.splice(0).length;
      clock.endTurn();
      return count;
    });
    expect(counts).toEqual([0, STARTS_PER_TURN_MAX, STARTS_PER_TURN_MAX, 1, 0]);
  });

  it('lets hosts take turns, each with its newest connection first', () => {
    const { clock, schedule, started } = saturated();
    for (let number = 0; number < 100; number += 1) schedule('flood', number);
    schedule('member', 1);
    schedule('flood', 100);
    clock.endTurn();
    expect(started.slice(0, 3)).toEqual(['flood100', 'member1', 'flood99']);
  });

  it('cancels a handshake only while it is waiting', () => {
    const { clock, schedule, started } = saturated();
    const [cancelFirst, cancelSecond] = [schedule('a', 1), schedule('a', 2)];
    expect([cancelFirst(), cancelFirst()]).toEqual([true, false]);
    clock.endTurn();
    expect([started, cancelSecond()]).toEqual([['a2'], false]);
  });
});
