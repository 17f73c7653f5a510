import { expect, it } from 'vitest';
import { SharedEndpoint } from '../../src/host/shared-endpoint.ts';
import { ExistingClusterDetector } from '../../src/node/membership/existing-cluster-detector.ts';
import { defaultRaftOptions } from '../../src/raft/options.ts';
import { ManualClock } from '../node/manual-clock.ts';

it.each([
  { callsAgainWithinMs: 2_500, afterMs: 0, waitMs: 2_500 },
  { callsAgainWithinMs: 2_500, afterMs: 3_000, waitMs: 2_000 },
  { callsAgainWithinMs: 0, afterMs: 3_000, waitMs: 0 },
])(
  'a new group waits $waitMs ms if its host has accepted no connection for $afterMs ms',
  async ({ callsAgainWithinMs, afterMs, waitMs }) => {
    const clock = new ManualClock();
    const transport = { callsAgainWithinMs, lastCallMsAgo: Infinity, async open() {} };
    const endpoint = new SharedEndpoint('n1', transport, clock);
    await endpoint.open({ id: 'n1', incarnation: 'a'.repeat(16), boot: 1, clusterId: null }, () => {});
    await clock.advance(afterMs);
    const view = endpoint.forGroup('orders', () => {});
    const detector = new ExistingClusterDetector(view, clock, defaultRaftOptions);
    expect(detector.waitUntil - clock.now()).toBe(waitMs);
  },
);
