import { describe, expect, it } from 'vitest';
import { ExistingClusterDetector } from '../../../src/node/membership/existing-cluster-detector.ts';
import type { Envelope, Message } from '../../../src/raft/message.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import type { TransportIdentity } from '../../../src/transport/contract.ts';
import { ManualClock } from '../manual-clock.ts';

const from = { id: 'n2', incarnation: 'i2', boot: 1 };
const envelopeWith = (message: Message): Envelope => ({
  clusterId: 'c',
  group: 'default',
  from,
  to: { id: 'n1', incarnation: null },
  message,
});
const joinRequest = (lastLogIndex: number): Envelope =>
  envelopeWith({ kind: 'JoinRequest', address: 'n2', metadata: {}, lastLogIndex });

describe('detecting whether an existing cluster lists an empty replica', () => {
  it('concludes that none does only after peers have had time to reconnect, and remembers a member that connects', () => {
    const clock = new ManualClock();
    const callers: TransportIdentity[] = [];
    const transport = { callsAgainWithinMs: 2_500, callers: () => callers };
    const detector = new ExistingClusterDetector(transport, clock, defaultRaftOptions);
    clock.advance(2_499);
    expect(detector.isUnknown()).toBe(false);
    clock.advance(1);
    expect(detector.isUnknown()).toBe(true);
    callers.push({ ...from, clusterId: null });
    expect(detector.isUnknown()).toBe(true);
    callers.push({ ...from, clusterId: 'c' });
    expect(detector.isUnknown()).toBe(false);
    // A peer that has disconnected may only be restarting.
    callers.length = 0;
    expect(detector.isUnknown()).toBe(false);
    expect(detector.knownBy).toEqual([{ id: 'n2', clusterId: 'c' }]);
  });

  it('relies on messages if the transport does not report incoming connections', () => {
    const clock = new ManualClock();
    const detector = new ExistingClusterDetector({}, clock, defaultRaftOptions);
    expect(detector.isUnknown()).toBe(false);
    clock.advance(2 * defaultRaftOptions.electionTimeoutMaxMs);
    expect(detector.isUnknown()).toBe(true);
    detector.observe(joinRequest(7));
    expect(detector.isUnknown()).toBe(false);
  });

  it.each([
    // The time for reconnecting, when a peer last connected, and the end of the wait.
    [0, -Infinity, 0],
    [2_500, -Infinity, 2_500],
    [2_500, 100, 2_500],
    [2_500, 2_400, 4_400],
    [2_500, 3_000, 4_500],
    [0, -60_000, 2_000],
  ])(
    'gives each peer two election timeouts for a message: %d, %d',
    (callsAgainWithinMs, calledAt, endsAt) => {
      const clock = new ManualClock();
      const startedAt = clock.now();
      const transport = { callsAgainWithinMs, lastCallMsAgo: 3_000 - calledAt };
      const detector = new ExistingClusterDetector(transport, clock, defaultRaftOptions);
      clock.advance(3_000);
      expect(detector.waitUntil - startedAt).toBe(endsAt);
    },
  );

  it('does not count a peer that has a cluster id but an empty log', () => {
    const clock = new ManualClock();
    const transport = { callers: () => [{ ...from, clusterId: 'c' }] };
    const detector = new ExistingClusterDetector(transport, clock, defaultRaftOptions);
    expect(detector.isUnknown()).toBe(false);
    detector.observe(joinRequest(0));
    expect(detector.isUnknown()).toBe(true);
    detector.observe(joinRequest(1));
    expect(detector.isUnknown()).toBe(false);
  });

  it('forgets a cluster member that connected but sent no message, once it comes back wiped and without a cluster', () => {
    const callers: TransportIdentity[] = [{ ...from, clusterId: 'c' }];
    const detector = new ExistingClusterDetector(
      { callers: () => callers },
      new ManualClock(),
      defaultRaftOptions,
    );
    const withoutCluster = {
      ...envelopeWith({ kind: 'JoinRequest', address: 'n2', metadata: {}, lastLogIndex: 0 }),
      clusterId: null,
    };
    const another = { ...withoutCluster, from: { ...from, incarnation: 'i3' } };
    expect(detector.isUnknown()).toBe(false);
    callers.length = 0;
    detector.observe(withoutCluster);
    expect(detector.isUnknown()).toBe(false);
    detector.observe(another);
    expect(detector.isUnknown()).toBe(true);
    // A member that sent a message stays on record, because others in its cluster may list this replica too.
    detector.observe(joinRequest(7));
    detector.observe(another);
    expect(detector.isUnknown()).toBe(false);
  });
});
