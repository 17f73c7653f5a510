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

// The bytes of version 1001 were produced by release 0.1.0. The bytes of a released version never change.

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const bytesOf = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'hex'));
const payload = Uint8Array.of(42);
const salt = '0123456789abcdef';

it.each<[string, RequestOutcome, string, string]>([
  [
    'session-opened',
    { kind: 'session-opened', session: { index: 2, salt }, window: 8 },
    '95ae73657373696f6e2d6f70656e65640702b03031323334353637383961626364656608',
    '96ae73657373696f6e2d6f70656e6564070902b03031323334353637383961626364656608',
  ],
  [
    'session-closed',
    { kind: 'session-closed' },
    '92ae73657373696f6e2d636c6f73656407',
    '93ae73657373696f6e2d636c6f7365640709',
  ],
  [
    'applied',
    { kind: 'applied', isRefusal: false, payload },
    '93a76170706c69656407c22a',
    '94a76170706c6965640709c22a',
  ],
  [
    'refused',
    { kind: 'refused', reason: 'session-gone', why: 'x' },
    '94a7726566757365640700a178',
    '95a772656675736564070900a178',
  ],
  ['answered', { kind: 'answered', payload }, '92a8616e737765726564072a', '93a8616e73776572656407092a'],
  [
    'failed with ReadFailed',
    failed(new ReadFailed('x', { reason: 'behind' })),
    '96a66661696c656407b34b4f4e54494b495f524541445f4641494c4544a178a0c0',
    '97a66661696c65640709b34b4f4e54494b495f524541445f4641494c4544a178a6626568696e64c0',
  ],
  [
    'failed with Overloaded',
    failed(new Overloaded('disk-backlog', 'x')),
    '96a66661696c656407b24b4f4e54494b495f4f5645524c4f41444544a178ac6469736b2d6261636b6c6f67c0',
    '97a66661696c65640709b24b4f4e54494b495f4f5645524c4f41444544a178ac6469736b2d6261636b6c6f67c0',
  ],
])('the answer %s has fixed bytes in versions 1001 and 1002', (_name, outcome, first, extended) => {
  const answer = { ...outcome, id: 7, appliedIndex: 9 };
  expect(hex(encodeClientAnswer({ ...outcome, id: 7 }))).toBe(first);
  expect(hex(encodeClientAnswer(answer))).toBe(extended);
  expect(decodeClientAnswer(bytesOf(first))).toMatchObject({ kind: outcome.kind, appliedIndex: undefined });
  expect(decodeClientAnswer(bytesOf(extended))).toEqual(answer);
});

it.each([
  [1001, {}, '95a46e6577730392a161a3613a3192a161a3613a3101'],
  [1002, { clusterId: null }, '96a46e6577730392a161a3613a3192a161a3613a3101c0'],
  [
    1002,
    { clusterId: salt },
    '96a46e6577730392a161a3613a3192a161a3613a3101b030313233343536373839616263646566',
  ],
])('a topology update has fixed bytes in version %i (%o)', (_version, fields, bytes) => {
  const leader = { id: 'a', address: 'a:1' };
  const update = { kind: 'news', term: 3, leader, members: [leader], membersSince: 1, ...fields } as const;
  expect(hex(encodeClientAnswer(update))).toBe(bytes);
  expect(decodeClientAnswer(bytesOf(bytes))).toEqual(update);
});

it.each([
  [1001, undefined, '950764a472656164a56c6f63616cc02a'],
  [1002, 9, '960764a47265616409a56c6f63616cc02a'],
])('a read has fixed bytes in version %i', (_version, appliedIndexMin, bytes) => {
  const head = { id: 7, timeoutMs: 100, appliedIndexMin };
  const request = { kind: 'read', consistency: 'local', maxStalenessMs: null, query: payload } as const;
  expect(hex(encodeClientRequest(head, request))).toBe(bytes);
  expect(decodeClientRequest(bytesOf(bytes))).toEqual({ head, request });
});
