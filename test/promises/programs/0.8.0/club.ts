import {
  type DefinedCall,
  type Definition,
  defineStateMachine,
  type Handlers,
  RaftNode,
  table,
  unique,
} from 'kontiki';
import { fileStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { z } from 'zod';

// Two versions of a club's list of members, as a user of 0.8.0 writes them.

export interface Member {
  name: string;
  email: string;
  fee: number;
}

const Application = z
  .object({ name: z.string(), email: z.string() })
  .refine(async ({ email }) => email.includes('@'), { path: ['email'] });

export const shared = {
  tables: { members: table((member: Member) => member.name, { byEmail: unique((member) => member.email) }) },
  inputs: { join: Application },
};

const directory = {
  queries: {
    names(db, cursor: string | null) {
      const page = db.members.page({ limit: 2, cursor });
      return { names: page.rows.map(({ name }) => name), cursor: page.cursor };
    },
    fees: (db) => db.members.list().map(({ fee }) => fee),
    count: (db, email: string) => db.members.count({ index: 'byEmail', from: email }),
  },
} satisfies Handlers<typeof shared>;

const membership = (fee: number) =>
  ({
    commands: {
      join: (db, application) => db.members.put({ ...application, fee }).fee,
      leaveOn: (_, { name, date }: { name: string; date: Date }, { timers }) =>
        timers.set('leave', name, date),
      dissolve(db): void {
        db.members.clear();
        throw new Error('the members must vote first');
      },
    },
    timers: { leave: (db, name) => void db.members.delete(name) },
  }) satisfies Handlers<typeof shared, 'leave'>;

export const deployed = defineStateMachine({
  ...shared,
  ...directory,
  replicate: 'commands',
  tables: { members: table((member: Member) => member.name, { byEmail: (member) => member.email }) },
  commands: { join: membership(10).commands.join },
});

/** The first deploy with `replicate: 'writes'` must keep the fee of 10. */
export const clubWithFee = (fee: number) =>
  defineStateMachine({
    ...shared,
    ...directory,
    ...membership(fee),
    replicate: 'writes',
    versions: { 2: {} },
  });

export const open = (
  definition: Definition,
  directory: string,
): Promise<RaftNode<DefinedCall, unknown, DefinedCall, unknown>> =>
  RaftNode.open({
    id: 'a',
    bootstrap: { members: [{ id: 'a', address: 'a' }] },
    storage: fileStorage({ directory }),
    transport: memoryNetwork().transport('a'),
    stateMachine: definition.create(),
  });
