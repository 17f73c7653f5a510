import { expect, it } from 'vitest';
import { z } from 'zod';
import { directions, type Library, loadBoth } from '../libraries.ts';
import { deploy, lead, members, play } from './virtual-members.ts';

const bank = ({ defineStateMachine, cell }: Library, replicate: 'writes' | 'commands' = 'writes') => {
  const toCents = z.number().transform((euros) => euros * 100);
  return defineStateMachine({
    replicate,
    tables: { last: cell(0) },
    inputs: { pay: toCents, quote: toCents },
    commands: { pay: (db, cents) => db.last.set(cents) },
    queries: { quote: (_db, cents) => cents },
  });
};

it.for(directions)(
  'the input of a caller of $from is converted once by a leader of $to',
  async (direction, context) => {
    const [caller, leader] = await loadBoth(direction, context);
    await play([caller, leader], async (cluster) => {
      const buildOf = (id: string): Library => (id === 'a' ? leader : caller);
      await Promise.all(members.map(({ id }) => deploy(cluster, id, buildOf(id), bank(buildOf(id)))));
      await lead(cluster, 'a');
      // A caller whose code has `'commands'` first sends the output of its schema, and then repeats its call.
      for (const replicate of ['writes', 'commands'] as const) {
        for (const call of ['pay', 'quote'] as const) {
          const client = caller.connect({ members: members.slice(0, 1), platform: cluster.clientPlatform });
          expect(await bank(caller, replicate).bind(client)[call](2)).toBe(200);
          await client.close();
        }
      }
      await cluster.close();
    });
  },
);
