import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import { withCluster } from './cluster.ts';
import { shop } from './writes/shop.ts';

const schemaOf = (validate) => ({ '~standard': { validate } });

it.each(['writes', 'commands'])(
  'an asynchronous schema converts and refuses inputs with replicated %s',
  (replicate) => {
    const inputs = {
      add: z.coerce.number().refine(async (amount) => amount > 0, 'must be positive'),
      items: z.number().transform(async (limit) => ({ limit })),
    };
    const definition = shop({ replicate, inputs });
    return withCluster(definition, async (cluster) => {
      const api = definition.bind(cluster.follower);
      const options = { idempotencyKey: 'k' };
      await expect(api.add(-1, options)).rejects.toMatchObject({ details: { reason: 'invalid-input' } });
      expect([await api.add('3', options), await api.add('3', options)]).toEqual([3, 3]);
      await expect(api.add('4', options)).rejects.toMatchObject({ details: { reason: 'key-reused' } });
      for (const id of [1, 2]) await api.put({ id });
      expect(await api.items(1)).toEqual([{ id: 1 }]);
    });
  },
);

function recorded(inputs, replicate = 'writes') {
  const sent = [];
  const send = async (call) => [1, sent.push(call[1])];
  return { sent, api: shop({ inputs, replicate }).bind({ propose: send, read: send }) };
}

it('a call with a synchronous schema is sent at once, also behind an asynchronous one', async () => {
  const { api, sent } = recorded({
    put: schemaOf(async (value) => ({ value })),
    add: z.int(),
    total: z.undefined(),
  });
  const calls = [api.put({ id: 1 }), api.add(1), api.total(), api.remove(1)];
  expect(sent).toEqual(['add', 'total', 'remove']);
  await Promise.all(calls);
  expect(sent.at(-1)).toBe('put');
});

it('a call keeps its input if the caller changes that while an asynchronous schema runs', async () => {
  // Like Yup, this schema checks at once, and later returns the objects that it was given.
  const validate = vi.fn(async (value) =>
    value.item.id > 0 ? { value: { ...value } } : { issues: [{ message: 'must be positive' }] },
  );
  const echo = { propose: async (call) => call[2], read: async (call) => [1, call[2]] };
  const api = shop({ inputs: { put: schemaOf(validate), items: schemaOf(validate) } }).bind(echo);
  const item = { id: 1 };
  await api.put({ item, absent: undefined, ratio: Number.NaN });
  expect(validate).toHaveBeenCalledTimes(1);
  for (const last of [-3, new Map()]) {
    item.id = 1;
    const calls = [api.put({ item })];
    item.id = 2;
    calls.push(api.items({ item }));
    item.id = last;
    expect(await Promise.all(calls)).toEqual([{ item: { id: 1 } }, { item: { id: 2 } }]);
  }
});

it('with replayed commands, an asynchronous schema can turn an instance of a class into data', async () => {
  const { api, sent } = recorded({ put: schemaOf(async (url) => ({ value: url.href })) }, 'commands');
  await api.put(new URL('https://example.org'));
  expect(sent).toEqual(['put']);
});

it('a call is not sent if its schema rejects, or its signal is aborted meanwhile', async () => {
  let finish: (result: object) => void;
  const result = new Promise((resolve) => (finish = resolve));
  const slow = schemaOf(() => result);
  const { api, sent } = recorded({
    add: slow,
    total: slow,
    put: schemaOf(() => Promise.reject(new Error('down'))),
  });
  const controller = new AbortController();
  const { signal } = controller;
  const calls = [api.add(1, { signal }), api.total(undefined, { signal }), api.put({})];
  controller.abort();
  calls.push(api.add(1, { signal }));
  expect((await Promise.allSettled(calls)).map(({ reason }) => reason)).toMatchObject([
    { name: 'ProposalDropped', reason: 'aborted' },
    { name: 'ReadFailed', reason: 'aborted' },
    { message: 'down' },
    { name: 'ProposalDropped', reason: 'aborted' },
  ]);
  finish({ value: 1 });
  await api.add(1);
  expect(sent).toEqual(['add']);
});
