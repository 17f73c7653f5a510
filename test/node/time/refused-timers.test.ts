import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { connectSqlite } from '../../../bench/support/sqlite-driver.ts';
import { CommandRefused, RaftNode, type StateMachineHooks, type TimedMeta } from '../../../src/index.ts';
import { sqliteStateMachine } from '../../../src/sqlite/index.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { singleNode } from '../../support/replicas.ts';
import { AlarmCluster } from './alarm-cluster.ts';

/** Restarts a replica with a `fire` that sets a timer and emits an event, and then refuses the timer `bad`. */
async function refusing(cluster: AlarmCluster, id: string, isAsync = false): Promise<string[]> {
  const seen: string[] = [];
  const fire: NonNullable<StateMachineHooks['timers']>['fire'] = ({ name }, { timers, emit }) => {
    if (name !== 'bad') return void seen.push(`${name} ${emit('fired', name)}`);
    timers.set('follow-up', 0);
    emit('fired', name);
    throw new CommandRefused('still in use');
  };
  const node = await cluster.deploy(id, {
    timers: { fire: isAsync ? async (...all) => fire(...all) : fire },
  });
  node.on('timer-refused', ({ name, error }) => seen.push(`refused ${name}: ${error.message}`));
  return seen;
}

it.each([false, true])(
  'a refused timer is gone, has no effect, and lets the next one fire (async: %s)',
  async (isAsync) => {
    const cluster = await AlarmCluster.ready();
    const seen = [];
    for (const id of cluster.ids) seen.push(await refusing(cluster, id, isAsync));
    await cluster.settle(cluster.follower.propose({ set: { bad: 100, good: 100 } }));
    await cluster.sleep(5000);
    expect(seen.map((one) => one.sort())).toEqual(Array(3).fill(['good 1', 'refused bad: still in use']));
    expect(cluster.leader.status()).toMatchObject({
      timers: { pending: 0 },
      consistency: { verdict: 'agreed' },
    });
  },
);

it('a timer that only one replica refuses is a divergence', async () => {
  const cluster = await AlarmCluster.ready();
  await refusing(cluster, 'n3');
  await cluster.settle(cluster.follower.propose({ set: { bad: 100 } }));
  await cluster.sleep(5000);
  expect(cluster.leader.status().consistency).toMatchObject({
    minority: ['n3'],
    divergence: { evidence: 'refusal' },
  });
});

it('SQLite undoes a timer that violates a foreign key, and keeps taking commands', async () => {
  const node = await RaftNode.open({
    ...singleNode('a'),
    stateMachine: sqliteStateMachine({
      directory: join(temporaryFolder(), 'sqlite'),
      connect: connectSqlite,
      migrations: [
        `CREATE TABLE carts (id PRIMARY KEY); CREATE TABLE items (cart REFERENCES carts);
         INSERT INTO carts VALUES (1), (2); INSERT INTO items VALUES (1)`,
      ],
      apply: (_db, name: string, meta) => (meta as TimedMeta).timers.set(name, 0),
      query: (db) => db.prepare('SELECT id FROM carts').all(),
      timers: { fire: (db) => db.exec('DELETE FROM carts WHERE id = 2; DELETE FROM carts') },
    }),
  });
  onTestFinished(() => node.close());
  const refused = new Promise((resolve) => node.on('timer-refused', resolve));
  await node.ready();
  await node.propose('expire');
  expect(await refused).toMatchObject({
    name: 'expire',
    error: { message: 'FOREIGN KEY constraint failed' },
  });
  await node.propose('again');
  expect(await node.read(null)).toEqual([{ id: 1 }, { id: 2 }]);
});
