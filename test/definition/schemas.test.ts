import { expect, it } from 'vitest';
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

function recorded(inputs) {
  const sent = [];
  const send = async (call) => [1, sent.push(call[1])];
  return { sent, api: shop({ inputs }).bind({ propose: send, read: send }) };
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
