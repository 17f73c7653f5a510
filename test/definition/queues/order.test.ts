import { expect, it } from 'vitest';
import { lead } from '../lone-leader.ts';
import { LoneReplica } from '../lone-replica.ts';
import { office } from './office.ts';

it.each([0, 2 ** 32, 2 ** 33, 2 ** 45])(
  'the tasks of one entry keep their order at the index %i',
  async (index) => {
    const replica = await LoneReplica.start(office({ ordered: true }), 1);
    const { call } = lead(replica, { index });
    const ids = [...'fedcba'];
    for (const part of [ids.slice(0, 3), ids.slice(3)])
      call(
        'steps',
        part.map((id) => ['add', null, { id, group: 'g' }]),
      );
    expect(replica.db.mail.list({ index: 'group', prefix: ['g'] }).map(({ id }) => id)).toEqual(ids);
  },
);
