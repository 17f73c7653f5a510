import { expect, it } from 'vitest';
import { chooseLastCopy } from '../../../src/service/backup/last-copy.ts';

const member = (id: string, appliedIndex: number, directoryLost?: true) => ({
  id,
  address: id,
  status: { clusterId: 'c', consistency: { isolated: false }, appliedIndex, directoryLost },
});
const choose = (...members: object[]) => chooseLastCopy({ members } as never, 'default');

it('a member without its directory is backed up only if it is ahead of the intact ones', () => {
  expect(choose(member('a', 5, true), member('b', 5)).member.id).toBe('b');
  expect(choose(member('a', 6, true), member('b', 5)).member.id).toBe('a');
});

it('a backup that may lack writes says how to take a complete one', () => {
  expect(choose(member('a', 5, true), { id: 'b', status: null }).warning).toMatch(/with b.*`kontiki backup/);
});
