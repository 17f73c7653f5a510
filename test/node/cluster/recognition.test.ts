import { describe, expect, it } from 'vitest';
import { Recognition } from '../../../src/node/cluster/recognition.ts';
import type { Envelope, Message } from '../../../src/raft/message.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import type { TransportIdentity } from '../../../src/transport/contract.ts';
import { ManualClock } from '../manual-clock.ts';

const from = { id: 'n2', incarnation: 'i2', boot: 1 };
const said = (message: Message): Envelope => ({
  clusterId: 'c',
  group: 'default',
  from,
  to: { id: 'n1', incarnation: null },
  message,
});
const asksToBeLetIn = (lastLogIndex: number): Envelope =>
  said({ kind: 'JoinRequest', address: 'n2', metadata: {}, lastLogIndex });

describe('detecting whether an existing cluster lists an empty replica', () => {
  it('concludes that none does only after peers have had time to reconnect, and remembers a member that connects', () => {
    const clock = new ManualClock();
    const callers: TransportIdentity[] = [];
    const transport = { callsAgainWithinMs: 2_500, callers: () => callers };
    const recognition = new Recognition(transport, clock, defaultRaftOptions);
    clock.advance(2_499);
    expect(recognition.isUnknown()).toBe(false);
    clock.advance(1);
    expect(recognition.isUnknown()).toBe(true);
    callers.push({ ...from, clusterId: null });
    expect(recognition.isUnknown()).toBe(true);
    callers.push({ ...from, clusterId: 'c' });
    expect(recognition.isUnknown()).toBe(false);
    // A peer that has disconnected may only be restarting.
    callers.length = 0;
    expect(recognition.isUnknown()).toBe(false);
    expect(recognition.knownBy).toEqual([{ id: 'n2', clusterId: 'c' }]);
  });

  it('relies on messages if the transport does not report incoming connections', () => {
    const clock = new ManualClock();
    const recognition = new Recognition({}, clock, defaultRaftOptions);
    expect(recognition.isUnknown()).toBe(false);
    clock.advance(2 * defaultRaftOptions.electionTimeoutMaxMs);
    expect(recognition.isUnknown()).toBe(true);
    recognition.hear(asksToBeLetIn(7));
    expect(recognition.isUnknown()).toBe(false);
  });

  it('does not count a peer that has a cluster id but an empty log', () => {
    const clock = new ManualClock();
    const transport = { callers: () => [{ ...from, clusterId: 'c' }] };
    const recognition = new Recognition(transport, clock, defaultRaftOptions);
    expect(recognition.isUnknown()).toBe(false);
    recognition.hear(asksToBeLetIn(0));
    expect(recognition.isUnknown()).toBe(true);
    recognition.hear(asksToBeLetIn(1));
    expect(recognition.isUnknown()).toBe(false);
  });

  it('drops a peer that only connected, once a new incarnation without a cluster has its id', () => {
    const callers: TransportIdentity[] = [{ ...from, clusterId: 'c' }];
    const recognition = new Recognition({ callers: () => callers }, new ManualClock(), defaultRaftOptions);
    const emptied = {
      ...said({ kind: 'JoinRequest', address: 'n2', metadata: {}, lastLogIndex: 0 }),
      clusterId: null,
    };
    const another = { ...emptied, from: { ...from, incarnation: 'i3' } };
    expect(recognition.isUnknown()).toBe(false);
    callers.length = 0;
    recognition.hear(emptied);
    expect(recognition.isUnknown()).toBe(false);
    recognition.hear(another);
    expect(recognition.isUnknown()).toBe(true);
    // A member that sent a message stays on record, because others in its cluster may list this replica too.
    recognition.hear(asksToBeLetIn(7));
    recognition.hear(another);
    expect(recognition.isUnknown()).toBe(false);
  });
});
