import { beforeEach, describe, expect, it } from 'vitest';
import { Repairer } from '../../../src/node/repair/repairer.ts';
import { noStall } from '../../../src/raft/election/state.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { entryBytes } from '../../../src/raft/log/entry-size.ts';
import type { RepairAnswer, RepairRefusal, RepairRequest } from '../../../src/raft/message.ts';
import { defaultRaftOptions } from '../../../src/raft/options.ts';
import type { LogStorage, RecoveredLog } from '../../../src/storage/contract.ts';
import { StorageFailed } from '../../../src/storage/errors.ts';
import { commandEntry, firstWrite } from '../../support/entries.ts';
import { nextTurn } from '../../support/waiting.ts';
import { DamagedStorage } from '../damaged-storage.ts';
import { ManualClock } from '../manual-clock.ts';

const { electionTimeoutMinMs: timeoutMs, electionTimeoutMaxMs } = defaultRaftOptions;
/** A random source that always picks the lowest value, so the first peer is asked first. */
const random = { integer: (from: number) => from, bytes: () => new Uint8Array(8) };
const self = { id: 'n1', incarnation: '00000000000000aa', boot: 2 };
const entries: Entry[] = Array.from({ length: 30 }, (_, i) =>
  commandEntry(i + 1, i < 20 ? 1 : 2, Uint8Array.of(i)),
);

/** Opens a log of entries 1 to 30 whose disk has lost the given ranges. */
async function damagedLog(...lost: { from: number; to: number }[]): Promise<LogStorage> {
  const storage = new DamagedStorage();
  const instance = await storage.open({ id: 'n1' });
  await (await instance.openLog('default')).write(firstWrite(2, entries));
  await instance.close();
  storage.lose(...lost);
  return (await storage.open({ id: 'n1' })).openLog('default');
}

function answerWith({ requestId }: RepairRequest, given: readonly Entry[]): RepairAnswer {
  return { kind: 'RepairAnswer', requestId, held: true, entries: given };
}

class RepairerHarness {
  readonly clock = new ManualClock();
  readonly calls: string[] = [];
  readonly state = {
    repairing: true,
    leader: null as { id: string; incarnation: string } | null,
    clusterId: 'c',
    options: defaultRaftOptions,
    stall: { ...noStall },
  };
  peers = ['n2', 'n3'];
  recoveredLog: RecoveredLog | null = null;
  readonly repairer: Repairer;
  #asked: { readonly to: string; readonly request: RepairRequest }[] = [];

  constructor(log: Pick<LogStorage, 'recovered' | 'repair' | 'termAt'>) {
    const { clock, state, calls } = this;
    this.repairer = new Repairer(
      { self, log, state, clock, random, peers: () => this.peers },
      {
        send: (to, request) => {
          this.#asked.push({ to, request });
          calls.push(
            `ask ${to} ${request.from}..${request.to} at ${request.anchor.index}/${request.anchor.term}`,
          );
        },
        entriesRepaired: (from, count) => calls.push(`${count} of ${from}`),
        repaired: (recoveredLog) => {
          this.recoveredLog = recoveredLog;
          calls.push('repaired');
        },
        supplied: () => {},
        abandoned: () => calls.push('abandoned'),
        storageFailed: (error) => calls.push(`failed: ${(error as Error).message}`),
      },
    );
    this.repairer.start();
  }

  /** Returns and clears the calls recorded so far. */
  takeCalls(): string[] {
    return this.calls.splice(0);
  }

  /** Returns the latest request, or the one `back` requests before it. */
  asked(back = 0): { readonly to: string; readonly request: RepairRequest } {
    const found = this.#asked.at(-1 - back);
    if (found === undefined) throw new Error('no request was sent');
    return found;
  }

  /** Answers the latest request, or the one `back` requests before it, with these entries. */
  async give(given: readonly Entry[], back = 0): Promise<void> {
    const { to, request } = this.asked(back);
    this.repairer.onAnswer(to, answerWith(request, given));
    await nextTurn();
  }

  refuse(reason: RepairRefusal = 'not-held', back = 0): void {
    const { to, request } = this.asked(back);
    this.repairer.onAnswer(to, { kind: 'RepairAnswer', requestId: request.requestId, held: false, reason });
  }
}

const span = (from: number, to: number): Entry[] => entries.slice(from - 1, to);

let log: LogStorage;
let r: RepairerHarness;
beforeEach(async () => {
  log = await damagedLog({ from: 10, to: 15 });
  r = new RepairerHarness(log);
});

describe('a range of entries missing from a damaged log', () => {
  it('is filled backwards from one peer, and each request names the index and term of the entry after the remaining gap so that the peer can check that its log matches', async () => {
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1']);
    expect(r.asked().request).toMatchObject({
      requestId: { boot: 2, sequence: 1 },
      bytesMax: defaultRaftOptions.messageBytesMax,
    });
    await r.give(span(13, 15));
    expect(r.takeCalls()).toEqual(['3 of n2', 'ask n2 10..12 at 13/1']);
    expect(r.repairer.holes).toEqual([{ from: 10, to: 12, anchor: { index: 13, term: 1 } }]);
    await r.give(span(10, 12));
    expect(r.takeCalls()).toEqual(['3 of n2', 'repaired']);
    expect([r.repairer.holes, r.clock.timersSet]).toEqual([[], 0]);
    expect(r.recoveredLog).toMatchObject({
      lastIndex: 30,
      damage: null,
      runs: [
        { term: 1, firstIndex: 1 },
        { term: 2, firstIndex: 21 },
      ],
    });
    expect(await log.read({ from: 1, to: 30, bytesMax: 1e6 })).toEqual(entries);
  });

  it('is filled before any missing range at lower indexes, including ranges at the very start and end of the log', async () => {
    r = new RepairerHarness(await damagedLog({ from: 1, to: 2 }, { from: 10, to: 15 }, { from: 30, to: 30 }));
    await r.give(span(30, 30));
    await r.give(span(10, 15));
    await r.give(span(1, 2));
    expect(r.takeCalls()).toEqual([
      'ask n2 30..30 at 30/2',
      '1 of n2',
      'ask n2 10..15 at 16/1',
      '6 of n2',
      'ask n2 1..2 at 3/1',
      '2 of n2',
      'repaired',
    ]);
  });

  it('is completed by a second peer if the first has only part of it', async () => {
    await r.give(span(13, 15));
    r.refuse('compacted');
    expect(r.repairer.failures).toEqual(new Map([['n2', 'compacted']]));
    await r.give(span(10, 12));
    expect(r.takeCalls()).toEqual([
      'ask n2 10..15 at 16/1',
      '3 of n2',
      'ask n2 10..12 at 13/1',
      'ask n3 10..12 at 13/1',
      '3 of n3',
      'repaired',
    ]);
  });

  it('does not exist in an intact log, so the repairer sends no requests and sets no timer', async () => {
    r = new RepairerHarness(await damagedLog());
    expect([r.takeCalls(), r.clock.timersSet]).toEqual([[], 0]);
  });
});

describe('the repair of a damaged log on a nearly full disk', () => {
  const three = span(13, 15).reduce((sum, entry) => sum + entryBytes(entry), 0);

  it('requests no more than the small write allowance (spareBytes) until there is space again', async () => {
    r.state.stall = { ...noStall, diskNearlyFull: true, spareBytes: three };
    r.clock.advance(timeoutMs);
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', 'ask n3 10..15 at 16/1']);
    expect(r.asked().request.bytesMax).toBe(three);
    await r.give(span(13, 15));
    r.clock.advance(10 * electionTimeoutMaxMs);
    expect(r.takeCalls()).toEqual(['3 of n3']);
    r.state.stall = { ...noStall };
    r.clock.advance(timeoutMs);
    expect(r.takeCalls()).toEqual(['ask n3 10..12 at 13/1']);
    await r.give(span(10, 12));
    expect(r.takeCalls()).toEqual(['3 of n3', 'repaired']);
  });

  it('does not write entries that were requested before the disk filled up', async () => {
    r.state.stall = { ...noStall, diskNearlyFull: true, spareBytes: 0 };
    await r.give(span(10, 15));
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1']);
    expect(r.repairer.holes).toHaveLength(1);
    r.state.stall = { ...noStall };
    r.clock.advance(timeoutMs);
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1']);
  });
});

describe('the repair of a damaged log asks the next peer for the missing entries', () => {
  it('when a peer does not respond within an election timeout', () => {
    r.clock.advance(timeoutMs - 1);
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1']);
    r.clock.advance(1);
    expect(r.takeCalls()).toEqual(['ask n3 10..15 at 16/1']);
    expect(r.repairer.failures).toEqual(new Map([['n2', 'no-answer']]));
  });

  it.each<[string, Entry[]]>([
    ['nothing', []],
    ['entries with a gap', [...span(10, 12), ...span(14, 15)]],
    ['another range', span(9, 14)],
    ['more entries than requested', span(9, 15)],
    ['terms above that of the anchor', [{ kind: 'noop', index: 15, term: 2 }]],
    [
      'decreasing terms',
      [
        { kind: 'noop', index: 14, term: 1 },
        { kind: 'noop', index: 15, term: 0 },
      ],
    ],
  ])('when a peer returns invalid entries (%s), and writes none of them', async (_what, invalid) => {
    await r.give(invalid);
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', 'ask n3 10..15 at 16/1']);
    expect(r.repairer.failures).toEqual(new Map([['n2', 'wrong-answer']]));
    await r.give(span(10, 15));
    expect(r.takeCalls()).toEqual(['6 of n3', 'repaired']);
    expect(r.repairer.failures).toEqual(new Map([['n2', 'wrong-answer']]));
  });

  it('when a peer returns the last entry of the log with a different term', async () => {
    r = new RepairerHarness(await damagedLog({ from: 28, to: 30 }));
    await r.give([{ kind: 'noop', index: 30, term: 1 }]);
    expect(r.takeCalls()).toEqual(['ask n2 28..30 at 30/2', 'ask n3 28..30 at 30/2']);
    await r.give(span(28, 30));
    expect(r.takeCalls()).toEqual(['3 of n3', 'repaired']);
  });

  it('in repeated passes over all peers until one has the entries, pausing after each pass', async () => {
    for (let round = 0; round < 3; round += 1) {
      expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1']);
      r.refuse();
      expect(r.takeCalls()).toEqual(['ask n3 10..15 at 16/1']);
      r.clock.advance(timeoutMs);
      expect(r.takeCalls()).toEqual([]);
      r.clock.advance(timeoutMs - 1);
      expect(r.takeCalls()).toEqual([]);
      r.clock.advance(1);
    }
    await r.give(span(10, 15));
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', '6 of n2', 'repaired']);
  });

  it('from a peer list that it refreshes before each pass over the peers', () => {
    r.peers = [];
    r.refuse();
    r.refuse();
    r.takeCalls();
    r.clock.advance(electionTimeoutMaxMs);
    expect(r.takeCalls()).toEqual([]);
    r.peers = ['n4'];
    r.clock.advance(electionTimeoutMaxMs);
    expect(r.takeCalls()).toEqual(['ask n4 10..15 at 16/1']);
  });
});

describe("a peer's response with entries to repair a damaged log", () => {
  it('is accepted after its request has timed out', async () => {
    r.clock.advance(timeoutMs);
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', 'ask n3 10..15 at 16/1']);
    await r.give(span(10, 15), 1);
    expect(r.takeCalls()).toEqual(['6 of n2', 'repaired']);
  });

  it('is accepted even if its request was sent in an earlier pass over the peers', async () => {
    for (let wait = 0; wait < 3; wait += 1) r.clock.advance(timeoutMs);
    expect(r.takeCalls().map((line) => line.slice(0, 6))).toEqual(['ask n2', 'ask n3', 'ask n2']);
    await r.give(span(10, 15), 2);
    expect(r.takeCalls()).toEqual(['6 of n2', 'repaired']);
  });

  it('is ignored if its range has since been partly filled, if it answers an unknown request or one from before the storage was reopened, or if its sender was not asked', async () => {
    const { to, request } = r.asked();
    const answer = answerWith(request, span(10, 15));
    r.repairer.onAnswer('n3', answer);
    r.repairer.onAnswer(to, { ...answer, requestId: { boot: 1, sequence: 1 } });
    r.repairer.onAnswer(to, { ...answer, requestId: { boot: 2, sequence: 2 } });
    await nextTurn();
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1']);
    await r.give(span(14, 15));
    r.repairer.onAnswer(to, answer);
    await nextTurn();
    expect(r.takeCalls()).toEqual(['2 of n2', 'ask n2 10..13 at 14/1']);
  });

  it('is written only once if it arrives twice', async () => {
    const { to, request } = r.asked();
    const answer = answerWith(request, span(10, 15));
    r.repairer.onAnswer(to, answer);
    r.repairer.onAnswer(to, answer);
    await nextTurn();
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', '6 of n2', 'repaired']);
  });
});

describe("giving up fetching a damaged log's missing entries from peers, and leaving them to normal replication,", () => {
  it('happens once the leader reports that it lacks them and every other peer has been asked', () => {
    r.state.leader = { id: 'n2', incarnation: 'i' };
    r.refuse('compacted');
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', 'ask n3 10..15 at 16/1']);
    r.refuse('compacted');
    expect([r.takeCalls(), r.clock.timersSet]).toEqual([['abandoned'], 0]);
    r.clock.advance(60_000);
    expect(r.takeCalls()).toEqual([]);
  });

  it('does not wait indefinitely for peers that are down', () => {
    r.state.leader = { id: 'n2', incarnation: 'i' };
    r.refuse();
    r.clock.advance(timeoutMs);
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', 'ask n3 10..15 at 16/1', 'abandoned']);
  });

  it('waits for the leader to respond, and then happens at once', () => {
    r.state.leader = { id: 'n2', incarnation: 'i' };
    r.clock.advance(timeoutMs);
    r.refuse();
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', 'ask n3 10..15 at 16/1']);
    r.refuse('compacted', 1);
    expect(r.takeCalls()).toEqual(['abandoned']);
  });

  it('needs a known leader, and a newly elected one is asked in the next pass over the peers', () => {
    r.refuse();
    r.refuse();
    r.state.leader = { id: 'n3', incarnation: 'i' };
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', 'ask n3 10..15 at 16/1']);
    r.clock.advance(timeoutMs);
    r.refuse();
    r.refuse();
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', 'ask n3 10..15 at 16/1', 'abandoned']);
  });

  it('does not happen if the leader returns invalid entries, so it is asked again', async () => {
    r.state.leader = { id: 'n2', incarnation: 'i' };
    await r.give([]);
    r.refuse();
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', 'ask n3 10..15 at 16/1']);
    r.clock.advance(timeoutMs);
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1']);
  });

  it('also happens after part of the missing range has been filled', async () => {
    r.state.leader = { id: 'n3', incarnation: 'i' };
    await r.give(span(14, 15));
    r.refuse('compacted');
    r.refuse('compacted');
    expect(r.takeCalls().at(-1)).toBe('abandoned');
  });
});

describe("fetching a damaged log's missing entries from peers stops", () => {
  it("on stop(), and a peer's later response to a pending request is ignored", async () => {
    r.repairer.stop();
    await r.give(span(10, 15));
    expect([r.takeCalls(), r.clock.timersSet]).toEqual([['ask n2 10..15 at 16/1'], 0]);
    expect(log.termAt(12)).toBeNull();
  });

  it('on stop(), even while entries are being written', async () => {
    const given = r.give(span(10, 15));
    r.repairer.stop();
    await given;
    expect([r.takeCalls(), r.recoveredLog]).toEqual([['ask n2 10..15 at 16/1'], null]);
  });

  it('once the Raft core no longer regards its log as damaged, and entries that a peer sends afterwards are not written', async () => {
    r.state.repairing = false;
    await r.give(span(10, 15));
    expect([r.takeCalls(), r.clock.timersSet]).toEqual([['ask n2 10..15 at 16/1'], 0]);
    expect(log.termAt(12)).toBeNull();
  });

  it('when the missing range has been overwritten in the meantime', async () => {
    await log.write({
      writeId: { boot: 2, sequence: 1 },
      cutFrom: 8,
      entries: [{ kind: 'noop', index: 8, term: 2 }],
    });
    await r.give(span(10, 15));
    expect([r.takeCalls(), r.clock.timersSet, r.recoveredLog]).toEqual([['ask n2 10..15 at 16/1'], 0, null]);
  });

  it('with a storage failure if a write fails', async () => {
    const broken = {
      recovered: log.recovered,
      termAt: () => 1,
      repair: () => Promise.reject(new StorageFailed('the disk is gone')),
    };
    r = new RepairerHarness(broken);
    await r.give(span(10, 15));
    expect(r.takeCalls()).toEqual(['ask n2 10..15 at 16/1', 'failed: the disk is gone']);
    r.clock.advance(60_000);
    expect(r.takeCalls()).toEqual([]);
  });
});
