import { describe, expect, it } from 'vitest';
import { extensionIn, wrapExtension } from '../../../src/node/negotiation/extension-message.ts';
import { Negotiation } from '../../../src/node/negotiation/negotiation.ts';
import type { Envelope } from '../../../src/raft/message.ts';
import type { RaftState } from '../../../src/raft/state.ts';
import { VirtualCluster } from '../../support/virtual-cluster.ts';
import type { Node } from '../nodes.ts';

const CLUSTER = 'c0c0c0c0c0c0c0c0';
const bytes = new Uint8Array([1, 2, 3]);

/** A replica whose sent envelopes wait in `outbox` until the test delivers them. */
function replica(id: string, { boot = 1, clusterId = CLUSTER as string | null } = {}) {
  const self = { id, incarnation: id.repeat(16), boot };
  const boots: RaftState['boots'] = [];
  const outbox: Envelope[] = [];
  const state = { self, clusterId, group: 'default', boots } as RaftState;
  const negotiation = new Negotiation(state, (envelope) => outbox.push(envelope));
  const deliverTo = (other: { negotiation: Negotiation }): void => {
    for (const envelope of outbox.splice(0)) expect(other.negotiation.receive(envelope)).toBe(true);
  };
  return { self, boots, outbox, negotiation, deliverTo };
}

type Replica = ReturnType<typeof replica>;

function exchange(asker: Replica, peer: Replica): void {
  asker.negotiation.ask(peer.self);
  asker.deliverTo(peer);
  peer.deliverTo(asker);
}

describe('feature negotiation', () => {
  it('has no report of a peer until that answers, and none once it has restarted', () => {
    const [a, b] = [replica('a'), replica('b')];
    b.negotiation.offer('timers', { min: 2, max: 3 });
    expect(a.negotiation.reportOf(b.self)).toBeNull();
    exchange(a, b);
    expect(a.negotiation.reportOf(b.self)?.features.get('timers')).toEqual({ min: 2, max: 3 });
    a.boots.push({ member: b.self, boot: 2, heardAt: 0, sinceRound: 0 });
    expect(a.negotiation.reportOf(b.self)).toBeNull();
  });

  it('keeps the later of two reports that arrive out of order', () => {
    const [a, before, after] = [replica('a'), replica('b'), replica('b', { boot: 2 })];
    before.negotiation.offer('timers');
    a.negotiation.ask(before.self);
    a.deliverTo(before);
    exchange(a, after);
    before.deliverTo(a);
    expect(a.negotiation.reportOf(after.self)?.features.has('timers')).toBe(false);
  });

  it('ignores a report that answers a query of an earlier boot', () => {
    const [before, after, b] = [replica('a'), replica('a', { boot: 2 }), replica('b')];
    before.negotiation.ask(b.self);
    before.deliverTo(b);
    b.deliverTo(after);
    expect(after.negotiation.reportOf(b.self)).toBeNull();
  });

  it.each([
    ['the same cluster', CLUSTER, true, 1],
    ['no cluster yet', null, true, 0],
    ['another cluster', 'd0d0d0d0d0d0d0d0', false, 0],
  ])('with a replica of %s', (_name, clusterId, reports, messages) => {
    const [a, b] = [replica('a'), replica('b', { clusterId })];
    const received: Uint8Array[] = [];
    b.negotiation.handle('checks', (_from, body) => received.push(body));
    exchange(a, b);
    a.negotiation.send(b.self, 'checks', bytes);
    a.negotiation.send(b.self, 'unknown', bytes);
    a.deliverTo(b);
    expect(a.negotiation.reportOf(b.self) !== null).toBe(reports);
    expect(received).toEqual(Array(messages).fill(bytes));
  });

  it('ignores malformed queries and reports', () => {
    const [a, b] = [replica('a'), replica('b')];
    for (const topic of ['features?', 'features']) {
      for (const body of [[], [0x91, 1], [0x95, 1, 0, 0xa1, 0x78, 2, 1]])
        a.negotiation.send(b.self, topic, new Uint8Array(body));
    }
    a.deliverTo(b);
    expect(b.outbox).toEqual([]);
    expect(b.negotiation.reportOf(a.self)).toBeNull();
  });

  it('does not mistake a real repair answer for an extension message', () => {
    const message = wrapExtension({ topic: 'checks', body: bytes });
    expect(extensionIn(message)).toEqual({ topic: 'checks', body: bytes });
    expect(extensionIn({ ...message, requestId: { boot: 1, sequence: 0 } })).toBeNull();
  });
});

it('a follower forwards although the leader answers no feature query', () =>
  VirtualCluster.play(async (cluster) => {
    cluster.fate = (message) => (extensionIn(message) === null ? undefined : 0);
    const { followers } = await cluster.bootstrap(['a', 'b', 'c'], { forwardProposals: true });
    expect(await (followers[0] as Node).propose(5)).toBe(5);
  }));
