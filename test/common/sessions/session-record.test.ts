import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  encodeSessionRecord,
  parseSessionRecord,
  type SessionRecord,
  UnknownRecordVersion,
} from '../../../src/common/sessions/session-record.ts';

const count = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
const stampMs = fc.integer({ min: 0, max: Number.MAX_SAFE_INTEGER });
const salt = fc.uint8Array({ minLength: 8, maxLength: 8 }).map((b) => Buffer.from(b).toString('hex'));
const id = fc.record({ index: count, salt });
const records: fc.Arbitrary<SessionRecord> = fc.oneof(
  fc.record({ kind: fc.constant('time' as const), stampMs }),
  fc.record({ kind: fc.constant('close' as const), stampMs, id }),
  fc.record({
    kind: fc.constant('open' as const),
    stampMs,
    salt,
    timeoutMs: count,
    window: count,
    sessionsMax: count,
    resultBytesMax: count,
    timeStepMaxMs: count,
  }),
  fc.record({ stampMs, id, a: count, b: count, command: fc.uint8Array() }).map(({ a, b, ...rest }) => ({
    kind: 'command' as const,
    ...rest,
    sequence: Math.max(a, b),
    lowestUnanswered: Math.min(a, b),
  })),
);

const plain = (record: object): object =>
  'command' in record ? { ...record, command: [...(record.command as Uint8Array)] } : record;

describe('the payload of a client-session log entry (session record)', () => {
  it('survives encoding and parsing with any valid field values', async () => {
    await fc.assert(
      fc.property(records, (record) => {
        expect(plain(parseSessionRecord(encodeSessionRecord(record, record.stampMs)))).toEqual(plain(record));
      }),
    );
  });

  it("ends with the user's command, unchanged", () => {
    const command = new Uint8Array([1, 2, 3]);
    const record = { kind: 'command' as const, id: { index: 1, salt: '0'.repeat(16) } };
    const bytes = encodeSessionRecord({ ...record, sequence: 1, lowestUnanswered: 1, command }, 1);
    expect([...bytes.subarray(-3)]).toEqual([1, 2, 3]);
  });

  it('is reported as malformed, without throwing, if it is truncated or has extra bytes', async () => {
    await fc.assert(
      fc.property(records, fc.nat(), (record, length) => {
        const bytes = encodeSessionRecord(record, record.stampMs);
        const head = record.kind === 'command' ? bytes.length - record.command.length : bytes.length;
        expect(parseSessionRecord(bytes.subarray(0, length % head)).kind).toBe('malformed');
        if (record.kind === 'command') return;
        expect(parseSessionRecord(Buffer.concat([bytes, Buffer.from([0])])).kind).toBe('malformed');
      }),
    );
  });

  it.each([
    ['nothing', []],
    ['version 0', [0, 0]],
    ['an unknown kind', [1, 9, 0, 0, 0, 0, 0, 0, 0, 0]],
    ['a timestamp that is NaN', [1, 0, 0, 0, 0, 0, 0, 0, 0xf8, 0x7f]],
    ['a negative timestamp', [1, 0, 0, 0, 0, 0, 0, 0, 0xf0, 0xbf]],
    ['a fractional timestamp', [1, 0, 0, 0, 0, 0, 0, 0, 0xe0, 0x3f]],
  ])('is reported as malformed by the parser if it contains invalid data: %s', (_what, bytes) => {
    expect(parseSessionRecord(new Uint8Array(bytes)).kind).toBe('malformed');
  });

  it.each([
    { sequence: 0, lowestUnanswered: 0 },
    { sequence: 2, lowestUnanswered: 3 },
    { sequence: 2, lowestUnanswered: 0 },
    { sequence: 1.5, lowestUnanswered: 1 },
    { sequence: 2 ** 53, lowestUnanswered: 1 },
  ])(
    'is reported as malformed if its sequence numbers are invalid (sequence $sequence, lowest unanswered $lowestUnanswered)',
    (numbers) => {
      const record = { kind: 'command' as const, id: { index: 1, salt: '0'.repeat(16) } };
      const bytes = encodeSessionRecord({ ...record, ...numbers, command: new Uint8Array(0) }, 1);
      expect(parseSessionRecord(bytes).kind).toBe('malformed');
    },
  );

  it('makes the parser throw, rather than report it as malformed, if it has a later format version, because newer replicas may apply it', () => {
    expect(() => parseSessionRecord(new Uint8Array([2, 0]))).toThrow(UnknownRecordVersion);
  });
});
