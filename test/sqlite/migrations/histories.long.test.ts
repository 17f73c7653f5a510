import { expect, it } from 'vitest';
import { accepted, Deployments, FIRST, type Folder, step } from './deployments.ts';

interface File {
  readonly id: string;
  readonly name: string;
  readonly text: string;
}

const CHANGES = ['add', 'add', 'merge', 'merge', 'edit', 'rename', 'remove', 'rollback'] as const;
const SEEDS = Array.from({ length: 12 * Number(process.env.KONTIKI_RUNS ?? 1) }, (_, at) => at + 1);

/** Each text is accepted, because after a rollback any of them can be an edit of the applied one. */
const folderOf = (files: readonly File[]): Folder =>
  Object.fromEntries([['0_init.sql', FIRST], ...files.map(({ name, text }) => [name, accepted(text)])]);

function nextRelease(releases: readonly File[][], random: Deployments['thread']['random']): File[] {
  const [files, serial] = [releases.at(-1), releases.length];
  const chosen = files[random.integer(0, Math.max(1, files.length))];
  const earlierName = `${random.integer(1, 100 * serial)}_s${serial}.sql`;
  const added = (name: string) => [...files, { id: `s${serial}`, name, text: step(`s${serial}`) }];
  const changed = (change: Partial<File>) =>
    files.map((file) => (file === chosen ? { ...file, ...change } : file));
  return {
    add: () => added(`${100 * serial}_s${serial}.sql`),
    merge: () => added(earlierName),
    edit: () => changed({ text: `${chosen?.text}SELECT ${serial};` }),
    rename: () => changed({ name: earlierName }),
    remove: () => files.filter((file) => file !== chosen),
    rollback: () => releases[random.integer(Math.max(0, serial - 4), serial)],
  }[CHANGES[random.integer(0, CHANGES.length)]]();
}

it.each(SEEDS)('in the history of deploys with seed %i, no step runs twice and the replicas agree', (seed) =>
  Deployments.play(async (cluster) => {
    const random = cluster.thread.random.stream('history');
    const releases: File[][] = [[{ id: 's0', name: '50_s0.sql', text: step('s0') }]];
    await cluster.deploy(folderOf(releases[0]));
    for (let round = 0; round < 12; round += 1) {
      const files = nextRelease(releases, random);
      releases.push(files);
      const first = random.integer(0, 3);
      const ids = [0, 1, 2].map((at) => cluster.ids[(first + at) % 3]).slice(0, random.chance(250) ? 2 : 3);
      if (random.chance(200)) await cluster.leader.snapshot();
      if (random.chance(250)) await cluster.wipe(ids[0]);
      await cluster.deploy(folderOf(files), ids);
      const runs = await cluster.runs();
      expect(runs, JSON.stringify(releases)).toEqual([...new Set(runs)]);
      // A step may wait only for a deploy to finish, or with a message about an applied step that is gone.
      if (ids.length < 3 || files.every(({ id }) => runs.includes(id))) continue;
      expect(cluster.status.obstacle, JSON.stringify(releases)).toContain('which this member lacks');
      expect(cluster.messages).toContain(cluster.status.obstacle);
    }
  }, seed),
);
