import { expect, it } from 'vitest';
import type { Message } from '../../../src/raft/message.ts';
import { decodeEnvelope, encodeEnvelope } from '../../../src/transport/wire.ts';
import { envelope, packed, reasonOf, withPayloads } from './fixtures.ts';

const decodeResult = (bytes: Uint8Array): string => reasonOf(() => decodeEnvelope(bytes));
const requestId = { boot: 3, sequence: 7 };

it.each<[string, Uint8Array, string]>([
  [
    'accepts a request with two commands',
    withPayloads(packed(22, 3, 7, 4, [1, 1], [2, 4, 0]), 1, 2),
    'accepted',
  ],
  ['accepts a request without proposals', packed(22, 3, 7, 4, [], []), 'accepted'],
  ['refuses a no-op as a proposal', packed(22, 3, 7, 4, [0], [1, 4, 1]), 'a noop entry cannot be proposed'],
  [
    'refuses a proposal whose term differs from leaderTerm',
    packed(22, 3, 7, 4, [0], [1, 3, 0]),
    'an entry of term 3 follows term 4',
  ],
  ['refuses leaderTerm 0', packed(22, 3, 7, 0, [], []), 'leaderTerm is 0, less than 1'],
  ['refuses a response with first index 0', packed(23, 3, 7, 0, 4), 'first index is 0, less than 1'],
  ['accepts a known refusal reason', packed(24, 3, 7, 5), 'accepted'],
  ['refuses an unknown refusal reason', packed(24, 3, 7, 6), 'unknown refusal reason 6 in a ProposeAnswer'],
])(
  'the decoder of forwarded proposals and their answers accepts only valid messages: it %s',
  (_description, bytes, reason) => {
    expect(decodeResult(bytes)).toBe(reason);
  },
);

it('encoding a ProposeAnswer with an unknown refusal reason fails', () => {
  const refused = {
    kind: 'ProposeAnswer',
    requestId,
    accepted: false,
    reason: 'tired',
  } as unknown as Message;
  expect(reasonOf(() => encodeEnvelope(envelope(refused)))).toBe('reason is -1, less than 0');
});
