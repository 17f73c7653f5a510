import { firstWhere } from '../../common/collections/binary-search.ts';
import { contains, sortKey } from '../key-order.ts';
import type { Bounds, KeyEvent, Stored } from '../protocol.ts';
import { compareKeys } from '../sorted-map.ts';
import { decodeValue, type Entry } from '../values.ts';

/** A put or a deletion. `revision` is the revision that made it or, for an `initial` entry, that of the listing. */
export type Change<Value> =
  | ({ readonly type: 'put'; readonly revision: number } & Entry<Value>)
  | { readonly type: 'delete'; readonly revision: number; readonly key: string };

/** Returns the changes of the keys in a range, for a watcher to whom the replica has sent the event. */
export function changesIn<Value>(event: KeyEvent, bounds: Bounds, revision: number): Change<Value>[] {
  // The replica sends an event only if one of its keys is watched.
  if (event.length === 1 + widthAt(event, 1)) return [changeAt(event, 1, revision)];
  const positions =
    event.length < INDEXED_LENGTH_MIN
      ? positionsOf(event).filter((at) => contains(bounds, event[at] as string))
      : searchIndex(event, bounds);
  return positions.map((at) => changeAt(event, at, revision));
}

const INDEXED_LENGTH_MIN = 256;
/** The changes of large events in key order. Watchers share such an event, so each pays only for its own changes. */
const indexes = new WeakMap<KeyEvent, readonly (readonly [sortKey: string, position: number])[]>();

function searchIndex(event: KeyEvent, [from, to]: Bounds): number[] {
  const index =
    indexes.get(event) ??
    positionsOf(event)
      .map((at) => [sortKey(event[at] as string), at] as const)
      .sort((a, b) => compareKeys(a[0], b[0]));
  indexes.set(event, index);
  const firstFrom = (bound: string): number =>
    firstWhere(0, index.length, (at) => (index[at]?.[0] ?? '') >= bound);
  const found = index.slice(firstFrom(sortKey(from)), to === null ? index.length : firstFrom(sortKey(to)));
  return found.map(([, at]) => at).sort((a, b) => a - b);
}

function positionsOf(event: KeyEvent): number[] {
  const positions: number[] = [];
  for (let at = 1; at < event.length; at += widthAt(event, at)) positions.push(at);
  return positions;
}

/** Returns the number of fields of the change that starts at `at`. */
const widthAt = (event: KeyEvent, at: number): number => (event[at + 1] === null ? 2 : 6);

function changeAt<Value>(event: KeyEvent, at: number, revision: number): Change<Value> {
  const key = event[at] as string;
  if (event[at + 1] === null) return { type: 'delete', revision, key };
  return {
    type: 'put',
    revision,
    key,
    value: decodeValue(event[at + 1] as Stored),
    createRevision: event[at + 2] as number,
    modRevision: event[at + 3] as number,
    version: event[at + 4] as number,
    lease: (event[at + 5] as number) || null,
  };
}
