import { expect, it } from 'vitest';
import {
  type ClientAnswer,
  decodeClientAnswer,
  encodeClientAnswer,
} from '../../../src/common/client-protocol/client-answer.ts';
import {
  decodeClientRequest,
  encodeClientRequest,
  type StreamRequest,
} from '../../../src/common/client-protocol/client-request.ts';
import { MalformedFrame } from '../../../src/transport/errors.ts';

// These are the golden bytes of version 1002. The bytes of a released version never change.

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));

it.each<[StreamRequest, string]>([
  [
    { kind: 'subscribe', stream: 's', credit: 100, after: 3, keys: { from: 'a', to: 'é' } },
    '980701a9737562736372696265a1736403a161a2c3a9',
  ],
  [
    { kind: 'subscribe', stream: 's', credit: 0, after: null, keys: null },
    '980701a9737562736372696265a17300c0c0c0',
  ],
  [
    { kind: 'watch', call: Uint8Array.of(42), known: null, isFresh: true, hasCredit: true },
    '960701a57761746368c0c3c32a',
  ],
  [
    { kind: 'watch', call: Uint8Array.of(42), known: 'ab', isFresh: false, hasCredit: false },
    '960701a57761746368a26162c2c22a',
  ],
  [{ kind: 'credit', credit: 100 }, '940701a663726564697464'],
  [{ kind: 'cancel' }, '930701a663616e63656c'],
])('the request %j has fixed bytes', (request, bytes) => {
  const head = { id: 7, timeoutMs: 1 };
  expect(hex(encodeClientRequest(head, request))).toBe(bytes);
  expect(decodeClientRequest(bytesOf(bytes))).toEqual({ head, request });
});

const event = { sequence: 3, bytes: Uint8Array.of(42) };
const shipments = [
  { id: 7, sequence: 3, events: [event] },
  { id: 8, sequence: 5, events: [event] },
  { id: 9, sequence: 5, events: [] },
];
const EVENTS = '94a66576656e7473099203019b07030100080501000905002a';

it.each<[string, ClientAnswer, string]>([
  ['events', { kind: 'events', appliedIndex: 9, shipments }, EVENTS],
  ['compacted', { kind: 'compacted', id: 7, appliedIndex: 9, sequence: 5 }, '94a9636f6d706163746564070905'],
])('the answer %s has fixed bytes', (_kind, answer, bytes) => {
  expect(hex(encodeClientAnswer(answer))).toBe(bytes);
  expect(decodeClientAnswer(bytesOf(bytes))).toEqual(answer);
});

it('an event message that is truncated, too long or refers to a missing event is malformed', () => {
  const truncated = Array.from({ length: EVENTS.length / 2 }, (_, length) => EVENTS.slice(0, 2 * length));
  for (const bytes of [...truncated, `${EVENTS}00`, EVENTS.replace('07030100', '07030101')])
    expect(() => decodeClientAnswer(bytesOf(bytes))).toThrow(MalformedFrame);
});
