import { CommandRefused, cell, defineStateMachine, hooks, InvalidOptions, RaftNode, table } from 'kontiki';
import { connect } from 'kontiki/client';
import { memoryStorage } from 'kontiki/storage';
import { memoryNetwork } from 'kontiki/transport';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { withCluster } from './cluster.ts';
import { LoneReplica, refusalOf } from './lone-replica.ts';
import { shop } from './writes/shop.ts';

const store = defineStateMachine({
  replicate: 'commands',
  tables: { rows: table((row) => row.id, { byValue: (row) => row.value }), count: cell(0) },
  commands: {
    count: (db) => db.count.set(db.count.get() + 1),
    put: (db, row) => db.rows.put(row),
  },
  queries: {},
});

describe('the result of create()', () => {
  async function open(options) {
    const node = await RaftNode.open({
      id: 'a',
      bootstrap: { members: [{ id: 'a', address: 'a' }] },
      storage: memoryStorage(),
      transport: memoryNetwork().transport('a'),
      forwardProposals: true,
      ...options,
    });
    onTestFinished(() => node.close());
    return node;
  }

  it('is refused at a restart, which would apply its commands twice', async () => {
    const options = { stateMachine: store.create(), storage: memoryStorage() };
    const node = await open(options);
    await store.bind(node).count();
    await node.close();
    await expect(open(options)).rejects.toThrow('another node has used this object');
    expect(await store.bind(await open({ ...options, stateMachine: store.create() })).count()).toBe(2);
  });

  it('serves only one of the nodes that open with it together', async () => {
    const options = { stateMachine: store.create() };
    const outcomes = await Promise.allSettled([open(options), open(options), open(options)]);
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected']);
  });

  it('can be used again after an open that failed before it applied anything', async () => {
    const storage = memoryStorage();
    const holder = await open({ stateMachine: store.create(), storage });
    const options = { stateMachine: store.create(), storage };
    await expect(open(options)).rejects.toThrow();
    await holder.close();
    expect(await store.bind(await open(options)).count()).toBe(1);
  });

  it.each(['codec', 'resultCodec', 'queryCodec', 'answerCodec'])('is refused with a %s', async (name) => {
    // A handler would get a string in place of a date that has passed its schema.
    const json = {
      encode: (value) => Buffer.from(JSON.stringify(value)),
      decode: (bytes) => JSON.parse(Buffer.from(bytes).toString()),
    };
    await expect(open({ stateMachine: store.create(), [name]: json })).rejects.toThrow(
      `${name}: a definition`,
    );
  });
});

it('a misplaced idempotency key is refused, and an input may have a field of that name', () =>
  withCluster(store, async (cluster) => {
    const { count } = store.bind(cluster.leader);
    for (const call of [
      [{ idempotencyKey: 'k', timeoutMs: 5000 }],
      [undefined, 'k'],
      [undefined, { idempotencykey: 'k' }],
      [undefined, { 'Idempotency-Key': 'k' }],
    ])
      await expect(count(...call)).rejects.toMatchObject({ details: { reason: 'invalid-value' } });
    expect(await count({ idempotencyKey: 'k', amount: 1 })).toBe(1);
    expect(await count({ idempotencyKey: 'k' }, {})).toBe(2);
    expect(await count({ timeoutMs: 1 })).toBe(3);
    expect(await count(undefined, { idempotencyKey: undefined })).toBe(4);
  }));

it.each([
  [{ index: 'byValue', key: 'a' }, 'rows.key'],
  [['a'], 'rows["0"]'],
  ['a', 'rows.list'],
  [(row) => row.id === 2, 'rows.list'],
])('the range %o is refused, and does not select every row', async (range, field) => {
  const { db } = await LoneReplica.start(store);
  expect(refusalOf(() => db.rows.list(range))).toEqual({ reason: 'invalid-value', field });
});

describe('an index that throws', () => {
  function add(db, onError?: string): void {
    try {
      db.users.put({ id: 1 });
    } catch {
      if (onError === 'refuses') throw new CommandRefused('invalid user');
    }
  }
  const users = defineStateMachine({
    replicate: 'commands',
    tables: { users: table((user) => user.id, { email: (user) => user.email.toLowerCase() }) },
    commands: { add, size: (db) => db.users.size },
    queries: {},
    versions: { 2: { migrate: add } },
  });

  it.each(['continues', 'refuses'])('fails a handler that catches the error and %s', async (onError) => {
    const replica = await LoneReplica.start(users);
    expect(() => replica.call('add', onError)).toThrow('the command add threw: the index users.email threw');
  });

  it('fails the trial of a migration that catches the error, and no later command', async () => {
    const replica = await LoneReplica.start(users, 1);
    await expect(replica.machine[hooks].tryMigrate({ from: 1, to: 2 })).rejects.toThrow('users.email threw');
    expect(replica.call('size')).toBe(0);
  });
});

it("a date is data while a test runner fakes `Date`, and an application's subclass is not", async () => {
  const replica = await LoneReplica.start(store);
  const warnings = vi.spyOn(process, 'emitWarning');
  const real = new Date(1);
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => {
    vi.useRealTimers();
    warnings.mockRestore();
  });
  replica.call('put', { id: 1, dates: [real, new Date(2)] });
  expect(replica.db.rows.get(1).dates.map(Number)).toEqual([1, 2]);
  expect(refusalOf(() => replica.call('put', new (class Day extends Date {})(3))).field).toBe('input');
  expect(warnings).not.toHaveBeenCalled();
});

it('a cell whose initial value is not data is an invalid option', () => {
  expect(() => cell({ byId: new Map() })).toThrow(InvalidOptions);
});

it('a subscription refuses a filter that is undefined, and takes one that is left out', () =>
  withCluster(shop(), async (cluster) => {
    const client = connect({ members: cluster.members, platform: cluster.clientPlatform });
    await shop().bind(cluster.leader).announce('for all');
    for (const target of [cluster.leader, client]) {
      const first = async (options) => {
        await using events = shop()
          .bind(target)
          .news.subscribe({ after: 0, ...options });
        return (await events.next()).value.event;
      };
      await expect(first({ keys: undefined })).rejects.toThrow('keys: found undefined');
      await expect(first({ keys: { from: 'a', to: undefined } })).rejects.toThrow('keys.to: found undefined');
      expect(await first({ signal: undefined, timeoutMs: undefined })).toBe('for all');
    }
    await client.close();
  }));
