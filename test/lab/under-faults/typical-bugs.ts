import { randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { type AnyStateMachine, type FaultKind, fc, type UnderFaultsOptions } from '../../../lab/index.ts';
import { type ApplyMeta, CommandRefused, hooks } from '../../../src/index.ts';

/** A state machine with one typical bug, and its corrected form. */
export interface TypicalBug {
  readonly name: string;
  readonly kind: FaultKind;
  /** The failure must match this. */
  readonly cause: RegExp;
  readonly create: (isBuggy: boolean) => AnyStateMachine;
}

interface Order {
  readonly user: string;
  readonly amount: number;
  readonly at: number;
}

const users = fc.constantFrom('ada', 'Bob', 'ärne', 'zoe');
const orders = fc.record({
  user: users,
  amount: fc.integer({ min: 1, max: 100 }),
  at: fc.integer({ min: 1_700_000_000_000, max: 1_800_000_000_000 }),
});

export function optionsOf({ create }: TypicalBug, isBuggy: boolean): UnderFaultsOptions<AnyStateMachine> {
  return { stateMachine: () => create(isBuggy), commands: orders as never, queries: users as never };
}

interface Behavior<State> {
  apply(state: State, order: Order, meta: ApplyMeta): unknown;
  query?(state: State, user: string): unknown;
  /** Returns what the snapshot serializes when it is read. */
  save?(state: State): unknown;
  load?(saved: State, old: State): State;
}

/** Builds a state machine with JSON snapshots. */
function machine<State>(state: State, behavior: Behavior<State>) {
  return {
    state,
    apply(order: Order, meta: ApplyMeta): unknown {
      return behavior.apply(this.state, order, meta);
    },
    query(user: string): unknown {
      return behavior.query?.(this.state, user) ?? null;
    },
    snapshot(): Iterable<Uint8Array> {
      return serialize(behavior.save?.(this.state) ?? structuredClone(this.state));
    },
    async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
      const parts: Uint8Array[] = [];
      for await (const chunk of chunks) parts.push(Buffer.from(chunk));
      const saved: State = JSON.parse(Buffer.concat(parts).toString());
      this.state = behavior.load?.(saved, this.state) ?? saved;
    },
  };
}

function* serialize(value: unknown): Generator<Uint8Array> {
  yield Buffer.from(JSON.stringify(value));
}

const table = <Value = number>(): Record<string, Value> => ({});

function deposit(balances: Record<string, number>, { user, amount }: Order): number {
  balances[user] = (balances[user] ?? 0) + amount;
  return balances[user];
}

/** Builds a state machine that stores one computed value per user. */
function storing(compute: (order: Order, meta: ApplyMeta) => unknown) {
  return machine(table<unknown>(), {
    apply(values, order, meta) {
      values[order.user] = compute(order, meta);
    },
    query: (values, user) => values[user],
  });
}

const callTo = (name: string): RegExp => new RegExp(`${name}.*typical-bugs.ts:\\d+`);

let lastInvoice = 0;

export const typicalBugs: readonly TypicalBug[] = [
  {
    name: 'an expiry comes from the clock instead of the stamp',
    kind: 'time-or-chance',
    cause: callTo('Date.now'),
    create: (isBuggy) => ({
      ...storing((_, { stamp }) => (isBuggy ? Date.now() : (stamp as { time: number }).time) + 60_000),
      [hooks]: { stamps: { mode: 'required' } },
    }),
  },
  {
    name: 'a token comes from node:crypto',
    kind: 'time-or-chance',
    cause: callTo('randomBytes'),
    create: (isBuggy) =>
      storing((_, { index }) => (isBuggy ? randomBytes(8).toString('hex') : `token-${index}`)),
  },
  {
    name: 'one order in a million is drawn for an audit',
    kind: 'time-or-chance',
    cause: callTo('Math.random'),
    create: (isBuggy) => storing(({ at }) => (isBuggy ? Math.random() < 1e-6 : at % 1e6 === 0)),
  },
  {
    name: 'the billing day is in local time',
    kind: 'not-repeatable',
    cause: callTo('getDate'),
    create: (isBuggy) => storing(({ at }) => (isBuggy ? new Date(at).getDate() : new Date(at).getUTCDate())),
  },
  {
    name: 'names are sorted by the default locale',
    kind: 'not-repeatable',
    cause: callTo('localeCompare'),
    create: (isBuggy) =>
      machine(table(), {
        apply(balances, order) {
          deposit(balances, order);
          return Object.keys(balances).sort(isBuggy ? (a, b) => a.localeCompare(b) : undefined);
        },
      }),
  },
  {
    name: 'a price is formatted in the default locale',
    kind: 'not-repeatable',
    cause: callTo('toLocaleString'),
    create: (isBuggy) =>
      storing(({ amount }) => (isBuggy ? (amount / 4).toLocaleString() : (amount / 4).toFixed(2))),
  },
  {
    name: 'a fee comes from an environment variable',
    kind: 'not-repeatable',
    cause: callTo('process.env.SHOP_FEE'),
    create: (isBuggy) => storing(({ amount }) => amount + (isBuggy ? Number(process.env.SHOP_FEE ?? 2) : 2)),
  },
  {
    name: 'an id contains the host name',
    kind: 'not-repeatable',
    cause: callTo('hostname'),
    create: (isBuggy) => storing((_, { index }) => `${isBuggy ? hostname() : 'shop'}-${index}`),
  },
  {
    name: 'invoice numbers come from a module variable',
    kind: 'not-repeatable',
    cause: /external state/,
    create: (isBuggy) => storing((_, { index }) => (isBuggy ? ++lastInvoice : index)),
  },
  {
    name: 'a reservation is released by setTimeout',
    kind: 'waits',
    cause: callTo('sets a timer'),
    create: (isBuggy) =>
      machine(table(), {
        apply(heldUntil, { user, at }) {
          heldUntil[user] = at + 1000;
          if (isBuggy) setTimeout(() => delete heldUntil[user], 1000);
        },
      }),
  },
  {
    name: 'a limit is checked after the change',
    kind: 'half-done',
    cause: /refused after/,
    create: (isBuggy) =>
      machine(table(), {
        apply(balances, order) {
          const total = (balances[order.user] ?? 0) + order.amount;
          if (isBuggy) deposit(balances, order);
          if (total > 300) throw new CommandRefused('over the limit');
          balances[order.user] = total;
        },
      }),
  },
  {
    name: 'a duplicate is rejected with a plain Error',
    kind: 'throws',
    cause: /already registered/,
    create: (isBuggy) =>
      machine(table(), {
        apply(balances, order) {
          if (order.user in balances) throw new (isBuggy ? Error : CommandRefused)('already registered');
          return deposit(balances, order);
        },
      }),
  },
  {
    name: 'apply returns an instance that holds the stored cart',
    kind: 'shared-result',
    cause: /apply/,
    create: (isBuggy) =>
      machine(table<number[]>(), {
        apply(carts, { user, amount }) {
          const cart = [...(carts[user] ?? []).slice(-2), amount];
          carts[user] = cart;
          return isBuggy ? Object.assign(new (class Receipt {})(), { cart }) : { cart };
        },
      }),
  },
  {
    name: 'a query creates a missing account',
    kind: 'query-changes',
    cause: /quer/,
    create: (isBuggy) =>
      machine(table(), {
        apply: deposit,
        query(balances, user) {
          if (isBuggy) balances[user] ??= 0;
          return balances[user] ?? 0;
        },
      }),
  },
  {
    name: 'a query sorts the queue in place',
    kind: 'query-changes',
    cause: /quer/,
    create: (isBuggy) =>
      machine([] as number[], {
        apply: (queue, { amount }) => (queue.push(amount) > 5 ? queue.shift() : null),
        query: (queue) => (isBuggy ? queue : [...queue]).sort((a, b) => a - b)[0],
      }),
  },
  {
    name: 'the snapshot omits the id counter',
    kind: 'snapshot-forgets',
    cause: /does not restore/,
    create: (isBuggy) =>
      machine(
        { nextId: 1, ids: table() },
        {
          apply(state, { user }) {
            state.ids[user] = state.nextId++;
          },
          save: ({ ids, nextId }) => ({ ids: { ...ids }, ...(isBuggy ? {} : { nextId }) }),
          load: (saved, old) => ({ ...old, ...saved }),
        },
      ),
  },
  {
    name: 'a Date is restored as a string',
    kind: 'snapshot-forgets',
    cause: /does not restore/,
    create: (isBuggy) =>
      machine(table<Date | number>(), {
        apply(seen, { user, at }) {
          seen[user] = isBuggy ? new Date(at) : at;
        },
      }),
  },
  {
    name: 'the snapshot shares an archive that begins after 40 orders',
    kind: 'snapshot-late',
    cause: /read late/,
    create: (isBuggy) =>
      machine(
        { count: 0, archive: null as Record<string, number> | null },
        {
          apply(state, order) {
            if (++state.count <= 40) return;
            state.archive ??= {};
            deposit(state.archive, order);
          },
          save: (state) => (isBuggy ? { ...state } : structuredClone(state)),
        },
      ),
  },
  {
    name: 'the snapshot omits the position in a ring of 50 orders',
    kind: 'snapshot-forgets',
    cause: /does not restore/,
    create: (isBuggy) =>
      machine(
        { ring: [] as number[], next: 0 },
        {
          apply(state, { amount }) {
            state.ring[state.next] = amount;
            state.next = (state.next + 1) % 50;
          },
          load: ({ ring, next }) => ({ ring, next: isBuggy ? ring.length % 50 : next }),
        },
      ),
  },
  {
    name: 'restore merges into the old state',
    kind: 'restore-keeps',
    cause: /keeps part/,
    create: (isBuggy) =>
      machine(table(), { apply: deposit, load: (saved, old) => (isBuggy ? { ...old, ...saved } : saved) }),
  },
];
