import { describe, expect, it } from 'vitest';
import type { SnapshotMeta } from '../../../src/raft/log/snapshot.ts';
import { emptyConfiguration } from '../../../src/raft/membership/configuration.ts';
import type { InstallSnapshot, Message } from '../../../src/raft/message.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../src/transport/wire.ts';
import { envelope, packed, reasonOf } from './fixtures.ts';

const DIGEST = '0a'.repeat(32);

const chunk = (rest: Partial<InstallSnapshot> = {}, meta: Partial<SnapshotMeta> = {}): InstallSnapshot => ({
  kind: 'InstallSnapshot',
  term: 5,
  snapshot: { index: 9, term: 4, configuration: emptyConfiguration, size: 10, digest: DIGEST, ...meta },
  offset: 7,
  data: new Uint8Array([1, 2, 3]),
  ...rest,
});

const encodeResult = (message: Message): string => reasonOf(() => encodeEnvelope(envelope(message)));

/** The header values of a valid chunk, in wire order. */
const plain = { term: 5, index: 9, snapshotTerm: 4, size: 10, digest: DIGEST, offset: 7 };
const json = (text: string): number[] => [...new TextEncoder().encode(text)];
const configuration = json(JSON.stringify(emptyConfiguration));

function decodeResult(
  change: { readonly [K in keyof typeof plain]?: unknown } & { readonly configurationBytes?: number } = {},
  text: readonly number[] = configuration,
): string {
  const { configurationBytes = text.length, ...fields } = { ...plain, ...change };
  const header = packed(12, ...Object.values(fields), configurationBytes);
  return reasonOf(() =>
    decodeEnvelope(Buffer.concat([header, Uint8Array.from(text), Uint8Array.of(1, 2, 3)])),
  );
}

describe('an encoded snapshot chunk', () => {
  it('ends with the configuration as JSON, followed by the raw data', () => {
    const bytes = encodeEnvelope(envelope(chunk()));
    expect([...bytes.subarray(-configuration.length - 3)]).toEqual([...configuration, 1, 2, 3]);
  });

  it('holds a copy of the data, and is decoded without copying it again', () => {
    const message = chunk();
    const bytes = encodeEnvelope(envelope(message));
    message.data.fill(0);
    const decoded = decodeEnvelope(bytes).message;
    if (decoded.kind !== 'InstallSnapshot') throw new Error('expected a chunk');
    expect([...decoded.data]).toEqual([1, 2, 3]);
    expect(decoded.data.buffer).toBe(bytes.buffer);
  });

  it('is refused if it is truncated at any point before its data', () => {
    const bytes = encodeEnvelope(envelope(chunk()));
    for (let length = 0; length < bytes.length - 3; length += 1) {
      expect(
        reasonOf(() => decodeEnvelope(bytes.subarray(0, length))),
        `first ${length}`,
      ).not.toBe('accepted');
    }
  });
});

describe('the encoder and the decoder enforce the same rules on snapshot chunks:', () => {
  const table: readonly [string, written: string, read: string, RegExp][] = [
    ['data up to the end of the snapshot', encodeResult(chunk()), decodeResult(), /^accepted$/],
    [
      'data past the end of the snapshot',
      encodeResult(chunk({}, { size: 9 })),
      decodeResult({ size: 9 }),
      /bytes 7 to 10 are outside a snapshot of 9 bytes/,
    ],
    [
      'an empty chunk at the end of the snapshot',
      encodeResult(chunk({ offset: 10, data: new Uint8Array(0) })),
      reasonOf(() =>
        decodeEnvelope(encodeEnvelope(envelope(chunk({ offset: 10, data: new Uint8Array(0) })))),
      ),
      /^accepted$/,
    ],
    [
      'a snapshot term equal to the message term',
      encodeResult(chunk({}, { term: 5 })),
      decodeResult({ snapshotTerm: 5 }),
      /^accepted$/,
    ],
    [
      'a snapshot term greater than the message term',
      encodeResult(chunk({}, { term: 6 })),
      decodeResult({ snapshotTerm: 6 }),
      /a snapshot of term 6 is in a message of the lower term 5/,
    ],
    [
      'index 0',
      encodeResult(chunk({}, { index: 0 })),
      decodeResult({ index: 0 }),
      /snapshot index is 0, less than 1/,
    ],
    [
      'term 0',
      encodeResult(chunk({}, { term: 0 })),
      decodeResult({ snapshotTerm: 0 }),
      /snapshot term is 0, less than 1/,
    ],
    [
      'a negative size',
      encodeResult(chunk({}, { size: -1 })),
      decodeResult({ size: -1 }),
      /snapshot size: expected an integer|size is -1|outside a snapshot of -1/,
    ],
    [
      'a fractional offset',
      encodeResult(chunk({ offset: 6.5 })),
      decodeResult({ offset: 6.5 }),
      /offset is 6.5/,
    ],
    [
      'a digest of 63 digits',
      encodeResult(chunk({}, { digest: DIGEST.slice(1) })),
      decodeResult({ digest: DIGEST.slice(1) }),
      /is not 64 lower-case hex digits/,
    ],
    [
      'an upper-case digest',
      encodeResult(chunk({}, { digest: DIGEST.toUpperCase() })),
      decodeResult({ digest: DIGEST.toUpperCase() }),
      /is not 64 lower-case hex digits/,
    ],
    [
      'a configuration with an invalid id',
      encodeResult(chunk({}, { configuration: { ...emptyConfiguration, id: 'x' } })),
      decodeResult({}, json(JSON.stringify({ ...emptyConfiguration, id: 'x' }))),
      /configuration: configuration.id is "x"/,
    ],
  ];
  for (const [description, written, read, expected] of table) {
    it(`${description}${expected.test('accepted') ? ' is accepted' : ' is refused'}`, () => {
      expect(written, 'writing').toMatch(expected);
      expect(read, 'reading').toMatch(expected);
    });
  }

  it('a response whose snapshotTerm is greater than its term is refused', () => {
    const answer = { kind: 'InstallSnapshotResponse', term: 3, snapshotIndex: 1, offset: 0 } as const;
    const read = (snapshotTerm: number): string =>
      reasonOf(() => decodeEnvelope(packed(13, 3, 1, snapshotTerm, 0)));
    expect([encodeResult({ ...answer, snapshotTerm: 3 }), read(3)]).toEqual(['accepted', 'accepted']);
    expect(encodeResult({ ...answer, snapshotTerm: 4 })).toMatch(/snapshotTerm 4 is greater than term 3/);
    expect(read(4)).toMatch(/snapshotTerm 4 is greater than term 3/);
  });
});

describe('decoding refuses, with a reason, a snapshot chunk with', () => {
  const deep = json(`{"id":${'['.repeat(100_000)}${']'.repeat(100_000)}}`);
  const cases: readonly [string, string, RegExp][] = [
    ['garbage as its configuration', decodeResult({}, [0xff, 0xfe]), /configuration: not valid UTF-8 JSON/],
    ['no configuration', decodeResult({}, []), /configuration: not valid UTF-8 JSON/],
    ['a configuration that is a list', decodeResult({}, json('[]')), /configuration is not an object/],
    [
      'unknown keys in its configuration',
      decodeResult({}, json('{"more":1}')),
      /configuration has unknown keys: more/,
    ],
    ['a very deeply nested configuration', decodeResult({}, deep), /configuration.id is an object/],
    [
      'a configuration longer than the frame',
      decodeResult({ configurationBytes: 10_000 }),
      /claims 10000 bytes, but only/,
    ],
    [
      'a configuration length that extends into the data',
      decodeResult({ configurationBytes: configuration.length + 1 }),
      /not valid UTF-8 JSON/,
    ],
    ['missing fields', reasonOf(() => decodeEnvelope(packed(12, 5))), /kind 12 has 2 values, expected 8/],
  ];
  for (const [description, reason, expected] of cases) {
    it(description, () => {
      expect(reason).toMatch(expected);
    });
  }
});
