import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { CommandRefused, cell, defineStateMachine, fc, seeded, table, underFaults, z } from './build.mjs';

const refuse = (why) => {
  throw new CommandRefused(why);
};
const sum = (rows, of) => rows.reduce((total, row) => total + of(row), 0);
const user = fc.constantFrom('ann', 'bob', 'cy', 'dee');
const none = fc.constant(undefined);
const pick = (name, make = (row) => row.id, extra = none) =>
  fc.tuple(fc.nat(), extra).map(([n, more]) => (db) => {
    const rows = db[name].list();
    return rows.length === 0 ? undefined : make(rows[n % rows.length], more);
  });
const DAY = 86_400_000;

export const bugs = {
  // Each refund is compared with the price, not with what is left after earlier refunds.
  'partial-refunds': (fixed, seed) =>
    underFaults({
      ...seeded(seed),
      stateMachine: defineStateMachine({
        tables: { orders: table((o) => o.id) },
        inputs: {
          place: z.int().positive(),
          pay: z.string(),
          refund: z.object({ id: z.string(), cents: z.int().positive() }),
        },
        commands: {
          place: (db, cents) => db.orders.put({ id: randomUUID(), cents, paid: false, refunded: 0 }),
          pay(db, id) {
            const o = db.orders.get(id) ?? refuse('no order');
            if (o.paid) refuse('paid');
            db.orders.put({ ...o, paid: true });
          },
          refund(db, { id, cents }) {
            const o = db.orders.get(id) ?? refuse('no order');
            if (!o.paid) refuse('not paid');
            if (cents > o.cents - (fixed ? o.refunded : 0)) refuse('too much');
            db.orders.put({ ...o, refunded: o.refunded + cents });
          },
        },
      }),
      commands: {
        place: fc.integer({ min: 100, max: 10_000 }),
        pay: pick('orders'),
        refund: pick('orders', (o, cents) => ({ id: o.id, cents }), fc.integer({ min: 1, max: 5000 })),
      },
      invariant: (db) => db.orders.list().every((o) => o.refunded <= o.cents),
    }),

  // The overlap check misses a booking that encloses an existing one.
  'enclosing-booking': (fixed, seed) =>
    underFaults({
      ...seeded(seed),
      stateMachine: defineStateMachine({
        tables: { bookings: table((b) => b.id, { byRoom: (b) => b.room }) },
        inputs: {
          book: z.object({ room: z.string(), from: z.int(), nights: z.int().positive() }),
          cancel: z.string(),
        },
        commands: {
          book(db, { room, from, nights }) {
            const to = from + nights;
            const clash = (b) =>
              fixed
                ? from < b.to && b.from < to
                : (from >= b.from && from < b.to) || (to > b.from && to <= b.to);
            if (db.bookings.list({ index: 'byRoom', prefix: [room] }).some(clash)) refuse('taken');
            return db.bookings.put({ id: randomUUID(), room, from, to });
          },
          cancel: (db, id) => db.bookings.delete(id),
        },
      }),
      commands: {
        book: fc.record({
          room: fc.constantFrom('101', '102', '103', '201', '202'),
          from: fc.integer({ min: 0, max: 364 }),
          nights: fc.integer({ min: 1, max: 7 }),
        }),
        cancel: pick('bookings'),
      },
      invariant(db) {
        const all = db.bookings.list();
        return all.every((a) =>
          all.every((b) => a.id === b.id || a.room !== b.room || a.to <= b.from || b.to <= a.from),
        );
      },
    }),

  // Upgrading does not cancel the trial's timer, which later downgrades a paying customer.
  'trial-timer-downgrades': (fixed, seed) =>
    underFaults({
      ...seeded(seed),
      stateMachine: defineStateMachine({
        tables: { accounts: table((a) => a.id) },
        inputs: { signUp: z.string(), subscribe: z.string(), unsubscribe: z.string(), plan: z.string() },
        commands: {
          signUp(db, id, { timers }) {
            if (db.accounts.get(id)) refuse('exists');
            db.accounts.put({ id, plan: 'trial', billed: false });
            timers.set('endTrial', id, 14 * DAY);
          },
          subscribe(db, id, { timers }) {
            const a = db.accounts.get(id) ?? refuse('unknown');
            if (fixed) timers.cancel('endTrial', id);
            db.accounts.put({ ...a, plan: 'pro', billed: true });
          },
          unsubscribe(db, id) {
            const a = db.accounts.get(id) ?? refuse('unknown');
            if (!a.billed) refuse('not subscribed');
            db.accounts.put({ ...a, plan: 'free', billed: false });
          },
        },
        timers: {
          endTrial(db, id) {
            const a = db.accounts.get(id);
            if (a) db.accounts.put({ ...a, plan: 'free' });
          },
        },
        queries: { plan: (db, id) => db.accounts.get(id)?.plan ?? null },
      }),
      commands: { signUp: user, subscribe: user, unsubscribe: user },
      queries: { plan: user },
      invariant: (db) => db.accounts.list().every((a) => !a.billed || a.plan === 'pro'),
    }),

  // A folder may not move into itself or its child, but deeper descendants are not checked.
  'folder-cycle': (fixed, seed) =>
    underFaults({
      ...seeded(seed),
      stateMachine: defineStateMachine({
        tables: { folders: table((f) => f.id) },
        inputs: {
          create: z.object({ name: z.string(), parent: z.string().nullable() }),
          rename: z.object({ id: z.string(), name: z.string() }),
          move: z.object({ id: z.string(), into: z.string() }),
        },
        commands: {
          create(db, { name, parent }) {
            if (parent && !db.folders.get(parent)) refuse('no parent');
            return db.folders.put({ id: randomUUID(), name, parent });
          },
          rename: (db, { id, name }) =>
            db.folders.put({ ...(db.folders.get(id) ?? refuse('no folder')), name }),
          move(db, { id, into }) {
            const folder = db.folders.get(id) ?? refuse('no folder');
            const target = db.folders.get(into) ?? refuse('no target');
            if (target.id === id || target.parent === id) refuse('cycle');
            if (fixed)
              for (let f = target; f.parent; f = db.folders.get(f.parent))
                if (f.parent === id) refuse('cycle');
            db.folders.put({ ...folder, parent: into });
          },
        },
      }),
      commands: {
        create: fc.tuple(fc.string(), fc.nat()).map(([name, n]) => (db) => {
          const all = db.folders.list();
          return { name, parent: all[n % (all.length + 1)]?.id ?? null };
        }),
        rename: pick('folders', (f, name) => ({ id: f.id, name }), fc.string()),
        move: fc.tuple(fc.nat(), fc.nat()).map(([a, b]) => (db) => {
          const all = db.folders.list();
          return all.length ? { id: all[a % all.length].id, into: all[b % all.length].id } : undefined;
        }),
      },
      invariant(db) {
        const n = db.folders.count();
        for (let f of db.folders.list())
          for (let i = 0; f.parent; i++) {
            assert(i < n, 'cycle');
            f = db.folders.get(f.parent);
          }
      },
    }),

  // Order numbers are text without padding, so the tenth sorts before the ninth and is reused.
  'text-keys-after-nine': (fixed, seed) =>
    underFaults({
      ...seeded(seed),
      stateMachine: defineStateMachine({
        tables: { orders: table((o) => o.id), placed: cell(0) },
        inputs: { place: z.string(), ship: z.string() },
        commands: {
          place(db, customer) {
            const next = Number(db.orders.list().at(-1)?.id.slice(2) ?? 0) + 1;
            db.placed.set(db.placed.get() + 1);
            return db.orders.put({
              id: `O-${fixed ? String(next).padStart(9, '0') : next}`,
              customer,
              shipped: false,
            });
          },
          ship: (db, id) => db.orders.put({ ...(db.orders.get(id) ?? refuse('no order')), shipped: true }),
        },
        queries: { open: (db) => db.orders.list().filter((o) => !o.shipped).length },
      }),
      commands: { place: user, ship: pick('orders') },
      queries: { open: none },
      invariant: (db) => db.orders.count() === db.placed.get(),
    }),

  // The history keeps the last 50 messages, but trimming forgets to unpin the message that it deletes.
  'trim-leaves-pin': (fixed, seed) =>
    underFaults({
      ...seeded(seed),
      stateMachine: defineStateMachine({
        tables: { messages: table((m) => m.id), pins: table((p) => p.id), next: cell(1) },
        inputs: { post: z.string(), pin: z.int(), unpin: z.int() },
        commands: {
          post(db, body) {
            const id = db.next.get();
            db.next.set(id + 1);
            db.messages.put({ id, body });
            if (id > 50) {
              db.messages.delete(id - 50);
              if (fixed) db.pins.delete(id - 50);
            }
          },
          pin(db, id) {
            if (!db.messages.get(id)) refuse('no message');
            db.pins.put({ id });
          },
          unpin: (db, id) => db.pins.delete(id),
        },
        queries: { pinned: (db) => db.pins.list().map((p) => db.messages.get(p.id).body) },
      }),
      commands: { post: fc.string(), pin: pick('messages'), unpin: pick('pins') },
      queries: { pinned: none },
      invariant: (db) => db.pins.list().every((p) => db.messages.get(p.id) !== undefined),
    }),

  // The last owner cannot leave or be demoted, but accepting an older invitation overwrites her role.
  'stale-invitation': (fixed, seed) =>
    underFaults({
      ...seeded(seed),
      stateMachine: (() => {
        const Role = z.object({ id: z.string(), role: z.enum(['owner', 'editor', 'viewer']) });
        const guard = (db, id) => {
          const owners = db.members.list().filter((m) => m.role === 'owner');
          if (owners.length === 1 && owners[0].id === id) refuse('last owner');
        };
        return defineStateMachine({
          tables: { members: table((m) => m.id), invitations: table((i) => i.token) },
          inputs: { found: z.string(), invite: Role, accept: z.string(), setRole: Role, leave: z.string() },
          commands: {
            found(db, id) {
              if (db.members.count() > 0) refuse('founded');
              db.members.put({ id, role: 'owner' });
            },
            invite(db, { id, role }, { timers }) {
              if (db.members.count() === 0) refuse('no team');
              if (db.members.get(id)) refuse('a member');
              const token = randomUUID();
              timers.set('expire', token, 7 * DAY);
              db.invitations.put({ token, id, role });
            },
            accept(db, token) {
              const { id, role } = db.invitations.get(token) ?? refuse('expired');
              db.invitations.delete(token);
              if (!(fixed && db.members.get(id))) db.members.put({ id, role });
            },
            setRole(db, { id, role }) {
              if (!db.members.get(id)) refuse('no member');
              if (role !== 'owner') guard(db, id);
              db.members.put({ id, role });
            },
            leave(db, id) {
              guard(db, id);
              db.members.delete(id);
            },
          },
          timers: { expire: (db, token) => db.invitations.delete(token) },
        });
      })(),
      commands: {
        found: user,
        invite: fc.record({ id: user, role: fc.constantFrom('owner', 'editor', 'viewer') }),
        accept: pick('invitations', (i) => i.token),
        setRole: fc.record({ id: user, role: fc.constantFrom('owner', 'editor', 'viewer') }),
        leave: user,
      },
      invariant: (db) => db.members.count() === 0 || db.members.list().some((m) => m.role === 'owner'),
    }),

  // The migration of version 2 converts euros to cents, but not those of the archived table.
  'migration-skips-archive': (fixed, seed) => {
    const make = (v2) =>
      defineStateMachine({
        tables: { cards: table((c) => c.id), archive: table((c) => c.id) },
        inputs: { issue: z.int().positive(), archive: z.string(), restore: z.string() },
        commands: {
          issue: (db, euros) =>
            db.cards.put(v2 ? { id: randomUUID(), cents: euros * 100 } : { id: randomUUID(), euros }).id,
          archive(db, id) {
            db.archive.put(db.cards.get(id) ?? refuse('no card'));
            db.cards.delete(id);
          },
          restore(db, id) {
            db.cards.put(db.archive.get(id) ?? refuse('no card'));
            db.archive.delete(id);
          },
        },
        ...(v2 && {
          versions: {
            2: {
              async migrate(db) {
                for (const rows of fixed ? [db.cards, db.archive] : [db.cards])
                  for await (const c of rows) rows.put({ id: c.id, cents: c.cents ?? c.euros * 100 });
              },
            },
          },
        }),
      });
    return underFaults({
      ...seeded(seed),
      previous: make(false),
      stateMachine: make(true),
      commands: { issue: fc.integer({ min: 5, max: 200 }), archive: pick('cards'), restore: pick('archive') },
      invariant(db) {
        const cards = db.cards.list();
        return cards.every((c) => 'cents' in c) || cards.every((c) => 'euros' in c);
      },
    });
  },

  // A retry counter gives a job up after five failures, but leaves it counted as pending.
  'dead-letter-count': (fixed, seed) =>
    underFaults({
      ...seeded(seed),
      stateMachine: defineStateMachine({
        tables: { jobs: table((j) => j.id, { byState: (j) => j.state }), pending: cell(0) },
        inputs: {
          enqueue: z.string(),
          claim: z.string(),
          finish: z.object({ id: z.string(), ok: z.boolean() }),
        },
        commands: {
          enqueue(db, payload) {
            db.pending.set(db.pending.get() + 1);
            return db.jobs.put({ id: randomUUID(), payload, state: 'ready', attempts: 0 });
          },
          claim(db, worker, { timers }) {
            const [job] = db.jobs.list({ index: 'byState', prefix: ['ready'], limit: 1 });
            if (!job) return null;
            timers.set('timeout', job.id, 30_000);
            return db.jobs.put({ ...job, state: 'running', worker, attempts: job.attempts + 1 });
          },
          finish(db, { id, ok }, { timers }) {
            const job = db.jobs.get(id);
            if (job?.state !== 'running') refuse('not running');
            timers.cancel('timeout', id);
            if (ok || job.attempts >= 5) db.pending.set(db.pending.get() - 1);
            if (ok) db.jobs.delete(id);
            else db.jobs.put({ ...job, state: job.attempts >= 5 ? 'dead' : 'ready' });
          },
        },
        timers: {
          timeout(db, id) {
            const job = db.jobs.get(id);
            if (fixed && job.attempts >= 5) db.pending.set(db.pending.get() - 1);
            db.jobs.put({ ...job, state: job.attempts >= 5 ? 'dead' : 'ready' });
          },
        },
      }),
      commands: {
        enqueue: fc.string(),
        claim: user,
        finish: pick('jobs', (j, ok) => ({ id: j.id, ok }), fc.boolean()),
      },
      invariant: (db) => db.pending.get() === db.jobs.list().filter((j) => j.state !== 'dead').length,
    }),

  // A leaderboard's snapshot is an object, which reorders players whose names are numbers; ties follow insertion order.
  'numeric-names-reorder': (fixed, seed) =>
    underFaults({
      ...seeded(seed),
      stateMachine: () => ({
        scores: new Map(),
        apply({ player, points }) {
          this.scores.set(player, (this.scores.get(player) ?? 0) + points);
          return this.scores.get(player);
        },
        query(n) {
          return [...this.scores]
            .sort((a, b) => b[1] - a[1])
            .slice(0, n)
            .map(([player]) => player);
        },
        snapshot() {
          return [Buffer.from(JSON.stringify(fixed ? [...this.scores] : Object.fromEntries(this.scores)))];
        },
        async restore(chunks) {
          const data = JSON.parse(await text(chunks));
          this.scores = new Map(fixed ? data : Object.entries(data));
        },
      }),
      commands: fc.record({
        player: fc.oneof(user, fc.string({ minLength: 1 })),
        points: fc.integer({ min: 1, max: 10 }),
      }),
      queries: fc.integer({ min: 1, max: 10 }),
      invariant: ({ scores }) => [...scores.values()].every((points) => points > 0),
    }),

  // A pool of addresses recomputes its next address in restore, and forgets the free list above the highest lease.
  'pool-restore-recomputes': (fixed, seed) => {
    class Pool {
      #free = [];
      #next = 1;
      leases = new Map();
      apply({ op, host }) {
        if (op === 'release') {
          const n = this.leases.get(host) ?? refuse('no lease');
          this.leases.delete(host);
          this.#free.push(n);
          return n;
        }
        if (!this.leases.has(host)) this.leases.set(host, this.#free.pop() ?? this.#next++);
        return this.leases.get(host);
      }
      query(host) {
        return this.leases.get(host) ?? null;
      }
      snapshot() {
        return [
          Buffer.from(JSON.stringify({ leases: [...this.leases], free: this.#free, next: this.#next })),
        ];
      }
      async restore(chunks) {
        const data = JSON.parse(await text(chunks));
        this.leases = new Map(data.leases);
        this.#free = data.free;
        this.#next = fixed ? data.next : Math.max(0, ...this.leases.values()) + 1;
      }
    }
    return underFaults({
      ...seeded(seed),
      stateMachine: () => new Pool(),
      commands: fc.record({
        op: fc.constantFrom('acquire', 'release'),
        host: fc.integer({ min: 1, max: 20 }).map((n) => `host-${n}`),
      }),
      queries: fc.constantFrom('host-1', 'host-2'),
      invariant: ({ leases }) => new Set(leases.values()).size === leases.size,
    });
  },

  // A cache with a budget of 4 KiB evicts only one entry per write, which is too few for a large value.
  'evicts-only-one': (fixed, seed) =>
    underFaults({
      ...seeded(seed),
      stateMachine: () => ({
        items: new Map(),
        bytes: 0,
        drop(key) {
          this.bytes -= this.items.get(key) ?? 0;
          this.items.delete(key);
        },
        apply({ op, key, size }) {
          this.drop(key);
          if (op === 'delete') return this.bytes;
          this.items.set(key, size);
          this.bytes += size;
          while (this.bytes > 4096) {
            this.drop(this.items.keys().next().value);
            if (!fixed) break;
          }
          return this.bytes;
        },
        query(key) {
          return this.items.has(key);
        },
        snapshot() {
          return [Buffer.from(JSON.stringify([...this.items]))];
        },
        async restore(chunks) {
          this.items = new Map(JSON.parse(await text(chunks)));
          this.bytes = sum([...this.items.values()], (n) => n);
        },
      }),
      commands: fc.record({
        op: fc.constantFrom('set', 'set', 'delete'),
        key: fc.string({ maxLength: 4 }),
        size: fc.integer({ min: 1, max: 256 }),
      }),
      queries: fc.string({ maxLength: 4 }),
      invariant: ({ bytes }) => bytes <= 4096,
    }),
};
