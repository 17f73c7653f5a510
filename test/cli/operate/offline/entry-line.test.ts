import { describe, expect, it } from 'vitest';
import { formatCommand, formatFoundEntry } from '../../../../cli/operate/offline/entry-line.ts';
import { msgpackCodec } from '../../../../src/common/codec/command-codec.ts';
import { encodeSessionRecord } from '../../../../src/common/sessions/session-record.ts';

const pack = (value: unknown): Uint8Array => msgpackCodec().encode(value);

describe('formatCommand', () => {
  it.each([
    ['a number', pack(49), '49'],
    ['text', pack('two'), '"two"'],
    ['null', pack(null), 'null'],
    ['an object', pack({ put: ['a', 1.5, true, { b: null }] }), '{"put":["a",1.5,true,{"b":null}]}'],
    ['JSON text from another codec', Buffer.from('{ "put": "a" }'), '{"put":"a"}'],
    ['arbitrary bytes', Buffer.from([0xff, 0x00, 0xc1]), '0xff00c1'],
    ['plain text from another codec', Buffer.from('put a 1'), '0x70757420612031'],
    ['an empty payload', new Uint8Array(0), '0x'],
    [
      'a value that JSON cannot represent',
      pack(new Set([1])),
      `0x${Buffer.from(pack(new Set([1]))).toString('hex')}`,
    ],
    ['a value followed by extra bytes', Buffer.concat([pack('two'), Buffer.from([1])]), '0xa374776f01'],
  ])('formats %s', (_, bytes, shown) => {
    expect(formatCommand(bytes)).toBe(shown);
  });

  it('truncates a long command, both as text and as hex', () => {
    expect(formatCommand(pack('x'.repeat(1000)))).toBe(`"${'x'.repeat(199)}... and 802 more`);
    expect(formatCommand(Buffer.alloc(1000, 0xc1))).toBe(`0x${'c1'.repeat(64)}... and 936 more bytes`);
    expect(formatCommand(pack('x'.repeat(100_000)))).toMatch(/^0x.{128}\.\.\. and 99,941 more bytes$/);
    expect(formatCommand(Buffer.alloc(60_000, 0x91))).toMatch(/^0x(91){64}\.\.\. /);
  });
});

it('a log entry with a command from a client session is printed with its session id and sequence number', () => {
  const payload = encodeSessionRecord(
    {
      kind: 'command',
      id: { index: 12, salt: '00000000000000aa' },
      sequence: 3,
      lowestUnanswered: 2,
      command: pack({ add: 1 }),
    },
    5,
  );
  const [line] = formatFoundEntry({
    kind: 'entry',
    block: 4,
    entry: { kind: 'session', index: 20, term: 2, payload },
  });
  expect(line).toMatch(
    /^20 {2}term 2 {2}block 4 {2}session {2}\d+ bytes {2}command 3 of session 12: \{"add":1\}$/,
  );
});

it('a command that only begins like the writes of a definition is shown as a command', () => {
  const lineOf = (command) =>
    formatFoundEntry({
      kind: 'entry',
      block: 1,
      entry: { kind: 'command', index: 3, term: 1, payload: pack(command) },
    });
  expect(lineOf([2, 'add', 0, [1], 'rows', []])).toEqual([
    expect.stringContaining('[2,"add",0,[1],"rows",[]]'),
  ]);
  expect(lineOf([2, 'add', 0, [1], Buffer.of(1, 97, 200), []])).toEqual([
    expect.stringMatching(/bytes {2}0x/),
  ]);
});
