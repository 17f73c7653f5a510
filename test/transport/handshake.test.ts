import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import type { TransportIdentity } from '../../src/transport/contract.ts';
import { MalformedFrame } from '../../src/transport/errors.ts';
import {
  checkHello,
  decodeHello,
  decodeWelcome,
  encodeHello,
  encodeRefusal,
  encodeWelcome,
  handshakeBytesMax,
  judgeAnswer,
  type Refusal,
} from '../../src/transport/handshake.ts';

const identity = (id: string, clusterId: string | null = null): TransportIdentity => ({
  id,
  incarnation: '00000000000000aa',
  boot: 2,
  clusterId,
});
const otherIncarnation = (id: string, clusterId: string): TransportIdentity => ({
  ...identity(id, clusterId),
  incarnation: '00000000000000bb',
});
const one = '1111111111111111';
const two = '2222222222222222';

const helloVerdict = (
  sender: TransportIdentity,
  receiver: string,
  local: TransportIdentity,
): Refusal | null => checkHello(decodeHello(encodeHello({ sender, receiver, lane: 'data' })), local);
const welcomeVerdict = (
  other: TransportIdentity,
  receiver: string,
  local: TransportIdentity,
): Refusal | null => judgeAnswer(encodeWelcome(other), receiver, local);

describe('a hello (the first handshake message)', () => {
  const table: readonly [string, Refusal | null, Refusal['reason'] | 'welcome'][] = [
    // Columns: description, actual verdict, expected verdict.
    ['from the same cluster', helloVerdict(identity('a', one), 'b', identity('b', one)), 'welcome'],
    ['from a replica without a cluster', helloVerdict(identity('a'), 'b', identity('b', one)), 'welcome'],
    ['to a replica without a cluster', helloVerdict(identity('a', one), 'b', identity('b')), 'welcome'],
    ['between two replicas without a cluster', helloVerdict(identity('a'), 'b', identity('b')), 'welcome'],
    ['from another cluster', helloVerdict(identity('a', one), 'b', identity('b', two)), 'other-cluster'],
    [
      'addressed to another replica',
      helloVerdict(identity('a', one), 'c', identity('b', one)),
      'other-receiver',
    ],
    [
      "with the receiver's own id and incarnation",
      helloVerdict(identity('b', one), 'b', identity('b', one)),
      'other-receiver',
    ],
    [
      "from another incarnation of the receiver's id",
      helloVerdict(otherIncarnation('b', one), 'b', identity('b', one)),
      'welcome',
    ],
  ];
  for (const [description, verdict, expected] of table) {
    it(`is accepted or refused according to the identities of sender and receiver (${description}: ${expected})`, () => {
      expect(verdict?.reason ?? 'welcome').toBe(expected);
    });
  }

  it('is encoded as in 0.1.0-1 for the data connection, and has an extra field for the urgent connection', () => {
    const sender = identity('a', one);
    const data = encodeHello({ sender, receiver: 'b', lane: 'data' });
    const first = new Packr({ useRecords: false }).pack(['kontiki', 2, one, 'a', sender.incarnation, 2, 'b']);
    expect(Buffer.from(data).equals(first)).toBe(true);
    expect(decodeHello(data)).toEqual({ sender, receiver: 'b', lane: 'data' });
    const urgent = { sender, receiver: 'b', lane: 'urgent' } as const;
    expect(decodeHello(encodeHello(urgent))).toEqual(urgent);
  });

  it('with an unknown protocol version is refused with the reason `other-version`, whatever bytes follow the version', () => {
    const body = new Packr({ useRecords: false }).pack(['kontiki', 7, { anything: [1, 2] }]);
    expect(checkHello(decodeHello(body), identity('b'))).toMatchObject({
      reason: 'other-version',
      message: expect.stringContaining('uses protocol version 7, but this replica uses 2'),
    });
  });

  it('fits the handshake size limit even with the longest ids', () => {
    const id = 'x'.repeat(64);
    expect(encodeHello({ sender: identity(id, one), receiver: id, lane: 'urgent' }).length).toBeLessThan(
      handshakeBytesMax,
    );
  });
});

describe('the response to the first handshake message (hello)', () => {
  const table: readonly [string, Refusal | null, Refusal['reason'] | 'welcome'][] = [
    ['from the intended replica', welcomeVerdict(identity('b', one), 'b', identity('a', one)), 'welcome'],
    [
      'from a different replica',
      welcomeVerdict(identity('c', one), 'b', identity('a', one)),
      'other-receiver',
    ],
    ['from another cluster', welcomeVerdict(identity('b', two), 'b', identity('a', one)), 'other-cluster'],
    ['from a replica without a cluster', welcomeVerdict(identity('b'), 'b', identity('a', one)), 'welcome'],
  ];
  for (const [description, verdict, expected] of table) {
    it(`is accepted only from the intended replica, and not from another cluster (${description}: ${expected})`, () => {
      expect(verdict?.reason ?? 'welcome').toBe(expected);
    });
  }

  it('carries the reason and message of a refusal', () => {
    const refusal: Refusal = { reason: 'other-cluster', message: 'check the data directory' };
    expect(judgeAnswer(encodeRefusal(refusal), 'b', identity('a'))).toEqual(refusal);
  });

  it('fits the size limit and decodes when a refusal message is long or not ASCII', () => {
    const refusal: Refusal = { reason: 'timeout', message: `naïve ${'long '.repeat(500)}` };
    const body = encodeRefusal(refusal);
    expect(body.length).toBeLessThan(handshakeBytesMax);
    expect(judgeAnswer(body, 'b', identity('a'))?.message).toMatch(/^na\?ve long/);
  });

  it('is reported as an `other-version` refusal if it has an unknown protocol version', () => {
    const body = new Packr({ useRecords: false }).pack(['kontiki', 1, 'refused', 'other-version', 'x']);
    expect(judgeAnswer(body, 'b', identity('a'))?.reason).toBe('other-version');
  });
});

describe('bytes that are not a valid handshake', () => {
  const hello = encodeHello({ sender: identity('a', one), receiver: 'b', lane: 'data' });
  const urgent = encodeHello({ sender: identity('a', one), receiver: 'b', lane: 'urgent' });
  const welcome = encodeWelcome(identity('b', one));

  it('are refused as malformed when they are random', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 100 }), (body) => {
        expect(() => decodeHello(body)).toThrow(MalformedFrame);
        expect(() => judgeAnswer(body, 'b', identity('a', one))).toThrow(MalformedFrame);
      }),
      { numRuns: 2000 },
    );
  });

  // The version follows the array header (1 byte) and the magic string (8 bytes).
  const versionOffset = 9;
  const reencodeHello = (body: Uint8Array): Uint8Array | 'other-version' => {
    const decoded = decodeHello(body);
    return 'otherVersion' in decoded ? 'other-version' : encodeHello(decoded);
  };
  const reencodeWelcome = (body: Uint8Array): Uint8Array | 'other-version' =>
    judgeAnswer(body, 'b', identity('a', one))?.reason === 'other-version'
      ? 'other-version'
      : encodeWelcome(decodeWelcome(body));

  it.each([
    ['a hello', hello, reencodeHello],
    ['an urgent hello', urgent, reencodeHello],
    ['a welcome', welcome, reencodeWelcome],
  ])('are refused as malformed when one changed byte makes %s invalid', (_, valid, reencode) => {
    // Try every value of every byte. The decoder may accept only the exact encoding of a valid handshake.
    const outcomes = new Set<string>();
    for (let offset = 0; offset < valid.length; offset += 1) {
      for (let flip = 1; flip < 256; flip += 1) {
        const changed = Uint8Array.from(valid, (byte, at) => (at === offset ? byte ^ flip : byte));
        const label = `byte ${offset} ^ ${flip}`;
        let result: Uint8Array | 'other-version';
        try {
          result = reencode(changed);
        } catch (error) {
          if (!(error instanceof MalformedFrame)) throw error;
          outcomes.add('malformed');
          continue;
        }
        if (result === 'other-version') expect(offset, label).toBe(versionOffset);
        else expect([...result], label).toEqual([...changed]);
        outcomes.add(result === 'other-version' ? result : 'valid');
      }
    }
    expect([...outcomes].sort()).toEqual(['malformed', 'other-version', 'valid']);
  });

  const { incarnation } = identity('a');
  it.each<[string, number, unknown, RegExp]>([
    ['magic string', 0, 'postgres', /does not begin with "kontiki"/],
    ['version', 1, 0, /protocol version is 0, less than 1/],
    ['cluster id', 2, 'x', /clusterId "x" is not 16 lower-case hex digits/],
    ['sender', 3, 'a b', /id "a b" is not a valid name/],
    ['incarnation', 4, null, /incarnation: expected a string/],
    ['boot number', 5, 0, /boot is 0, less than 1/],
    ['receiver', 6, '', /receiver "" is not a valid name/],
    ['lane', 7, 'slow', /unknown lane "slow"/],
  ])('are refused as malformed when a hello has an invalid %s', (_, position, value, reason) => {
    const values: unknown[] = ['kontiki', 2, one, 'a', incarnation, 2, 'b', 'urgent'];
    const packr = new Packr({ useRecords: false });
    expect(decodeHello(packr.pack(values))).toEqual(decodeHello(urgent));
    const decode = () => decodeHello(packr.pack(values.with(position, value)));
    expect(decode).toThrow(MalformedFrame);
    expect(decode).toThrow(reason);
  });

  it('are refused when a valid handshake is truncated or has trailing bytes', () => {
    for (let length = 0; length < hello.length; length += 1) {
      expect(() => decodeHello(hello.subarray(0, length)), `first ${length}`).toThrow(MalformedFrame);
    }
    expect(() => decodeHello(Uint8Array.from([...hello, 0]))).toThrow(/1 trailing bytes after the handshake/);
    expect(() => judgeAnswer(Uint8Array.from([...welcome, 0]), 'b', identity('a'))).toThrow(
      /1 trailing bytes after/,
    );
  });

  it('are refused when a handshake response (welcome) is sent in place of the opening message (hello), or the reverse', () => {
    expect(() => decodeHello(welcome)).toThrow(MalformedFrame);
    expect(() => judgeAnswer(hello, 'b', identity('a'))).toThrow(MalformedFrame);
  });
});
