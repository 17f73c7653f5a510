import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { recoverCluster } from 'kontiki/storage';
import { expect, it } from 'vitest';
import { connectSqlite as connect, sqliteDriverName as driver } from '../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../support/folders.ts';
import { closedLater, current, openReplica, release0_5_0, type ServiceLibrary } from './0.3.0-workloads.ts';

// The kinds of data that 0.5.0 added are still understood (docs/reference/compatibility.md). 0.3.0-stored.long.test.ts opens
// this release's directories.

const fixtures = `${import.meta.dirname}/../fixtures/0.5.0/additions`;
const recorded = JSON.parse(readFileSync(join(fixtures, 'recorded.json'), 'utf8'));

function copyOf(name: string): string {
  const folder = temporaryFolder();
  cpSync(join(fixtures, name), folder, { recursive: true });
  return folder;
}

it('a log with shared commits and refused writes replays with the same results, data and digest', async (context) => {
  const replay = async (kontiki: ServiceLibrary) => {
    const replica = await openReplica(kontiki, 'database', copyOf('shared-commits'), { connect, driver });
    closedLater(replica.node);
    return { contents: await replica.contents(), outcomes: replica.outcomes };
  };
  // Drivers differ in details. With another one, the release itself shows what is expected.
  const before =
    driver === recorded.driver ? recorded.sharedCommits : await replay(await release0_5_0(context));
  const now = await replay(current);
  expect(Object.keys(before.outcomes).length).toBeGreaterThan(5);
  expect(now.outcomes).toEqual(before.outcomes);
  expect(now.contents).toMatchObject(before.contents);
});

it.for([
  { name: 'storage', group: 'default', folder: 'damaged-1', quarantined: [] },
  { name: 'host', group: 'stamps', folder: '', quarantined: ['stamps'] },
])('the quarantined log of a $name can be recovered', async ({ name, group, folder, quarantined }) => {
  const { account } = await recoverCluster({
    survivors: [join(copyOf(name), folder)],
    quarantined,
    group,
    members: [{ id: 'a', address: 'a:1' }],
    out: join(temporaryFolder(), 'out'),
  });
  expect(account).toMatchObject(recorded[name]);
});
