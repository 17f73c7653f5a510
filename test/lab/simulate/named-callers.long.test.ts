import { defineStateMachine, stream, table } from 'kontiki';
import { CoordinationMachine } from 'kontiki/coordination';
import { parseScenario, simulate } from 'kontiki/lab';
import { describe, expect, it } from 'vitest';

const defineNotes = (replicate) =>
  defineStateMachine({
    replicate,
    tables: { notes: table((note) => note.id) },
    events: { saved: stream() },
    commands: {
      save: (db, id, { caller, user }) => db.notes.put({ id, caller, user }),
      erase: (db, id) => db.notes.delete(id),
    },
    queries: { who: (db, _input, { caller, user }) => [caller, user, db.notes.size] },
  });
const notes = defineNotes('writes');
const once = { seed: 1, runs: 1 };
const options = { stateMachine: notes, ...once };
const notAllowed = (grant) => ({ reason: 'not-allowed', message: expect.stringContaining(grant) });

describe('a client with a name and grants', () => {
  const overTcp = parseScenario('name: tcp\nnetwork: {tcp: {}}\nduration: 1s');

  it.each([
    ['whole messages', {}],
    ['TCP', { scenario: overTcp }],
  ])('makes only the calls that it may, over %s', (_, more) =>
    simulate({ ...options, ...more }, async (cluster) => {
      const client = cluster.client({ name: 'worker', allow: ['call:save', 'call:who'] });
      const calls = notes.bind(client);
      expect(await calls.save(1)).toEqual({ id: 1, caller: 'worker', user: null });
      await expect(calls.erase(1)).rejects.toMatchObject(notAllowed('call:erase'));
      await expect(notes.bind(client, { user: 'ann' }).save(2)).rejects.toMatchObject(notAllowed('user:*'));
      await expect(client.subscribe('saved').next()).rejects.toMatchObject(notAllowed('call:saved'));
      expect(await calls.who()).toEqual(['worker', null, 1]);
      expect((await calls.who.watch().next()).value).toEqual(['worker', null, 1]);
      expect(await notes.bind(cluster.client()).who()).toEqual([null, null, 1]);
    }),
  );

  it('keeps its name through a failover, and for local reads', () =>
    simulate(options, async (cluster) => {
      const calls = notes.bind(cluster.client({ name: 'web', allow: ['call:*', 'user:*'] }), { user: 'ann' });
      cluster.inject({ crash: 'leader', for: '2s' });
      expect(await calls.save(1)).toEqual({ id: 1, caller: 'web', user: 'ann' });
      await cluster.sleep(3000);
      for (let read = 0; read < 6; read += 1)
        expect(await calls.who(undefined, { consistency: 'local' })).toEqual(['web', 'ann', 1]);
    }));

  it('can read but not write if the definition replays commands', () => {
    const replayed = defineNotes('commands');
    return simulate({ stateMachine: replayed, ...once }, async (cluster) => {
      const calls = replayed.bind(cluster.client({ name: 'worker', allow: ['call:*'] }));
      await expect(calls.save(1)).rejects.toMatchObject(notAllowed("replicate: 'writes'"));
      expect(await calls.who()).toEqual(['worker', null, 0]);
    });
  });

  it('needs call:* for a hand-written state machine', () => {
    const stateMachine = () => ({ apply: (command) => command, query: () => 0 });
    return simulate({ stateMachine, ...once }, async (cluster) => {
      expect(await cluster.client({ name: 'a', allow: ['call:*'] }).propose(5)).toBe(5);
      const limited = cluster.client({ name: 'b', allow: ['call:add'] });
      await expect(limited.propose(5)).rejects.toMatchObject(notAllowed('call:*'));
    });
  });

  it('has the grants for keys in a coordination store', () =>
    simulate({ stateMachine: () => new CoordinationMachine(), ...once }, async (cluster) => {
      const client = cluster.client({ name: 'worker', allow: ['write:own/*'] });
      await client.propose(['put', 'own/key', 1, 0]);
      await expect(client.propose(['put', 'key', 1, 0])).rejects.toMatchObject(notAllowed('write:key'));
    }));

  it.each([
    [{ name: 'a b', allow: ['call:*'] }, 'name: expected a letter'],
    [{ name: 'a', allow: ['save'] }, 'allow: expected call:NAME'],
    [{ name: 'a' }, 'allow'],
    [{ name: 'a', allow: ['call:*'], user: 'ann' }, 'user'],
    ['worker', 'expected'],
  ])('is refused for %j', (credential, message) =>
    simulate(options, async (cluster) => expect(() => cluster.client(credential)).toThrow(message)),
  );
});

it('each user has idempotency keys of its own, on a client and on a node', () =>
  simulate(options, async (cluster) => {
    const [client, key] = [cluster.client(), { idempotencyKey: 'k' }];
    const saved = await notes.bind(client, { user: 'ann' }).save(1, key);
    expect(await notes.bind(client, { user: 'bob' }).save(2, key)).toEqual({
      id: 2,
      caller: null,
      user: 'bob',
    });
    expect(await notes.bind(await cluster.leader(), { user: 'ann' }).save(1, key)).toEqual(saved);
    expect(await notes.bind(client, { user: 'bob' }).who()).toEqual([null, 'bob', 2]);
  }));

it('a failure shows the caller and the user of each call', async () => {
  const test = simulate(options, async (cluster) => {
    await notes.bind(cluster.client({ name: 'web', allow: ['call:*', 'user:*'] }), { user: 'ann' }).save(1);
    throw new Error('the end');
  });
  await expect(test).rejects.toThrow("save(1) by the caller 'web' for the user 'ann'");
});
