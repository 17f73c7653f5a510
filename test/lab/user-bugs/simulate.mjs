import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  CommandRefused,
  cell,
  defineStateMachine,
  OutcomeUnknown,
  seeded,
  simulate,
  table,
  z,
} from './build.mjs';

const DAY = 86_400_000;

export const bugs = {
  // Two editors read a document, add a tag, and write it back without its version.
  'tags-lost-update': (fixed, seed) => {
    const docs = defineStateMachine({
      tables: { doc: cell({ version: 0, tags: [] }) },
      inputs: { save: z.object({ tags: z.array(z.string()), ifVersion: z.int().optional() }) },
      commands: {
        save(db, { tags, ifVersion }) {
          const { version } = db.doc.get();
          if (ifVersion !== undefined && ifVersion !== version) throw new CommandRefused('conflict');
          db.doc.set({ version: version + 1, tags });
        },
      },
      queries: { get: (db) => db.doc.get() },
    });
    async function addTag(api, tag) {
      for (;;) {
        const { version, tags } = await api.get();
        if (tags.includes(tag)) return;
        try {
          return await api.save({ tags: [...tags, tag], ...(fixed && { ifVersion: version }) });
        } catch (error) {
          if (!(error instanceof CommandRefused || error instanceof OutcomeUnknown)) throw error;
        }
      }
    }
    return simulate({ stateMachine: docs, ...seeded(seed) }, async (cluster) => {
      const editor = async (name) => {
        const api = docs.bind(cluster.client());
        for (let i = 0; i < 3; i++) {
          await sleep(Math.random() * 500);
          await addTag(api, `${name}${i}`);
        }
      };
      await Promise.all([editor('a'), editor('b')]);
      assert.equal((await docs.bind(cluster.client()).get()).tags.length, 6);
    });
  },

  // The checkout takes any error for a failure and tells the customer so, although the order may exist.
  'timeout-is-failure': (fixed, seed) => {
    const shop = defineStateMachine({
      tables: { orders: table((o) => o.id) },
      inputs: { order: z.string() },
      commands: { order: (db, id) => db.orders.put({ id }) },
      queries: { ids: (db) => db.orders.list().map((o) => o.id) },
    });
    async function checkout(api, id) {
      for (;;) {
        try {
          await api.order(id, { timeoutMs: 1000 });
          return 'confirmed';
        } catch (error) {
          if (!fixed || error instanceof CommandRefused) return 'failed';
          await sleep(100);
        }
      }
    }
    return simulate({ stateMachine: shop, ...seeded(seed) }, async (cluster) => {
      const api = shop.bind(cluster.client());
      const confirmed = [];
      for (let i = 0; i < 8; i++) {
        if (i === 3) cluster.inject({ crash: 'leader', at: '2ms', for: '2s' });
        if ((await checkout(api, `o${i}`)) === 'confirmed') confirmed.push(`o${i}`);
        await cluster.sleep(100);
      }
      assert.deepEqual(await api.ids(), confirmed);
    });
  },

  // The API server checks sessions with a local read, so a session that another server revoked still works.
  'revoked-session-local-read': (fixed, seed) => {
    const auth = defineStateMachine({
      tables: { sessions: table((s) => s.token) },
      inputs: { login: z.string(), logout: z.string(), isValid: z.string() },
      commands: {
        login: (db, token) => db.sessions.put({ token }),
        logout: (db, token) => db.sessions.delete(token),
      },
      queries: { isValid: (db, token) => db.sessions.get(token) !== undefined },
    });
    return simulate({ stateMachine: auth, ...seeded(seed) }, async (cluster) => {
      const [web, api] = [auth.bind(cluster.client()), auth.bind(cluster.client())];
      const authorize = (token) => api.isValid(token, fixed ? {} : { consistency: 'local' });
      await web.login('t1');
      await cluster.sleep(1000);
      assert.equal(await authorize('t1'), true);
      await web.logout('t1');
      assert.equal(await authorize('t1'), false);
    });
  },

  // The renewal timer bills, but sets its next occurrence only when the charge succeeds, so a top-up never resumes billing.
  'renewal-chain-stops': (fixed, seed) => {
    const billing = defineStateMachine({
      tables: { account: cell({ credit: 0, months: 0 }) },
      inputs: { topUp: z.int() },
      commands: {
        subscribe: (_db, _, { timers }) => {
          timers.set('renew', 'me', 30 * DAY);
        },
        topUp(db, n) {
          const a = db.account.get();
          db.account.set({ ...a, credit: a.credit + n });
        },
      },
      timers: {
        renew(db, key, { timers }) {
          const a = db.account.get();
          if (a.credit >= 10) db.account.set({ credit: a.credit - 10, months: a.months + 1 });
          if (fixed || a.credit >= 10) timers.set('renew', key, 30 * DAY);
        },
      },
      queries: { get: (db) => db.account.get() },
    });
    return simulate({ stateMachine: billing, ...seeded(seed) }, async (cluster) => {
      const api = billing.bind(cluster.client());
      await api.topUp(10);
      await api.subscribe();
      await cluster.skip(65 * DAY);
      await api.topUp(10);
      await cluster.skip(30 * DAY);
      assert.deepEqual(await api.get(), { credit: 0, months: 2 });
    });
  },

  // A sync worker polls for rows changed after the last time that it saw, and so skips rows of the same millisecond or of a leader whose clock is behind.
  'sync-by-timestamp': (fixed, seed) => {
    const crm = defineStateMachine({
      tables: { contacts: table((c) => c.id), seq: cell(0) },
      inputs: { add: z.string(), since: z.number() },
      commands: {
        add(db, id) {
          db.seq.set(db.seq.get() + 1);
          db.contacts.put({ id, at: fixed ? db.seq.get() : Date.now() });
        },
      },
      queries: {
        since: (db, at) =>
          db.contacts
            .list()
            .filter((c) => c.at > at)
            .sort((a, b) => a.at - b.at)
            .slice(0, 5),
      },
    });
    return simulate({ stateMachine: crm, ...seeded(seed) }, async (cluster) => {
      const seen = new Set();
      let mark = 0;
      const reader = crm.bind(cluster.client());
      const poll = async () => {
        for (let rows = await reader.since(mark); rows.length > 0; rows = await reader.since(mark))
          for (const c of rows) {
            seen.add(c.id);
            mark = c.at;
          }
      };
      const writer = async (name) => {
        const api = crm.bind(cluster.client());
        for (let i = 0; i < 10; i++) {
          await api.add(`${name}${i}`);
          await sleep(Math.random() * 50);
        }
      };
      await Promise.all([
        writer('a'),
        writer('b'),
        writer('c'),
        (async () => {
          for (let i = 0; i < 3; i++) {
            await sleep(100);
            await poll();
          }
        })(),
      ]);
      await poll();
      assert.equal(seen.size, 30);
    });
  },
};
