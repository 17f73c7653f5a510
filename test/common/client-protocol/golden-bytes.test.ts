import { expect, it } from 'vitest';
import {
  decodeClientAnswer,
  encodeClientAnswer,
  failed,
  type RequestOutcome,
} from '../../../src/common/client-protocol/client-answer.ts';
import {
  decodeClientRequest,
  encodeClientRequest,
} from '../../../src/common/client-protocol/client-request.ts';
import { Overloaded, ReadFailed } from '../../../src/common/errors.ts';

// The bytes of a released version never change.

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));
const payload = Uint8Array.of(42);
const salt = '0123456789abcdef';

it.each<[string, RequestOutcome, string]>([
  [
    'session-opened',
    { kind: 'session-opened', session: { index: 2, salt }, window: 8 },
    '96ae73657373696f6e2d6f70656e6564070902b03031323334353637383961626364656608',
  ],
  ['session-closed', { kind: 'session-closed' }, '93ae73657373696f6e2d636c6f7365640709'],
  ['applied', { kind: 'applied', isRefusal: false, payload }, '94a76170706c6965640709c22a'],
  ['refused', { kind: 'refused', reason: 'session-gone', why: 'x' }, '95a772656675736564070900a178'],
  ['answered', { kind: 'answered', payload }, '93a8616e73776572656407092a'],
  [
    'failed with ReadFailed',
    failed(new ReadFailed('x', { reason: 'behind' })),
    '97a66661696c65640709b34b4f4e54494b495f524541445f4641494c4544a178a6626568696e64c0',
  ],
  [
    'failed with Overloaded',
    failed(new Overloaded('disk-backlog', 'x')),
    '97a66661696c65640709b24b4f4e54494b495f4f5645524c4f41444544a178ac6469736b2d6261636b6c6f67c0',
  ],
])('the answer %s has fixed bytes', (_name, outcome, bytes) => {
  const answer = { ...outcome, id: 7, appliedIndex: 9 };
  expect(hex(encodeClientAnswer(answer))).toBe(bytes);
  expect(decodeClientAnswer(bytesOf(bytes))).toEqual(answer);
});

it.each([
  [{ clusterId: null }, '96a46e6577730392a161a3613a3192a161a3613a3101c0'],
  [{ clusterId: salt }, '96a46e6577730392a161a3613a3192a161a3613a3101b030313233343536373839616263646566'],
])('a topology update has fixed bytes (%o)', (fields, bytes) => {
  const leader = { id: 'a', address: 'a:1' };
  const update = { kind: 'news', term: 3, leader, members: [leader], membersSince: 1, ...fields } as const;
  expect(hex(encodeClientAnswer(update))).toBe(bytes);
  expect(decodeClientAnswer(bytesOf(bytes))).toEqual(update);
});

it('a read has fixed bytes', () => {
  const bytes = '960764a47265616409a56c6f63616cc02a';
  const head = { id: 7, timeoutMs: 100, appliedIndexMin: 9 };
  const request = { kind: 'read', consistency: 'local', maxStalenessMs: null, query: payload } as const;
  expect(hex(encodeClientRequest(head, request))).toBe(bytes);
  expect(decodeClientRequest(bytesOf(bytes))).toEqual({ head, request });
});
