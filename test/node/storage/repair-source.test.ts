import { beforeEach, describe, expect, it } from 'vitest';
import { RepairSource } from '../../../src/node/repair/repair-source.ts';
import type { Entry } from '../../../src/raft/log/entry.ts';
import { entryBytes } from '../../../src/raft/log/entry-size.ts';
import type { RepairAnswer, RepairRequest } from '../../../src/raft/message.ts';
import type { LogStorage } from '../../../src/storage/contract.ts';
import { EntriesGone, StorageFailed } from '../../../src/storage/errors.ts';
import { memoryStorage, type StorageInstance } from '../../../src/storage/index.ts';
import { commandEntry, firstWrite } from '../../support/entries.ts';
import { DamagedStorage } from '../damaged-storage.ts';

const command = (index: number, term: number, bytes = 8): Entry =>
  commandEntry(index, term, new Uint8Array(bytes).fill(index % 256));
/** Entries 1 to 100 with 8-byte payloads. They have term 1 up to index 60, and term 2 after it. */
const entries = Array.from({ length: 100 }, (_, i) => command(i + 1, i < 60 ? 1 : 2));
const oneBytes = entryBytes(command(1, 1));
const peer = { id: 'n2', incarnation: '00000000000000bb', boot: 1 };

const request = (from: number, to: number, rest: Partial<RepairRequest> = {}): RepairRequest => ({
  kind: 'RepairRequest',
  requestId: { boot: 1, sequence: 5 },
  from,
  to,
  anchor: { index: to + 1, term: to + 1 <= 60 ? 1 : 2 },
  bytesMax: 1_000_000,
  ...rest,
});

async function logWith(held: readonly Entry[], storage = new DamagedStorage()) {
  const instance = await storage.open({ id: 'n1' });
  const log = await instance.openLog('default');
  await log.write(firstWrite(9, held));
  return { instance, log };
}

function sourceOver(log: Pick<LogStorage, 'read' | 'termAt'>, bytesMax = 1_000_000) {
  const state = { log: { floorIndex: 0 } };
  const answers: RepairAnswer[] = [];
  const failures: unknown[] = [];
  let notify: () => void = () => {};
  const source = new RepairSource(log, state, bytesMax, {
    send: (to, answer) => {
      expect(to).toBe(peer);
      answers.push(answer);
      notify();
    },
    storageFailed: (error) => {
      failures.push(error);
      notify();
    },
  });
  const ask = async (asked: RepairRequest): Promise<RepairAnswer | undefined> => {
    const done = new Promise<void>((resolve) => {
      notify = resolve;
    });
    source.receive(peer, asked);
    await done;
    return answers.pop();
  };
  return { source, state, answers, failures, ask };
}

const held = (answer: RepairAnswer | undefined): number[] | string => {
  if (answer === undefined) return 'nothing';
  return answer.held ? answer.entries.map(({ index }) => index) : answer.reason;
};
const span = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i);

let instance: StorageInstance;
let log: LogStorage;
beforeEach(async () => {
  ({ instance, log } = await logWith(entries));
});

describe('entries that a peer requests to repair its damaged log (RepairSource)', () => {
  it('are returned complete and unchanged, with the id of the request', async () => {
    const asked = request(40, 70);
    expect(await sourceOver(log).ask(asked)).toEqual({
      kind: 'RepairAnswer',
      requestId: asked.requestId,
      held: true,
      entries: entries.slice(39, 70),
    });
  });

  it.each([
    ['if none fits the limit, only the last', 1, span(70, 70)],
    ['if three fit', 3 * oneBytes, span(68, 70)],
    ['if all but one fit', 30 * oneBytes, span(41, 70)],
    ['if all fit exactly', 31 * oneBytes, span(40, 70)],
  ])(
    'are returned as a non-empty run from the end of the requested range, sized by the byte limit (%s)',
    async (_what, bytesMax, indexes) => {
      const given = held(await sourceOver(log).ask(request(40, 70, { bytesMax })));
      expect(Array.isArray(given) && given.at(-1)).toBe(70);
      expect(given).toEqual(span(70 - given.length + 1, 70));
      expect(given.length).toBeGreaterThanOrEqual(Math.max(1, indexes.length >> 1));
      expect(given.length).toBeLessThanOrEqual(indexes.length);
    },
  );

  it('stay within the byte limit whether large entries come before or after small ones', async () => {
    for (const sizeOf of [(i: number) => (i < 90 ? 5_000 : 1), (i: number) => (i < 90 ? 1 : 5_000)]) {
      const { log: uneven } = await logWith(
        entries.map(({ index, term }) => command(index, term, sizeOf(index))),
      );
      const bytesMax = 12_000;
      const answer = await sourceOver(uneven).ask(request(1, 99, { bytesMax }));
      if (!answer?.held) throw new Error('refused');
      expect(answer.entries.at(-1)?.index).toBe(99);
      expect(answer.entries.reduce((sum, entry) => sum + entryBytes(entry), 0)).toBeLessThanOrEqual(bytesMax);
    }
  });

  it('stay within the local byte limit even if the request allows more', async () => {
    const { ask } = sourceOver(log, 4 * oneBytes);
    const given = held(await ask(request(1, 99, { bytesMax: Number.MAX_SAFE_INTEGER })));
    expect(given.at(-1)).toBe(99);
    expect(given.length).toBeLessThanOrEqual(4);
  });

  it('are found with few reads, however long the range is', async () => {
    const reads: number[] = [];
    const counted: Pick<LogStorage, 'read' | 'termAt'> = {
      termAt: (index) => (index <= 1_000_000 ? 1 : null),
      read: async ({ from }) => {
        reads.push(from);
        return [command(from, 1)];
      },
    };
    const answer = await sourceOver(counted).ask(
      request(1, 999_999, { anchor: { index: 1_000_000, term: 1 } }),
    );
    expect(held(answer)).toEqual([999_999]);
    expect(reads.length).toBeLessThan(15);
    expect(Math.min(...reads)).toBeGreaterThan(990_000);
  });

  it('may include the entry whose index and term the request gives to check that both logs match (the anchor)', async () => {
    expect(held(await sourceOver(log).ask(request(100, 100, { anchor: { index: 100, term: 2 } })))).toEqual([
      100,
    ]);
  });
});

describe("the reason given for refusing a peer's request for entries to repair its log", () => {
  it('is `not-held` if this log lacks the entry that the request names to check that both logs match, or has it with another term', async () => {
    const { ask } = sourceOver(log);
    expect(held(await ask(request(40, 70, { anchor: { index: 71, term: 3 } })))).toBe('not-held');
    expect(held(await ask(request(40, 100, { anchor: { index: 101, term: 2 } })))).toBe('not-held');
  });

  it('is `compacted` if the entire range is compacted, while a partly compacted range returns the rest', async () => {
    const { ask, state } = sourceOver(log);
    state.log.floorIndex = 50;
    expect(held(await ask(request(40, 50)))).toBe('compacted');
    expect(held(await ask(request(40, 49)))).toBe('compacted');
    expect(held(await ask(request(40, 53)))).toEqual([51, 52, 53]);
  });

  it('is `not-held` if this log lost the entries too, while intact entries are returned without reading the lost range', async () => {
    await instance.close();
    const storage = new DamagedStorage();
    await (await logWith(entries, storage)).instance.close();
    storage.lose({ from: 45, to: 48 }, { from: 60, to: 60 });
    const damaged = await (await storage.open({ id: 'n1' })).openLog('default');
    const { ask, failures } = sourceOver(damaged);
    expect(held(await ask(request(40, 47)))).toBe('not-held');
    expect(held(await ask(request(40, 60, { anchor: { index: 61, term: 2 } })))).toBe('not-held');
    expect(held(await ask(request(40, 59, { anchor: { index: 60, term: 1 } })))).toBe('not-held');
    expect(held(await ask(request(40, 55)))).toEqual(span(49, 55));
    expect(held(await ask(request(70, 80)))).toEqual(span(70, 80));
    expect(failures).toEqual([]);
  });

  it('is `not-held` if the log was overwritten during the read', async () => {
    // The read started before the write, so it returns entries that the write has since truncated.
    const raced: Pick<LogStorage, 'read' | 'termAt'> = {
      termAt: (index) => log.termAt(index),
      read: async (range) => {
        const found = await log.read(range);
        await log.write({
          writeId: { boot: 1, sequence: 2 },
          cutFrom: 50,
          entries: [...span(50, 70).map((index) => command(index, 2)), command(71, 3)],
        });
        return found;
      },
    };
    expect(held(await sourceOver(raced).ask(request(40, 60)))).toBe('not-held');
  });

  it('is `not-held` if the read returned entries that were since overwritten, even though the log matches the request again', async () => {
    // The read returns entries of a branch that was overwritten. The log has the anchor and its real
    // predecessors again.
    const branch = span(50, 60).map((index) => command(index, 2));
    const raced: Pick<LogStorage, 'read' | 'termAt'> = {
      termAt: (index) => log.termAt(index),
      read: async ({ from, to }) =>
        [...entries, ...branch].filter(
          ({ index, term }) => index >= from && index <= to && (index < 50 || term === 2),
        ),
    };
    expect(held(await sourceOver(raced).ask(request(40, 60, { anchor: { index: 61, term: 2 } })))).toBe(
      'not-held',
    );
  });

  it('is `compacted` if the entries were compacted during the read', async () => {
    const { ask, state } = sourceOver({
      termAt: (index) => (index <= state.log.floorIndex ? null : log.termAt(index)),
      read: () => {
        state.log.floorIndex = 80;
        return Promise.reject(new EntriesGone('compacted'));
      },
    });
    expect(held(await ask(request(40, 70)))).toBe('compacted');
  });
});

describe('a peer that requests entries to repair its damaged log', () => {
  it('has one request in progress at most, with eight across all peers, and further requests are dropped', async () => {
    const waiting: (() => void)[] = [];
    const slow: Pick<LogStorage, 'read' | 'termAt'> = {
      termAt: (index) => log.termAt(index),
      read: async (range) => {
        await new Promise<void>((resolve) => waiting.push(resolve));
        return log.read(range);
      },
    };
    const sent: string[] = [];
    const source = new RepairSource(slow, { log: { floorIndex: 0 } }, 1_000, {
      send: ({ id }, answer) => sent.push(`${id} ${answer.requestId.sequence}`),
      storageFailed: () => sent.push('failed'),
    });
    const sendRequest = (id: string, at: number): void =>
      source.receive({ ...peer, id }, request(40, 70, { requestId: { boot: 1, sequence: at } }));
    for (let i = 1; i <= 10; i += 1) sendRequest(`p${i}`, i);
    sendRequest('p1', 11);
    sendRequest('p1', 12);
    expect(waiting).toHaveLength(8);
    for (let settled = 0; settled < 8; settled += 1) waiting[settled]?.();
    await new Promise((resolve) => setImmediate(resolve));
    expect(sent).toEqual(span(1, 8).map((i) => `p${i} ${i}`));
    sendRequest('p1', 13);
    expect(waiting).toHaveLength(9);
    source.stop();
    waiting[8]?.();
    await new Promise((resolve) => setImmediate(resolve));
    expect(sent).toHaveLength(8);
  });

  it.each([
    ['for an empty range', request(5, 4)],
    ['for entry 0', request(0, 4)],
    ['for a fractional index', request(1.5, 4)],
    ['for entries after the anchor', request(5, 8, { anchor: { index: 7, term: 1 } })],
    ['for zero bytes', request(5, 8, { bytesMax: 0 })],
    ['for an index that is NaN', request(Number.NaN, 8)],
  ])('gets no answer to an invalid request: %s', async (_what, asked) => {
    const { source, answers, failures } = sourceOver(log);
    source.receive(peer, asked);
    await new Promise((resolve) => setImmediate(resolve));
    expect([answers, failures]).toEqual([[], []]);
  });
});

it('a read error while serving a repair request is reported as a storage failure', async () => {
  const failure = new StorageFailed('the disk is gone');
  const { ask, failures } = sourceOver({
    termAt: (index) => log.termAt(index),
    read: () => Promise.reject(failure),
  });
  expect(await ask(request(40, 70))).toBeUndefined();
  expect(failures).toEqual([failure]);
});

it('repair requests are also served from a memory storage', async () => {
  const plain = await (await memoryStorage().open({ id: 'n1' })).openLog('default');
  await plain.write(firstWrite(2, entries.slice(0, 9)));
  expect(held(await sourceOver(plain).ask(request(2, 4)))).toEqual([2, 3, 4]);
});
