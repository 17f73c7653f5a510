// Runs in a private mount namespace. It plays eight days of a service, and prints its findings as JSON.
import { execFile } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Machine, MIB } from './machine.mjs';

const { root, driver, endpoints } = JSON.parse(process.argv[2]);
/** The disks have the documented size for a database of this size, which it reaches on the last day. */
const DATABASE_MIB = 48;
const DAILY_MIB = 4;
/** Calls on the other members may fail for this long after a disk is filled. */
const GRACE_MS = 10_000;
/** The log, which is shown if the campaign fails, lists the calls that take longer. */
const SLOW_MS = 2000;

const numbers = (count) =>
  `(WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < ${count}) SELECT n FROM s)`;
/** The migration that an ORM writes for a changed column. */
const rebuild = (table, column) => `PRAGMA foreign_keys=OFF;
  CREATE TABLE new_${table} (id INTEGER PRIMARY KEY, ${column} BLOB NOT NULL);
  INSERT INTO new_${table} SELECT id, ${column} FROM ${table};
  DROP TABLE ${table};
  ALTER TABLE new_${table} RENAME TO ${table};
  PRAGMA foreign_keys=ON;`;
const migrations = [
  `CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance INTEGER);
  CREATE TABLE users (id INTEGER PRIMARY KEY, profile BLOB);
  CREATE TABLE events (id INTEGER PRIMARY KEY, body BLOB);
  CREATE TABLE visits (key TEXT);
  INSERT INTO accounts SELECT n, 0 FROM ${numbers(100)};
  INSERT INTO users SELECT n, randomblob(4000) FROM ${numbers(768)}`,
];

const figures = {
  calls: 0,
  backups: 0,
  excusedFailures: 0,
  longestCallMs: 0,
  longestWalMiB: 0,
};
const [failedCalls, acknowledged] = [[], []];
let activity = 'the start';
/** The times between which the machine with a filled disk was unhealthy. */
const filled = { machine: null, from: Infinity, to: Infinity };

function onOutcome(machine, { name, result, error, code, begunAt, endedAt }) {
  const overlaps = (from, to) => endedAt >= from && begunAt <= to;
  figures.calls += 1;
  figures.longestCallMs = Math.max(figures.longestCallMs, endedAt - begunAt);
  if (error !== undefined || endedAt - begunAt > SLOW_MS)
    console.error(
      `${new Date(endedAt).toISOString()} ${machine.id} ${name}: ${code ?? 'ok'} after ${endedAt - begunAt} ms`,
    );
  if (error === undefined) {
    if (name === 'insert') acknowledged.push(result);
    if (name === 'backup') figures.backups += 1;
  } else if (overlaps(filled.from, machine === filled.machine ? filled.to : filled.from + GRACE_MS))
    figures.excusedFailures += 1;
  else
    failedCalls.push(`${name} on ${machine.id} during ${activity}, after ${endedAt - begunAt} ms: ${error}`);
}

/** The warnings and errors of all instances, by their text without its numbers. */
const warnings = new Map();

function onLine(machine, line) {
  console.error(`${new Date().toISOString()} ${machine.id}: ${line}`);
  if (!/^kontiki (warn|error)/.test(line)) return;
  const kind = line.replaceAll(root, '').replace(/\d[\d.,]*/g, '#');
  const { text = line, count = 0, during = [] } = warnings.get(kind) ?? {};
  warnings.set(kind, { text, count: count + 1, during: [...new Set([...during, activity])] });
}

const settings = { root, driver, endpoints, databaseMiB: DATABASE_MIB, onOutcome, onLine };
const machines = ['n1', 'n2', 'n3'].map((id) => new Machine(id, settings));
const onAll = (name, value) => Promise.all(machines.map((machine) => machine.call(name, value)));
const leader = async () => machines[(await onAll('metrics')).findIndex((one) => one.raft_is_leader === 1)];

async function until(what, condition) {
  for (const endsAt = Date.now() + 60_000; !(await condition()); await sleep(200))
    if (Date.now() > endsAt) throw new Error(`${what} within a minute: ${failedCalls.join('\n')}`);
}

function begin(name) {
  activity = name;
  console.error(`== ${new Date().toISOString()} ${name}`);
}

async function addEvents(machine, mib) {
  for (let added = 0; added < mib; added += 1)
    await machine.call('write', `INSERT INTO events (body) SELECT randomblob(4000) FROM ${numbers(256)}`);
}

/** The deploy renews the links under the running processes, and then restarts one after another. */
async function deploy(migration) {
  migrations.push(migration);
  for (const machine of machines) machine.removeLink();
  await sleep(4000);
  for (const machine of machines) machine.addLink();
  for (const machine of machines) {
    await machine.call('endLoad');
    await machine.stop();
    await machine.start(migrations);
    await machine.call('beginLoad');
  }
  await until('the migration was not applied', async () =>
    (await onAll('metrics')).every((one) => one.raft_state_machine_version === migrations.length),
  );
}

/** The special events, by the number of their day. Each runs after that day's backup, inserts and burst. */
const EVENTS = {
  // The rebuild's peak fits on the disks, but three copies of the file with its free pages do not, so each member must vacuum.
  async 4() {
    begin('the rebuild of the largest table');
    await deploy(rebuild('events', 'body'));
    await sleep(1000);
    await until('the free pages were not removed', async () =>
      (await onAll('metrics')).every((one) => one.raft_sql_database_bytes < 40 * MIB),
    );
  },
  async 5() {
    begin('the long readers');
    const ends = await Promise.all(machines.map((machine) => machine.beginReader()));
    for (let round = 0; round < 5; round += 1) {
      await machines[0].call('write', 'UPDATE users SET profile = randomblob(4000)');
      await sleep(2000);
    }
    figures.longestWalMiB = Math.round(machines[0].sizeMiB('sql/state.db-wal'));
    await Promise.all(ends.map((end) => end()));
  },
  async 6() {
    begin("the filling of the leader's disk");
    const machine = await leader();
    const other = machines.find((one) => one !== machine);
    Object.assign(filled, { machine, from: Date.now() });
    const free = machine.fill(15);
    await sleep(GRACE_MS + 100);
    figures.hasHandedOver = (await leader()) !== machine;
    await addEvents(other, DAILY_MIB);
    await other.call('burst', 20);
    await sleep(3000);
    free();
    await until(`${machine.id} did not become ready`, () => machine.call('isReady'));
    await sleep(2000);
    filled.to = Date.now();
  },
  async 7() {
    begin('the rebuild of a small table');
    await deploy(rebuild('users', 'profile'));
  },
};

await Promise.all(machines.map((machine) => machine.start(migrations)));
const fitting = setInterval(() => {
  for (const machine of machines) machine.fitDisk();
}, 500);
await addEvents(machines[0], 13);
await onAll('beginLoad');
for (let day = 1; day <= 8; day += 1) {
  begin(`day ${day}`);
  const machine = machines[day % machines.length];
  const backup = machine.call('backup', join(root, `backup-${day}`));
  await Promise.all([backup, addEvents(machine, day === 6 ? 0 : DAILY_MIB)]);
  await onAll('burst', 7);
  fs.rmSync(join(root, `backup-${day}`), { force: true });
  await EVENTS[day]?.();
}
await onAll('endLoad');
clearInterval(fitting);

const cli = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url));
const check = [cli, 'check', '--group', 'sql', '--json', '--endpoints', endpoints];
const [metrics] = await onAll('metrics');
const keys = (await onAll('column', 'SELECT key FROM visits')).map((column) => new Set(column));
const findings = {
  failedCalls,
  exits: machines.flatMap(({ exits }) => exits),
  quarantined: machines.flatMap(({ files }) => files.filter((name) => /quarantined|damaged/.test(name))),
  missingRows: acknowledged.filter((key) => !keys.every((found) => found.has(key))),
  balance: (await machines[0].call('column', 'SELECT sum(balance) FROM accounts'))[0],
  migrations: metrics.raft_state_machine_version,
  consistency: JSON.parse((await promisify(execFile)(process.execPath, check)).stdout).verdict,
  figures: {
    ...figures,
    databaseMiB: Math.round(metrics.raft_sql_used_bytes / MIB),
    documentedMiB: DATABASE_MIB,
  },
};
begin('the end');
await Promise.all(machines.map((machine) => machine.stop()));
console.log(JSON.stringify({ ...findings, warnings: [...warnings.values()] }));
