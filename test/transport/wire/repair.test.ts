import { describe, expect, it } from 'vitest';
import type { Entry } from '../../../src/raft/log/entry.ts';
import type { Message, RepairRefusal, RepairRequest } from '../../../src/raft/message.ts';
import { entriesPerMessageMax } from '../../../src/transport/wire/entries.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../src/transport/wire.ts';
import { envelope, packed, reasonOf, withPayloads } from './fixtures.ts';

const requestId = { boot: 3, sequence: 7 };
const request = (rest: Partial<RepairRequest> = {}): Message => ({
  kind: 'RepairRequest',
  requestId,
  from: 5,
  to: 8,
  anchor: { index: 9, term: 2 },
  bytesMax: 64,
  ...rest,
});
const answer = (...entries: Entry[]): Message => ({ kind: 'RepairAnswer', requestId, held: true, entries });
const refused = (reason: string): Message => ({
  kind: 'RepairAnswer',
  requestId,
  held: false,
  reason: reason as RepairRefusal,
});
const noop = (index: number, term: number): Entry => ({ kind: 'noop', index, term });
const answerWith = (count: number): Message => ({
  kind: 'RepairAnswer',
  requestId,
  held: true,
  entries: Array.from({ length: count }, (_, i) => noop(1 + i, 1)),
});

const encodeResult = (message: Message): string => reasonOf(() => encodeEnvelope(envelope(message)));
const decodeResult = (bytes: Uint8Array): string => reasonOf(() => decodeEnvelope(bytes));

describe('the encoder and the decoder enforce the same rules on log repair messages:', () => {
  const requestResults = (from: number, to: number, anchor: number, term = 2, bytesMax = 64) => ({
    written: encodeResult(request({ from, to, anchor: { index: anchor, term }, bytesMax })),
    read: decodeResult(packed(19, 3, 7, from, to, anchor, term, bytesMax)),
  });
  const answerResults = (first: number, sizes: number[], runs: number[], ...entries: Entry[]) => ({
    written: encodeResult(answer(...entries)),
    read: decodeResult(packed(20, 3, 7, first, sizes, runs)),
  });
  const table: readonly (readonly [string, { readonly written: string; readonly read: string }, RegExp])[] = [
    ['a request for only the anchor entry', requestResults(5, 5, 5), /^accepted$/],
    ['a request for four entries before the anchor', requestResults(5, 8, 9), /^accepted$/],
    ['a request for an empty range', requestResults(5, 4, 9), /the range of entries 5 to 4 is empty/],
    ['an anchor before the end of the range', requestResults(5, 8, 7), /the anchor 7 is before entry 8/],
    ['a request for entry 0', requestResults(0, 8, 9), /from is 0, less than 1/],
    ['an anchor of term 0', requestResults(5, 8, 9, 0), /anchor term is 0, less than 1/],
    ['a request with bytesMax 0', requestResults(5, 8, 9, 2, 0), /bytesMax is 0, less than 1/],
    [
      'a response with two entries',
      answerResults(5, [0, 0], [1, 1, 1, 1, 2, 1], noop(5, 1), noop(6, 2)),
      /^accepted$/,
    ],
    [
      'a response with decreasing terms',
      answerResults(5, [0, 0], [1, 2, 1, 1, 1, 1], noop(5, 2), noop(6, 1)),
      /term 1 follows term 2/,
    ],
    [
      'an entry of term 0',
      answerResults(5, [0], [1, 0, 1], noop(5, 0)),
      /an entry has the invalid term 0|run term is 0/,
    ],
    [
      'an index beyond the safe integers',
      answerResults(2 ** 53, [0], [1, 1, 1], noop(2 ** 53, 1)),
      /not a safe integer/,
    ],
    [
      'a response that starts at entry 0',
      answerResults(0, [0], [1, 1, 1], noop(0, 1)),
      /first index is 0, less than 1/,
    ],
  ];
  for (const [description, { written, read }, expected] of table) {
    it(`${description}${expected.test('accepted') ? ' is accepted' : ' is refused'}`, () => {
      expect(written, 'writing').toMatch(expected);
      expect(read, 'reading').toMatch(expected);
    });
  }

  it('a response must have between 1 and entriesPerMessageMax entries', () => {
    expect(encodeResult(answer())).toBe('a RepairAnswer has no entries');
    expect(decodeResult(packed(20, 3, 7, 5, [], []))).toBe('a RepairAnswer has no entries');
    expect(encodeResult(answerWith(1))).toBe('accepted');
    expect(encodeResult(answerWith(entriesPerMessageMax))).toBe('accepted');
    expect(encodeResult(answerWith(entriesPerMessageMax + 1))).toMatch(
      /1048577 entries exceed the limit of 1048576 per message/,
    );
  });

  it('entries that are not consecutive cannot be encoded', () => {
    expect(encodeResult(answer(noop(5, 1), noop(7, 1)))).toBe('found entry 7 where entry 6 was expected');
  });

  it('an unknown refusal reason can be neither encoded nor decoded', () => {
    expect([encodeResult(refused('compacted')), encodeResult(refused('not-held'))]).toEqual([
      'accepted',
      'accepted',
    ]);
    expect(encodeResult(refused('tired'))).toBe('reason is -1, less than 0');
    expect(decodeResult(packed(21, 3, 7, 1))).toBe('accepted');
    expect(decodeResult(packed(21, 3, 7, 2))).toBe('unknown refusal reason 2 in a RepairAnswer');
  });
});

describe('decoding a log repair message refuses, with a reason,', () => {
  /** Builds a RepairAnswer whose two final header arrays are replaced by `bytes`. */
  const arrays = (...bytes: number[]): Uint8Array =>
    withPayloads(packed(20, 3, 7, 5, 0, 0).subarray(0, -2), ...bytes);
  const claim = [0xdd, 0x7f, 0xff, 0xff, 0xff];
  const cases: readonly [string, Uint8Array, RegExp][] = [
    ['a huge claimed entry count', arrays(...claim), /2147483647 entries exceed the limit of/],
    [
      'a huge claimed run count',
      arrays(0x91, 0, ...claim),
      /runs array has 2147483647 numbers, which is not a multiple of 3/,
    ],
    [
      'payloads shorter than their declared sizes',
      packed(20, 3, 7, 5, [3], [1, 1, 0]),
      /payload sizes add up to 3 bytes, but 0 bytes follow/,
    ],
    [
      'payloads longer than their declared sizes',
      withPayloads(packed(20, 3, 7, 5, [0], [1, 1, 1]), 1),
      /add up to 0 bytes, but 1 bytes follow/,
    ],
    [
      'runs that cover too many entries',
      packed(20, 3, 7, 5, [0], [9, 1, 1]),
      /runs cover 9 entries, but there are 1 payloads/,
    ],
    ['an invalid configuration entry', withPayloads(packed(20, 3, 7, 5, [1], [1, 1, 2]), 1), /entry 5: /],
    [
      'trailing bytes after a request',
      withPayloads(packed(19, 3, 7, 5, 8, 9, 2, 64), 0),
      /1 trailing bytes after a Repair/,
    ],
    [
      'trailing bytes after a refusal',
      withPayloads(packed(21, 3, 7, 0), 0),
      /1 trailing bytes after a RepairAnswer/,
    ],
    ['a request without bytesMax', packed(19, 3, 7, 5, 8, 9, 2), /kind 19 has 7 values, expected 8/],
  ];
  for (const [description, bytes, expected] of cases) {
    it(description, () => {
      expect(decodeResult(bytes)).toMatch(expected);
    });
  }

  it('a response that is truncated at any point', () => {
    const bytes = encodeEnvelope(
      envelope(answer({ kind: 'command', index: 5, term: 1, payload: Uint8Array.of(1, 2) }, noop(6, 1))),
    );
    for (let length = 0; length < bytes.length; length += 1) {
      expect(decodeResult(bytes.subarray(0, length)), `first ${length}`).not.toBe('accepted');
    }
    expect(decodeResult(bytes)).toBe('accepted');
  });
});
