import { expect, it, type TestContext } from 'vitest';
import { runProgram } from '../../../cli/program.ts';
import { nextShared, nextVersioned } from '../../../src/definition/caller/watches/shared-value.ts';
import { previousRelease } from '../../../tools/releases.ts';
import { testMachine } from '../../lab/cli/test-machine.ts';
import { closedLater, current, directions, type Library, loadPrevious, releaseFolder } from '../libraries.ts';
import { fixtures, outcomesAfter, Recording } from '../recordings.ts';
import { deploy, expectAgreement, lead, members, play } from './virtual-members.ts';

// Watches, imports and the timers of migrations work between the replicas, clients and command lines of both builds.

const { booksFile, catalogue, openCatalogue, readCatalogue, rows } = await import(
  `${fixtures}/0.9.0/catalogue.mjs`
);

type Build = Library & { readonly runProgram: typeof runProgram };

async function releasedBuild(context: TestContext): Promise<Build> {
  const cli = await import(`${await releaseFolder(previousRelease, context)}/dist/cli/program.js`);
  return { ...(await loadPrevious(context)), runProgram: cli.runProgram };
}

/** Runs the members `a` and `b` with `majority`, and `c` with `minority`. Returns all that the clients saw. */
async function historyOf(majority: Build, minority: Build): Promise<unknown[]> {
  const history: unknown[] = [];
  await play([majority, minority], async (cluster) => {
    const { clientPlatform } = cluster;
    const env = testMachine({ variables: { KONTIKI_ENDPOINTS: 'a=a,b=b,c=c' }, clientPlatform });
    const importBooks = async ({ runProgram }: Build, from: number, to: number, code = 0): Promise<void> => {
      const imported = await rows({ runProgram, env }, ['import', 'books', '-'], booksFile(from, to));
      const shelf = await rows({ runProgram, env }, ['books', '--index', 'byShelf', '7']);
      expect([imported.code, shelf.code]).toEqual([code, 0]);
      history.push(JSON.parse(imported.output), shelf.output);
    };
    const start = (id: string, version: number) => {
      const kontiki = id === 'c' ? minority : majority;
      return deploy(cluster, id, kontiki, catalogue(kontiki, version), { serveAdmin: { insecure: true } });
    };

    await Promise.all(members.map(({ id }) => start(id, 1)));
    await lead(cluster, 'a');
    const viewers = [majority, minority].map((kontiki) => {
      const client = kontiki.connect({ members, platform: clientPlatform });
      const bound = catalogue(kontiki).bind(client);
      return { kontiki, client, bound, shelf: bound.shelf.watch(7), book: bound.book.watch(7) };
    });
    const desk = viewers[0]?.bound;
    const watchShelf = async (): Promise<void> => {
      await cluster.settle();
      for (const { shelf } of viewers) history.push((await shelf.next()).value);
    };
    await watchShelf();
    await importBooks(minority, 0, 520);
    await watchShelf();
    // The two kinds of event stream mark their calls.
    for (const { bound } of viewers) {
      await using single = bound.shelf.watch(7);
      await using ofEndpoint = bound.shelf.watch(7);
      const { result, version } = (await ofEndpoint[nextVersioned]()).value;
      history.push((await single[nextShared]()).value(), result(), version);
    }

    // One build sets the timers, and the other fires most of the pages. The watches follow the leadership.
    for (const { id } of members) await start(id, 2);
    await lead(cluster, 'a');
    await cluster.leader.activateVersion(2);
    await lead(cluster, 'c');
    expect((await desk.progress()).backfill).not.toBeNull();
    await cluster.sleep(10_000);
    await watchShelf();

    // The timer with the far date reaches `c` in a snapshot.
    await lead(cluster, 'a');
    await cluster.stop('c');
    // A leader keeps the entries for a follower that it has recently heard from.
    await cluster.sleep(120_000);
    await desk.move({ id: 8, shelf: 7 });
    for (const node of cluster.nodes) await node.snapshot();
    let installed = 0;
    (await start('c', 2)).on('snapshot-installed', () => void installed++);
    await expectAgreement(cluster);
    expect(installed).toBe(1);

    await lead(cluster, 'c');
    // The migration has changed the rows that this import repeats, so it exits with 1.
    await importBooks(majority, 500, 760, 1);
    await watchShelf();
    for (const { book } of viewers) history.push((await book.next()).value);
    await desk.discard(7);
    for (const { kontiki, client, book } of viewers) {
      await expect(book.next()).rejects.toMatchObject({ name: 'CommandRefused', details: { id: 7 } });
      history.push(await readCatalogue(kontiki, client));
      await client.close();
    }
    history.push(cluster.leader.status().timers?.pending);
    await expectAgreement(cluster);
    await cluster.close();
  });
  return history;
}

let unmixed: Promise<unknown[]> | undefined;

it.for(directions)(
  "a mixed cluster gives the previous release's results to watches and imports, with a migration's timers that pass from $from to $to",
  async ({ from }, context) => {
    const [release, build] = [await releasedBuild(context), { ...current, runProgram }];
    unmixed ??= historyOf(release, release);
    const expected = await unmixed;
    expect(expected).toContainEqual({ id: 7, shelf: 7, code: 7, state: 'in' });
    expect(expected.at(-1)).toBe(1);
    expect(await (from === 'this build' ? historyOf(build, release) : historyOf(release, build))).toEqual(
      expected,
    );
  },
);

it('the previous release opens its directory after this build has added a snapshot and an import', async (context) => {
  const release = await loadPrevious(context);
  const directory = new Recording(previousRelease, 'catalogue').copyOf('catalogue-log');
  const upgraded = await openCatalogue(current, directory);
  const { index } = await closedLater(upgraded.node).snapshot();
  const clientPlatform = { dial: upgraded.network.dial };
  const env = testMachine({ variables: { KONTIKI_ENDPOINTS: 'n1=n1:1' }, clientPlatform });
  const imported = await rows({ runProgram, env }, ['import', 'books', '-'], booksFile(750, 760));
  expect(JSON.parse(imported.output)).toMatchObject({ added: 10 });
  const contents = await upgraded.contents();
  await upgraded.node.close();

  const downgraded = await openCatalogue(release, directory);
  closedLater(downgraded.node);
  expect(await downgraded.contents()).toEqual(contents);
  expect(downgraded.digests).toEqual(outcomesAfter(upgraded.digests, index));
});
