import { deserialize, serialize } from 'node:v8';
import { expect, it } from 'vitest';
import { arrivedError, sentError } from '../../../../lab/world/processes/sent-error.ts';
import { MembershipRefused, NotLeader } from '../../../../src/node/errors.ts';

it('an error keeps its class and properties when it is sent to another process', () => {
  const leader = { id: 'n2', address: 'there:1' };
  const there = (error: Error) => arrivedError(deserialize(serialize(sentError(error))));
  expect(there(new NotLeader(leader))).toBeInstanceOf(NotLeader);
  expect(there(new NotLeader(leader))).toMatchObject({ outcomeKnown: true, leader });
  expect(there(new MembershipRefused('not-leader', 'no'))).toMatchObject({
    reason: 'not-leader',
    outcomeKnown: true,
  });
  expect(there(new RangeError('too much'))).toMatchObject({ name: 'RangeError', message: 'too much' });
});
