// A range without one of its ends reaches the keys of other episodes, so these calls predict only the episode's own.
import type { KeySelector } from '../../../../../src/coordination/arguments.ts';
import { successor } from '../../../../../src/coordination/key-order.ts';
import { type Episode, LINEARIZABLE } from './episode.ts';
import { listAll, unlessCompacted } from './reads.ts';
import { select } from './store-model.ts';

/** These prefixes sort before and after all keys of the episodes, so an open deletion in them spares those. */
const [LOWEST, HIGHEST] = ['\x01', '\u{10ffff}'];
const WATCH_TIMEOUT_MS = 60_000;

function anyOpenRange(episode: Episode): KeySelector {
  const key = episode.anyKey();
  return episode.participant.pick([{ from: key }, { to: key }]);
}

export async function listRange(episode: Episode): Promise<void> {
  const { participant, coordinator, name } = episode;
  const keys = participant.chance(600) ? anyOpenRange(episode) : episode.anySelector();
  const options = { ...keys, ...LINEARIZABLE };
  await unlessCompacted(async () => {
    const listing = await (participant.chance(500)
      ? coordinator.kv.list(options)
      : coordinator.kv.range(options));
    if ('next' in listing && listing.next !== null) return;
    const own = listing.entries.filter(({ key }) => key.startsWith(name));
    episode.expect(['list', keys], own, select(episode.entries, keys));
  });
}

/** Puts a key at one end of the store, and watches how an open range deletes it. Another episode's deletion may come first. */
export async function deleteOpenRange(episode: Episode): Promise<void> {
  const { participant, coordinator } = episode;
  const isLow = participant.chance(500);
  const key = `${isLow ? LOWEST : HIGHEST}${participant.newId()}`;
  const keys = isLow ? { to: successor(key) } : { from: key };
  const { revision } = await coordinator.kv.put(key, 0);
  await coordinator.kv.delete(keys);
  episode.expect(['get after delete', keys], await coordinator.kv.get(key, LINEARIZABLE), null);
  await listAll(episode);
  await unlessCompacted(async () => {
    const { signal } = new AbortController();
    const watcher = coordinator.kv.watch({
      ...keys,
      fromRevision: revision,
      signal,
      timeoutMs: WATCH_TIMEOUT_MS,
    });
    const seen: string[] = [];
    try {
      for await (const change of watcher) if (change.key === key && seen.push(change.type) === 2) break;
    } finally {
      watcher.close();
    }
    episode.expect(['watch', keys, revision], seen, ['put', 'delete']);
  });
}
