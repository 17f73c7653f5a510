import { join } from 'node:path';
import { Level } from 'level';
import { expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../../bench/support/sqlite-driver.ts';
import { type ApplyMeta, RaftNode, type StateMachine, type TimedMeta } from '../../../src/index.ts';
import { levelStateMachine } from '../../../src/level/index.ts';
import { nodeClock } from '../../../src/platform/system/node-clock.ts';
import { nodeRandom } from '../../../src/platform/system/node-random.ts';
import { sqliteStateMachine } from '../../../src/sqlite/index.ts';
import { fileStorage } from '../../../src/storage/index.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { singleNode } from '../../support/replicas.ts';

/** Longer than the test can run, so the timer fires only when the test moves the clock. */
const DELAY_MS = 24 * 3_600_000;
const events = { log: {} };

type Apply = (db: unknown, name: string, meta: ApplyMeta) => void;

/** Each state machine stores the names of the timers that have fired, and a query looks one up. */
const adapters: Record<string, (path: string, apply: Apply) => StateMachine<string, void, string, unknown>> =
  {
    Level: (path, apply) =>
      levelStateMachine({
        database: new Level(path),
        apply,
        query: (db, name: string) => db.get(name),
        events,
        timers: {
          fire(db, { name }, meta) {
            db.put(name, name);
            meta.emit('log', `fired ${name}`);
          },
        },
      }),
    SQLite: (directory, apply) =>
      sqliteStateMachine({
        directory,
        connect: connectSqlite,
        migrations: ['CREATE TABLE fired (name)'],
        apply,
        query: (db, name: string) => db.prepare('SELECT name FROM fired WHERE name = ?').get(name)?.name,
        events,
        timers: {
          fire(db, { name }, meta) {
            db.prepare('INSERT INTO fired VALUES (?)').run(name);
            meta.emit('log', `fired ${name}`);
          },
        },
      }),
  };

it.each(Object.entries(adapters))('timers and events survive a restart on %s', async (_name, create) => {
  const directory = temporaryFolder();
  const real = nodeClock();
  let skippedMs = 0;
  const applied: string[] = [];
  const apply: Apply = (_db, name, meta) => {
    const { timers, emit } = meta as TimedMeta;
    applied.push(name);
    timers.set(name, DELAY_MS);
    emit('log', `set ${name}`);
  };
  const open = async () => {
    const node = await RaftNode.open({
      ...singleNode('a'),
      storage: fileStorage({ directory: join(directory, 'raft') }),
      platform: { clock: { ...real, now: () => real.now() + skippedMs }, random: nodeRandom() },
      requestTimeoutMs: 2 * DELAY_MS,
      stateMachine: create(join(directory, 'state'), apply),
    });
    onTestFinished(() => node.close());
    await node.ready();
    return node;
  };

  const first = await open();
  await first.propose('old');
  await first.close();

  const second = await open();
  expect(await second.read('old')).toBeUndefined();
  skippedMs = DELAY_MS + 1000;
  await second.propose('new');
  const received: unknown[] = [];
  for await (const { event } of second.subscribe('log', { after: 0 })) if (received.push(event) === 3) break;
  expect(received[0]).toBe('set old');
  expect(received.slice(1).sort()).toEqual(['fired old', 'set new']);
  expect(await second.read('old')).toBe('old');
  // The first command was not applied again, so its timer and its event came from the database.
  expect(applied).toEqual(['old', 'new']);
});
