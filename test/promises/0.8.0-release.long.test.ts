import { cpSync } from 'node:fs';
import { expect, it } from 'vitest';
import { temporaryFolder } from '../support/folders.ts';
import { VirtualCluster } from '../support/virtual-cluster.ts';
import { closedLater, current, release0_8_0, type ServiceLibrary } from './0.3.0-workloads.ts';
import { deploy, expectAgreement, lead, members } from './definition-cluster.ts';

// A definition with `replicate: 'writes'` runs on replicas and clients of 0.8.0 together with current ones.
// 0.2.0-release.long.test.ts and 0.3.0-release.long.test.ts run the hosts and services of this release.

const fixtures = `${import.meta.dirname}/../fixtures/0.8.0`;
const { clinic, cureRound, openClinic, readClinic, writeRound } = await import(`${fixtures}/clinic.mjs`);

/** Runs the members `a` and `b` with `majority`, and `c` with `minority`. Returns all that the clients saw. */
async function historyOf(majority: ServiceLibrary, minority: ServiceLibrary): Promise<unknown[]> {
  const history: unknown[] = [];
  await VirtualCluster.play(async (cluster) => {
    const round = async (kontiki: ServiceLibrary, number: number, send = writeRound): Promise<void> => {
      const client = kontiki.connect({ members, platform: cluster.clientPlatform });
      history.push(await send(kontiki, client, number));
      // The short timers of the round fire meanwhile.
      await cluster.sleep(10_000);
      history.push(await readClinic(kontiki, client));
      await client.close();
    };
    const start = async (id: string, version: number) => {
      const kontiki = id === 'c' ? minority : majority;
      const node = await deploy(cluster, id, kontiki, clinic(kontiki, version));
      return node.on('handler-failed', () => {});
    };

    await Promise.all(members.map(({ id }) => start(id, 1)));
    await lead(cluster, 'a');
    await round(minority, 1);

    for (const { id } of members) await start(id, 3);
    await lead(cluster, 'a');
    await cluster.leader.activateVersion(2);
    await round(minority, 2);
    await expectAgreement(cluster);

    // One build records the parts of the migration, and the other applies them.
    await cluster.leader.activateVersion(3);
    await expectAgreement(cluster);

    await cluster.stop('c');
    await round(minority, 3);
    await round(minority, 3, cureRound);
    // A leader keeps the entries for a follower that it has recently heard from.
    await cluster.sleep(120_000);
    await round(minority, 4);
    for (const node of cluster.nodes) await node.snapshot();
    let installed = 0;
    (await start('c', 3)).on('snapshot-installed', () => void installed++);
    await expectAgreement(cluster);
    expect(installed).toBe(1);

    // The receiver of the snapshot retries its failing timers, and answers from its idempotency records.
    await lead(cluster, 'c');
    await round(majority, 4, cureRound);
    await cluster.sleep(60_000);
    await round(majority, 5);
    await expectAgreement(cluster);
    await cluster.close();
  });
  return history;
}

let unmixed: Promise<unknown[]> | undefined;

it.for([
  { from: '0.8.0', to: 'current' },
  { from: 'current', to: '0.8.0' },
])(
  'a mixed cluster gives the results of 0.8.0 through a changeover, a migration, and a snapshot transfer from $from to $to',
  async ({ from }, context) => {
    const release = await release0_8_0(context);
    unmixed ??= historyOf(release, release);
    const expected = await unmixed;
    for (const timer of ['broken 4', 'soon 5'])
      expect(JSON.stringify(expected.at(-1))).toContain(`reminded ${timer}`);
    expect(await (from === 'current' ? historyOf(current, release) : historyOf(release, current))).toEqual(
      expected,
    );
  },
);

it('a leader of 0.8.0 ends a watch with a clear error, and keeps serving', async (context) => {
  const release = await release0_8_0(context);
  const notice = ({ cell, defineStateMachine }: ServiceLibrary) =>
    defineStateMachine({
      tables: { text: cell('') },
      commands: { post: (db, text: string) => db.text.set(text) },
      queries: { text: (db) => db.text.get() },
    });
  await VirtualCluster.play(async (cluster) => {
    for (const { id } of members) {
      const kontiki = id === 'c' ? release : current;
      await deploy(cluster, id, kontiki, notice(kontiki));
    }
    await lead(cluster, 'a');
    const client = current.connect({ members, platform: cluster.clientPlatform });
    const board = notice(current).bind(client);
    const watch = board.text.watch();
    await watch.next();
    const second = watch.next();
    await lead(cluster, 'b');
    await board.post('one');
    expect((await second).value).toBe('one');

    const third = watch.next().catch((error: unknown) => error);
    await lead(cluster, 'c');
    expect(await third).toMatchObject({
      reason: 'other-version',
      message: expect.stringContaining('c runs a release of kontiki without watches: upgrade it'),
    });
    await board.post('two');
    expect(await board.text()).toBe('two');
    await client.close();
    await cluster.close();
  });
});

it('0.8.0 opens its directory after the current code has added a snapshot and a log tail', async (context) => {
  const release = await release0_8_0(context);
  const directory = temporaryFolder();
  cpSync(`${fixtures}/additions/clinic`, directory, { recursive: true });
  const upgraded = await openClinic(current, directory);
  const { index } = await closedLater(upgraded.node).snapshot();
  // No timer of these calls fires during the test, so the two builds see the same state.
  const bound = clinic(current).bind(upgraded.node);
  await bound.admit({ id: 'new', ward: 1, since: new Date(0) }, { idempotencyKey: 'new' });
  await bound.remindAt({ id: 'dated', date: new Date('2400-01-01T00:00:00Z') });
  await bound.remindIn({ id: 'far 2', ms: 600_000 });
  const contents = await upgraded.contents();
  await upgraded.node.close();

  const downgraded = await openClinic(release, directory);
  closedLater(downgraded.node);
  expect(await downgraded.contents()).toEqual(contents);
  expect(Object.entries(downgraded.applied)).toEqual(
    Object.entries(upgraded.applied).filter(([at]) => Number(at) > index),
  );
});
