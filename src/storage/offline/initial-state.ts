import type { Entry } from '../../raft/log/entry.ts';
import type { ClusterBootstrap, InitialState } from './new-cluster.ts';
import type { OpenedCopy } from './survivor.ts';

const READ_BYTES = 1024 * 1024;

/**
 * Derives a new cluster's initial state from a survivor. The snapshot is unchanged and every later entry
 * keeps its index and term, so the state machine receives the same commands with the same `meta`.
 *
 * Only configurations change. The new configuration goes at the start of the log, replacing the snapshot's or
 * entry 1. Each later configuration entry becomes a no-op with the same index and term. If it were kept, it
 * would come back into force with the lost members, and no member would accept it from another, because it
 * names the old cluster. Neither kind of entry reaches the state machine, so nothing else changes. The old
 * membership changes are void: the new configuration is in force from the first entry in all logs, and any
 * change to it comes after all recovered entries.
 */
export function initialStateOf(
  { held, log, snapshots }: OpenedCopy,
  options: { readonly term: number; readonly signal: AbortSignal | undefined },
): InitialState {
  const { group, snapshot } = held;
  const { signal, term } = options;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    if (snapshot === null) return;
    for (let offset = 0; offset < snapshot.size; ) {
      signal?.throwIfAborted();
      const chunk = await snapshots.read(snapshot, { offset, length: READ_BYTES });
      offset += chunk.length;
      yield chunk;
    }
  }
  async function* entries(bootstrap: ClusterBootstrap): AsyncGenerator<readonly Entry[]> {
    const to = held.log.lastIndex;
    for (let from = held.log.snapshot.index + 1; from <= to; ) {
      signal?.throwIfAborted();
      const piece = await log.read({ from, to, bytesMax: READ_BYTES });
      from += piece.length;
      yield piece.map((entry) => replaceConfiguration(entry, bootstrap));
    }
  }
  return { group, term, snapshot: snapshot === null ? null : { meta: snapshot, chunks }, entries };
}

function replaceConfiguration(entry: Entry, bootstrap: ClusterBootstrap): Entry {
  if (entry.kind !== 'configuration') return entry;
  const { index, term } = entry;
  return index === 1 ? { ...entry, ...bootstrap } : { kind: 'noop', index, term };
}
