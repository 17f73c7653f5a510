// A child process that runs one SQLite replica for the `disk-state` benchmark. The parent controls it over IPC.
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout } from 'node:timers/promises';
import { hooks, RaftNode } from 'kontiki';
import { sqliteStateMachine } from 'kontiki/sqlite';
import { fileStorage } from 'kontiki/storage';
import { tcpTransport } from 'kontiki/transport';
import { serveParent } from '../support/ipc.ts';
import { measureLoad } from '../support/load.ts';
import { connectSqlite } from '../support/sqlite-driver.ts';
import { INSERT, SCHEMA, VALUE_BYTES } from '../support/sqlite-rows.ts';

interface Member {
  readonly id: string;
  readonly address: string;
}

/** A request from the parent process. */
export type ParentRequest =
  /** Opens the replica. The seed bootstraps the cluster alone, and replies once it has served a read. */
  | { readonly kind: 'open'; readonly self: Member; readonly seed: Member; readonly directory: string }
  /** Inserts rows until the database has this size. */
  | { readonly kind: 'fill'; readonly bytes: number }
  /** Inserts this many rows, with one command each. */
  | { readonly kind: 'insert'; readonly count: number }
  /** Takes a snapshot and waits for its digest too, while this many callers insert rows. */
  | { readonly kind: 'snapshot'; readonly callers: number }
  /** Adds a voter, which has caught up by the time of the reply. */
  | { readonly kind: 'admit'; readonly id: string }
  /** Waits for the consistency check that follows a catch-up. */
  | { readonly kind: 'settle' }
  /** Measures inserts as the leader. */
  | { readonly kind: 'measure'; readonly callers: number; readonly seconds: number }
  | { readonly kind: 'close' };

export interface Reply {
  readonly ms: number;
  /** The rate of inserts during a `snapshot` or `measure` request. */
  readonly perSecond: number;
  /** The longest delay of the event loop since the last request. */
  readonly stallMs: number;
  readonly peakRssBytes: number;
}

/** Bytes are inserted as one row. A number inserts that many generated rows. */
type Command = Uint8Array | number;

const WAIT = { timeoutMs: 30 * 60_000 };
const FILL = `
  WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
  INSERT INTO entries (value) SELECT CAST(printf('%0${VALUE_BYTES}d', i) AS BLOB) FROM n`;
const SIZE = 'SELECT page_count * page_size AS bytes FROM pragma_page_count, pragma_page_size';

const delays = monitorEventLoopDelay({ resolution: 5 });
let node: RaftNode<Command, unknown, null, number> | null = null;
let latestDigest: Promise<string> | null = null;

delays.enable();
serveParent(async (request: ParentRequest): Promise<Reply> => {
  const startedAt = performance.now();
  const perSecond = (await execute(request)) ?? 0;
  const ms = performance.now() - startedAt;
  // The histogram records a stall only at its next tick.
  await setTimeout(10);
  const stallMs = delays.max / 1e6;
  delays.reset();
  return { ms, perSecond, stallMs, peakRssBytes: process.resourceUsage().maxRSS * 1024 };
});

async function execute(request: ParentRequest): Promise<number | undefined> {
  if (request.kind === 'open') return void (await open(request));
  const target = node;
  if (target === null) throw new Error(`received a ${request.kind} request before open`);
  switch (request.kind) {
    case 'fill':
      while ((await target.read(null)) < request.bytes) await target.propose(5000);
      return;
    case 'insert': {
      let left = request.count;
      return insertWhile(target, 64, () => left-- > 0);
    }
    case 'snapshot': {
      let isDone = false;
      const inserting = insertWhile(target, request.callers, () => !isDone);
      await target.snapshot();
      await latestDigest;
      isDone = true;
      return inserting;
    }
    case 'admit':
      return void (await target.changeMembership({ add: [{ id: request.id, role: 'voter' }] }, WAIT));
    case 'settle':
      // The leader begins the check once the newcomer has reported, within a few heartbeats.
      await setTimeout(2000);
      await target.read(null, WAIT);
      return void (await latestDigest);
    case 'measure':
      if (target.status().role !== 'leader') await target.transferLeadership(target.id);
      return (await measureLoad(target, { ...request, operation: 'propose', valueBytes: VALUE_BYTES }))
        .perSecond;
    case 'close':
      return void (await target.close());
  }
}

async function open({ self, seed, directory }: Extract<ParentRequest, { kind: 'open' }>): Promise<void> {
  const stateMachine = sqliteStateMachine<Command, unknown, null, number>({
    directory: join(directory, 'sqlite'),
    connect: connectSqlite,
    migrations: [SCHEMA],
    apply: (db, command) =>
      db.prepare(typeof command === 'number' ? FILL : INSERT).run(command).lastInsertRowid,
    query: (db) => Number(db.prepare(SIZE).get()?.bytes),
  });
  const digest = stateMachine[hooks].digest as () => Promise<string>;
  stateMachine[hooks].digest = () => {
    latestDigest = digest();
    return latestDigest;
  };
  const isSeed = self.id === seed.id;
  node = await RaftNode.open({
    id: self.id,
    storage: fileStorage({ directory: join(directory, 'raft') }),
    transport: tcpTransport({ listen: self.address }),
    stateMachine,
    ...(isSeed ? { bootstrap: { members: [self] } } : { join: { seeds: [seed] } }),
  });
  if (isSeed) await node.read(null, WAIT);
}

/** Returns the rate of the inserts. */
async function insertWhile(
  target: NonNullable<typeof node>,
  callers: number,
  goesOn: () => boolean,
): Promise<number> {
  const value = new Uint8Array(VALUE_BYTES).fill(120);
  const startedAt = performance.now();
  let count = 0;
  const runCaller = async (): Promise<void> => {
    for (; goesOn(); count += 1) await target.propose(value, WAIT);
  };
  await Promise.all(Array.from({ length: callers }, runCaller));
  return (count / (performance.now() - startedAt)) * 1000;
}
