import { Compacted } from '../../../../../src/common/subscriptions/cursor-errors.ts';
import type { RangeOptions } from '../../../../../src/coordination/key-value.ts';
import { type Episode, LINEARIZABLE } from './episode.ts';
import { byteOrder, type Entries, select } from './store-model.ts';

export async function listAll(episode: Episode): Promise<void> {
  const { entries } = await episode.coordinator.kv.list({ prefix: episode.name, ...LINEARIZABLE });
  episode.expect(['list'], entries, select(episode.entries, {}));
}

export async function get(episode: Episode): Promise<void> {
  const [key, { revision, entries }] = [episode.anyKey(), drawMoment(episode)];
  await unlessCompacted(async () => {
    const entry = await episode.coordinator.kv.get(key, { revision, ...LINEARIZABLE });
    episode.expect(['get', key, revision], entry, select(entries, key)[0] ?? null);
  });
}

/** Reads a range in small pages. */
export async function range(episode: Episode): Promise<void> {
  const [keys, { revision, entries }] = [episode.anySelector(), drawMoment(episode)];
  const limit = episode.participant.pick([0, 1, 2, 10_000]);
  let left = select(entries, keys);
  let options: RangeOptions | null = { ...keys, limit, revision, ...LINEARIZABLE };
  await unlessCompacted(async () => {
    while (options !== null) {
      const page = await episode.coordinator.kv.range(options);
      const expected = [left.slice(0, limit), left.length, limit > 0 && left.length > limit];
      episode.expect(['range', options], [page.entries, page.count, page.next !== null], expected);
      left = left.slice(limit);
      options = page.next;
    }
  });
}

/** Replays some of the episode's changes. It waits without a time limit, so a lost event keeps the participant from leaving. */
export async function watch(episode: Episode): Promise<void> {
  const keys = episode.anySelector();
  const all = episode.history.map(({ revision, entries }, at) => ({
    revision,
    changes: changesBetween(
      select(episode.history[at - 1]?.entries ?? [], keys),
      select(entries, keys),
      revision,
    ),
  }));
  const recent = all.slice(-episode.participant.integer(2, 8));
  const expected = recent.filter(({ changes }) => changes.length > 0);
  const fromRevision = recent[0]?.revision;
  if (expected.length === 0) return;
  const watcher = episode.coordinator.kv.watch({ ...keys, fromRevision });
  await unlessCompacted(async () => {
    for await (const { revision, changes } of watcher.revisions()) {
      episode.expect(
        ['watch', keys, fromRevision],
        { revision, changes: inKeyOrder(changes) },
        expected.shift(),
      );
      if (expected.length === 0) return;
    }
  }).finally(() => watcher.close());
}

export async function mirror(episode: Episode): Promise<void> {
  const copy = await episode.coordinator.kv.mirror(episode.name);
  const values = new Map(copy);
  copy.close();
  episode.expect(
    ['mirror', [...values]],
    values,
    new Map(episode.entries.map(({ key, value }) => [key, value])),
  );
}

/** Draws the present, or an earlier revision. */
function drawMoment({ participant, history, entries }: Episode): {
  readonly revision?: number;
  readonly entries: Entries;
} {
  return history.length > 0 && participant.chance(500) ? participant.pick(history) : { entries };
}

/** A replica cannot read revisions before the snapshot that it restored, so any read of the past may fail with `Compacted`. */
export async function unlessCompacted(read: () => Promise<void>): Promise<void> {
  try {
    await read();
  } catch (error) {
    if (!(error instanceof Compacted)) throw error;
  }
}

function changesBetween(before: Entries, after: Entries, revision: number): { readonly key: string }[] {
  const deleted = before.filter(({ key }) => !after.some((entry) => entry.key === key));
  return inKeyOrder([
    ...deleted.map(({ key }) => ({ type: 'delete', revision, key })),
    ...after.filter((entry) => !before.includes(entry)).map((entry) => ({ type: 'put', revision, ...entry })),
  ]);
}

function inKeyOrder<Change extends { readonly key: string }>(changes: readonly Change[]): Change[] {
  return [...changes].sort((a, b) => byteOrder(a.key, b.key));
}
