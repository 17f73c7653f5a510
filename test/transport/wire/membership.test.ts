import { describe, expect, it } from 'vitest';
import type { BootstrapMember, JoinRequest, Message } from '../../../src/raft/message.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../src/transport/wire.ts';
import { envelope, packed, packr, reasonOf, withPayloads } from './fixtures.ts';

const join = (rest: Partial<JoinRequest> = {}): JoinRequest => ({
  kind: 'JoinRequest',
  address: 'a:1',
  metadata: {},
  lastLogIndex: 0,
  ...rest,
});
const query = (members: readonly BootstrapMember[]): Message => ({ kind: 'BootstrapQuery', members });
const listOf = (count: number): BootstrapMember[] =>
  Array.from({ length: count }, (_, i) => ({ id: `n${i}`, address: `a:${i}` }));
const keys = (count: number): Record<string, string> =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i}`, '']));

const encodeResult = (message: Message): string => reasonOf(() => encodeEnvelope(envelope(message)));
const decodeResult = (...fields: unknown[]): string => reasonOf(() => decodeEnvelope(packed(...fields)));
const flat = (members: readonly BootstrapMember[]): string[] =>
  members.flatMap(({ id, address }) => [id, address]);

describe('the encoder and the decoder enforce the same limits on bootstrap and join messages:', () => {
  const x = 'x'.repeat(256);
  const ue = 'ü'.repeat(256);
  const longest = x.slice(1);
  type Case = readonly [string, verdict: { readonly written: string; readonly read: string }, RegExp];
  const address = (of: string) => ({
    written: encodeResult(join({ address: of })),
    read: decodeResult(14, of, [], 0),
  });
  const metadata = (of: Record<string, string>) => ({
    written: encodeResult(join({ metadata: of })),
    read: decodeResult(
      14,
      'a',
      Object.entries(of)
        .sort(([a], [b]) => (a < b ? -1 : 1))
        .flat(),
      0,
    ),
  });
  const bootstrapMembers = (of: readonly BootstrapMember[]) => ({
    written: encodeResult(query(of)),
    read: decodeResult(10, flat(of)),
  });
  const others = (of: readonly BootstrapMember[]) => ({
    written: encodeResult({ kind: 'BootstrapAnswer', empty: true, otherMembers: of }),
    read: decodeResult(11, true, flat(of)),
  });
  const leader = (of: BootstrapMember) => ({
    written: encodeResult({ kind: 'JoinAnswer', answer: 'ask-leader', boot: 1, leader: of }),
    read: decodeResult(15, 0, 1, flat([of])),
  });
  const table: readonly Case[] = [
    ['an address of 255 characters', address(longest), /^accepted$/],
    ['an address of 256 characters', address(x), /is not 1 to 255|expected a string, found byte 0xda/],
    ['an empty address', address(''), /the address "" is not 1 to 255 characters/],
    ['a non-ASCII address', address('zürich:1'), /printable ASCII/],
    ['an address with a line break', address('a\n:1'), /printable ASCII/],
    ['metadata with 32 keys', metadata(keys(32)), /^accepted$/],
    ['metadata with 33 keys', metadata(keys(33)), /metadata list has 33 items, but the limit is 32/],
    ['a key and a value of 255 characters', metadata({ [longest]: ue.slice(1) }), /^accepted$/],
    [
      'a key of 256 characters',
      metadata({ [x]: '' }),
      /metadata string of 256 characters exceeds the limit of 255/,
    ],
    [
      'a value of 256 characters',
      metadata({ k: ue }),
      /metadata string of 256 characters exceeds the limit of 255/,
    ],
    ['a list of 64 bootstrap members', bootstrapMembers(listOf(64)), /^accepted$/],
    [
      'a list of 65 bootstrap members',
      bootstrapMembers(listOf(65)),
      /members list has 65 items, but the limit is 64/,
    ],
    ['a list of 64 otherMembers', others(listOf(64)), /^accepted$/],
    ['a list of 65 otherMembers', others(listOf(65)), /members list has 65 items, but the limit is 64/],
    [
      'a bootstrap member with an invalid id',
      bootstrapMembers([{ id: 'a b', address: 'a' }]),
      /member id "a b" is not a valid name/,
    ],
    [
      'a bootstrap member with an empty address',
      bootstrapMembers([{ id: 'a', address: '' }]),
      /the address ""/,
    ],
    ['a leader whose address is too long', leader({ id: 'a', address: x }), /255|found byte 0xda/],
  ];
  for (const [description, { written, read }, expected] of table) {
    it(`${description}${expected.test('accepted') ? ' is accepted' : ' is refused'}`, () => {
      expect(written, 'writing').toMatch(expected);
      expect(read, 'reading').toMatch(expected);
    });
  }

  it('a lone surrogate, which UTF-8 cannot represent, is refused by the encoder', () => {
    expect(encodeResult(join({ metadata: { k: 'a\uD800' } }))).toMatch(
      /metadata string contains a lone surrogate/,
    );
    expect(encodeResult(join({ metadata: { k: 'a\u{1F600}' } }))).toBe('accepted');
  });

  it('a JoinAnswer with boot number 0 is refused', () => {
    const answer = { kind: 'JoinAnswer', answer: 'listed', leader: null } as const;
    expect(encodeResult({ ...answer, boot: 0 })).toMatch(/boot is 0, less than 1/);
    expect(decodeResult(15, 1, 0, null)).toMatch(/boot is 0, less than 1/);
    expect([encodeResult({ ...answer, boot: 1 }), decodeResult(15, 1, 1, null)]).toEqual([
      'accepted',
      'accepted',
    ]);
  });
});

describe('member metadata in bootstrap and join messages', () => {
  it('encodes to the same bytes regardless of key order', () => {
    const bytesOf = (metadata: Record<string, string>) => [...encodeEnvelope(envelope(join({ metadata })))];
    expect(bytesOf({ b: '1', a: '2', 10: '3', 9: '4' })).toEqual(
      bytesOf({ 9: '4', 10: '3', a: '2', b: '1' }),
    );
  });

  it('keeps the special keys __proto__ and constructor', () => {
    const metadata = Object.fromEntries([
      ['__proto__', 'x'],
      ['constructor', 'y'],
    ]);
    const { message } = decodeEnvelope(encodeEnvelope(envelope(join({ metadata }))));
    expect(message.kind === 'JoinRequest' && Object.entries(message.metadata)).toEqual([
      ['__proto__', 'x'],
      ['constructor', 'y'],
    ]);
  });
});

describe('decoding a bootstrap or join message refuses, with a reason,', () => {
  const bytes = (...values: number[]): Uint8Array =>
    withPayloads(packed(14, 'a', 0, 0).subarray(0, -2), ...values);
  const huge = [0xdd, 0x7f, 0xff, 0xff, 0xff];
  const cases: readonly [string, Uint8Array, RegExp][] = [
    [
      'a member without an address',
      packed(10, ['a']),
      /members list has 1 strings, which is not a multiple of 2/,
    ],
    ['a missing list of bootstrap members', packed(10, null), /members: expected an array, found byte 0xc0/],
    [
      'a metadata key without a value',
      packed(14, 'a', ['k'], 0),
      /metadata list has 1 strings, which is not a multiple of 2/,
    ],
    [
      'metadata out of order',
      packed(14, 'a', ['b', '', 'a', ''], 0),
      /metadata keys are not in strictly ascending order/,
    ],
    [
      'a duplicate metadata key',
      packed(14, 'a', ['a', '1', 'a', '2'], 0),
      /metadata keys are not in strictly ascending order/,
    ],
    [
      'a metadata value that is not a string',
      packed(14, 'a', ['a', 1], 0),
      /metadata value: expected a string/,
    ],
    ['metadata that is not UTF-8', bytes(0x92, 0xa1, 0xff, 0xa0, 0), /metadata key is not UTF-8/],
    ['a surrogate in UTF-8', bytes(0x92, 0xa3, 0xed, 0xa0, 0x80, 0xa0, 0), /metadata key is not UTF-8/],
    [
      'a short string in a long encoding',
      bytes(0x92, 0xda, 0, 1, 0x61, 0xa0, 0),
      /key is not in its shortest form/,
    ],
    [
      'a string longer than the frame',
      bytes(0x92, 0xda, 0xff, 0xff, 0x61),
      /ends in the middle of metadata key/,
    ],
    ['metadata that claims a huge length', bytes(...huge), /not a multiple of 2|the limit is 32/],
    ['an unknown outcome', packed(15, 9, 1, null), /unknown outcome 9 in a JoinAnswer/],
    ['two leaders', packed(15, 0, 1, ['a', 'a:1', 'b', 'b:1']), /2 leaders/],
    ['an empty list of leaders', packed(15, 0, 1, []), /0 leaders/],
    ['a trailing byte', withPayloads(packed(14, 'a', [], 0), 0), /1 trailing bytes after a JoinRequest/],
    ['a map in place of the cluster id', packr.pack([2, 'g', { a: 1 }]), /clusterId: expected a string/],
  ];
  for (const [description, from, expected] of cases) {
    it(description, () => {
      expect(reasonOf(() => decodeEnvelope(from))).toMatch(expected);
    });
  }
});
