import { cell, defineStateMachine } from 'kontiki';
import { expect, it } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { withBusyCluster } from '../writes/busy-cluster.ts';
import { Viewer } from './board.ts';

const define = (spend?: (ms: number) => void) =>
  defineStateMachine({
    replicate: 'writes',
    tables: { title: cell('') },
    commands: { rename: (db, title) => void db.title.set(title) },
    queries: { title: (db) => db.title.get(), work: (_db, { ms }) => spend(ms) },
  });

it('the first values of other watches do not use up the share of the reruns', () =>
  withBusyCluster({ define }, async (cluster, bind) => {
    const desk = bind(cluster.leader);
    const viewer = new Viewer(desk.title.watch());
    for (let id = 0; id < 500; id += 1) for await (const _ of desk.work.watch({ id, ms: 4 })) break;
    await desk.rename('new');
    await cluster.sleep(100);
    expect(viewer.values).toEqual(['', 'new']);
  }));

it('slow watches that move to a new leader get only a share of its time, and do not hold up its quick ones', () =>
  withBusyCluster({ define, options: { serveClients: true } }, async (cluster, bind) => {
    const client = connect({ members: cluster.members, platform: cluster.clientPlatform });
    const { follower: successor } = cluster;
    const viewers = Array.from(
      { length: 40 },
      (_, id) => new Viewer(bind(client).work.watch({ id, ms: 50 })),
    );
    const quick = new Viewer(bind(successor).title.watch());
    await cluster.until(() => viewers.every(({ values }) => values.length === 1));
    await cluster.leader.transferLeadership(successor.id);
    await cluster.sleep(2000);
    expect(successor.metrics().raft_watch_run_seconds_total).toBeLessThan(0.6);
    await bind(successor).rename('new');
    await cluster.sleep(100);
    expect(quick.values).toEqual(['', 'new']);
    await cluster.until(() => successor.metrics().raft_watch_runs_total === 42);
    await client.close();
  }));
