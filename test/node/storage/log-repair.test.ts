import { beforeEach, describe, expect, it } from 'vitest';
import type { Boot } from '../../../src/node/base/boot.ts';
import { LogRepair } from '../../../src/node/repair/log-repair.ts';
import { noStall } from '../../../src/raft/election/state.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import type { Envelope, Message } from '../../../src/raft/message.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import { firstWrite } from '../../support/entries.ts';
import { nextTurn } from '../../support/waiting.ts';
import { DamagedStorage } from '../damaged-storage.ts';
import { ManualClock } from '../manual-clock.ts';

const clusterId = '00000000000000cc';
const self = { id: 'n1', incarnation: '00000000000000aa', boot: 2 };
const other = { id: 'n2', incarnation: '00000000000000bb', boot: 5 };
const entries: Entry[] = Array.from({ length: 9 }, (_, i) => ({ kind: 'noop', index: i + 1, term: 1 }));

/**
 * Sets up `LogRepair` on a log of 9 entries that has lost entries 4 to 6, with a fake core that records its
 * calls.
 */
async function damaged() {
  const storage = new DamagedStorage();
  const before = await storage.open({ id: 'n1' });
  await (await before.openLog('default')).write(firstWrite(1, entries));
  await before.close();
  storage.lose({ from: 4, to: 6 });
  const instance = await storage.open({ id: 'n1' });
  const log = await instance.openLog('default');
  const hardState = { term: 1, votedFor: null, missing: { term: 1, index: 9 } };
  const configuration = {
    ...emptyConfiguration,
    voters: [self, other].map((m) => ({ ...m, address: m.id })),
  };
  const state = {
    self,
    group: 'default',
    repairing: true,
    stall: noStall,
    leader: null as { id: string; incarnation: string } | null,
    clusterId,
    options: defaultRaftOptions,
    configurations: [{ index: 1, configuration }],
    log: { floorIndex: 0 },
    hardState: hardState as { term: number; votedFor: null; missing?: { term: number; index: number } },
    durable: { hardState: hardState as { term: number; votedFor: null; missing?: object } },
  };
  const calls: unknown[] = [];
  const core = {
    state,
    repaired: (_now: number, { lastIndex }: { lastIndex: number }) => {
      state.repairing = false;
      calls.push(`intact up to ${lastIndex}`);
    },
    repairAbandoned: () => {
      state.repairing = false;
      calls.push('abandoned');
    },
  };
  const sent: Envelope[] = [];
  const clock = new ManualClock();
  const repair = new LogRepair(
    { self, instance, log, core } as unknown as Boot,
    { group: 'default', clock, random: { integer: (from) => from, bytes: () => new Uint8Array(8) } },
    { hints: ['n1', 'n7'].map((id) => ({ id, incarnation: null, address: id })) },
    { entriesRepaired: (count) => calls.push(`gained ${count}`) },
    {
      input: (feedCore) => feedCore(clock.now(), core as unknown as Boot['core']),
      send: (envelope) => sent.push(envelope),
      emit: (name, event) =>
        calls.push(name === 'damage-repaired' ? event : `${name}: ${(event as { report: string }).report}`),
      supplied: () => {},
      storageFailed: (error) => calls.push(error),
    },
  );
  const deliver = async (message: Message, overrides: Partial<Envelope> = {}): Promise<boolean> => {
    const to = { id: self.id, incarnation: self.incarnation };
    const taken = repair.receive({ clusterId, group: 'default', from: other, to, message, ...overrides });
    await nextTurn();
    return taken;
  };
  return { repair, state, calls, sent, clock, deliver };
}

let d: Awaited<ReturnType<typeof damaged>>;
beforeEach(async () => {
  d = await damaged();
});

describe("the coordinator of a damaged log's repair from peers (LogRepair)", () => {
  it('reports the damage, fetches the entries, gives the core the intact log, and reports the repair once it is durable', async () => {
    d.repair.afterDrain();
    expect(d.calls.splice(0)).toEqual(['damage-found: lost 4..6']);
    expect(d.sent.splice(0)).toEqual([
      {
        clusterId,
        group: 'default',
        from: self,
        to: { id: 'n2', incarnation: null },
        message: expect.objectContaining({ kind: 'RepairRequest', from: 4, to: 6 }),
      },
    ]);
    const requestId = { boot: 2, sequence: 1 };
    expect(
      await d.deliver({ kind: 'RepairAnswer', requestId, held: true, entries: entries.slice(3, 6) }),
    ).toBe(true);
    expect(d.calls.splice(0)).toEqual(['gained 3', 'intact up to 9']);
    d.repair.afterDrain();
    expect([d.calls, d.repair.damage?.missing]).toEqual([[], { term: 1, index: 9 }]);
    d.state.hardState = { term: 1, votedFor: null };
    d.repair.afterDrain();
    expect(d.calls).toEqual([]);
    d.state.durable.hardState = { term: 1, votedFor: null };
    d.repair.afterDrain();
    d.repair.afterDrain();
    expect(d.calls).toEqual([{ report: 'lost 4..6', by: 'peers', entries: 3, peers: ['n2'] }]);
    expect(d.repair.damage).toBeNull();
  });

  it('asks the leader, the members and other known nodes, but never itself', async () => {
    d.state.leader = { id: 'n9', incarnation: 'i' };
    d.repair.afterDrain();
    for (let asked = 1; asked < 3; asked += 1) d.clock.advance(defaultRaftOptions.electionTimeoutMinMs);
    expect(d.sent.map(({ to }) => to.id)).toEqual(['n9', 'n2', 'n7']);
  });

  it('leaves entries that no peer has to the leader, and reports the leader as the source of the repair', async () => {
    d.state.leader = { id: 'n2', incarnation: other.incarnation };
    d.repair.afterDrain();
    const requestId = { boot: 2, sequence: 1 };
    await d.deliver({ kind: 'RepairAnswer', requestId, held: false, reason: 'compacted' });
    d.clock.advance(defaultRaftOptions.electionTimeoutMinMs);
    expect(d.calls.splice(0)).toEqual(['damage-found: lost 4..6', 'abandoned']);
    expect(d.repair.damage?.failures).toEqual([
      { peer: 'n2', reason: 'compacted' },
      { peer: 'n7', reason: 'no-answer' },
    ]);
    d.state.hardState = { term: 1, votedFor: null };
    d.state.durable.hardState = { term: 1, votedFor: null };
    d.repair.afterDrain();
    expect(d.calls).toEqual([{ report: 'lost 4..6', by: 'leader', entries: 0, peers: [] }]);
  });
});

describe('a message delivered to the coordinator of log repair (LogRepair)', () => {
  const request: Message = {
    kind: 'RepairRequest',
    requestId: { boot: 1, sequence: 1 },
    from: 1,
    to: 2,
    anchor: { index: 3, term: 1 },
    bytesMax: 1_000,
  };

  it("is answered if it is a repair request, even from a damaged log, whether or not it names the receiver's incarnation", async () => {
    for (const to of [self, { id: 'n1', incarnation: null }]) {
      expect(await d.deliver(request, { to: { id: to.id, incarnation: to.incarnation } })).toBe(true);
    }
    expect(d.sent).toHaveLength(2);
    expect(d.sent[0]).toEqual({
      clusterId,
      group: 'default',
      from: self,
      to: { id: 'n2', incarnation: other.incarnation },
      message: {
        kind: 'RepairAnswer',
        requestId: { boot: 1, sequence: 1 },
        held: true,
        entries: entries.slice(0, 2),
      },
    });
  });

  it.each<[string, Partial<Envelope>]>([
    ['from another cluster', { clusterId: '00000000000000dd' }],
    ['without a cluster id', { clusterId: null }],
    ['for another group', { group: 'other' }],
    ['for another replica', { to: { id: 'n3', incarnation: self.incarnation } }],
    ['for an earlier incarnation', { to: { id: 'n1', incarnation: '00000000000000ee' } }],
    ['from a sender with the local id', { from: { ...self, boot: 1 } }],
  ])(
    'is ignored if it is a repair request with the wrong sender or receiver: %s',
    async (_what, overrides) => {
      d.repair.afterDrain();
      d.sent.length = 0;
      expect(await d.deliver(request, overrides)).toBe(true);
      const requestId = { boot: 2, sequence: 1 };
      await d.deliver(
        { kind: 'RepairAnswer', requestId, held: true, entries: entries.slice(3, 6) },
        overrides,
      );
      expect([d.sent, d.calls]).toEqual([[], ['damage-found: lost 4..6']]);
    },
  );

  it('is passed on if it is not a repair message, and ignored after stop()', async () => {
    expect(await d.deliver({ kind: 'TimeoutNow', term: 1 })).toBe(false);
    d.repair.afterDrain();
    d.repair.stop();
    d.sent.length = 0;
    await d.deliver(request);
    const requestId = { boot: 2, sequence: 1 };
    await d.deliver({ kind: 'RepairAnswer', requestId, held: true, entries: entries.slice(3, 6) });
    d.clock.advance(60_000);
    expect([d.sent, d.calls, d.clock.timersSet]).toEqual([[], ['damage-found: lost 4..6'], 0]);
  });
});
