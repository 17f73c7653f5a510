import { describe, expect, it } from 'vitest';
import { setUp } from './read-queue-rig.ts';

describe('linearizable reads', () => {
  it('can be granted or aborted in 20,000 separate batches without quadratic cost', () => {
    const { queue, cancelled } = setUp(100_000);
    const stops: AbortController[] = [];
    for (let turn = 1; turn <= 20_000; turn += 1) {
      const stop = new AbortController();
      stops.push(stop);
      queue.read('x', 'linearizable', { signal: stop.signal }).catch(() => {});
      queue.flush();
    }
    for (let turn = 1; turn <= 10_000; turn += 1) queue.granted({ boot: 1, sequence: turn }, turn % 10);
    // The reads with a read index above 5 are granted but not yet answered.
    expect(queue.unsettled).toBe(14_000);
    for (const stop of stops) stop.abort();
    expect(queue.unsettled).toBe(0);
    expect(cancelled).toHaveLength(10_000);
  });

  it('can be aborted in one batch of 50,000 without quadratic cost', () => {
    const { queue, cancelled } = setUp(100_000);
    const stops = Array.from({ length: 50_000 }, () => new AbortController());
    for (const { signal } of stops) queue.read('x', 'linearizable', { signal }).catch(() => {});
    queue.flush();
    for (const stop of stops) stop.abort();
    expect(queue.unsettled).toBe(0);
    expect(cancelled).toEqual([1]);
  });
});
