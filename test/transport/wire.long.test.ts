import * as fc from 'fast-check';
import { Unpackr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import type { AppendEntries, Envelope } from '../../src/raft/message.ts';
import { MalformedFrame } from '../../src/transport/errors.ts';
import { encodeFrame, frameHeadBytes, sealFrame } from '../../src/transport/frame.ts';
import { entriesPerMessageMax } from '../../src/transport/wire/entries.ts';
import { decodeEnvelope, encodeEnvelope, encodeInPieces } from '../../src/transport/wire.ts';
import { anyEnvelope, envelopeWith, messages } from './arbitraries.ts';
import { envelope, packed, packr, query, reasonOf, withPayloads } from './wire/fixtures.ts';

const command = (index: number, term: number, ...bytes: number[]) =>
  ({ kind: 'command', index, term, payload: new Uint8Array(bytes) }) as const;

const append = (rest: Partial<AppendEntries> = {}): AppendEntries => ({
  kind: 'AppendEntries',
  term: 5,
  prevLogIndex: 10,
  prevLogTerm: 3,
  entries: [command(11, 4, 1, 2), command(12, 5, 3)],
  leaderCommit: 9,
  ...rest,
});

describe('a Raft message with its sender and receiver (envelope)', () => {
  for (const [kind, message] of Object.entries(messages)) {
    it(`with a ${kind} survives an encode and decode unchanged`, async () => {
      await fc.assert(
        fc.property(envelopeWith(message), (sent) => {
          expect(decodeEnvelope(encodeEnvelope(sent))).toStrictEqual(sent);
        }),
        { numRuns: 300 },
      );
    });
  }

  it.each([8, 300])('is encoded after %i reserved bytes (headroom)', (headroomBytes) => {
    const sent = envelope(append());
    const bytes = encodeEnvelope(sent, headroomBytes);
    expect(bytes.length).toBe(encodeEnvelope(sent).length + headroomBytes);
    expect(decodeEnvelope(bytes.subarray(headroomBytes))).toStrictEqual(sent);
  });

  it('has a header that msgpackr reads, followed by the raw payloads', () => {
    const bytes = encodeEnvelope(envelope(append()));
    const header = [2, 'default', '00000000000000cc', 'n1', '00000000000000aa', 3, 'n2', '00000000000000bb'];
    const fields = [5, 5, 10, 3, 9, [2, 1], [1, 4, 0, 1, 5, 0]];
    expect(new Unpackr().unpack(bytes.subarray(0, bytes.length - 3))).toEqual([...header, ...fields]);
    expect([...bytes.subarray(bytes.length - 3)]).toEqual([1, 2, 3]);
  });

  it('is decoded without copying payloads', () => {
    const bytes = encodeEnvelope(envelope(append()));
    const { message } = decodeEnvelope(bytes);
    const entry = message.kind === 'AppendEntries' ? message.entries[0] : undefined;
    if (entry?.kind !== 'command') throw new Error('expected a command');
    expect(entry.payload.buffer).toBe(bytes.buffer);
  });

  it('shares no memory with its encoding', () => {
    const payload = new Uint8Array([1, 2, 3]);
    const entries = [{ kind: 'command', index: 11, term: 4, payload }] as const;
    const bytes = encodeEnvelope(envelope(append({ entries })));
    const before = [...bytes];
    payload.fill(0);
    encodeEnvelope(envelope(query));
    expect([...bytes]).toEqual(before);
  });
});

describe('with cached routing headers, messages (envelopes) from one sender', () => {
  const from = { id: 'n1', incarnation: '00000000000000aa', boot: 3 };
  const expectRoundTrip = (sent: Envelope) =>
    expect(decodeEnvelope(encodeEnvelope(sent))).toStrictEqual(sent);

  it('keep their own group, cluster and receiver, even with more combinations of those than the cache holds', () => {
    const rests = ['default', 'other'].flatMap((group) =>
      [null, '00000000000000cc'].flatMap((clusterId) =>
        ['n2', 'n3', 'n4'].flatMap((id) =>
          [null, '00000000000000bb'].map((incarnation) => ({
            group,
            clusterId,
            from,
            to: { id, incarnation },
          })),
        ),
      ),
    );
    for (const rest of [...rests, ...rests.toReversed()]) expectRoundTrip(envelope(query, rest));
  });

  it('encode the current ids of sender and receiver, not cached ones, after the caller mutates those objects', () => {
    const sent = envelope(query, { from: { ...from } });
    const changes = [
      [sent.from, { boot: 4 }],
      [sent.from, { id: 'n5' }],
      [sent.from, { incarnation: '00000000000000ab' }],
      [sent.to, { id: 'n6' }],
    ] as const;
    expectRoundTrip(sent);
    for (const [identity, change] of changes) {
      Object.assign(identity, change);
      expectRoundTrip(sent);
    }
  });

  it('with an invalid group name are refused every time', () => {
    expectRoundTrip(envelope(query, { from }));
    const encode = () => encodeEnvelope(envelope(query, { from, group: 'no name' }));
    expect([reasonOf(encode), reasonOf(encode)]).toEqual(
      Array(2).fill('group "no name" is not a valid name'),
    );
  });
});

describe('encoding a message as a list of buffers (encodeInPieces)', () => {
  const sent = (...sizes: number[]) => {
    const entries = sizes.map((size, at) => command(11 + at, 5, ...new Uint8Array(size).fill(at + 1)));
    return envelope(append({ entries }));
  };

  it.each([
    ['an envelope with small payloads', sent(1, 20_000), 1],
    ['an envelope without payloads', envelope(query), 1],
    ['an envelope with large payloads', sent(30_000, 3_000), 3],
  ])('yields the same bytes as encodeEnvelope() for %s', (_, one, count) => {
    const [first, ...rest] = encodeInPieces(one, frameHeadBytes);
    expect(rest).toHaveLength(count - 1);
    sealFrame(first, rest);
    const contiguous = encodeFrame(encodeEnvelope(one));
    expect(Buffer.concat([first, ...rest]).equals(contiguous)).toBe(true);
  });

  it('returns large payloads without copying them', () => {
    const one = sent(30_000);
    const [entry] = one.message.kind === 'AppendEntries' ? one.message.entries : [];
    expect(encodeInPieces(one, 0)[1]).toBe(entry?.kind === 'command' && entry.payload);
  });
});

describe('decoding corrupted bytes as a message (envelope)', () => {
  it('either fails or yields an envelope that encodes to those same bytes', async () => {
    const mutation = fc.record({ at: fc.nat(), to: fc.integer({ min: 0, max: 255 }), cut: fc.nat(3) });
    await fc.assert(
      fc.property(anyEnvelope, fc.array(mutation, { minLength: 1, maxLength: 3 }), (sent, mutations) => {
        let bytes = Uint8Array.from(encodeEnvelope(sent));
        for (const { at, to, cut } of mutations) {
          bytes[at % bytes.length] = to;
          if (cut === 1) bytes = bytes.slice(0, at % bytes.length);
          if (bytes.length === 0) return;
        }
        let decoded: Envelope;
        try {
          decoded = decodeEnvelope(bytes);
        } catch (error) {
          expect(error).toBeInstanceOf(MalformedFrame);
          return;
        }
        const { message } = decoded;
        const entries = 'entries' in message ? message.entries : [];
        const holdsJson =
          message.kind === 'InstallSnapshot' || entries.some((entry) => entry.kind === 'configuration');
        // JSON has several encodings of one value, so compare envelopes if there is JSON, and bytes
        // otherwise.
        if (holdsJson) expect(decodeEnvelope(encodeEnvelope(decoded))).toStrictEqual(decoded);
        else expect([...encodeEnvelope(decoded)]).toEqual([...bytes]);
      }),
      { numRuns: 5000 },
    );
  });

  it('fails for an envelope truncated at any point', () => {
    const bytes = encodeEnvelope(envelope(append()));
    for (let length = 0; length < bytes.length; length += 1) {
      expect(
        reasonOf(() => decodeEnvelope(bytes.subarray(0, length))),
        `first ${length}`,
      ).not.toBe('accepted');
    }
  });

  it('fails for an envelope with a trailing byte', () => {
    for (const message of [append(), query]) {
      const bytes = Uint8Array.from([...encodeEnvelope(envelope(message)), 0]);
      expect(reasonOf(() => decodeEnvelope(bytes))).toMatch(/bytes/);
    }
  });

  it('always fails with MalformedFrame for random bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), (bytes) => {
        expect(reasonOf(() => decodeEnvelope(bytes))).not.toBe('accepted');
      }),
      { numRuns: 2000 },
    );
  });
});

describe('decoding a message (envelope) refuses, with a reason,', () => {
  const cases: readonly [string, Uint8Array, RegExp][] = [
    ['nothing', new Uint8Array(0), /ends in the middle of header/],
    ['a header that is not an array', packr.pack('hello'), /header: expected an array, found byte 0xa5/],
    ['another wire version', packr.pack([1, 'g']), /unsupported wire version 1, expected 2/],
    ['an unknown kind', packed(99), /unknown message kind 99/],
    ['a missing field', packed(8, 1, 1), /kind 8 has 3 values, expected 7/],
    ['an extra field', packed(10, [], 1), /kind 10 has 3 values, expected 2/],
    [
      'a string in place of a number',
      packed(8, '1', 1, 0, 0, 0, 0),
      /term: expected an integer, found byte 0xa1/,
    ],
    ['a number in place of a boolean', packed(11, 1, null), /empty: expected true or false, found byte 0x01/],
    ['a negative number', packed(8, 1, 1, -1, 0, 0, 0), /leaderCommit: expected an integer, found byte 0xff/],
    ['a fractional index', packed(8, 1, 1, 0.5, 0, 0, 0), /leaderCommit is 0.5, not a safe integer/],
    [
      'an unsafe integer',
      packed(8, 1, 1, 2 ** 53, 0, 0, 0),
      /leaderCommit is 9007199254740992, not a safe integer/,
    ],
    [
      'an infinite promiseMs',
      packed(9, 1, 1, 0, 0, Number.POSITIVE_INFINITY, 0, false),
      /promiseMs is Infinity/,
    ],
    ['a promiseMs of NaN', packed(9, 1, 1, 0, 0, Number.NaN, 0, false), /promiseMs is NaN/],
    ['a heartbeat with round 0', packed(8, 1, 0, 0, 0, 0, 0), /round is 0, less than 1/],
    [
      'a freshness proof with boot number 0',
      packed(8, 1, 1, 0, 0, 7, 0),
      /freshness proof with boot number 0/,
    ],
    ['a ReadIndexRequest without an id', packed(17, 1, 1), /kind 17 has 3 values, expected 5/],
    [
      'a leadershipTransfer that is not a boolean',
      packed(3, 4, 0, 0, 1),
      /leadershipTransfer: expected true or false/,
    ],
    ['a TimeoutNow with term 0', packed(16, 0), /term is 0, less than 1/],
    [
      'a matchIndex greater than verifiedIndex',
      packed(6, 1, 5, 4),
      /matchIndex 5 is greater than verifiedIndex 4/,
    ],
    [
      'a positive lastLogIndex with lastLogTerm 0',
      packed(3, 4, 7, 0, false),
      /lastLogIndex 7 and lastLogTerm 0 must be/,
    ],
    [
      'a positive lastLogTerm with lastLogIndex 0',
      packed(3, 4, 0, 2, false),
      /lastLogIndex 0 and lastLogTerm 2 must be/,
    ],
    [
      'a lastLogTerm greater than the message term',
      packed(3, 4, 7, 5, false),
      /lastLogTerm 5 is greater than term 4/,
    ],
    [
      'payloads shorter than their declared sizes',
      withPayloads(packed(5, 5, 1, 1, 0, [3], [1, 5, 0]), 1, 2),
      /payload sizes add up to 3 bytes, but 2 bytes follow/,
    ],
    [
      'payloads longer than their declared sizes',
      withPayloads(packed(5, 5, 1, 1, 0, [1], [1, 5, 0]), 1, 2),
      /payload sizes add up to 1 bytes, but 2 bytes follow/,
    ],
    [
      'runs that cover too few entries',
      withPayloads(packed(5, 5, 1, 1, 0, [1, 1], [1, 5, 0]), 1, 2),
      /runs cover 1 entries, but there are 2 payloads/,
    ],
    [
      'runs that cover too many entries',
      withPayloads(packed(5, 5, 1, 1, 0, [1], [9, 5, 0]), 1),
      /runs cover 9 entries, but there are 1 payloads/,
    ],
    ['an incomplete run', packed(5, 5, 1, 1, 0, [], [1, 5]), /runs array has 2 numbers/],
    ['a run of zero entries', packed(5, 5, 1, 1, 0, [], [0, 5, 0]), /run count is 0, less than 1/],
    [
      'two adjacent runs with the same term and kind',
      withPayloads(packed(5, 5, 1, 1, 0, [1, 1], [1, 5, 0, 1, 5, 0]), 1, 2),
      /two adjacent runs have the same term and kind/,
    ],
    [
      'an unknown kind of entry',
      withPayloads(packed(5, 5, 1, 1, 0, [1], [1, 5, 7]), 1),
      /unknown entry kind 7/,
    ],
    [
      'a no-op with a payload',
      withPayloads(packed(5, 5, 1, 1, 0, [1], [1, 5, 1]), 1),
      /entry 2: a no-op must be empty, but has 1 bytes/,
    ],
    [
      'a configuration entry that is not JSON',
      withPayloads(packed(5, 5, 1, 1, 0, [1], [1, 5, 2]), 1),
      /entry 2: .*JSON/,
    ],
    [
      'decreasing terms',
      withPayloads(packed(5, 5, 1, 4, 0, [1], [1, 3, 0]), 1),
      /an entry of term 3 follows term 4/,
    ],
    [
      'an entry term greater than the message term',
      withPayloads(packed(5, 5, 1, 4, 0, [1], [1, 6, 0]), 1),
      /term 6 is in a message of the lower term 5/,
    ],
    [
      'an entry of term 0',
      withPayloads(packed(5, 5, 0, 0, 0, [1], [1, 0, 0]), 1),
      /run term is 0, less than 1/,
    ],
    [
      'indexes beyond the safe integers',
      withPayloads(packed(5, 5, 2 ** 53 - 1, 4, 0, [1], [1, 5, 0]), 1),
      /exceed the safe integer range/,
    ],
    [
      'a small number in a long encoding',
      Uint8Array.from([0x99, 0xcc, 0x01]),
      /wire version is not in its shortest form/,
    ],
    [
      'a small integer encoded as a float',
      Uint8Array.from([0x99, 0xcb, 0x3f, 0xf0, 0, 0, 0, 0, 0, 0]),
      /shortest form/,
    ],
    ['an empty name', packr.pack([2, '', null]), /group "" is not a valid name/],
    ['a name of 65 characters', packr.pack([2, 'x'.repeat(65), null]), /is not a valid name/],
    ['a name with a space', packr.pack([2, 'a b', null]), /group "a b" is not a valid name/],
    ['a non-ASCII name', packr.pack([2, 'é', null]), /group has characters other than printable ASCII/],
    [
      'an upper-case cluster id',
      packr.pack([2, 'g', 'AAAAAAAAAAAAAAAA']),
      /clusterId .* is not 16 lower-case hex/,
    ],
    ['boot number 0', packr.pack([2, 'g', null, 'n1', '00000000000000aa', 0]), /from.boot is 0, less than 1/],
  ];
  for (const [description, bytes, expected] of cases) {
    it(description, () => {
      expect(reasonOf(() => decodeEnvelope(bytes))).toMatch(expected);
    });
  }

  it('a configuration nested deeply enough to overflow the stack', () => {
    const nested = `{"clusterId":${'['.repeat(100_000)}${']'.repeat(100_000)}}`;
    const header = packed(5, 5, 1, 1, 0, [nested.length], [1, 5, 2]);
    const bytes = Buffer.concat([header, Buffer.from(nested)]);
    expect(reasonOf(() => decodeEnvelope(bytes))).toMatch(/entry 2: clusterId is an object/);
  });

  it('an array that claims a huge length, without allocating it', () => {
    const claimed = [0xdd, 0x7f, 0xff, 0xff, 0xff];
    const fields = packed(5, 5, 1, 1, 0, 0, 0);
    const decodeWithClaim = (claim: readonly number[]) =>
      reasonOf(() => decodeEnvelope(Uint8Array.from([...fields.subarray(0, -2), ...claim])));
    expect(reasonOf(() => decodeEnvelope(Uint8Array.from(claimed)))).toMatch(
      /ends in the middle of wire version/,
    );
    expect(decodeWithClaim(claimed)).toMatch(/2147483647 entries exceed the limit of/);
    expect(decodeWithClaim([0xdd, 0x00, 0x0f, 0xff, 0xff])).toMatch(/ends in the middle of payload size/);
  });
});

describe('encoding a message (envelope) refuses, with a reason,', () => {
  const heartbeat = { kind: 'Heartbeat', term: 1, round: 1, leaderCommit: 0, freshness: null } as const;
  const cases: readonly [string, Envelope, RegExp][] = [
    [
      'a gap in the entry indexes',
      envelope(append({ entries: [command(12, 4)] })),
      /found entry 12 where entry 11 was expected/,
    ],
    [
      'decreasing terms',
      envelope(append({ entries: [command(11, 2)] })),
      /an entry of term 2 follows term 3/,
    ],
    [
      'an entry term greater than the message term',
      envelope(append({ entries: [command(11, 6)] })),
      /term 6 is in a message of the lower term 5/,
    ],
    [
      'an entry of term 0',
      envelope(append({ entries: [command(11, 0)] })),
      /an entry has the invalid term 0/,
    ],
    [
      'a fractional term',
      envelope(append({ entries: [command(11, 4.5)] })),
      /an entry has the invalid term 4.5/,
    ],
    ['a negative commit index', envelope(append({ leaderCommit: -1 })), /leaderCommit is -1, less than 0/],
    [
      'prevLogTerm 0 with a positive prevLogIndex',
      envelope(append({ prevLogTerm: 0 })),
      /prevLogIndex 10 and prevLogTerm 0 must be/,
    ],
    ['a heartbeat with term 0', envelope({ ...heartbeat, term: 0 }), /term is 0, less than 1/],
    ['a round of NaN', envelope({ ...heartbeat, round: Number.NaN }), /round is NaN/],
    [
      'a negative promiseMs',
      envelope({
        kind: 'HeartbeatResponse',
        term: 1,
        round: 1,
        matchIndex: 0,
        verifiedIndex: 0,
        promiseMs: -1,
        stamp: 0,
      }),
      /promiseMs is -1/,
    ],
    [
      'a matchIndex greater than verifiedIndex',
      envelope({ kind: 'AppendEntriesResponse', accepted: true, term: 1, matchIndex: 2, verifiedIndex: 1 }),
      /matchIndex 2 is greater than verifiedIndex 1/,
    ],
    [
      'a freshness proof with boot number 0',
      envelope({ ...heartbeat, freshness: { boot: 0, stamp: 1, index: 1 } }),
      /boot is 0, less than 1/,
    ],
    ['a bad group', envelope(heartbeat, { group: 'a/b' }), /group "a\/b" is not a valid name/],
    ['a bad cluster id', envelope(heartbeat, { clusterId: 'c' }), /clusterId "c" is not 16 lower-case hex/],
    [
      'a bad receiver',
      envelope(heartbeat, { to: { id: '', incarnation: null } }),
      /to.id "" is not a valid name/,
    ],
    [
      'boot number 0',
      envelope(heartbeat, { from: { id: 'n1', incarnation: '00000000000000aa', boot: 0 } }),
      /from.boot is 0, less than 1/,
    ],
  ];
  for (const [description, sent, expected] of cases) {
    it(description, () => {
      expect(reasonOf(() => encodeEnvelope(sent))).toMatch(expected);
    });
  }

  it('more than entriesPerMessageMax entries, but accepts exactly that many', () => {
    const noops = (count: number) =>
      Array.from({ length: count }, (_, i) => ({ kind: 'noop', index: 11 + i, term: 5 }) as const);
    const largest = envelope(append({ entries: noops(entriesPerMessageMax) }));
    const { message } = decodeEnvelope(encodeEnvelope(largest));
    expect(message.kind === 'AppendEntries' && message.entries.length).toBe(entriesPerMessageMax);
    const more = envelope(append({ entries: noops(entriesPerMessageMax + 1) }));
    expect(reasonOf(() => encodeEnvelope(more))).toMatch(
      /1048577 entries exceed the limit of 1048576 per message/,
    );
  });
});
