// Every kind of request that a client can make, and the grants that allow it. Any other grant must be refused.
import { SqlClient } from 'kontiki/sqlite';
import { notes } from './support.ts';

export const GRANTS = [
  'call:save',
  'call:who',
  'call:saved',
  'call:*',
  'user:*',
  'read:a/*',
  'read:b',
  'write:a/*',
  'lock:a/*',
  'job:nightly',
  'sql:read',
  'sql:write',
  'sql:*',
  'admin:status',
  'admin:read',
  'admin:*',
];

const READERS_OF_ALL = ['admin:read', 'admin:*'];
const READERS = ['read:a/*', 'write:a/*', ...READERS_OF_ALL];
/** A transaction is a command, which `admin:read` alone does not allow. */
const COMPARERS = ['read:a/*', 'write:a/*', 'admin:*'];
const WRITERS = ['write:a/*'];
const LOCKERS = ['lock:a/*'];
const OBSERVERS = [...LOCKERS, ...READERS_OF_ALL];
const LEASERS = ['write:a/*', 'lock:a/*', 'job:nightly', 'admin:*'];
const MONITORS = ['admin:status', ...READERS_OF_ALL];
const NO_LEASE = 987_654;

/** Resolves once the member has accepted the subscription. */
async function opened(subscription) {
  try {
    await subscription.ready();
  } finally {
    await subscription.return();
  }
}

const command =
  (...tuple) =>
  (client) =>
    client.propose(tuple);
const query =
  (...tuple) =>
  (client) =>
    client.read(tuple);
const follow = (name, keys) => (client) => opened(client.subscribe(name, keys && { keys }));
const transaction = (conditions, success, failure = []) =>
  command('transaction', conditions, success, failure);
const one = (name) => ({ from: name, to: `${name}\0` });

/** The first word of each name is the kind of the command or query in src/coordination/protocol.ts. */
const keys = {
  put: [command('put', 'a/1', 1, 0), WRITERS],
  'put of another key': [command('put', 'b', 1, 0), []],
  'put of a job': [command('put', '.kontiki/job-requests/nightly', 'x', 0), ['job:nightly', 'admin:*']],
  'put of the record of another job': [command('put', '.kontiki/jobs/other', 'x', 0), []],
  puts: [command('puts', ['a/1', 1, 0, 'a/2', 2, 0]), WRITERS],
  'puts with one other key': [command('puts', ['a/1', 1, 0, 'b', 2, 0]), []],
  'transaction that reads': [transaction([['version', 'a/1', '>', 0]], [['get', 'a/', 'a0', 10]]), COMPARERS],
  'transaction that deletes': [transaction([], [['delete', 'a/2', 'a/3', true]]), WRITERS],
  'transaction that deletes beyond the prefix': [transaction([], [['delete', 'a/2', null, true]]), []],
  'transaction that compares another key': [
    transaction([['version', 'c', '>', 0]], [['put', 'a/1', 1, 0, false]]),
    [],
  ],
  'transaction whose other branch writes': [
    transaction([], [['get', 'a/', 'a0', 1]], [['put', 'b', 1, 0, false]]),
    [],
  ],
  'transaction that compares a lock': [transaction([['lock', 'a/x', 1]], []), LOCKERS],
  grant: [command('grant', 60_000), LEASERS],
  renew: [command('renew', [NO_LEASE]), LEASERS],
  revoke: [command('revoke', [NO_LEASE]), LEASERS],
  remaining: [command('remaining', NO_LEASE), LEASERS],
  release: [command('release', NO_LEASE, 0, 1), LEASERS],
  acquire: [command('acquire', NO_LEASE, 0, 1, 'a/x', false, true, null), LOCKERS],
  request: [command('request', 'me', 0, NO_LEASE, 0, 1, 'a/x', false, true, null), LOCKERS],
  'request for a job': [
    command('request', 'me', 0, NO_LEASE, 0, 1, 'kontiki:job/nightly', false, true, null),
    ['job:nightly'],
  ],
  proclaim: [command('proclaim', 'a/x', 1, 'value'), LOCKERS],
  configure: [command('configure', {}), ['admin:*']],
  jump: [command('jump', 1), ['admin:*']],
  'put in the name of another caller': [command('as', 'other', 'put', 'a/1', 1, 0), []],
  get: [query('get', 'a/1'), READERS],
  'get of one key': [query('get', 'b'), ['read:b', ...READERS_OF_ALL]],
  'get of a longer key': [query('get', 'bb'), READERS_OF_ALL],
  range: [query('range', 'a/', 'a0', 10, 0), READERS],
  'range of all keys': [query('range', '', null, 10, 0), READERS_OF_ALL],
  'range of the jobs': [query('range', '.kontiki/jobs/', '.kontiki/jobs0', 10, 0), MONITORS],
  revision: [query('revision'), GRANTS],
  lease: [query('lease', NO_LEASE), LEASERS],
  grants: [query('grants', NO_LEASE), LEASERS],
  lock: [query('lock', 'a/x'), OBSERVERS],
  locks: [query('locks', 'a/', 'a0'), OBSERVERS],
  'locks with any name': [query('locks', '', null), READERS_OF_ALL],
  leader: [query('leader', 'a/x'), OBSERVERS],
  owned: [query('owned', 'worker'), ['admin:*']],
  status: [query('status'), MONITORS],
  'watch of a prefix': [follow('coordination.keys', { from: 'a/', to: 'a0' }), READERS],
  'watch of all keys': [follow('coordination.keys'), READERS_OF_ALL],
  'watch of an election': [follow('coordination.locks', one('ea/x')), OBSERVERS],
  'watch of a lease': [follow('coordination.locks', one('l1')), LEASERS],
  'watch of all locks': [follow('coordination.locks'), []],
};

const calling = (work, options) => (client) => work(notes.bind(client, options));
async function firstOf(watch) {
  for await (const value of watch) return value;
}

const machine = {
  'a command': [calling((api) => api.save('one')), ['call:save', 'call:*']],
  'a command with an idempotency key': [
    calling((api) => api.save('one', { idempotencyKey: 'k' })),
    ['call:save', 'call:*'],
  ],
  'another command': [calling((api) => api.erase('none')), ['call:*']],
  'a query': [calling((api) => api.who()), ['call:who', 'call:*']],
  'a watch': [calling((api) => firstOf(api.who.watch())), ['call:who', 'call:*']],
  'a stream': [calling((api) => opened(api.saved.subscribe())), ['call:saved', 'call:*']],
  'a command for a user': [calling((api) => api.save('one'), { user: 'ada' }), []],
  'a query for a user': [calling((api) => api.who(), { user: 'ada' }), []],
  'a command in the name of another caller': [command({ format: 3, caller: 'other' }, 'save', 'one'), []],
  bytes: [(client) => client.propose(Uint8Array.of(1)), []],
};

const inSql = (work) => async (client) => {
  const sql = new SqlClient(client);
  try {
    await work(sql);
  } finally {
    sql.close();
  }
};
const inTransaction = (statement) =>
  inSql(async (sql) => {
    const open = await sql.transaction();
    try {
      await open.execute(statement);
      await open.commit();
    } finally {
      open.close();
    }
  });
const [INSERT, CREATE] = ['INSERT INTO t VALUES (1)', 'CREATE TABLE IF NOT EXISTS u (v)'];
const SQL_WRITERS = ['sql:write', 'sql:*'];

const sql = {
  'a query': [inSql((db) => db.execute('SELECT count(*) FROM t')), ['sql:read', ...SQL_WRITERS]],
  'an insert': [inSql((db) => db.execute(INSERT)), SQL_WRITERS],
  'a write that begins like a query': [
    inSql((db) => db.execute('WITH x AS (SELECT 1) DELETE FROM t')),
    SQL_WRITERS,
  ],
  'a batch': [inSql((db) => db.batch([INSERT, INSERT])), SQL_WRITERS],
  'a script of rows': [inSql((db) => db.executeMultiple(`BEGIN; ${INSERT}; COMMIT`)), SQL_WRITERS],
  'a transaction': [inTransaction(INSERT), SQL_WRITERS],
  'a query plan in a transaction': [inTransaction('EXPLAIN QUERY PLAN SELECT * FROM t'), SQL_WRITERS],
  'a pragma that reads, in a batch': [inSql((db) => db.batch([INSERT, 'PRAGMA table_info(t)'])), SQL_WRITERS],
  'a pragma that turns foreign keys on': [inSql((db) => db.execute('PRAGMA foreign_keys = ON')), SQL_WRITERS],
  'a new table': [inSql((db) => db.execute(`/* INSERT */ ;${CREATE}`)), ['sql:*']],
  'a batch with a new table': [inSql((db) => db.batch([INSERT, CREATE])), ['sql:*']],
  'a script with a new table': [inSql((db) => db.executeMultiple(`${INSERT}; ${CREATE}`)), ['sql:*']],
  'a script that turns foreign keys off': [
    inSql((db) => db.executeMultiple(`PRAGMA foreign_keys = OFF; ${INSERT}`)),
    ['sql:*'],
  ],
  'a transaction with a new table': [inTransaction(CREATE), ['sql:*']],
  'a migration': [inSql((db) => db.migrate([INSERT])), ['sql:*']],
  'a step straight to the writer': [query('step-direct', '1.x', null, 0, null, [0, null]), ['sql:*']],
};

export const REQUESTS = { default: keys, machine, sql };
