import type { Change, Mirror, Watch } from '../../../../src/coordination/index.ts';
import type { Sighting } from '../explanation/key-sightings.ts';
import { overlay } from './overlay.ts';

type Report = (sighting: Sighting) => void;

/** Returns a view of a mirror that reports each key that is read. */
export function sightedMirror<Value>(mirror: Mirror<Value>, report: Report): Mirror<Value> {
  const members: Record<PropertyKey, unknown> = {};
  for (const name of ['get', 'has'] as const)
    members[name] = (key: string): unknown => {
      if (typeof key === 'string') report({ source: 'mirror', key, value: mirror.get(key) });
      return mirror[name](key);
    };
  for (const name of ['entries', 'keys', 'values', 'forEach', Symbol.iterator] as const)
    members[name] = (...given: unknown[]): unknown => {
      for (const [key, value] of mirror) report({ source: 'mirror', key, value });
      return Reflect.apply(mirror[name], mirror, given);
    };
  return overlay(mirror, members);
}

/** Returns a view of a watch that reports each change that is delivered. */
export function sightedWatch<Value>(watch: Watch<Value>, report: Report): Watch<Value> {
  const reportAll = (changes: readonly Change<Value>[]): void => {
    for (const change of changes)
      report({ source: 'watch', key: change.key, value: change.type === 'put' ? change.value : undefined });
  };
  return overlay(watch, {
    [Symbol.asyncIterator]: () => tapped(watch[Symbol.asyncIterator](), (change) => reportAll([change])),
    revisions: () => tapped(watch.revisions(), ({ changes }) => reportAll(changes)),
  });
}

/** The application gets the iterator's own promises, so that it continues in the same order as without the lab. */
function tapped<Item>(
  iterator: AsyncGenerator<Item, void>,
  onItem: (item: Item) => void,
): AsyncGenerator<Item, void> {
  const view: AsyncGenerator<Item, void> = overlay(iterator, {
    next() {
      const next = iterator.next();
      next.then(
        ({ done, value }) => done || onItem(value),
        () => {},
      );
      return next;
    },
    [Symbol.asyncIterator]: () => view,
  });
  return view;
}
