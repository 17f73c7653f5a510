import { deserialize, serialize } from 'node:v8';
import { expect, it } from 'vitest';
import {
  deserializeError,
  serializeError,
} from '../../../../../lab/worlds/world/processes/ipc/serialized-error.ts';
import { MembershipRefused, NotLeader } from '../../../../../src/common/errors.ts';

it('an error keeps its class and properties when it is sent to another process', () => {
  const leader = { id: 'n2', address: 'there:1' };
  const roundTrip = (error: Error) => deserializeError(deserialize(serialize(serializeError(error))));
  expect(roundTrip(new NotLeader(leader))).toBeInstanceOf(NotLeader);
  expect(roundTrip(new NotLeader(leader))).toMatchObject({ outcomeKnown: true, leader });
  expect(roundTrip(new MembershipRefused('not-leader', 'no'))).toMatchObject({
    reason: 'not-leader',
    outcomeKnown: true,
  });
  expect(roundTrip(new RangeError('too much'))).toMatchObject({ name: 'RangeError', message: 'too much' });
});
