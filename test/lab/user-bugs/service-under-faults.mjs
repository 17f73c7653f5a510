import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { seeded, serviceUnderFaults } from './build.mjs';

/** Runs `step` every two seconds, and survives its errors, as a worker's loop does. */
async function every2s(signal, step) {
  while (!signal.aborted) {
    await step().catch(() => {});
    await sleep(2000);
  }
}

export const bugs = {
  // A webhook worker deletes a task before it delivers it.
  'dequeue-before-delivery': (fixed, seed) =>
    serviceUnderFaults({
      ...seeded(seed),
      world: () => ({ accepted: [], delivered: new Set() }),
      async fetch(request, { delivered }) {
        delivered.add(await request.text());
        return new Response('ok');
      },
      async app({ kv, locks }, { signal, world }) {
        const drain = () =>
          // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: this function has both the bug and its correction.
          locks.request('webhooks', async () => {
            for (const { key } of (await kv.list({ prefix: 'hooks/' })).entries) {
              if (!fixed) await kv.delete(key);
              for (let attempt = 1; ; attempt++) {
                try {
                  assert((await fetch('https://customer.example/hook', { method: 'POST', body: key })).ok);
                  break;
                } catch (error) {
                  if (attempt === 5) throw error;
                  await sleep(500);
                }
              }
              if (fixed) await kv.delete(key);
            }
          });
        await every2s(signal, async () => {
          const key = `hooks/${crypto.randomUUID()}`;
          await kv.put(key, 1);
          world.accepted.push(key);
          await drain();
        });
      },
      async check({ kv }, { accepted, delivered }) {
        const queued = new Set((await kv.list({ prefix: 'hooks/' })).entries.map(({ key }) => key));
        for (const key of accepted) assert(delivered.has(key) || queued.has(key), 'a webhook was lost');
      },
    }),

  // A user and the index of its email address are two writes, not one transaction.
  'index-in-second-write': (fixed, seed) =>
    serviceUnderFaults({
      ...seeded(seed),
      app: ({ kv }, { signal }) =>
        every2s(signal, async () => {
          const id = crypto.randomUUID();
          if (fixed)
            return void (await kv.transaction({
              success: [
                { put: `users/${id}`, value: id },
                { put: `emails/${id}@example.com`, value: id },
              ],
            }));
          await kv.put(`users/${id}`, id);
          await kv.put(`emails/${id}@example.com`, id);
        }),
      async check({ kv }) {
        const values = async (prefix) => (await kv.list({ prefix })).entries.map(({ value }) => value).sort();
        assert.deepEqual(await values('emails/'), await values('users/'));
      },
    }),

  // A job pays out what has been earned, with the occurrence as its key, but reads the amount anew when the occurrence is repeated.
  'payout-amount-reread': (fixed, seed) =>
    serviceUnderFaults({
      ...seeded(seed),
      world: () => new Map(),
      async app({ kv, jobs }, { signal, world: payouts, outside }) {
        const number = async (key) => (await kv.get(key))?.value ?? 0;
        jobs.schedule(
          'payout',
          5000,
          async ({ scheduledFor, lock }) => {
            let books = (await kv.get('books'))?.value ?? { paid: 0, open: null };
            if (!fixed || !books.open) {
              books = {
                paid: books.paid,
                open: { key: scheduledFor.toISOString(), amount: (await number('earned')) - books.paid },
              };
              if (fixed) books.open.key += `/${books.paid}`;
              await kv.put('books', books, { ifLock: lock });
            }
            const { key, amount } = books.open;
            if (amount > 0)
              await outside('payout', () => {
                if (!payouts.has(key)) payouts.set(key, amount);
              });
            await kv.put('books', { paid: books.paid + amount, open: null }, { ifLock: lock });
          },
          { onError() {} },
        );
        await every2s(signal, () => kv.update('earned', (n) => Number(n ?? 0) + 1));
      },
      async check({ kv }, payouts) {
        const { paid, open } = (await kv.get('books'))?.value ?? { paid: 0 };
        assert.equal(
          [...payouts.values()].reduce((a, b) => a + b, 0),
          paid + (open ? (payouts.get(open.key) ?? 0) : 0),
        );
      },
    }),
};
