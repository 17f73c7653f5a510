import { cpSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import {
  connectSqlite as connect,
  sqliteDriverName as driver,
} from '../../../bench/support/sqlite-driver.ts';
import { temporaryFolder } from '../../support/folders.ts';
import { closedLater, current, type Library, loadRelease } from '../libraries.ts';
import { fixtures, outcomesAfter, Recording } from '../recordings.ts';
import { openReplica } from '../workloads.ts';
import { expectSameReplay } from './same-replay.ts';

// The migrations of command format 2, and the commands that format 3 adds, replay as they first did.

const directories = join(fixtures, 'migrations/directories');
const migrations = await import(`${fixtures}/migrations/workloads.mjs`);
const { replicas } = JSON.parse(readFileSync(join(directories, 'recorded.json'), 'utf8'));

/** One of the recorded files is in UTF-16. Its user has to save it as UTF-8, which must change nothing else. */
function converted(files: Record<string, string | Buffer>): Record<string, unknown> {
  const convert = (file: string | Buffer) => (file[0] === 0xff ? file.toString('utf16le') : file);
  return Object.fromEntries(Object.entries(files).map(([name, file]) => [name, convert(file)]));
}

async function open(
  name: string,
  from: string,
  changeFiles = (files: Record<string, unknown>): object => files,
) {
  const [folder, workload] = [temporaryFolder(), name.replace('-log', '')];
  cpSync(join(directories, name), folder, { recursive: true });
  if (from === 'snapshot') rmSync(join(folder, 'state'), { recursive: true });
  const files = changeFiles(converted(migrations.workloads[workload].deploys.at(-1)));
  const replica = await migrations.openReplica(current, workload, folder, { connect, driver, files });
  closedLater(replica.node);
  return replica;
}

it.each([
  ['journal', 'state'],
  ['journal', 'snapshot'],
  ['journal-log', 'beginning'],
  ['adopted', 'state'],
  ['adopted', 'snapshot'],
  ['positional', 'state'],
  ['positional', 'snapshot'],
  ['positional-log', 'beginning'],
])('the log of %s replays from its %s with the same results, data and digest', async (name, from) => {
  const { contents, outcomes, snapshotIndex, stateIndex } = replicas[name];
  const later = outcomesAfter(outcomes, from === 'state' ? stateIndex : snapshotIndex);
  const replica = await open(name, from);
  expect(await replica.contents()).toMatchObject(contents);
  expect(later).not.toEqual({});
  expect(replica.outcomes).toEqual(later);
  // The stored hashes still match the files.
  expect(replica.node.status().versions).toMatchObject({
    active: { commandFormat: 2 },
    migrations: { pending: [], obstacle: null, warnings: [] },
  });
});

it.each(['journal', 'positional'])(
  'a member of %s that has yet to run a file in UTF-16 does not open, and loses nothing',
  async (name) => {
    const [folder, files] = [temporaryFolder(), migrations.workloads[name].deploys.at(-1)];
    cpSync(join(directories, name), folder, { recursive: true });
    const openWith = (given: object) =>
      migrations.openReplica(current, name, folder, { connect, driver, files: given });
    await expect(openWith(files)).rejects.toThrow(/^migration 3\w*\.sql .*save it as UTF-8/);
    const replica = await openWith(converted(files));
    closedLater(replica.node);
    expect(await replica.contents()).toMatchObject(replicas[name].contents);
  },
);

it('a member without the later files replays their text from the log', async () => {
  const replica = await open('journal-log', 'beginning', (files) => ({ '1.sql': files['1.sql'] }));
  expect(await replica.contents()).toMatchObject(replicas['journal-log'].contents);
});

it('a member without a journal finds an edited step through its stored migrations.json', async () => {
  const opening = open('positional', 'state', (files) => ({ ...files, '2.sql': 'SELECT 1' }));
  await expect(opening).rejects.toThrow('2.sql was edited');
});

it('a log with shared commits and refused writes replays with the same results, data and digest', async (context) => {
  const recording = new Recording('0.5.0', 'additions');
  const { recorded } = recording;
  const replay = async (kontiki: Library) => {
    const folder = recording.copyOf('shared-commits');
    const replica = await openReplica(kontiki, 'database', folder, { connect, driver });
    closedLater(replica.node);
    return { contents: await replica.contents(), outcomes: replica.outcomes };
  };
  const inRelease = async () => replay(await loadRelease('0.5.0', context));
  await expectSameReplay(
    await replay(current),
    recorded.sharedCommits,
    driver === recorded.driver ? null : inRelease,
  );
});
