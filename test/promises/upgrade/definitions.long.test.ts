import { describe, expect, it } from 'vitest';
import { previousRelease } from '../../../tools/releases.ts';
import { closedLater, current, directions, type Library, loadBoth, loadPrevious } from '../libraries.ts';
import { fixtures, outcomesAfter, Recording } from '../recordings.ts';
import { deploy, expectAgreement, lead, members, play } from './virtual-members.ts';

const commands = await import(`${fixtures}/0.7.0/warehouse.mjs`);
const { clinic, cureRound, openClinic, readClinic, writeRound } = await import(
  `${fixtures}/0.8.0/clinic.mjs`
);

/** Runs the members `a` and `b` with `majority`, and `c` with `minority`. Returns all that the clients saw. */
async function historyOfCommands(majority: Library, minority: Library): Promise<unknown[]> {
  const history: unknown[] = [];
  await play([majority, minority], async (cluster) => {
    const platform = cluster.clientPlatform;
    const round = async (kontiki: Library, number: number): Promise<void> => {
      const client = kontiki.connect({ members, platform });
      history.push(
        await commands.writeRound(kontiki, client, number),
        await commands.readWarehouse(kontiki, client),
      );
      await client.close();
    };
    const start = (id: string, version: number) => {
      const kontiki = id === 'c' ? minority : majority;
      return deploy(cluster, id, kontiki, commands.warehouse(kontiki, version));
    };

    await Promise.all(members.map(({ id }) => start(id, 1)));
    await lead(cluster, 'a');
    await round(minority, 1);
    await expectAgreement(cluster);

    // Both builds must report the same commands for version 2, and migrate alike.
    for (const { id } of members) await start(id, 2);
    await lead(cluster, 'a');
    await cluster.leader.activateVersion(2);
    await expectAgreement(cluster);

    await cluster.stop('c');
    await round(minority, 2);
    // A leader keeps the entries for a follower that it has recently heard from.
    await cluster.sleep(120_000);
    for (const node of cluster.nodes) await node.snapshot();
    let installed = 0;
    (await start('c', 2)).on('snapshot-installed', () => void installed++);
    await expectAgreement(cluster);
    expect(installed).toBe(1);

    // The receiver of the snapshot fires its timers, and answers retries from its idempotency records.
    await lead(cluster, 'c');
    await cluster.sleep(310_000);
    await round(majority, 3);
    await expectAgreement(cluster);
    await cluster.close();
  });
  return history;
}

/** Does the same for a definition that changes over to `replicate: 'writes'`. */
async function historyOfWrites(majority: Library, minority: Library): Promise<unknown[]> {
  const history: unknown[] = [];
  await play([majority, minority], async (cluster) => {
    const round = async (kontiki: Library, number: number, send = writeRound): Promise<void> => {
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

describe.for([
  {
    mode: 'commands',
    historyOf: historyOfCommands,
    firedTimers: ["released:'pending:2'"],
    name: 'warehouse',
    open: commands.openWarehouse,
    write: (node: unknown) => commands.writeRound(current, node, 3),
  },
  {
    mode: 'writes',
    historyOf: historyOfWrites,
    firedTimers: ['reminded broken 4', 'reminded soon 5'],
    name: 'clinic',
    open: openClinic,
    // No timer of these calls fires during the test, so the two builds see the same state.
    async write(node: unknown) {
      const bound = clinic(current).bind(node);
      await bound.admit({ id: 'new', ward: 1, since: new Date(0) }, { idempotencyKey: 'new' });
      await bound.remindAt({ id: 'dated', date: new Date('2400-01-01T00:00:00Z') });
      await bound.remindIn({ id: 'far 2', ms: 600_000 });
    },
  },
])('with `replicate: $mode`', ({ historyOf, firedTimers, name, open, write }) => {
  let unmixed: Promise<unknown[]> | undefined;

  it.for(directions)(
    "a mixed cluster gives the previous release's results through a migration, and a snapshot transfer from $from to $to",
    async (direction, context) => {
      const previous = await loadPrevious(context);
      unmixed ??= historyOf(previous, previous);
      const expected = await unmixed;
      for (const timer of firedTimers) expect(JSON.stringify(expected.at(-1))).toContain(timer);
      expect(await historyOf(...(await loadBoth(direction, context)))).toEqual(expected);
    },
  );

  it('the previous release opens its directory after this build has added a snapshot and a log tail', async (context) => {
    const previous = await loadPrevious(context);
    const directory = new Recording(previousRelease, name).copyOf(name);
    const upgraded = await open(current, directory);
    const { index } = await closedLater(upgraded.node).snapshot();
    await write(upgraded.node);
    const contents = await upgraded.contents();
    await upgraded.node.close();

    const downgraded = await open(previous, directory);
    closedLater(downgraded.node);
    // Only this build encrypts its cursors.
    const withoutCursors = (found: object) => JSON.stringify(found).replace(/\],'[\w-]+'\]"/g, '],cursor]"');
    expect(withoutCursors(await downgraded.contents())).toBe(withoutCursors(contents));
    expect(downgraded.applied).toEqual(outcomesAfter(upgraded.applied, index));
  });
});
