// A step of a comparison may name machines that only its larger variants have, as a region's replicas are in a cluster of five.
import { stringify } from 'yaml';
import { idsUpTo } from '../../model/scenario/checks/membership-checks.ts';
import { clusterSettings } from './schema.ts';

/** A list of ids in a step, without those that the variant lacks. */
export interface ShortenedList {
  readonly path: readonly (string | number)[];
  readonly value: unknown;
  readonly text: string;
}

/** Returns the ids of the machines in a scenario's document. The parser reports an invalid number later. */
export function machinesIn(document: unknown): string[] {
  const { cluster } = Object(document);
  const countOf = (key: 'replicas' | 'spares'): number => {
    const written = Object(cluster)[key];
    return clusterSettings[key].safeParse(typeof written === 'string' ? Number(written) : written).data ?? 0;
  };
  return idsUpTo(countOf('replicas') + countOf('spares'));
}

/**
 * Returns the lists of the timeline that name some of these machines, each without them. A list that would become empty is left
 * for the parser to refuse, and so are the lists of a membership change, whose meaning would change.
 */
export function listsWithout(document: unknown, absent: readonly string[]): ShortenedList[] {
  const { timeline } = Object(document);
  const shorten = (list: readonly unknown[]): unknown[] =>
    list.flatMap((item) => {
      if (!Array.isArray(item)) return absent.includes(String(item).toLowerCase()) ? [] : [item];
      const side = shorten(item);
      return side.length === 0 ? [] : [side];
    });
  const visit = (written: unknown, path: ShortenedList['path']): ShortenedList[] => {
    if (typeof written !== 'object' || written === null) return [];
    if (!Array.isArray(written))
      return Object.entries(written).flatMap(([key, one]) =>
        key === 'membership' ? [] : visit(one, [...path, key]),
      );
    const value = shorten(written);
    if (value.length === 0 || value.flat().length === written.flat().length) return [];
    return [
      {
        path,
        value,
        text: stringify(value, {
          collectionStyle: 'flow',
          flowCollectionPadding: false,
          lineWidth: 0,
        }).trim(),
      },
    ];
  };
  return Array.isArray(timeline) ? timeline.flatMap((step, at) => visit(step, ['timeline', at])) : [];
}
