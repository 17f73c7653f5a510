import { expect, it } from 'vitest';
import { current, type Library, loadPrevious } from '../libraries.ts';
import { deploy, expectAgreement, lead, members, play } from './virtual-members.ts';

// The member `a` runs this build, and the others run the previous release, which knows no limits and no stopped claims.

const tenants = (kontiki: Library) =>
  kontiki.defineStateMachine({
    tables: { jobs: kontiki.queue(kontiki === current ? { groupConcurrency: 1 } : {}) },
    commands: {
      add: (db, [payload, options]) => db.jobs.add(payload, options),
      cancel: (db, id) => db.jobs.delete(id),
    },
    queries: { left: (db) => db.jobs.size },
  });

it.for([
  ['this build', 'a', 'a'],
  ['this build', 'a', 'b'],
  ['this build', 'b', 'a'],
  ['the previous release', 'a', 'a'],
  ['the previous release', 'a', 'b'],
  ['the previous release', 'b', 'a'],
] as const)(
  'a worker of %s runs every task of a group whose running task was replaced under the leader %s, with %s as the next leader',
  async ([build, first, second], context) => {
    const previous = await loadPrevious(context);
    const kontiki = build === 'this build' ? current : previous;
    await play([previous], async (cluster) => {
      for (const { id } of members) {
        const library = id === 'a' ? current : previous;
        await deploy(cluster, id, library, tenants(library));
      }
      await lead(cluster, first);
      const begun: unknown[] = [];
      const run = ({ payload }: { payload: unknown }) => {
        begun.push(payload);
        return cluster.sleep(payload === 'replaced' ? 3000 : 10);
      };
      const startWorker = (library: Library) => {
        const client = library.connect({ members, platform: cluster.clientPlatform });
        const [app, closing] = [tenants(library).bind(client), new AbortController()];
        const working = app.jobs.work(run, { concurrency: 4, signal: closing.signal });
        const close = async () => {
          closing.abort();
          await working;
          await client.close();
        };
        return { app, close };
      };
      let worker = startWorker(kontiki);
      await worker.app.add(['replaced', { id: 'x', group: 'g' }]);
      await cluster.sleep(500);
      await worker.app.cancel('x');
      await worker.app.add(['replacement', { id: 'x', group: 'g' }]);
      await worker.app.add(['behind', { group: 'g' }]);
      await lead(cluster, second);
      await cluster.sleep(5000);
      // The previous release ignores the report on a stopped claim. A current worker reports again, and the upgrade of another ends its lease.
      await lead(cluster, 'a');
      await worker.app.add(['last', { id: 'x', group: 'g' }]);
      if (kontiki === previous) {
        await worker.close();
        worker = startWorker(current);
      }
      await cluster.sleep(2000);
      expect([begun.toSorted(), await worker.app.left()]).toEqual([
        ['behind', 'last', 'replaced', 'replacement'],
        0,
      ]);
      await worker.close();
      await expectAgreement(cluster);
    });
  },
);
