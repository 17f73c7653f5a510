/** Translates between Kontiki's API and etcd's JSON messages. Those omit default values, and have bytes in base64. */

import type {
  Change,
  Comparison,
  Entry,
  KeySelector,
  OperationResult,
  Operation as Step,
} from '../../src/coordination/index.ts';

interface KeyValue {
  readonly key: string;
  readonly value?: string;
  readonly create_revision?: string;
  readonly mod_revision: string;
  readonly version?: string;
  readonly lease?: string;
}

/** The fields of all the responses that the campaign reads. */
export interface Response {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly KeyValue[];
  readonly count?: string;
  readonly more?: boolean;
  readonly prev_kv?: KeyValue;
  readonly prev_kvs?: readonly KeyValue[];
  readonly deleted?: string;
  readonly succeeded?: boolean;
  readonly responses?: readonly StepResponse[];
  readonly ID?: string;
  readonly TTL?: string;
  readonly keys?: readonly string[];
  readonly compact_revision?: string;
  readonly events?: readonly { readonly type?: 'DELETE'; readonly kv: KeyValue }[];
}

type StepResponse = Partial<Record<`response_${'put' | 'range' | 'delete_range'}`, Response>>;

export const encode = (text: string): string => Buffer.from(text).toString('base64');
export const decode = (base64 = ''): string => Buffer.from(base64, 'base64').toString();

/** In etcd, this is both the first key and the end of a range that has no end. */
const OPEN = encode('\0');
/** A bound that follows every UTF-8 string. */
const AFTER_ALL = Buffer.of(0xff).toString('base64');

export function rangeOf(keys: KeySelector, openEnd = OPEN): { key: string; range_end?: string } {
  if (keys.key !== undefined) return { key: encode(keys.key) };
  // In Kontiki this end selects nothing, because no key precedes it.
  if (keys.to === '\0') return { key: AFTER_ALL, range_end: AFTER_ALL };
  if (keys.prefix === undefined)
    return { key: encode(keys.from ?? '\0'), range_end: keys.to === undefined ? openEnd : encode(keys.to) };
  // No byte of UTF-8 is 0xff, so the last one can always be incremented.
  const end = Buffer.from(keys.prefix);
  end.writeUInt8(end.readUInt8(end.length - 1) + 1, end.length - 1);
  return { key: encode(keys.prefix), range_end: end.toString('base64') };
}

/** In etcd, a limit of 0 means no limit. */
export const limitOf = (limit: number | undefined): object =>
  limit === 0 ? { count_only: true } : { limit };

const RESULTS = { '=': 'EQUAL', '!=': 'NOT_EQUAL', '<': 'LESS', '>': 'GREATER' };

export function compareOf(comparison: Comparison<string>): object {
  if ('lock' in comparison) throw new Error('etcd cannot compare a lock');
  const common = { key: encode(comparison.key), result: RESULTS[comparison.operator ?? '='] };
  if ('value' in comparison) return { ...common, target: 'VALUE', value: encode(comparison.value) };
  if ('version' in comparison) return { ...common, target: 'VERSION', version: comparison.version };
  if ('lease' in comparison) return { ...common, target: 'LEASE', lease: comparison.lease };
  if ('modRevision' in comparison) return { ...common, target: 'MOD', mod_revision: comparison.modRevision };
  return { ...common, target: 'CREATE', create_revision: comparison.createRevision };
}

export function requestOf(step: Step<string>): Record<string, object> {
  if ('get' in step)
    return { request_range: { ...rangeOf(step.get as KeySelector), ...limitOf(step.limit) } };
  // etcd misses that a put and a deletion with an open end write the same key. Kontiki refuses that, as etcd does
  // when the range has an end.
  if ('delete' in step)
    return {
      request_delete_range: { ...rangeOf(step.delete as KeySelector, AFTER_ALL), prev_kv: step.previous },
    };
  const { put, value, lease, previous } = step;
  return { request_put: { key: encode(put), value: encode(value), lease, prev_kv: previous } };
}

export function resultOf(response: StepResponse): OperationResult<string> {
  const { response_put: put, response_range: range, response_delete_range: deletion } = response;
  if (put !== undefined)
    return { count: 1, entries: put.prev_kv === undefined ? [] : [entryOf(put.prev_kv)] };
  const entries = (range?.kvs ?? deletion?.prev_kvs ?? []).map(entryOf);
  return { count: Number(range?.count ?? deletion?.deleted ?? 0), entries };
}

export function entryOf(kv: KeyValue): Entry<string> {
  return {
    key: decode(kv.key),
    value: decode(kv.value),
    createRevision: Number(kv.create_revision),
    modRevision: Number(kv.mod_revision),
    version: Number(kv.version),
    lease: kv.lease === undefined ? null : Number(kv.lease),
  };
}

export function changesOf({ events = [] }: Response): Change<string>[] {
  return events.map(({ type, kv }) => {
    const revision = Number(kv.mod_revision);
    return type === 'DELETE'
      ? { type: 'delete', revision, key: decode(kv.key) }
      : { type: 'put', revision, ...entryOf(kv) };
  });
}
