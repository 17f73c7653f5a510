import { expect, it } from 'vitest';
import {
  encodePartialAnswer,
  parsePartialAnswer,
} from '../../../src/node/proposals/forwarding/partial-answer.ts';

const answer = {
  kind: 'ProposeAnswer',
  requestId: { boot: 1, sequence: 2 },
  accepted: true,
  first: { index: 3, term: 4 },
  count: 5,
} as const;
const golden = Buffer.from(
  '000000000000f03f0000000000000040000000000000084000000000000010400000000000001440',
  'hex',
);

it('keeps its bytes', () => {
  expect(encodePartialAnswer(answer)).toEqual(golden);
  expect(parsePartialAnswer(golden)).toEqual(answer);
});

it('may end with the wanted length', () => {
  const body = encodePartialAnswer({ ...answer, wanted: 256 });
  expect(body).toEqual(Buffer.concat([golden, Buffer.from('0000000000007040', 'hex')]));
  expect(parsePartialAnswer(body)).toEqual({ ...answer, wanted: 256 });
});

it.each([golden.subarray(1), Buffer.alloc(40, 0xff)])('refuses the malformed body %#', (body) => {
  expect(parsePartialAnswer(body)).toBeNull();
});
