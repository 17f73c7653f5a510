import type { RaftNode } from 'kontiki';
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

it.for(directions)(
  'a follower of $from gets one result for each call from a leader of $to whose schemas finish one by one',
  async (direction, context) => {
    const [follower, leader] = await loadBoth(direction, context);
    await play([follower, leader], async (cluster) => {
      const buildOf = (id: string): Library => (id === 'a' ? leader : follower);
      const counter = ({ defineStateMachine, cell }: Library, inputs = {}) =>
        defineStateMachine({
          tables: { count: cell(0) },
          inputs,
          commands: { add: (db, _ms: number) => db.count.set(db.count.get() + 1) },
          queries: {},
        });
      const slow = { add: z.number().refine((ms) => cluster.sleep(ms).then(() => true)) };
      await Promise.all(
        members.map(({ id }) => deploy(cluster, id, buildOf(id), counter(buildOf(id), slow))),
      );
      await lead(cluster, 'a');
      const node = cluster.node('b') as RaftNode<unknown, unknown, unknown, unknown>;
      const calls = counter(follower).bind(node);
      const delays = Array.from({ length: 40 }, (_, at) => 5 * (at + 1));
      const counts = await Promise.all(delays.map((ms) => calls.add(ms, { forward: true })));
      expect(counts).toEqual(delays.map((_, at) => at + 1));

      const session = await node.session({ forward: true });
      const first = session.propose([3, 'add', 1], { forward: true });
      const twin = await node.session({ resume: session.token });
      const repeated = twin.retry([3, 'add', 1], { forward: true });
      expect([await first, await repeated, await calls.add(1, { forward: true })]).toEqual([41, 41, 42]);
      await cluster.close();
    });
  },
);
