// The definition that the fuzzer runs. Its handlers are careless on purpose: they write before they refuse, change rows
// in place, and return objects that they keep using.
import { CommandRefused } from '../../../../src/common/errors.ts';
import type { VersionRange } from '../../../../src/common/status/node-status.ts';
import type { ReadonlyTables, Tables } from '../../../../src/definition/declaration/db.ts';
import type { HandlerMeta } from '../../../../src/definition/declaration/meta.ts';
import { cell, stream, table } from '../../../../src/definition/declaration/tables.ts';
import { defineStateMachine } from '../../../../src/definition/define.ts';

interface Account {
  id: number;
  balance: number;
  /** The latest requests that have changed the balance. */
  requests: number[];
}

export interface Transfer {
  readonly request: number;
  readonly from: number;
  readonly to: number;
  readonly amount: number;
  /** The number of objects in a row of ballast. Only a replayed transfer under a weight limit has it. */
  readonly ballast?: number;
}

const OPENING_BALANCE = 10;
const BALLAST_ROWS = 7;

const tables = {
  accounts: table((account: Account) => account.id),
  holds: table((hold: Transfer) => String(hold.request), { payer: ({ from, amount }) => [from, amount] }),
  counts: cell({ calls: 0 }),
  ballast: table((row: { id: number; parts: Record<string, number>[] }) => row.id),
};
const events = { moved: stream<Transfer>({ historyEvents: 5 }) };

type Db = Tables<typeof tables>;
type Readable = ReadonlyTables<typeof tables>;
type Meta = HandlerMeta<'settle', typeof events>;

function add(db: Db, id: number, amount: number, request: number): Account {
  const account = db.accounts.get(id) ?? { id, balance: OPENING_BALANCE, requests: [] };
  count(db);
  account.balance += amount;
  account.requests.splice(2, 1);
  account.requests.unshift(request);
  db.accounts.put(account);
  if (account.balance < 0) throw new CommandRefused(`account ${id} is overdrawn`, account);
  account.requests.push(-1);
  return account;
}

function count(db: Db): number {
  const counts = db.counts.get();
  counts.calls += 1;
  return db.counts.set(counts).calls;
}

/** Deletes the first holds in the first step of a scan, and puts each back when the scan reaches it. */
function reinsertHolds(db: Db): void {
  const range = { index: 'payer', limit: 3 } as const;
  const undeleted = db.holds.list(range);
  for (const hold of db.holds.scan(range)) {
    for (const { request } of undeleted.splice(0)) db.holds.delete(String(request));
    db.holds.put(hold);
  }
}

/** The list soon exceeds the weight limit of some members, and must still succeed on all. */
function addBallast(db: Db, { request, ballast = 0 }: Transfer): number {
  db.ballast.put({ id: request % BALLAST_ROWS, parts: Array.from({ length: ballast }, () => ({})) });
  return db.ballast.list().length;
}

const commands = {
  transfer(db: Db, transfer: Transfer, { emit, version }: Meta) {
    const { request, from, to, amount } = transfer;
    const [call, sequence] = [count(db), emit('moved', transfer)];
    const accounts = [
      add(db, to, amount, request),
      add(db, from, version < 2 ? -amount : -amount - 1, request),
    ];
    return { call, sequence, accounts, ...(transfer.ballast && { ballast: addBallast(db, transfer) }) };
  },
  /** Takes the amount now, and pays it when a timer fires. */
  hold(db: Db, hold: Transfer, { timers, stamp }: Meta) {
    db.holds.put(hold);
    timers.set('settle', String(hold.request), 40 * hold.amount ** 2);
    return [count(db), add(db, hold.from, -hold.amount, hold.request), stamp.seed];
  },
  /** Returns the largest hold of an account. */
  cancel(db: Db, { request, from }: Transfer, { timers }: Meta) {
    count(db);
    reinsertHolds(db);
    const [hold] = db.holds.scan({ index: 'payer', prefix: [from], reverse: true });
    if (hold === undefined) throw new CommandRefused('no hold');
    db.holds.delete(String(hold.request));
    timers.cancel('settle', String(hold.request));
    return add(db, from, hold.amount, request);
  },
  /** Version 2 adds this command. */
  reset(db: Db, { amount }: Transfer) {
    db.accounts.clear();
    db.counts.clear();
    if (amount % 2 === 0) throw new CommandRefused('not now', [count(db)]);
  },
};

/** The queries that are watched. Together they read keys, a cell, and whole and limited ranges of a table and of an index. */
export const VIEWS = {
  account: (db: Readable) => db.accounts.get(1) ?? null,
  chosen: (db: Readable) => db.accounts.get(db.counts.get().calls % 4)?.id ?? null,
  lowest: (db: Readable) => db.accounts.list({ limit: 2 }),
  highest: (db: Readable) => db.accounts.list({ reverse: true, limit: 1 }),
  page: (db: Readable) => {
    const { rows, cursor } = db.holds.page({ index: 'payer', limit: 2 });
    return { rows, hasMore: cursor !== null };
  },
  holds: (db: Readable) => db.holds.scan({ index: 'payer', prefix: [2] }).toArray(),
  count: (db: Readable) => db.holds.count({ index: 'payer', prefix: [0] }),
};

/** Returns a text that depends on a value, and exceeds the 16 KiB from which ports, frames and the log treat bytes separately. */
export function paddingOf(value: unknown): string {
  return ''.padEnd(17_000, JSON.stringify(value));
}

/** A query that the ledger lacks. See `CheckedLedger.hasNewQuery`. */
export const NEW_QUERY = 'newest';

export type ViewName = keyof typeof VIEWS;
export type CommandName = keyof typeof commands;
export const COMMAND_NAMES = Object.keys(commands) as CommandName[];

/** Returns the commands that are active in a version, without asking the definition. */
export function commandsOf(version: number): CommandName[] {
  return COMMAND_NAMES.filter(
    (name) => (name !== 'reset' || version >= 2) && (name !== 'cancel' || version < 3),
  );
}

/** Returns the options of the release that supports these versions. Later releases have one more index. */
export function ledgerOptions({ min, max }: VersionRange, idempotencyMs: number) {
  const step = (version: number) => ({
    commands: version === 2 ? (['reset'] as const) : [],
    retired: version === 3 ? (['cancel'] as const) : [],
    async migrate(db: { accounts: Db['accounts'] & AsyncIterable<Account> }) {
      for await (const account of db.accounts)
        db.accounts.put({ ...account, balance: account.balance + version });
    },
  });
  const lacking = COMMAND_NAMES.filter(
    (name) => (name === 'reset' && max < 2) || (name === 'cancel' && min >= 3),
  );
  return {
    replicate: 'commands' as 'commands' | 'writes',
    tables:
      max < 2
        ? tables
        : { ...tables, accounts: table(tables.accounts.key, { rich: ({ balance }) => balance }) },
    events,
    commands: Object.fromEntries(
      Object.entries(commands).filter(([name]) => !lacking.includes(name as CommandName)),
    ) as typeof commands,
    timers: {
      settle(db: Db, id: string, { emit }: Meta) {
        const hold = db.holds.get(id) as Transfer;
        db.holds.delete(id);
        emit('moved', hold);
        add(db, hold.to, hold.amount, hold.request);
        if (hold.request % 4 === 0) throw new CommandRefused('this hold stays');
      },
    },
    queries: {
      account(db: { readonly accounts: Pick<Db['accounts'], 'get'> }, id: number) {
        const account = db.accounts.get(id);
        if (account === undefined) throw new CommandRefused('no such account', { id });
        return account;
      },
      /** The list that this query reads, or its answer, may exceed a weight limit. */
      ballast: (db: Readable, length: number) => Array<number>(length).fill(db.ballast.list().length),
      view: (db: Readable, name: ViewName) => VIEWS[name](db),
      largeView(db: Readable, name: ViewName) {
        const value = VIEWS[name](db);
        return { value, padding: paddingOf(value) };
      },
    },
    versions: Object.fromEntries(
      Array.from({ length: max - min }, (_, at) => [min + 1 + at, step(min + 1 + at)]),
    ),
    minVersion: min,
    idempotencyMs,
  };
}

export type LedgerOptions = ReturnType<typeof ledgerOptions>;

export function defineLedger(options: LedgerOptions) {
  return defineStateMachine({ ...options, tables: options.tables as typeof tables });
}
